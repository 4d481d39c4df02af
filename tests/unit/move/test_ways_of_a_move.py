# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a move needs for its way: privileges, the state of connections, and when it is polled."""

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import PermissionDenied
from ansible_collections.pve.mobility.plugins.module_utils.execution.move import conntrack, way
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.observe import POLL
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.poll_timing import (
    CLOSELY,
    ExpectedEnd,
    expected_end,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.request import MoveRequest
from ansible_collections.pve.mobility.plugins.module_utils.execution.overrun import warn_of_overrun
from ansible_collections.pve.mobility.plugins.module_utils.execution.time_limit import TimeLimit
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.precondition import Precondition
from ansible_collections.pve.mobility.plugins.module_utils.model.moves.move import Mode, MoveFacts
from tests.unit.checks.made import NODES, VM
from tests.unit.move.canned import Canned, Said, raised, rights

MANAGED = replace(VM, hastate="started")


@pytest.mark.parametrize(
    ("durations", "expected"),
    [
        ([13], None),
        ([10, 13], (10 / 1.3, 16.9)),
        ([10, 13.1], None),
        ([26, 30], (20, 39)),
        ([26, 31], None),
        ([99, 13, 13, 13], (10, 16.9)),
        ([99, 13, 13], None),
    ],
)
def test_an_end_is_only_expected_after_short_moves_that_were_alike(durations, expected):
    end = expected_end(durations)
    assert (end and (end.earliest, end.latest)) == (expected and pytest.approx(expected))


@pytest.mark.parametrize(("elapsed", "pause"), [(0, 2 * POLL), (19, 1), (20, CLOSELY), (30, CLOSELY), (31, POLL)])
def test_a_move_is_polled_closely_while_its_end_is_expected(elapsed, pause):
    assert ExpectedEnd(20, 30).pause(elapsed) == pause


def facts(mode=Mode.ONLINE, supported=True):
    return MoveFacts(VM, NODES[1], mode, Precondition(mode is not Mode.OFFLINE, conntrack=supported))


WITH_FIREWALL = {
    "/cluster/firewall/options": {"enable": 1},
    f"{VM.path}/firewall/options": {"enable": 1},
    "/nodes/pve2/version": {"version": "9.0"},
}


@pytest.mark.parametrize(
    ("move", "options", "answers", "taken"),
    [
        ({}, {}, {}, True),
        ({}, {"with_conntrack_state": False}, {}, False),
        ({"supported": False}, {}, {}, False),
        ({"mode": Mode.OFFLINE}, {}, {}, False),
        ({"mode": Mode.RESTART}, {"with_conntrack_state": True}, {}, False),
        ({}, {}, {"/cluster/firewall/options": {}}, False),
        ({}, {"with_conntrack_state": True}, {"/cluster/firewall/options": {}}, True),
        ({}, {"conntrack_if_supported": True}, {"/cluster/firewall/options": {}}, True),
        ({}, {}, {f"{VM.path}/firewall/options": {}}, False),
        ({}, {}, {"/cluster/firewall/options": PermissionDenied("no")}, True),
        ({}, {}, {"/nodes/pve2/version": {"version": "8.4"}}, False),
        ({}, {}, {"/nodes/pve2/version": PermissionDenied("no")}, False),
    ],
)
def test_connections_go_along_with_a_live_move_if_a_firewall_may_track_them(move, options, answers, taken):
    request = MoveRequest("104", ("pve2",), **options)
    assert conntrack.should_move_conntrack(Canned(WITH_FIREWALL | answers), request, facts(**move)) is taken


@pytest.mark.parametrize(
    ("options", "guest", "granted", "lacks"),
    [
        ({}, VM, [], False),
        ({"eject": True}, VM, [], True),
        ({"eject": True}, VM, ["VM.Config.CDROM", "Datastore.Audit"], False),
        ({"mode": "restart"}, VM, [], True),
        ({"mode": "restart"}, VM, ["VM.PowerMgmt"], False),
        ({"mode": "restart"}, MANAGED, ["VM.PowerMgmt"], True),
        ({"storage_map": {"tank": "fast"}}, VM, [], True),
        ({"storage_map": {"tank": "fast"}}, VM, ["Datastore.AllocateSpace", "VM.Config.Disk"], False),
    ],
)
def test_each_option_needs_its_own_privileges(options, guest, granted, lacks):
    session = Canned(rights("VM.Audit", "VM.Migrate", *granted))
    assert way.may_lack_rights(session, MoveRequest("104", ("pve2",), **options), guest) is lacks


@pytest.mark.parametrize(
    ("timeout", "limit", "off_s", "said"),
    [
        (0, "", 0, None),
        (120, "", 0, None),
        (60, "", 0, ", but the task only waits 1 min. Raise timeout."),
        (60, "bwlimit", 0, " at bwlimit, but the task only waits 1 min. Raise timeout, or that limit."),
        (60, "", 30, ", with a downtime of 30 s. The task waits until the guest runs again."),
    ],
)
def test_work_that_may_outlast_its_task_is_announced_and_kept_as_a_warning(timeout, limit, off_s, said):
    session, report = Canned(), Said()
    warn_of_overrun(session, report, "It", 120, TimeLimit(timeout), limit, off_s=off_s)
    warnings = [f"It may take 2 min{said}"] if said else []
    assert (session.written.warnings, report.lines) == (warnings, [f"  Warning: {text}" for text in warnings])


@pytest.mark.parametrize(("mode", "missing"), [(Mode.ONLINE, None), (Mode.RESTART, ["VM.PowerMgmt"])])
def test_a_restart_of_a_vm_needs_its_privilege_before_the_shutdown(mode, missing):
    error = raised(way.require_rights_for_way, Canned(rights("VM.Audit", "VM.Migrate")), facts(mode))
    assert (error and error.details["privileges"]) == missing
