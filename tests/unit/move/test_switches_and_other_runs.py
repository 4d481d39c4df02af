# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""When a switch of maintenance mode is needed and complete, and who gives way if two runs empty one node."""

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.executor import maintenance
from ansible_collections.pve.mobility.plugins.module_utils.execution.executor.maintenance import MaintenanceRequest
from ansible_collections.pve.mobility.plugins.module_utils.execution.executor.other_runs import OtherRuns
from ansible_collections.pve.mobility.plugins.module_utils.model.ha.manager import Service
from tests.unit.checks.made import VM
from tests.unit.move.canned import MANAGER, Canned, InTurn, manager, raised, rights, task


def ha(state="online", mode="active", requested=False, away=False, managed=True, **more):
    """The manager's answer about pve1. :param away: whether maintenance mode has taken its one service elsewhere."""
    status = manager(*[Service("vm:7", "stopped", "pve3")] * managed, pve1=state)[MANAGER]["manager_status"] | more
    if away:
        status["service_status"]["vm:7"]["maintenance_node"] = "pve1"
    return {
        "manager_status": status | {"node_request": {"pve1": {"maintenance": requested}}},
        "lrm_status": {"pve1": {"mode": mode}},
    }


OFF, ASKED, READ, ON = (
    ha(),
    ha(requested=True),
    ha(mode="maintenance", requested=True),
    ha("maintenance", "maintenance", True),
)


def switched(states, active, answers=None, check=False, **options):
    usual = {MANAGER: InTurn(states), "/version": {"version": "9.9"}} | rights("Sys.Console", "Sys.Modify", "Sys.Audit")
    session = Canned(usual | (answers or {}))
    session.clock.sleep(1000)
    result = maintenance.run(session, MaintenanceRequest(**{"node": "pve1", "active": active} | options), check=check)
    return result, [given["maintenance-mode"] for _write, given in session.writes]


@pytest.mark.parametrize(
    ("states", "active", "options", "before", "after", "seconds"),
    [
        ([OFF, OFF, ASKED, READ], True, {}, "inactive", "active", 2),
        ([OFF, READ, READ, ON], True, {"restart_follows": True}, "inactive", "active", 2),
        ([OFF, *[ASKED] * 100, ON], True, {}, "inactive", "active", 100),
        ([ASKED, ASKED, ON], True, {}, "active", "active", 1),
        ([ha(managed=False)], True, {}, "inactive", "inactive", 0),
        ([OFF], True, {"check": True}, "inactive", "active", 0),
        ([OFF], False, {"began": 990.0}, "inactive", "inactive", 10),
        ([ON, *[ON] * 100, OFF], False, {}, "active", "inactive", 100),
        ([ha("unknown", requested=True), OFF], False, {}, "active", "inactive", 0),
        ([ON, ha(away=True)], False, {"staying_away": frozenset({"vm:7"})}, "active", "inactive", 0),
    ],
)
def test_a_switch_is_sent_if_it_is_needed_and_awaited_until_it_is_complete(
    states, active, options, before, after, seconds
):
    result, writes = switched(states, active, **options)
    diff = {"before": {"maintenance": before}, "after": {"maintenance": after}}
    nothing = {name: [] for name in ("services", "to_return", "warnings", "moves", "casualties")}
    assert result == nothing | {
        "changed": before != after,
        "node": "pve1",
        "state": after,
        "managed": result["managed"],
        "duration_s": seconds,
        "diff": diff,
    }
    assert writes == ["enable" if active else "disable"] * (before != after and "check" not in options)


@pytest.mark.parametrize(("wait", "seconds"), [(True, 60), (False, 0)])
def test_a_service_that_does_not_come_back_is_named_after_a_calm_minute(wait, seconds):
    result, _writes = switched([ha("maintenance", "maintenance", True, True), ha(away=True)], False, wait=wait)
    assert (result["to_return"], result["duration_s"], [text[:33] for text in result["warnings"]]) == (
        ["vm:7"],
        seconds,
        ["vm:7 did not come back to pve1: t"] * wait,
    )


@pytest.mark.parametrize(
    ("states", "more", "kind", "words"),
    [
        ([OFF], {"node": "pve9"}, "not_found", "pve9"),
        ([ha(managed=False)], {"node": "pve9"}, "not_found", "pve9"),
        ([ha(node_status={})], {}, "timeout", "does not know pve1 yet"),
        (
            [ha(node_status={}), ha(node_status={}), OFF, ASKED],
            {},
            "timeout",
            "still has active HA services after 30 s",
        ),
        ([ha(disarm={"mode": "freeze"})], {}, "conflict", "HA is disarmed (freeze)"),
        ([ha("unknown")], {}, "node_unreachable", "reports pve1 as unknown"),
        ([OFF | {"quorum": {"quorate": 0}}], {}, "no_quorum", "no quorum"),
        ([OFF], {"answers": rights("Sys.Audit")}, "permission", "to change HA maintenance mode"),
        ([OFF], {"answers": {"/version": {"version": "8.4"}}}, "unsupported", "No API host runs pve-manager"),
    ],
)
def test_a_switch_that_cannot_be_made_says_why(states, more, kind, words):
    error = raised(switched, states, True, timeout=30, **more)
    assert (error.kind, words in error.message) == (kind, True)


OWN, THEIRS = task("qmigrate", 5, vmid=1), task("qmigrate", 0)
HELD = replace(VM, hastate="migrate")


def looked(*lists, guest=VM, ours=frozenset(), own=()):
    """Look at each list of tasks, ten seconds apart. Return whether the run waits after each, and the error."""
    session = Canned()
    runs, waits = OtherRuns(session, ("pve1",)), []
    for session.tasks in lists:
        if error := raised(runs.look, own, next(iter(own), ""), ours, lambda: [guest]):
            return waits, error.details["tasks"]
        waits.append(runs.waits)
        session.clock.sleep(10)
    return waits, None


ENDED, NEXT = task("qmigrate", 0, 9), task("qmigrate", 9, vmid=105)


@pytest.mark.parametrize(
    ("lists", "more", "waits", "gives_way"),
    [
        ([[], []], {}, [False, False], None),
        ([[THEIRS], [ENDED], [ENDED], [ENDED]], {}, [True, True, True, False], None),
        ([[THEIRS], [ENDED, NEXT]], {}, [True], NEXT),
        ([[task("qmigrate", -20, -10), task("qmigrate", -900, -890)]] * 2, {}, [True, False], None),
        ([[THEIRS]], {"ours": frozenset({104})}, [False], None),
        ([[THEIRS]], {"guest": replace(VM, status="inmigrate")}, [False], None),
        ([[THEIRS]], {"guest": HELD}, [False], None),
        ([[task("hamigrate", -99, -98)]], {"guest": HELD}, [True], None),
        ([[task("hamigrate", -99, -98)]], {"guest": replace(VM, hastate="started")}, [False], None),
        ([[task("qmstart"), task("qmigrate", vmid="")]], {}, [False], None),
        ([[], [THEIRS]], {}, [False], THEIRS),
        ([[OWN], [OWN, NEXT]], {"own": [OWN["upid"]]}, [False, False], None),
        ([[OWN], [OWN, NEXT, THEIRS]], {"own": [OWN["upid"]]}, [False], (NEXT, THEIRS)),
    ],
)
def test_a_run_waits_for_moves_that_were_there_first_and_gives_way_if_more_begin(lists, more, waits, gives_way):
    tasks = gives_way if isinstance(gives_way, tuple) else [gives_way]
    assert looked(*lists, **more) == (waits, gives_way and [row["upid"] for row in tasks])
