# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What has become of the guests of a record: whether they are the same, have died of a move, or were changed."""

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.guest import changes, debts, identity
from ansible_collections.pve.mobility.plugins.module_utils.execution.guest.kept_data import guests_with_kept_data
from ansible_collections.pve.mobility.plugins.module_utils.execution.guest.left_down import (
    died_at_switch,
    failed_moves,
    paused_by_moves,
    resume_failed,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.guest.restarts import find_restarted_vms
from ansible_collections.pve.mobility.plugins.module_utils.execution.locate import read_resources
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.guest_config import parse_guest_config
from ansible_collections.pve.mobility.plugins.module_utils.model.records.guest_changes import GuestChanges
from ansible_collections.pve.mobility.plugins.module_utils.model.records.record import WorkRecord
from ansible_collections.pve.mobility.plugins.module_utils.model.records.recovery import with_holder
from ansible_collections.pve.mobility.plugins.module_utils.model.verdicts.final_state import GuestStart
from tests.unit.checks.made import NOW, VM, job
from tests.unit.move.canned import Canned, rights, task

CONFIG = {"name": "billing-db", "net0": "virtio=BC:24:11:00:00:01", "smbios1": "uuid=1", "meta": "ctime=1"}
NEW = {"name": "shop", "net0": "virtio=BC:24:11:00:00:02", "smbios1": "uuid=2", "meta": "ctime=2"}
DEBT = replace(debts.make_debt(104, "pve1", parse_guest_config(104, "qemu", "pve1", CONFIG)), since=NOW)
DELETED = [task("qmdestroy", 10, 11)]
NEITHER = "The drain of pve1 neither starts nor migrates"


@pytest.mark.parametrize("part", ["away", "stopped"])
@pytest.mark.parametrize(
    ("config", "tasks", "note"),
    [
        (CONFIG, [], ""),
        (None, [], ""),
        (None, DELETED, "104: that guest was deleted"),
        (NEW, DELETED, "104 shop: it is another guest than the one that had this ID on pve1"),
    ],
)
def test_a_debt_ends_with_its_guest_but_not_while_that_may_be_hidden(part, config, tasks, note):
    guests = [replace(VM, name=config["name"], node="pve2")] if config else []
    session = Canned({"/nodes/pve2/qemu/104/config": config} | rights("Sys.Audit"), guests=guests, tasks=tasks)
    (found,) = debts.review_all(session, [WorkRecord("drain", "pve1", **{part: (DEBT,)})])
    assert ([debt.vmid for debt in getattr(found.record, part)], found.notes) == (
        ([], [f"{NEITHER} {note}."]) if note else ([104], [])
    )
    assert getattr(found.unsure, part) == ()


def test_records_without_guests_need_no_reading():
    session, record = Canned(), WorkRecord("drain")
    assert (debts.review_all(session, [record]), session.asked) == ([debts.Reviewed(record)], [])


@pytest.mark.parametrize(
    ("known", "also", "offline", "asked"),
    [
        ([], [], [], set()),
        ([], [104], [], {"/nodes/pve1/tasks", f"{VM.path}/config"}),
        ([], [104], ["pve1"], set()),
    ],
)
def test_occupants_are_only_read_if_wanted_and_on_nodes_that_are_online(known, also, offline, asked):
    session = Canned({f"{VM.path}/config": CONFIG}, offline=offline)
    identity.read_occupants(session, read_resources(session), known, also=also)
    assert {path for path in session.asked if "pve1" in path} == asked


@pytest.mark.parametrize(
    ("tasks", "restarted"),
    [
        ([task("qmstart", 20, 21), task("qmstart", 1, 2)], {104}),
        ([task("qmstart", 20, 21), task("qmstop", 20, 20), task("qmstart", 1, 2)], set()),
        ([task("qmstart", 1, 2), task("qmstart", -20, -19)], set()),
        ([task("vncproxy", 20, 21), task("qmstart", 1, 2)], set()),
    ],
)
def test_only_a_second_start_since_the_move_that_nobody_asked_for_shows_a_death(tasks, restarted):
    session = Canned(tasks=tasks)
    assert find_restarted_vms(session, [("pve1", GuestStart(VM, True, moved_live_at=NOW))]) == restarted
    assert session.asked.count("/nodes/pve1/tasks") == 1 + (
        tasks[-1]["starttime"] > NOW and tasks[0]["type"] == "qmstart"
    )


@pytest.mark.parametrize(
    ("line", "unresumed", "died"),
    [
        ("ERROR: tunnel replied 'ERR: resume failed - VM 104 not running'", True, True),
        ("ERROR: tunnel replied 'ERR: resume failed - VM 105 not running'", True, False),
        ("ERROR: VM 104 not running", False, False),
        ("resume VM 104 not running", False, False),
    ],
)
def test_only_an_error_about_the_resume_shows_a_vm_that_was_left_down(line, unresumed, died):
    assert (resume_failed([line]), died_at_switch([line], 104)) == (unresumed, died)


def test_failed_moves_are_those_of_the_type_of_the_guests_and_need_no_request_without_guests():
    session = Canned(tasks=[task("qmigrate", 0, 1, "no"), task("qmigrate", 2, 3), task("qmstart", 4, 5, "no")])
    seen = read_resources(session)
    assert (paused_by_moves(session, seen, [VM]), session.asked) == ([], ["/cluster/resources"])
    assert [found.upid for found in failed_moves(session, seen, [VM])] == [session.tasks[0]["upid"]]


def test_work_that_has_changed_no_guest_reads_none():
    session = Canned()
    assert (changes.describe_changes(session, WorkRecord("drain")), session.asked) == ({}, [])


@pytest.mark.parametrize("move", [{"state": "moved"}, {"state": "failed", "ejected": {"ide2": "local:iso/a.iso"}}])
def test_only_a_guest_that_has_left_without_a_disc_is_read_for_it(move):
    session = Canned()
    assert (changes.read_isos(session, [GuestChanges(104)], [{"vmid": 104, **move}]), session.asked) == ([], [])


RECOVERED = {"id": "104-2", "guest": 104, "target": "pve2", "disable": 1, "comment": with_holder(job(), "pve3").comment}


@pytest.mark.parametrize(
    ("hastate", "jobs", "nodes"),
    [("started", [RECOVERED], ["pve3"]), (None, [RECOVERED], []), ("started", [RECOVERED | {"comment": "own"}], [])],
)
def test_a_held_job_shows_that_a_recovery_keeps_the_data_of_a_guest_under_ha(hastate, jobs, nodes):
    session = Canned({"/cluster/replication": jobs}, guests=[replace(VM, hastate=hastate)])
    assert [node for _guest, node in guests_with_kept_data(session)] == nodes
