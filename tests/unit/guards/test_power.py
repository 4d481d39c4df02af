# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which guests are shut down, with which request, and which are started again."""

from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import Mock, call

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import (
    ApiError,
    MaybeSent,
    NoQuorum,
    PermissionDenied,
    TaskFailed,
)
from ansible_collections.pve.mobility.plugins.module_utils.api.task_list import TaskList, parse_tasks
from ansible_collections.pve.mobility.plugins.module_utils.execution.drain import stop
from ansible_collections.pve.mobility.plugins.module_utils.execution.power import reboot, shutdown
from ansible_collections.pve.mobility.plugins.module_utils.execution.power.debts import debt_in
from ansible_collections.pve.mobility.plugins.module_utils.execution.power.reading import Power
from ansible_collections.pve.mobility.plugins.module_utils.execution.power.verdict import Owed, judge
from ansible_collections.pve.mobility.plugins.module_utils.model.records.record import RecordedGuest, WorkRecord
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.plan import Fate
from tests.unit.checks.made import NOW, VM, stopped
from tests.unit.guards import ask, refuses

OFF = stopped(VM)
MANAGED = replace(VM, hastate="started")
DAY = 86400


def task(kind, after_s=0, status="OK"):
    start = NOW + after_s
    upid = f"UPID:pve1:00000001:00000001:{start:08X}:{kind}:104:root@pam:"
    return {"upid": upid, "type": kind, "starttime": start, "endtime": start + 1 if status else None, "status": status}


def drain(guests, fate=Fate.STOP, rows=(), max_down=()):
    """Return the shutdowns of a drain of pve1, whose plan gives the guests 104 and 105 this fate."""
    stays = [SimpleNamespace(guest=vmid, node="pve1", fate=fate) for vmid in (104, 105)]
    view = Mock(guest={guest.vmid: guest for guest in guests}.get, guests=lambda: guests)
    view.policy = SimpleNamespace(max_down=dict(max_down), failing=frozenset())
    return stop.Shutdowns(Mock(), SimpleNamespace(stays=stays, stopped=dict(rows), not_stopped={}), view, 180)


@pytest.mark.parametrize(
    ("guest", "more", "is_ours"),
    [
        (VM, {}, True),
        (VM, {"fate": Fate.HOLDS}, False),
        (replace(VM, node="pve2"), {}, False),
        (OFF, {}, False),
        (OFF, {"rows": {104: {"state": "stopping"}}}, True),
    ],
)
def test_a_drain_only_shuts_down_planned_guests_that_still_run_on_its_node(guest, more, is_ours):
    assert drain([guest], **more).guests_to_stop() == ([guest] if is_ours else [])


@pytest.mark.parametrize(
    ("limit", "just_stopped", "shut_down", "refused"),
    [
        (2, None, [104, 105], []),
        (1, None, [], [104, 105]),
        (2, 104, [105], []),
    ],
)
def test_a_drain_beyond_max_down_shuts_nobody_down(limit, just_stopped, shut_down, refused, monkeypatch):
    def in_one_group(_state, guests, _timeout):
        return [[SimpleNamespace(guest=guest, servers=()) for guest in guests]]

    def on_its_node(_session, guest):
        return Power(stopped(guest) if guest.vmid == just_stopped else guest, TaskList())

    monkeypatch.setattr(stop, "plan_shutdowns", in_one_group)
    monkeypatch.setattr(stop, "read_power", on_its_node)
    work = drain([replace(VM, vmid=vmid, tags=("dns",)) for vmid in (104, 105)], max_down={"dns": limit})
    assert [item.guest.vmid for group in work.plan_groups() for item in group] == shut_down
    assert sorted(work.state.not_stopped) == refused


@pytest.mark.parametrize(
    ("guest", "may_set_limit", "chosen_s", "sent"),
    [
        (VM, True, 0, call.post(f"{VM.path}/status/shutdown", {"timeout": 180})),
        (VM, False, 600, call.post(f"{VM.path}/status/shutdown", {"timeout": 600})),
        (MANAGED, True, 600, call.post(f"{VM.path}/status/shutdown", {"timeout": 600})),
        (MANAGED, False, 60, call.put("/cluster/ha/resources/vm:104", {"state": "stopped"})),
        (MANAGED, False, 61, None),
        (replace(VM, status="inmigrate"), True, 0, call.post(f"{VM.path}/status/stop", {})),
    ],
)
def test_a_guest_gets_its_time_and_only_a_stranded_vm_is_stopped(guest, may_set_limit, chosen_s, sent, monkeypatch):
    monkeypatch.setattr(shutdown, "recent_rights", lambda _session: Mock(may=Mock(return_value=may_set_limit)))
    monkeypatch.setattr(shutdown, "require_privileges", Mock(side_effect=PermissionDenied("VM.PowerMgmt")))
    monkeypatch.setattr(shutdown, "read_power", Mock(return_value=Power(guest, TaskList())))
    session = Mock()
    assert refuses(PermissionDenied, shutdown.request_shutdown, session, guest, chosen_s) == (sent is None)
    assert session.method_calls == ([sent] if sent else [])


@pytest.mark.parametrize(
    ("answer", "afterwards", "answered"),
    [
        ("UPID", VM, True),
        (MaybeSent("lost"), VM, False),
        (ApiError("not running"), OFF, True),
        (ApiError("refused"), VM, None),
        (NoQuorum("no quorum"), OFF, None),
    ],
)
def test_a_refused_shutdown_is_an_error_unless_the_guest_is_off(answer, afterwards, answered, monkeypatch):
    monkeypatch.setattr(shutdown, "read_power", Mock(return_value=Power(afterwards, TaskList())))
    session = Mock(post=Mock(side_effect=[answer]))
    if answered is None:
        assert refuses(ApiError, shutdown.request_shutdown, session, VM, 0)
    else:
        assert shutdown.request_shutdown(session, VM, 0) is answered


@pytest.mark.parametrize(("line", "killed"), [("VM still running - terminating now with SIGTERM", True), ("OK", False)])
def test_only_the_log_of_a_shutdown_shows_a_kill(line, killed, monkeypatch):
    monkeypatch.setattr(shutdown.tasks, "TaskLog", lambda _upid: Mock(read_on=Mock(return_value=[line])))
    assert shutdown.was_killed(Mock(), parse_tasks([task("qmshutdown")])) == killed


@pytest.mark.parametrize(
    ("guest", "chosen_s", "command"),
    [
        (VM, 0, "qm shutdown 104 --timeout 180"),
        (VM, 600, "qm shutdown 104 --timeout 600"),
        (replace(VM, status="inmigrate"), 0, "qm stop 104"),
    ],
)
def test_a_node_that_reboots_only_stops_a_stranded_vm(guest, chosen_s, command):
    assert reboot.shutdown_command(SimpleNamespace(guest=guest, chosen_s=chosen_s)) == command


def seen(guest, *rows):
    return Power(guest, parse_tasks(rows))


def watch(monkeypatch, readings, *, answered=True, log="OK", chosen_s=0):
    """Shut the VM down, which reads like this from each second on. Return the end, its second, and the requests."""
    clock = Mock(**{"monotonic.return_value": NOW})

    def second():
        return clock.monotonic() - NOW

    request = Mock(return_value=answered)
    monkeypatch.setattr(shutdown, "request_shutdown", request)
    monkeypatch.setattr(shutdown, "read_power", lambda *_given: readings[max(at for at in readings if at <= second())])
    monkeypatch.setattr(shutdown.tasks, "TaskLog", lambda _upid: Mock(read_on=Mock(return_value=[log])))
    end = "off"
    try:
        for pause_s in shutdown.shut_down(SimpleNamespace(session=Mock(clock=clock), ask=ask), VM, chosen_s):
            clock.monotonic.return_value += pause_s
    except TaskFailed as error:
        end = error.message
    return end, second(), request.call_count


GOING, DONE, FAILED = (task("qmshutdown", status=status) for status in (None, "OK", "failed"))
TIMED_OUT = FAILED | {"endtime": NOW + 180}
QUEUED = replace(VM, hastate="request_stop")
HA_OFF = replace(OFF, hastate="stopped")
KILL = {"log": "VM still running - terminating now with SIGTERM"}
TOO_LATE = "did not shut down within"


@pytest.mark.parametrize(
    ("readings", "more", "end", "at_s", "requests"),
    [
        ({0: seen(OFF)}, {}, "off", 0, 0),
        ({0: seen(VM), 30: seen(OFF, DONE)}, {}, "off", 30, 1),
        ({0: seen(VM), 30: seen(OFF, DONE)}, {"answered": False}, "off", 30, 2),
        ({0: seen(VM), 3: seen(VM, GOING), 30: seen(OFF, DONE)}, {"answered": False}, "off", 30, 1),
        ({0: seen(VM, GOING), 30: seen(OFF, DONE)}, {}, "off", 30, 0),
        ({0: seen(VM, FAILED), 30: seen(OFF, FAILED)}, {}, "off", 30, 1),
        ({0: seen(VM), 3: seen(VM, FAILED)}, {}, "could not be shut down", 3, 1),
        ({0: seen(VM), 3: seen(QUEUED, FAILED), 30: seen(HA_OFF, FAILED)}, {}, "off", 30, 1),
        ({0: seen(VM), 180: seen(VM, TIMED_OUT), 300: seen(OFF, TIMED_OUT)}, {}, "off", 300, 1),
        ({0: seen(VM), 180: seen(VM, TIMED_OUT)}, {"chosen_s": 600}, "could not be shut down", 180, 1),
        ({0: seen(VM)}, {}, TOO_LATE, 378, 1),
        ({0: seen(MANAGED)}, {}, TOO_LATE, 498, 1),
        ({0: seen(QUEUED), 900: seen(QUEUED, GOING)}, {}, TOO_LATE, 1278, 0),
        ({0: seen(MANAGED), 3: seen(replace(VM, hastate="error"))}, {}, TOO_LATE, 3, 1),
        ({0: seen(MANAGED), 30: seen(HA_OFF, DONE)}, {}, "off", 30, 1),
        ({0: seen(MANAGED), 30: seen(HA_OFF, DONE)}, KILL, "HA has killed it", 30, 1),
    ],
)
def test_a_shutdown_gets_its_time_and_a_kill_is_a_failure(readings, more, end, at_s, requests, monkeypatch):
    found, *numbers = watch(monkeypatch, readings, **more)
    assert end in found
    assert numbers == [at_s, requests]


LATE = task("qmshutdown", status="got timeout")


@pytest.mark.parametrize(
    ("guest", "here", "at_home", "age_s", "verdict"),
    [
        (OFF, [task("qmshutdown")], [], 60, Owed.START),
        (OFF, [], [], 60, Owed.NOTHING),
        (OFF, [task("qmshutdown", 901)], [], 1000, Owed.NOTHING),
        (OFF, [task("qmshutdown"), task("qmstart", 30)], [], 60, Owed.NOTHING),
        (OFF, [task("qmshutdown"), task("qmstart", 30, "failed")], [], 60, Owed.START),
        (OFF, [LATE, task("qmstop", DAY)], [], 2 * DAY, Owed.NOTHING),
        (replace(OFF, node="pve2"), [], [], 60, Owed.START),
        (replace(OFF, node="pve2"), [], [task("qmstart", 30)], 60, Owed.NOTHING),
        (VM, [task("qmshutdown", status=None)], [], 60, Owed.START),
        (VM, [], [], 899, Owed.MAYBE),
        (VM, [], [], 900, Owed.NOTHING),
        (VM, [LATE], [], DAY - 1, Owed.MAYBE),
        (VM, [LATE], [], DAY, Owed.NOTHING),
    ],
)
def test_a_note_only_starts_a_guest_that_is_off_by_our_request(guest, here, at_home, age_s, verdict):
    debt = debt_in(WorkRecord("reminder", "restart-of-104"), RecordedGuest(104, "pve1", since=NOW))
    assert judge(debt, Power(guest, parse_tasks(here + at_home)), NOW + age_s) is verdict
