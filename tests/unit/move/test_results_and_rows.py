# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The whole result of a move before and after it, its progress rows, and how often it is looked at."""

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import (
    Locked,
    NodeUnreachable,
    PermissionDenied,
    TaskFailed,
)
from ansible_collections.pve.mobility.plugins.module_utils.api.task_list import TaskStatus
from ansible_collections.pve.mobility.plugins.module_utils.execution.move import outcome
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.admission import claim_of
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.follow import POLL, MoveFollower
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.observe import GOES_LIVE, HANGS, MoveObserver
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.poll_timing import CLOSELY, expected_end
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.prepare import MoveDecision
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.verdict import (
    GOING,
    GuestOnNode,
    MoveState,
    MoveVerdict,
    Observation,
    judge_observation,
    waiting_for,
)
from ansible_collections.pve.mobility.plugins.module_utils.model.ha.manager import HaStatus, LrmResult, Service
from ansible_collections.pve.mobility.plugins.module_utils.work.claims import Claim
from tests.unit.checks.made import GIB, NOW, VM, stopped
from tests.unit.move.canned import Canned, handle, manager, task

UPID = task("qmigrate")["upid"]
THERE = replace(VM, node="pve2")
ISO = {"ide2": "local:iso/a.iso"}
NOTHING_DONE = {
    "changed": False,
    "guest": {"vmid": 104, "type": "qemu", "name": "billing-db"},
    "source": "pve1",
    "target": "pve2",
    "node": "pve1",
    "status": "running",
    "mode": "online",
    "ejected": {},
    "diff": {"before": {"node": "pve1"}, "after": {"node": "pve2"}},
    **dict.fromkeys(("moved", "adopted", "ha", "mirrored"), False),
    **dict.fromkeys(
        ("lock", "seen_at", "task", "duration_s", "downtime_ms", "boot_s", "throttled_s", "bytes", "rate_bytes_s")
    ),
    **{name: [] for name in ("lost", "warnings", "partners", "findings")},
}


@pytest.mark.parametrize(
    ("moving", "differs"),
    [
        (None, {}),
        (handle(), {"changed": True}),
        (
            handle(source="pve3", adopted=True, ha=True, task="T", discs=ISO),
            {"changed": True, "source": "pve3", "adopted": True, "ha": True, "task": "T", "ejected": ISO},
        ),
    ],
)
def test_the_result_before_anything_is_done(moving, differs):
    assert outcome.initial_result(MoveDecision(VM, "pve2", "online", moving)) == NOTHING_DONE | differs


def follower(log=(), status="OK", guest=THERE, answers=None, moving=None, others=(), offline=(), **more):
    row = task("qmigrate", 0, 9 if status else None, status, log=log)
    session = Canned(answers, guests=[guest], tasks=[row, *others], offline=offline)
    session.clock.sleep(100)
    return MoveFollower(session, handle(**{"task": UPID} | (moving or {})), **more)


SENT = ["migration completed, transferred 8.0 GiB VM-state", "average migration speed: 1.0 GiB/s - downtime 64 ms"]


@pytest.mark.parametrize(
    ("last", "asked_at", "seconds"),
    [
        ("finished (duration 01:02:03)", 0, 3723),
        ("finished (duration 00:00:00)", 0, 1),
        ("finished", 92, 8),
        ("finished", 500, 0),
    ],
)
def test_a_finished_move_has_its_figures(last, asked_at, seconds):
    moving = follower([*SENT, last], moving={"asked_at": asked_at, "discs": ISO})
    moving.poll()
    figures = {
        "duration_s": seconds,
        "downtime_ms": 64,
        "bytes": 8 * GIB,
        "rate_bytes_s": 8 * GIB // seconds if seconds else None,
    }
    places = {
        "node": "pve2",
        "source": "pve1",
        "target": "pve2",
        "moved": True,
        "adopted": False,
        "ha": False,
        "task": UPID,
    }
    values = figures | places | {"mirrored": False, "boot_s": None, "throttled_s": 0, "ejected": ISO, "warnings": []}
    assert outcome.success_values(moving) == values
    about = {"vmid": 104, "name": "billing-db", "state": "done", "waiting_for_ha": False, "mode": "online"}
    assert moving.rows() == [values | about | {"progress": moving.progress.values()}]


def test_a_restart_lasts_from_the_shutdown_to_the_start():
    moving = follower(
        moving={"mode": "restart", "ha_starts": True},
        others=[task("qmshutdown", -10, -1), task("qmstart", 20, 25, node="pve2")],
    )
    moving.observe()
    assert (outcome.move_duration_s(moving), moving.downtime_ms) == (35, 35000)


def test_the_log_of_a_container_has_its_downtime():
    moving = follower(["2026-11-23 04:10:02 shutdown CT 104", "2026-11-23 04:10:09 start container on target node"])
    moving.observe()
    assert moving.downtime_ms == 7000


@pytest.mark.parametrize(
    ("moving", "waiting", "more"),
    [
        ({}, "", {}),
        ({"task": None}, "", {}),
        ({"ha": True}, "x", {"waiting_for": "x"}),
        ({"ha": True, "task": None}, "", {"waiting_for_ha": True}),
    ],
)
def test_the_row_of_a_running_move_says_what_it_waits_for(moving, waiting, more):
    found = follower(moving=moving, waiting_for=waiting)
    row = {
        "vmid": 104,
        "name": "billing-db",
        "state": "running",
        "source": "pve1",
        "target": "pve2",
        "ha": False,
        "task": UPID,
    }
    assert found.rows() == [row | moving | {"waiting_for_ha": False, "progress": found.progress.values()} | more]


def test_a_move_with_a_proof_is_over_when_the_guest_has_passed_it_on_its_target():
    answers = {
        f"{THERE.path}/config": {},
        f"POST {THERE.path}/agent/exec": {"pid": 7},
        f"{THERE.path}/agent/exec-status": {"exited": 1, "exitcode": 0},
    }
    moving, seen = follower(answers=answers, moving={"proof": "80", "proof_s": 60}), []
    for _poll in range(2):
        moving.poll()
        seen.append((moving.over, moving.pause(), moving.rows()[0].get("waiting_for")))
    assert seen == [(False, 1.0, "the health check 80"), (True, POLL, None)]


MEMORY = "migration active, transferred 1.0 GiB of 4.0 GiB VM-state, 100.0 MiB/s"
DIRTY, RAISED = (
    f"{MEMORY}, VM dirties lots of memory: 200.0 MiB/s",
    "auto-increased downtime to continue migration: 200 ms",
)
LIMIT = {"max_pause_ms": 500}


@pytest.mark.parametrize(
    ("log", "moving", "pause"),
    [
        ([MEMORY], LIMIT, POLL),
        ([DIRTY], LIMIT, CLOSELY),
        ([MEMORY, RAISED], LIMIT, CLOSELY),
        ([DIRTY], {"ha": True}, POLL),
        ([DIRTY], {}, None),
    ],
)
def test_a_move_is_watched_closely_when_it_struggles_against_its_limit(log, moving, pause):
    expected = expected_end([10.0] * 5)
    found = follower(log, None, VM, manager(), moving | {"asked_at": 100.0}, expected=expected)
    found.poll()
    assert expected.pause(0.0) != POLL
    assert found.pause() == (pause or expected.pause(0.0))


@pytest.mark.parametrize(
    ("status", "moving", "seconds", "reads"),
    [(None, {}, 3, 1), (None, {}, 4, 2), (None, LIMIT, 0, 2), ("OK", {}, 9, 1)],
)
def test_a_log_is_read_every_four_seconds_until_it_is_complete(status, moving, seconds, reads):
    found = follower(["TASK OK"] if status else [], status, moving=moving)
    found.follow_task()
    found.session.clock.sleep(seconds)
    found.follow_task()
    assert sum(path.endswith("/log") for path in found.session.asked) == reads


PAUSED, RESUME = replace(THERE, status="paused"), f"POST {THERE.path}/status/resume"
NOT_RESUMED = ["ERROR: resume failed"]


@pytest.mark.parametrize(
    ("log", "status", "moving", "others", "left"),
    [
        ([], "problems", {}, [], True),
        (NOT_RESUMED, "problems", {"was_paused": True}, [], True),
        ([], "problems", {"was_paused": True}, [], False),
        (NOT_RESUMED, "OK", {"was_paused": True}, [], False),
        ([], "problems", {}, [task("qmpause", 20, 21, node="pve2")], False),
    ],
)
def test_a_vm_that_a_failed_task_has_left_paused_is_resumed(log, status, moving, others, left):
    acting, watching = (
        follower(log, status, PAUSED, moving=moving, others=others, cancels=cancels) for cancels in (True, False)
    )
    acting.session.answers[RESUME] = lambda _given: acting.session.guests.insert(0, THERE)
    assert acting.observe() == MoveVerdict(MoveState.DONE, problem=status != "OK")
    assert (acting.session.writes, acting.remedy, len(acting.notes)) == ([(RESUME, {})] * left, "", left)
    assert acting.moving.was_paused == (moving.get("was_paused", False) and not left)
    watching.observe()
    assert (watching.session.writes, watching.remedy) == ([], "Resume it on pve2: qm resume 104." * left)


MOVES, RESTS = Service("vm:104", "migrate", "pve1", "pve2"), Service("vm:104", "started", "pve1")


@pytest.mark.parametrize(
    ("row", "since", "found"),
    [
        (task("qmigrate", -40, -30), 0, True),
        (task("qmigrate", -40, -31), 0, False),
        (task("qmigrate", -40, -31), NOW - 40, True),
        (task("qmigrate", -900), 0, True),
    ],
)
def test_the_task_of_an_adopted_move_under_ha_is_running_or_recent(row, since, found):
    moving = handle(ha=True, since=since)
    MoveObserver(Canned(manager(RESTS), tasks=[row]), moving).observe()
    assert (moving.task, moving.seen_moving) == (row["upid"] if found else None, found)


def test_a_copy_that_stands_still_fails_when_its_target_is_off():
    found = follower([], None, VM, offline=["pve2"])
    assert found.observe() == GOING
    found.session.clock.sleep(30)
    assert found.observe() == MoveVerdict(MoveState.FAILED, "pve2 went offline, and no data is copied", hangs=True)


@pytest.mark.parametrize(("status", "state"), [(None, MoveState.FAILED), ("OK", MoveState.DONE)])
def test_only_a_running_task_hangs_on_an_incoming_migration(status, state):
    assert follower([HANGS], status).observe().state is state


FAILS = LrmResult("vm:104", "pve1", "migrate", 1)
NO_TASK = (
    "the HA manager gave up without starting a migration task{} (for the reason, see the journal of pve-ha-lrm on pve1)"
)


@pytest.mark.parametrize(
    ("result", "why"),
    [
        ({}, NO_TASK.format(": the local resource manager of pve1 ended with exit code 1")),
        *(
            ({name: value}, NO_TASK.format(""))
            for name, value in (("sid", "vm:7"), ("node", "pve3"), ("state", "started"), ("exit_code", 0))
        ),
    ],
)
def test_only_a_failed_migration_of_this_guest_on_its_source_explains_a_missing_task(result, why):
    ha = HaStatus("pve3", NOW, True, {"vm:104": RESTS}, results=(replace(FAILS, **result),))
    assert judge_observation(handle(ha=True, seen_moving=True), Observation(100.0, ha=ha)).why == why


@pytest.mark.parametrize(
    ("status", "verdict"),
    [(None, GOING), ("OK", MoveVerdict(MoveState.FAILED, taken_to="pve1")), ("no", MoveVerdict(MoveState.FAILED))],
)
def test_a_guest_that_rests_elsewhere_after_a_good_task_was_taken_there(status, verdict):
    seen = Observation(0.0, TaskStatus("", not status, status), ha=HaStatus("pve3", NOW, True, {"vm:104": RESTS}))
    assert judge_observation(handle(ha=True, seen_moving=True), seen) == verdict


@pytest.mark.parametrize(
    ("state", "abandoned", "waits"),
    [("maintenance", None, False), ("unknown", None, True), ("unknown", GuestOnNode("pve2", "running"), False)],
)
def test_a_silent_source_is_awaited_unless_the_guest_has_left_it(state, abandoned, waits):
    seen = Observation(0.0, ha=HaStatus(nodes={"pve1": state}), abandoned=abandoned)
    assert (
        waiting_for(handle(), seen)
        == "the HA manager to fence pve1, which does not answer, and to recover the guest" * waits
    )


def failure(found, **verdict):
    found.observe()
    return outcome.failed_move_error(found, MoveVerdict(MoveState.FAILED, **verdict))


def test_a_move_that_was_cancelled_for_its_pause_says_so_with_all_details():
    error = failure(follower(["ERROR: no"], "aborted", VM, moving={"max_pause_ms": 300, "cancelled_at_ms": 400}))
    assert error.message.endswith(
        "failed: it did not converge, and was cancelled when Proxmox VE raised the allowed pause to 400 ms, above"
        " max_pause"
        f" (300 ms) (task {UPID}). The guest is on pve1 and runs; no lock and no leftover disk remain. Raise"
        " max_pause, or"
        " migrate the VM when it is less busy, over a faster link, or with a restart (pve.mobility.migrate with"
        " mode=restart)."
    )
    where = {"guest": 104, "leftovers": [], "node": "pve1", "status": "running", "lock": None}
    assert error.details == {
        "task": UPID,
        "log_tail": ["ERROR: no"],
        **where,
        "converged": False,
        "throttled_s": 0,
        "retry": False,
    }


OFF_AND_LOCKED = replace(stopped(VM), lock="migrate")
REFUSED = {f"DELETE /nodes/pve1/tasks/{UPID}": PermissionDenied("Denied.")}


@pytest.mark.parametrize(
    ("given", "verdict", "words"),
    [
        ({"moving": {"task": None}}, {}, "failed: no reason given. The guest"),
        ({"log": ["Host key verification failed."]}, {}, "remain. "),
        ({"log": [GOES_LIVE, "ERROR: no"]}, {}, "failed: no (task"),
        ({"guest": replace(VM, status="inmigrate")}, {}, "). 104 billing-db "),
        (
            {"status": None},
            {"why": "x"},
            "could not check pve2 for leftover disks (the end of the log could not be read).",
        ),
        (
            {"guest": OFF_AND_LOCKED},
            {"why": "x", "hangs": True},
            " 104 billing-db is off. To start it, run on pve1: qm unlock 104",
        ),
        ({"guest": stopped(VM)}, {"why": "x", "hangs": True}, "remain.$"),
        ({"guest": replace(VM, lock="migrate")}, {"why": "x", "hangs": True}, "no leftover disk.$"),
        ({"answers": REFUSED}, {"why": "x", "hangs": True}, "failed: x. The guest"),
        (
            {"log": ["No space left on device"], "answers": {"/nodes/pve2/qemu": []}, "moving": {"cancelled_at_ms": 1}},
            {"why": "x"},
            "failed: x. The copy has filled",
        ),
        (
            {"others": [task("qmstart", 20, 21, node="pve2"), task("qmstart", 10, 11, "no room", node="pve2")]},
            {"taken_to": "pve1"},
            "failed: it did not start on pve2 (no room), so the HA manager migrated it back to pve1. The guest",
        ),
    ],
)
def test_a_failure_has_the_words_for_its_case(given, verdict, words):
    error = failure(follower(**{"status": "aborted", "guest": VM} | given), **verdict)
    assert words in f"{error.message}$"
    assert (error.setback.node, error.setback.retry) == ("pve1", "cancelled_at_ms" not in given.get("moving", ()))


@pytest.mark.parametrize(
    ("error", "said", "status"),
    [
        (Locked("No."), "No. 104 billing-db is still on pve1.", "running"),
        (TaskFailed("No."), "No.", "running"),
        (NodeUnreachable("No.", node="pve1"), "No.", "unknown"),
        (NodeUnreachable("No.", node="pve2"), "No.", "running"),
    ],
)
def test_a_refusal_has_the_guest_as_far_as_its_node_answers(error, said, status):
    found = outcome.add_guest_location(MoveDecision(VM, "pve2", "online"), error)
    assert (found.message, found.details) == (said, {"guest": 104, "node": "pve1", "status": status, "lock": None})


@pytest.mark.parametrize(
    ("moving", "stops"),
    [
        ({}, False),
        ({"proof": "80"}, True),
        ({"mode": "restart"}, True),
        ({"mode": "restart", "was_running": False}, False),
    ],
)
def test_a_claim_says_whether_a_service_stops(moving, stops):
    found = handle(storage_map={"": "x"}, **moving)
    assert claim_of(found) == Claim(104, "billing-db", "pve1", "pve2", found.was_running, stops, {"": "x"})


@pytest.mark.parametrize(
    ("moving", "ran"), [({}, True), ({"was_paused": True}, False), ({"was_running": False}, False)]
)
def test_a_guest_has_worked_if_it_ran_and_was_not_paused(moving, ran):
    assert (handle(**moving).ran, handle(replace(VM, name="")).label) == (ran, "104")
