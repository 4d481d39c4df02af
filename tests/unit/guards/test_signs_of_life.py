# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What shows that a guest was halted, by whom, and whether it is down at the end of a run."""

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import (
    Locked,
    NotFound,
    PermissionDenied,
    TaskFailed,
)
from ansible_collections.pve.mobility.plugins.module_utils.api.read import ANALYZE
from ansible_collections.pve.mobility.plugins.module_utils.checks.condition import left_paused_finding
from ansible_collections.pve.mobility.plugins.module_utils.checks.locks import stale_lock_remedy
from ansible_collections.pve.mobility.plugins.module_utils.execution.guest.closing import (
    run_with_closing_look,
    take_closing_look,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.guest.down_note import not_working
from ansible_collections.pve.mobility.plugins.module_utils.execution.guest.find import locate_with_status
from ansible_collections.pve.mobility.plugins.module_utils.execution.guest.full_pool import (
    find_full_pool,
    target_storages_in_log,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.guest.halted import (
    SURVIVED_S,
    seconds_worked_after_move,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.guest.identity import read_occupants
from ansible_collections.pve.mobility.plugins.module_utils.execution.guest.kept_data import guests_with_kept_data
from ansible_collections.pve.mobility.plugins.module_utils.execution.guest.left_down import paused_by_moves
from ansible_collections.pve.mobility.plugins.module_utils.execution.guest.paused import (
    Repairs,
    note_running_guests,
    resume_left_paused,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.guest.restarts import find_restarted_vms
from ansible_collections.pve.mobility.plugins.module_utils.execution.guest.stale_lock import read_stale_lock_remedy
from ansible_collections.pve.mobility.plugins.module_utils.execution.locate import read_resources
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.guest_config import parse_guest_config
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.identity import Occupants
from ansible_collections.pve.mobility.plugins.module_utils.model.ha.timing import HA_ACTS_S
from ansible_collections.pve.mobility.plugins.module_utils.model.records.record import RecordedGuest, WorkRecord
from ansible_collections.pve.mobility.plugins.module_utils.model.records.recovery import with_holder
from ansible_collections.pve.mobility.plugins.module_utils.model.verdicts.final_state import GuestStart
from ansible_collections.pve.mobility.plugins.module_utils.work.record import Records
from tests.unit.checks.made import CT, NOW, VM, job, stopped
from tests.unit.move.canned import Canned, InTurn, raised, refusal, rights, task

STATUS = f"{VM.path}/status/current"
THERE = replace(VM, node="pve2")
DENIED = PermissionDenied("Denied.")


def test_a_guest_that_is_nowhere_is_not_found():
    assert isinstance(raised(locate_with_status, Canned(guests=[]), VM.path), NotFound)


VMS = [{"vmid": 7, "name": "a", "qmpstatus": "io-error"}, {"vmid": 8, "status": "running"}]
FULL = "No space left on device"
HALTED = "That has halted 7 a (io-error). When the storage has space again, resume it on pve2 (`qm resume 7`)."


@pytest.mark.parametrize(
    ("vms", "config", "storages", "line", "expected"),
    [
        (
            VMS,
            {"scsi0": "thin:x", "name": "a"},
            ["thin"],
            "Input/output error",
            (f"storage thin on pve2. {HALTED}", {"halted": [7]}),
        ),
        (VMS, {"scsi0": "ceph:x"}, ["thin"], "Input/output error", None),
        (VMS, None, [], FULL, (f"a storage on pve2. {HALTED}", {"halted": [7]})),
        (None, None, ["thin"], FULL, ("storage thin on pve2. No VM there is halted now.", {"halted": []})),
        (
            DENIED,
            None,
            ["thin"],
            FULL,
            (
                "storage thin on pve2. It is unknown whether that has halted VMs there: look for the status io-error.",
                {},
            ),
        ),
        (VMS, None, [], "another error", None),
    ],
)
def test_a_full_pool_names_the_vms_that_it_has_halted(vms, config, storages, line, expected):
    full = find_full_pool(
        Canned({"/nodes/pve2/qemu": vms, "/nodes/pve2/qemu/7/config": config}), "pve2", storages, [line]
    )
    assert (full and (full.sentences.removeprefix(" The copy has filled "), full.details)) == expected


@pytest.mark.parametrize(
    ("hastate", "start", "waits"),
    [
        ("migrate", {}, True),
        ("migrate", {"arrived": False}, False),
        ("migrate", {"arrived": False, "move_failed": True}, True),
        ("started", {"arrived": False}, True),
        ("stopped", {}, False),
        ("started", {"ran": False}, False),
    ],
)
def test_the_last_look_waits_a_minute_for_a_start_by_ha(hastate, start, waits):
    session = Canned(guests=[replace(stopped(VM), hastate=hastate)])
    take_closing_look(session, [GuestStart(VM, **{"ran": True} | start)])
    assert session.clock.now == (63 if waits else 0)


def test_a_guest_that_is_gone_is_not_waited_for():
    session = Canned(guests=[])
    assert (
        take_closing_look(session, [GuestStart(VM, True)]).end_of(GuestStart(VM, True)).sentence
        == "104 billing-db no longer exists"
    )
    assert session.clock.now == 0


@pytest.mark.parametrize(("seconds", "readings"), [(19, 1), (20, 3)])
def test_a_slow_reading_is_repeated_for_a_minute(seconds, readings):
    session = Canned({STATUS: lambda _given: session.clock.sleep(seconds) or {"status": "running"}})
    take_closing_look(session, [GuestStart(VM, True)])
    assert session.asked.count(STATUS) == readings


@pytest.mark.parametrize(
    ("rows", "statuses"),
    [(None, ["unknown", "unknown"]), ([{"vmid": 104, "status": "running"}], ["running", "unknown"])],
)
def test_a_node_that_leaves_guests_out_is_asked_twice(rows, statuses):
    guests = [VM, replace(VM, vmid=105)]
    session = Canned(
        {"/nodes/pve1/qemu": InTurn([rows, rows, [{"vmid": vmid, "status": "running"} for vmid in (104, 105)]])},
        guests=guests,
    )
    look = take_closing_look(session, [GuestStart(guest, True) for guest in guests])
    assert session.asked.count("/nodes/pve1/qemu") == 2
    assert look.guests[105].status == statuses[1]


BACKUP = task("vzdump", log=["INFO: Starting Backup of VM 104 (qemu)", "INFO: stopping virtual guest"])


@pytest.mark.parametrize(
    ("tasks", "expected"), [([BACKUP], ({104}, set())), (DENIED, (set(), {104})), ([], (set(), set()))]
)
def test_the_last_look_knows_which_guests_a_backup_has_halted(tasks, expected):
    session = Canned({"/nodes/pve1/tasks": tasks}, guests=[replace(stopped(VM), lock="backup")], tasks=[BACKUP])
    look = take_closing_look(session, [GuestStart(VM, True)])
    assert (look.in_backup, look.maybe_in_backup) == expected


TWO_STARTS = [task("qmstart", at, at + 1, node="pve2") for at in (1, 500)]


def test_a_vm_that_ha_has_restarted_since_its_live_move_fails_the_run():
    result = {"mode": "online", "ha": True, "task": task("qmigrate")["upid"]}
    message = refusal(
        run_with_closing_look, Canned(guests=[THERE], tasks=TWO_STARTS), GuestStart(VM, True), lambda: result
    )
    assert message.startswith("104 billing-db died after its live migration, and HA has restarted it on pve2.")


@pytest.mark.parametrize(("ends", "restarted"), [([9], set()), ([9, 490], {104})])
def test_a_second_start_only_counts_soon_after_the_last_arrival(ends, restarted):
    session = Canned(tasks=[*TWO_STARTS, *(task("qmigrate", end - 9, end) for end in ends)])
    assert find_restarted_vms(session, [("pve2", GuestStart(VM, True, moved_live_at=NOW))]) == restarted


@pytest.mark.parametrize(
    ("rows", "node", "seconds"),
    [
        (None, None, 0),
        ([{"time": NOW + 129, "mem": 1}], None, 0),
        ([{"time": NOW + 129, "mem": 1}], {"uptime": 999}, 120),
        ([{"time": NOW + 128, "mem": 1}], {"uptime": 999}, 0),
    ],
)
def test_a_guest_has_survived_its_move_if_it_worked_for_two_minutes_on_a_node_that_stayed_up(rows, node, seconds):
    session = Canned({f"{THERE.path}/rrddata": rows, "/nodes/pve2/status": node}, tasks=[task("qmigrate", 0, 9)])
    assert seconds_worked_after_move(session, stopped(THERE), ["pve1"]) == seconds


def test_a_note_leaves_out_guests_that_work_are_paused_or_are_gone():
    guests = [replace(VM, vmid=vmid, status=status) for vmid, status in enumerate(("running", "paused", "stopped"), 1)]
    note = WorkRecord("reminder", stopped=tuple(RecordedGuest(vmid, "pve1") for vmid in (1, 2, 3, 4)))
    assert [guest.vmid for guest, _entry in not_working(note, read_resources(Canned(guests=guests)))] == [3]


PAUSED = replace(THERE, status="paused")
NOT_RESUMED = ["ERROR: resume failed", "TASK ERROR: problems"]


@pytest.mark.parametrize(
    ("now", "log", "source", "blamed"),
    [
        (PAUSED, NOT_RESUMED, "pve1", True),
        (THERE, NOT_RESUMED, "pve1", False),
        (PAUSED, ["TASK ERROR: problems"], "pve1", False),
        (PAUSED, ["copying"], "pve1", True),
        (PAUSED, ["copying"], "pve2", False),
        (PAUSED, ["copying", "migration status: completed"], "pve2", True),
    ],
)
def test_a_move_is_to_blame_if_it_has_not_resumed_the_vm(now, log, source, blamed):
    rows = [task("qmigrate", 0, 9, "problems", node=source, log=log), task("qmpause", 20, 21, node="pve3")]
    session = Canned(guests=[now], tasks=rows, offline=["pve3"])
    assert paused_by_moves(session, read_resources(session), [PAUSED]) == [PAUSED] * blamed


def test_check_mode_only_says_that_a_vm_would_be_resumed():
    session = Canned(rights("Sys.Audit"), guests=[PAUSED])
    note_running_guests(session, [VM])
    repairs = resume_left_paused(Records(session), [PAUSED], check=True)
    assert (repairs.changed, [text.rpartition(", ")[2] for text in repairs.warnings], session.writes) == (
        True,
        ["and would be resumed."],
        [],
    )


@pytest.mark.parametrize(
    ("log", "is_local"),
    [(["starting migration of VM"], True), ([], False), (["started tunnel worker", "starting migration of VM"], False)],
)
def test_only_the_log_of_a_local_migration_shows_that_its_lock_is_harmless(log, is_local):
    guest, session = (
        replace(stopped(VM), lock="migrate"),
        Canned(rights("Sys.Audit"), tasks=[task("qmigrate", 0, 9, "no", log=log)]),
    )
    assert read_stale_lock_remedy(session, guest) == stale_lock_remedy(guest, "migrate", is_local=is_local)


def test_the_comment_of_a_held_job_shows_kept_data_without_a_record():
    row = {"id": "104-0", "guest": 104, "target": "pve2", "disable": 1, "comment": with_holder(job(), "pve3").comment}
    session = Canned({"/cluster/replication": [row]}, guests=[replace(VM, hastate="started")])
    assert [(guest.vmid, node) for guest, node in guests_with_kept_data(session)] == [(104, "pve3")]


def test_the_last_look_has_what_the_nodes_say_of_its_guests_and_of_emptied_nodes():
    guests = [
        VM,
        replace(VM, vmid=105),
        CT,
        replace(CT, vmid=201),
        replace(VM, vmid=106, node="pve2"),
        replace(VM, vmid=107, node="pve3"),
    ]
    vms = [
        {"vmid": 104, "status": "running", "lock": ""},
        {"vmid": 105, "status": "running", "qmpstatus": "paused", "lock": "backup"},
    ]
    answers = {
        "/nodes/pve1/qemu": lambda given: vms if given == {"full": True} else [],
        "/nodes/pve1/lxc": lambda given: [] if given else [{"vmid": vmid, "status": "stopped"} for vmid in (200, 201)],
        ANALYZE: lambda _given: session.clock.sleep(2) or [{"timestamp": NOW + 103}],
    }
    session = Canned(answers, guests=guests, offline=["pve3"])
    session.clock.sleep(100)
    look = take_closing_look(session, [], ["pve1", "pve3"])
    states = [
        ("running", None),
        ("paused", "backup"),
        ("running", None),
        ("unknown", None),
        ("stopped", None),
        ("stopped", None),
    ]
    assert [(guest.status, guest.lock) for _vmid, guest in sorted(look.guests.items())] == states
    assert (look.time, session.clock.now, [path for path in session.asked if "pve2" in path or "pve3" in path]) == (
        NOW + 100,
        102,
        [],
    )


WORKED = {
    f"{THERE.path}/rrddata": [{"time": NOW + 60, "mem": 1}, {"time": NOW + 309, "mem": 1}, {"time": NOW + 400}],
    "/nodes/pve2/status": {"uptime": 999},
}


@pytest.mark.parametrize(
    ("status", "start", "more", "expected"),
    [
        ("stopped", {}, [], ({104: ""}, {104: 300})),
        ("stopped", {}, [task("qmstop", 20, 21, node="pve2", user="eve@pve")], ({104: "eve@pve"}, {})),
        ("stopped", {}, [task("qmigrate", 20, 21, "no")], ({104: ""}, {104: 0})),
        ("stopped", {"move_failed": True}, [], ({104: ""}, {})),
        ("stopped", {"ran": False}, [], ({}, {})),
        ("paused", {}, [], ({104: ""}, {})),
        ("running", {}, [], ({}, {})),
    ],
)
def test_the_last_look_knows_who_has_halted_a_guest_or_else_how_long_it_has_worked(status, start, more, expected):
    session = Canned(WORKED, guests=[replace(THERE, status=status), CT], tasks=[task("qmigrate", 0, 9), *more])
    look = take_closing_look(session, [GuestStart(CT, True), GuestStart(VM, **{"ran": True} | start)])
    assert (look.halted_by, look.worked_s) == expected


DOWN = " 104 billing-db ran before, and is off on pve1. To start 104 billing-db, run on pve1: qm start 104."


@pytest.mark.parametrize(
    ("error", "written", "ran", "more"),
    [
        (Locked("No."), False, True, ""),
        (Locked("No."), True, True, DOWN),
        (TaskFailed("No."), False, True, DOWN),
        (
            TaskFailed("No.", status="running"),
            False,
            False,
            " At the end of the run, 104 billing-db is stopped on pve1.",
        ),
    ],
)
def test_a_failure_gets_the_state_of_its_guest_and_words_if_the_run_has_touched_it(error, written, ran, more):
    session = Canned(rights("VM.Audit"), guests=[stopped(VM)])
    session.written.made = written

    def work():
        error.details["kept"] = 1
        raise error

    assert refusal(run_with_closing_look, session, GuestStart(VM, ran), work) == f"No.{more}"
    assert error.details == {"kept": 1, "guest": 104, "node": "pve1", "status": "stopped", "lock": None, "seen_at": NOW}
    assert [entry.vmid for record in Records(session).all() for entry in record.stopped] == [104] * (more == DOWN)


@pytest.mark.parametrize(
    ("kinds", "move_end", "restarted"),
    [
        (["qmstart", "qmstop", "qmstart"], 9, False),
        (["qmstart", "qmstart"], 501 - SURVIVED_S - HA_ACTS_S, True),
        (["qmstart", "qmstart"], 500 - SURVIVED_S - HA_ACTS_S, False),
    ],
)
def test_a_stop_between_two_starts_or_minutes_of_work_excuse_the_second(kinds, move_end, restarted):
    rows = [
        task(kind, at, at + 1, node="pve2")
        for kind, at in zip(kinds, (1, 20, 30) if "qmstop" in kinds else (1, 500), strict=True)
    ]
    rows += [task("qmstart", at, at + 1, vmid=105, node="pve3") for at in (1, 2)]
    arrivals = [
        (node, GuestStart(replace(VM, vmid=vmid), True, moved_live_at=NOW + at))
        for node, vmid, at in (("pve3", 105, 0), ("pve2", 104, 0), ("pve2", 106, 400))
    ]
    assert find_restarted_vms(Canned(tasks=[*rows, task("qmigrate", 0, move_end)]), arrivals) == (
        {104, 105} if restarted else {105}
    )


@pytest.mark.parametrize(
    ("tasks", "blamed"),
    [
        ([task("qmigrate", 20, 29, "no", log=["resume the copy", "TASK ERROR: no"])], True),
        ([task("qmpause", -90, -89, node="pve2"), task("qmpause", 20, 21, node="pve3")], False),
        ([task("qmpause", -90, -89, node="pve3"), task("qmpause", 20, 21, node="pve2")], False),
    ],
)
def test_no_move_is_to_blame_after_a_user_has_paused_the_vm_on_any_node(tasks, blamed):
    other = replace(PAUSED, vmid=103)
    session = Canned(guests=[other, PAUSED], tasks=[task("qmigrate", 0, 9, "problems", log=NOT_RESUMED), *tasks])
    assert paused_by_moves(session, read_resources(session), [other, PAUSED]) == [PAUSED] * blamed


def test_a_vm_that_no_note_has_as_running_is_only_named():
    session = Canned(rights("Sys.Audit"), guests=[PAUSED], tasks=[task("qmigrate", 0, 9, "problems", log=NOT_RESUMED)])
    assert note_running_guests(session, [PAUSED]) is None
    repairs = resume_left_paused(Records(session), [PAUSED])
    assert (repairs, session.writes) == (Repairs(False, [f"{left_paused_finding(PAUSED).with_remedy}."]), [])
    assert [Repairs(own).added_to({"changed": other})["changed"] for own, other in ((0, 0), (0, 1), (1, 0))] == [
        0,
        1,
        1,
    ]


@pytest.mark.parametrize(
    ("granted", "tasks"),
    [
        ("VM.Audit", [task("qmigrate", 0, 9, "no", log=["starting migration of"])]),
        ("Sys.Audit", []),
        ("Sys.Audit", [task("qmigrate", 0, 9, log=["starting migration of"])]),
    ],
)
def test_a_lock_is_not_called_harmless_without_a_failed_migration_that_is_seen_to_be_the_last(granted, tasks):
    guest = replace(stopped(VM), lock="migrate")
    assert read_stale_lock_remedy(Canned(rights(granted), tasks=tasks), guest) == stale_lock_remedy(
        guest, "migrate", is_local=False
    )


def test_the_log_names_the_storages_of_live_and_offline_copies():
    log = ["volume 'a:x' is 'live:x' on the target", "ERROR: storage migration for 'a:y' to storage 'cold' failed"]
    assert target_storages_in_log(log) == ["cold", "live"]


@pytest.mark.parametrize(
    ("mac", "tasks", "offline", "kept", "deleted"),
    [
        ("02", [], [], {104}, {}),
        ("01", [], [], set(), {}),
        (
            "02",
            [task("qmcreate", 5, 6), task("qmdestroy", 1, 2, node="pve2"), task("qmdestroy", -9, -8)],
            [],
            set(),
            {104: NOW + 1},
        ),
        ("02", [], ["pve3"], set(), {}),
    ],
)
def test_a_guest_with_a_new_address_is_the_same_if_no_node_has_made_one_since(mac, tasks, offline, kept, deleted):
    before, now = ({"net0": f"virtio=BC:24:11:00:00:{last}"} for last in ("01", mac))
    session = Canned(
        {f"{VM.path}/config": now, "/cluster/tasks": []} | rights("Sys.Audit"), tasks=tasks, offline=offline
    )
    found = read_occupants(
        session,
        read_resources(session),
        [(104, replace(parse_guest_config(104, "qemu", "pve1", before).identity, seen=NOW))],
    )
    assert found == Occupants({104: parse_guest_config(104, "qemu", "pve1", now).identity}, deleted, frozenset(kept))
