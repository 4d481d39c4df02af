# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The request that starts a move, and what is done for a guest whose restart migration has failed."""

import os
from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import (
    MaybeSent,
    PermissionDenied,
)
from ansible_collections.pve.mobility.plugins.module_utils.api.read import ANALYZE
from ansible_collections.pve.mobility.plugins.module_utils.checks.nodes import CORDONED, STOPPING
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.follow import MoveFollower
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.request import MoveRequest
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.restart import RestartFollower, make_follower
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.start import (
    migrate_parameters,
    restarting_with_vm,
    send_migration,
    start_move,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.way_back import migrate_back
from ansible_collections.pve.mobility.plugins.module_utils.execution.power.owed import OwedStarts
from ansible_collections.pve.mobility.plugins.module_utils.model.records.record import OwnerProcess
from ansible_collections.pve.mobility.plugins.module_utils.work import owner
from ansible_collections.pve.mobility.plugins.module_utils.work.record import Records
from ansible_collections.pve.mobility.plugins.module_utils.work.steps import ClusterSteps
from tests.unit.checks.made import CT, NOW, VM, stopped
from tests.unit.move.canned import Canned, InTurn, handle, raised, refusal, rights, task

MIGRATE = f"POST {VM.path}/migrate"
MOVE = task("qmigrate")
ASK = MoveRequest("104", ("pve2",))
NO_TIME = {"/nodes/pve1/time": PermissionDenied("no"), ANALYZE: PermissionDenied("no")}


@pytest.mark.parametrize(
    ("node", "options", "remedy"),
    [
        ("pve2", {}, STOPPING.remedy),
        ("pve1", {}, "wait until the node is back"),
        ("pve3", {}, ""),
        ("pve2", {"accept": frozenset({STOPPING.id})}, ""),
        ("pve2", {"preflight": "skip"}, ""),
    ],
)
def test_no_move_starts_while_one_of_its_nodes_shuts_down(node, options, remedy):
    session = Canned({MIGRATE: MOVE["upid"]}, tasks=[task("stopall", node=node, vmid="")])
    message = refusal(start_move, session, replace(ASK, **options), handle(), frozenset())
    assert message.endswith(f"; {remedy}." if remedy else "")
    assert (bool(message), len(session.writes)) == (bool(remedy), 0 if remedy else 1)


@pytest.mark.parametrize("way", [{"ha_direct": True}, {"mode": "restart"}])
@pytest.mark.parametrize(("answers", "since"), [({}, NOW), (NO_TIME, 7)])
def test_a_move_without_a_task_of_its_own_counts_from_the_time_of_the_cluster(way, answers, since):
    session, moving = Canned(answers | {f"{VM.path}/config": {}}), handle(since=7, **way)
    start_move(session, ASK, moving, frozenset())
    assert moving.since == since
    to_ha = ("POST /cluster/ha/resources/vm:104/migrate", {"node": "pve2", "with-conntrack-state": True})
    assert session.writes == ([to_ha] if moving.ha_direct else [])


def test_partners_restart_with_a_vm_if_they_run_and_are_not_there_yet():
    guests = [VM, CT, replace(CT, vmid=201, node="pve2"), replace(stopped(CT), vmid=202), replace(CT, vmid=203)]
    found = restarting_with_vm(Canned(guests=guests), handle(mode="restart"), ["ct:200", "ct:201", "ct:202"])
    assert [guest.vmid for guest in found] == [104, 200]


@pytest.mark.parametrize(
    ("options", "moving", "expected"),
    [
        ({}, handle(), {"online": True, "with-local-disks": True}),
        ({"with_local_disks": False}, handle(), {"online": True}),
        ({"bwlimit": 5}, handle(was_running=False, storage_map={"": "x"}), {"bwlimit": 5, "targetstorage": "x"}),
        ({"bwlimit": 5}, handle(ha=True, conntrack=True), {"online": True, "with-conntrack-state": True}),
        (
            {},
            handle(CT, stop_timeout=900, storage_map={"": "x"}),
            {"restart": True, "timeout": 900, "target-storage": "x"},
        ),
        ({}, handle(CT, stop_timeout=900, ha=True), {"restart": True}),
    ],
)
def test_the_parameters_of_a_migration(options, moving, expected):
    found = migrate_parameters(replace(ASK, **options), moving)
    assert {name: value for name, value in found.items() if value is not None} == {"target": "pve2", **expected}


@pytest.mark.parametrize(
    ("row", "known", "is_ours"),
    [
        (MOVE, (), True),
        (MOVE, (MOVE["upid"],), False),
        (task("qmigrate", -1), (), False),
        (task("qmstart"), (), False),
        (task("qmigrate", user="other@pve"), (), False),
        (task("qmigrate", vmid=105), (), False),
    ],
)
def test_after_a_lost_answer_only_a_new_migration_of_this_user_counts(row, known, is_ours):
    session, moving = Canned({MIGRATE: MaybeSent("Lost.")}, tasks=[row]), handle(since=NOW)
    error = raised(send_migration, session, moving, {}, frozenset(known))
    assert (moving.task, error is None, len(session.writes)) == (row["upid"] if is_ours else None, is_ours, 1)


THERE = stopped(replace(VM, node="pve2"))
BACK = task("qmigrate", 0, 9, node="pve2")
HA_STATE = "PUT /cluster/ha/resources/vm:104"


def owed(session):
    return OwedStarts(Records(session, place="file"))


def go_back(guest, **moving):
    session = Canned(
        {f"POST {THERE.path}/migrate": BACK["upid"]} | rights("Sys.Console"), guests=[stopped(VM)], tasks=[BACK]
    )
    cluster = ClusterSteps(session)
    return refusal(cluster.run, migrate_back(cluster, handle(**moving), guest, owed(session)), ""), session.writes


@pytest.mark.parametrize(
    ("moving", "parameters"),
    [
        ({"copied_from": ["a", "b"]}, {}),
        (
            {"copied_from": ["a"], "storage_map": {"": "x"}, "parameters": {"bwlimit": 5}},
            {"targetstorage": "x:a", "bwlimit": 5},
        ),
        ({"copied_from": ["a", "b"], "storage_map": {"": "x"}}, None),
        ({"storage_map": {"": "x"}}, None),
    ],
)
def test_the_way_back_undoes_the_storage_map_or_is_refused(moving, parameters):
    refused = "its disks came from several storages, and are on one now. Migrate it with target_storage.", []
    sent = "", [(f"POST {THERE.path}/migrate", {"target": "pve1", **(parameters or {})})]
    assert go_back(THERE, **moving) == (refused if parameters is None else sent)


@pytest.mark.parametrize(("hastate", "writes"), [("started", []), ("error", [(HA_STATE, {"state": "disabled"})])])
def test_a_guest_that_is_back_already_is_only_taken_out_of_the_error_state(hastate, writes):
    assert go_back(stopped(replace(VM, hastate=hastate))) == ("", writes)


def restart(guests, answers=None, tasks=(), **moving):
    session = Canned(rights("VM.PowerMgmt") | (answers or {}), guests=guests, tasks=tasks)
    return make_follower(owed(session), handle(**{"mode": "restart", "shutdowns": {"vm:104": 0}} | moving))


def run(follower, step, *arguments):
    """Return the error of a step of the follower, and the requests that it has sent."""
    cluster = ClusterSteps(follower.session)
    error = raised(cluster.run, getattr(follower, step)(cluster, *arguments), "")
    return error, [request for request, _parameters in follower.session.writes]


@pytest.mark.parametrize(
    ("moving", "kind", "shutdowns"),
    [
        ({"stop_timeout": 60}, RestartFollower, {"vm:104": 60}),
        ({"ha": True}, RestartFollower, {}),
        ({"ha": True, "adopted": True}, MoveFollower, {}),
        ({"mode": "online"}, MoveFollower, {}),
    ],
)
def test_a_handle_of_an_earlier_release_gets_its_shutdown(moving, kind, shutdowns):
    follower = restart([VM], shutdowns={}, **moving)
    assert (type(follower), follower.moving.shutdowns) == (kind, shutdowns)


@pytest.mark.parametrize(
    ("moving", "started", "holds"),
    [
        ({}, False, True),
        ({}, True, False),
        ({"ha": True, "ha_starts": True}, False, True),
        ({"ha": True, "shutdowns": {}}, False, False),
    ],
)
def test_a_guest_is_held_off_until_it_is_started(moving, started, holds):
    follower = restart([VM], **moving)
    follower._is_started = started
    assert follower.holds_guest_off == holds


def test_a_run_whose_controller_is_gone_starts_no_move(monkeypatch):
    monkeypatch.setattr(owner, "_controller_process", lambda _pid: OwnerProcess(os.getpid(), "another start"))
    session = Canned()
    assert (type(raised(start_move, session, ASK, handle(), frozenset())), session.writes) == (owner.NotOwner, [])


@pytest.mark.parametrize(("accept", "kind"), [((), "blocked"), ((CORDONED.id,), None)])
def test_no_move_starts_to_a_node_that_work_has_cordoned(accept, kind):
    session = Canned({MIGRATE: MOVE["upid"]})
    Records(session, place="file").acquire("drain", "pve2").save(cordoned=("pve2",))
    error = raised(start_move, session, replace(ASK, accept=frozenset(accept)), handle(), frozenset())
    assert (error and error.kind, len(session.writes)) == (kind, kind is None)


@pytest.mark.parametrize(
    ("ha", "seconds", "granted", "first"),
    [
        (True, 900, "VM.PowerMgmt", True),
        (False, 900, "VM.PowerMgmt", False),
        (True, 0, "VM.PowerMgmt", False),
        (True, 900, "VM.Audit", False),
    ],
)
def test_a_container_under_ha_that_needs_more_time_is_shut_down_first(ha, seconds, granted, first):
    request = task("hamigrate" if ha else "vzmigrate", vmid=200)["upid"]
    session, moving = (
        Canned({f"POST {CT.path}/migrate": request} | rights(granted)),
        handle(CT, mode="restart", ha=ha, stop_timeout=seconds),
    )
    start_move(session, ASK, moving, frozenset())
    assert (moving.shutdowns, len(session.writes)) == ({"ct:200": 900} if first else {}, not first)
    assert (moving.request_task, moving.task) == ((None, None) if first else (request, None) if ha else (None, request))
    assert moving.parameters.get("restart") == (None if first else True)


def test_discs_are_taken_out_before_the_request():
    lines = InTurn(
        [
            {"ide2": "local:iso/a.iso,media=cdrom", "scsi0": "a:b", "boot": "order=scsi0;ide2"},
            {"ide2": "none,media=cdrom"},
        ]
    )
    session = Canned({MIGRATE: MOVE["upid"], f"{VM.path}/config": lines}, guests=[stopped(VM)])
    start_move(session, ASK, handle(mode="offline", was_running=False, discs={"ide2": "local:iso/a.iso"}), frozenset())
    assert session.writes == [(f"PUT {VM.path}/config", {"ide2": "none,media=cdrom"}), (MIGRATE, {"target": "pve2"})]
