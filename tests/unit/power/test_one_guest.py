# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""How one guest is read, shut down, started and watched until it has booted."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import (
    Locked,
    MaybeSent,
    PermissionDenied,
    TaskFailed,
)
from ansible_collections.pve.mobility.plugins.module_utils.api.task_list import TaskList, guest_history
from ansible_collections.pve.mobility.plugins.module_utils.api.tasks import TaskLog
from ansible_collections.pve.mobility.plugins.module_utils.execution.guest.proofs import Proofs
from ansible_collections.pve.mobility.plugins.module_utils.execution.power import (
    booted,
    booting,
    reading,
    shutdown,
    span,
    start,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.power.comeback import may_go_off_warning
from ansible_collections.pve.mobility.plugins.module_utils.execution.power.owed import OwedStarts
from ansible_collections.pve.mobility.plugins.module_utils.execution.power.reading import Power
from ansible_collections.pve.mobility.plugins.module_utils.execution.power.request import request_power
from ansible_collections.pve.mobility.plugins.module_utils.execution.power.shutdown import killed_error, late_error
from ansible_collections.pve.mobility.plugins.module_utils.execution.power.span import Span
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.startup import HA_LIMIT_S, STOP_TIMEOUT_S
from ansible_collections.pve.mobility.plugins.module_utils.model.ha.timing import HA_OVERDUE_S
from ansible_collections.pve.mobility.plugins.module_utils.work.engine import WaitNotice
from ansible_collections.pve.mobility.plugins.module_utils.work.steps import ClusterSteps
from tests.unit.api.canned import CannedHost, outcome
from tests.unit.calls import in_steps
from tests.unit.checks.made import CT, NOW, VM
from tests.unit.move.canned import Canned, InTurn, raised, rights, task
from tests.unit.power.made import finished, power_of
from tests.unit.upgrade.made_run import BROKEN, HA_VM, OFF_VM

LATE = task("qmshutdown", -90, -80, "timeout")
STOPPING = task("qmshutdown")


@pytest.mark.parametrize(
    ("power", "is_going_down", "is_off"),
    [
        (power_of(OFF_VM), False, True),
        (power_of(), False, False),
        (power_of(OFF_VM, STOPPING), True, False),
        (power_of(replace(OFF_VM, hastate="started")), False, False),
        (power_of(is_stop_queued=True), True, False),
        (power_of(replace(VM, hastate="request_stop")), True, False),
        (power_of(OFF_VM, is_stop_queued=True), False, True),
    ],
)
def test_whether_a_guest_is_off_or_going_down(power, is_going_down, is_off):
    assert (power.is_going_down, power.is_off) == (is_going_down, is_off)


@pytest.mark.parametrize(
    ("tasks", "since"),
    [
        ([LATE], NOW - 90),
        ([], 0),
        ([task("qmshutdown", -90, -80)], 0),
        ([LATE, task("qmstart", -9, -8)], 0),
        ([task("vzmigrate", -90, -80, "migration aborted")], 0),
        ([task("vzmigrate", -90, -80, "container did not stop")], NOW - 90),
    ],
)
def test_a_shutdown_that_has_timed_out_may_still_end(tasks, since):
    assert power_of(VM, *tasks).unfinished_shutdown_at == since


ASKED = task("hastop", -2, -1)


@pytest.mark.parametrize(
    ("guest", "tasks", "is_queued"),
    [
        (HA_VM, [ASKED], True),
        (VM, [ASKED], False),
        (replace(HA_VM, status="stopped"), [ASKED], False),
        (HA_VM, [ASKED, task("qmstart", -1, 0)], False),
        (HA_VM, [task("hastop", -999, -998)], False),
    ],
)
def test_ha_has_yet_to_read_a_recent_request(guest, tasks, is_queued):
    assert reading.read_power(Canned(guests=[guest], tasks=tasks), VM).is_stop_queued is is_queued


def test_a_guest_is_read_from_its_node():
    session = Canned({f"{VM.path}/status/current": {"status": "running", "lock": "backup", "agent": 1, "uptime": 9}})
    assert reading.read_power(session, replace(HA_VM, status="stopped")) == Power(
        replace(VM, lock="backup", hastate="ignored"), TaskList(), has_agent=True, uptime=9
    )


BOOTING = "104 billing-db may still be booting, and would miss the request to shut down"


@pytest.mark.parametrize(
    ("power", "now", "answers", "why"),
    [
        (power_of(uptime=120), NOW, False, ""),
        (power_of(uptime=119), NOW, True, BOOTING),
        (power_of(has_agent=True), NOW, True, ""),
        (power_of(has_agent=True), NOW, False, BOOTING),
        (power_of(CT), NOW, False, ""),
        (power_of(OFF_VM), NOW, False, ""),
        (power_of(VM, STOPPING), NOW, False, "104 billing-db is being shut down"),
        (power_of(replace(VM, lock="backup")), NOW, False, "104 billing-db is locked (backup)"),
        (power_of(VM, task("qmreset", -9, -8), uptime=999), NOW, False, BOOTING),
        (power_of(VM, task("qmreset", -9, -8), uptime=999), None, False, ""),
    ],
)
def test_why_a_guest_cannot_be_shut_down_yet(calls, power, now, answers, why):
    calls.watch(booting, read_power=InTurn([power_of(OFF_VM), power]), cluster_time=now, agent_answers=answers)
    assert booting.why_not_ready(None, [VM, VM]) == why


@pytest.mark.parametrize(
    ("timeout", "result", "seconds"),
    [(0, "It boots", 9), (5, "Locked: It boots. Run this again when it can be shut down.", 6)],
)
def test_guests_are_waited_for_until_they_are_ready(calls, timeout, result, seconds):
    calls.watch(booting, why_not_ready=InTurn(["It boots"] * 3 + [""]))
    calls.watch(WaitNotice, "waiting_for")
    session = Canned()
    assert (
        finished(session, booting.await_ready(ClusterSteps(session), [VM], timeout)),
        session.clock.monotonic(),
    ) == (result, seconds)
    assert calls[1] == "waiting_for a guest: It boots"


@pytest.mark.parametrize(
    ("uptime", "was_booting", "seconds"), [(15, False, 15), (16, False, None), (16, True, 16), (0, True, None)]
)
def test_only_a_boot_that_was_watched_is_saved(calls, uptime, was_booting, seconds):
    calls.watch(booted, "save_boot_time", read_uptime=uptime)
    assert (booted.note_boot(Canned(), VM, was_booting=was_booting), calls[1:]) == (
        seconds,
        [f"save_boot_time 104 {seconds}"] * bool(seconds),
    )


@pytest.mark.parametrize(
    ("answers", "result", "pings"),
    [
        (rights("VM.Monitor"), True, 1),
        (rights(), False, 0),
        (rights("VM.Monitor") | {f"POST {VM.path}/agent/ping": BROKEN}, False, 1),
    ],
)
def test_the_agent_is_asked_only_with_the_privilege(answers, result, pings):
    session = Canned(answers)
    assert (booted.agent_answers(session, VM), len(session.writes)) == (result, pings)


@pytest.mark.parametrize(
    ("hastate", "has_shell", "privilege", "runs"),
    [
        ("ignored", True, "Sys.Console", True),
        (None, True, "Sys.Console", False),
        ("ignored", False, "Sys.Console", False),
        ("ignored", True, "Sys.Audit", False),
    ],
)
def test_the_shell_serves_only_a_guest_that_ha_ignores(hastate, has_shell, privilege, runs):
    session, host = Canned(rights(privilege) | {"POST /stop": PermissionDenied("No.")}), CannedHost()
    session.host_of = (lambda *_given: host) if has_shell else None
    assert (outcome(request_power, session, replace(VM, hastate=hastate), "/stop", timeout=5), host.typed) == (
        (None, ["pvesh create /stop --timeout 5"]) if runs else ("PermissionDenied: No.", [])
    )


HA_PUT = "PUT /cluster/ha/resources/vm:104"


@pytest.mark.parametrize(
    ("guest", "privilege", "chosen_s", "writes"),
    [
        (VM, "Sys.Console", 0, [(f"POST {VM.path}/status/shutdown", {"timeout": STOP_TIMEOUT_S})]),
        (HA_VM, "VM.PowerMgmt", 77, [(f"POST {VM.path}/status/shutdown", {"timeout": 77})]),
        (HA_VM, "Sys.Console", HA_LIMIT_S, [(HA_PUT, {"state": "stopped"})]),
        (HA_VM, "Sys.Console", HA_LIMIT_S + 1, []),
        (replace(VM, status="inmigrate"), "Sys.Console", 0, [(f"POST {VM.path}/status/stop", {})]),
    ],
)
def test_how_a_shutdown_is_requested(guest, privilege, chosen_s, writes):
    session = Canned(rights(privilege))
    assert (outcome(shutdown._request, session, guest, chosen_s) is True, session.writes) == (bool(writes), writes)


QUEUED = replace(VM, hastate="request_stop")
TOO_LATE = f"TaskFailed: {late_error(9).message}"


@pytest.mark.parametrize(
    ("powers", "answered", "result", "requests", "seconds"),
    [
        ([power_of(), power_of(OFF_VM)], True, OFF_VM, 1, 3),
        ([power_of(VM, STOPPING), power_of(), power_of(OFF_VM)], True, OFF_VM, 0, 6),
        ([power_of()], True, TOO_LATE, 1, 36),
        ([power_of()], False, TOO_LATE, 3, 39),
        ([power_of(), power_of(VM, STOPPING)], False, TOO_LATE, 1, 39),
        ([power_of(VM, LATE)], True, TOO_LATE, 1, 36),
        (
            [power_of(), power_of(VM, task("qmshutdown", 0, 1, "no"))],
            True,
            "TaskFailed: it could not be shut down: no.",
            1,
            3,
        ),
        ([power_of(), power_of(VM, LATE)], True, TOO_LATE, 1, 39),
        ([power_of(), power_of(VM, task("qmshutdown", 0, 1, "no"), task("qmstop", 2))], True, TOO_LATE, 1, 39),
        ([power_of(HA_VM), power_of(replace(VM, hastate="error"))], True, TOO_LATE, 1, 3),
        ([power_of(HA_VM)], True, TOO_LATE, 1, (33 + HA_OVERDUE_S) // 3 * 3 + 3),
        ([power_of(QUEUED)], True, TOO_LATE, 0, 3636),
        ([power_of(QUEUED), power_of(QUEUED, STOPPING)], True, TOO_LATE, 0, 39),
        ([power_of(replace(OFF_VM, hastate="started")), power_of(OFF_VM)], True, OFF_VM, 0, 3),
    ],
)
def test_a_shutdown_is_requested_once_and_watched_for_its_time(calls, powers, answered, result, requests, seconds):
    calls.watch(shutdown, read_power=InTurn(powers), _request=answered, was_killed=True)
    calls.watch(TaskLog, read_on=[])
    session = Canned()
    assert (
        finished(session, shutdown.shut_down(ClusterSteps(session), VM, 9)),
        len(calls.of("_request")),
        session.clock.monotonic(),
    ) == (result, requests, seconds)


@pytest.mark.parametrize(
    ("guest", "privilege", "writes"),
    [
        (VM, "Sys.Console", [f"POST {VM.path}/status/start"]),
        (HA_VM, "Sys.Console", [HA_PUT]),
        (HA_VM, "VM.PowerMgmt", []),
        (replace(HA_VM, status="stopped"), "VM.PowerMgmt", [f"POST {VM.path}/status/start"]),
    ],
)
def test_how_a_start_is_requested(guest, privilege, writes):
    session = Canned(rights(privilege))
    start.request_start(session, guest)
    assert [key for key, _values in session.writes] == writes


LOCKED = power_of(replace(OFF_VM, lock="migrate"))


@pytest.mark.parametrize(
    ("powers", "answers", "result", "done"),
    [
        ([power_of(OFF_VM)], [None], None, "start_guest"),
        ([power_of(VM, STOPPING)], [None], "It is still being shut down.", ""),
        ([LOCKED], [None], "It is locked (migrate).", ""),
        ([LOCKED, LOCKED, power_of(OFF_VM)], [None], None, "start_guest"),
        ([power_of(replace(VM, lock="migrate"))], [None], None, "start_guest"),
        ([power_of(OFF_VM, task("qmmove"))], [None], "One of its disks is being moved.", ""),
        ([power_of(HA_VM)], [None], None, "before request_start start_guest"),
        ([power_of(replace(OFF_VM, hastate="error"))], [None], None, "leave_ha_error start_guest"),
        ([power_of(OFF_VM)], [MaybeSent("Lost."), None], None, "start_guest start_guest"),
        ([power_of(OFF_VM)], [MaybeSent("Lost.")], "Lost.", "start_guest start_guest start_guest"),
    ],
)
def test_a_guest_is_started_once_nothing_works_on_it(calls, powers, answers, result, done):
    calls.watch(
        start,
        "request_start",
        read_power=InTurn(powers),
        start_guest=InTurn(map(in_steps, answers)),
        leave_ha_error=in_steps(),
    )
    cluster_steps = ClusterSteps(Canned())
    error = raised(cluster_steps.run, start.start_again(cluster_steps, VM, lambda: calls.append("before")), "")
    assert (error and error.message, calls.names.replace("read_power", "").split()) == (result, done.split())
    assert set(calls.of("start_guest")) <= {f"start_guest {VM.path} ha={powers[-1].guest.managed}"}


@pytest.mark.parametrize(
    ("privilege", "writes", "reads"), [("Sys.Console", [(HA_PUT, {"state": "disabled"})], 2), ("Sys.Audit", [], 0)]
)
def test_a_guest_leaves_the_error_state_of_ha_if_the_account_may(calls, privilege, writes, reads):
    calls.watch(start, read_power=InTurn([power_of(replace(VM, hastate="error")), power_of()]))
    session = Canned(rights(privilege))
    finished(session, start.leave_ha_error(ClusterSteps(session), VM))
    assert (session.writes, len(calls)) == (writes, reads)


@pytest.fixture
def watched(held, calls):
    calls.watch(
        span,
        "note_left_off",
        read_power=power_of(has_agent=True),
        agent_answers=True,
        shut_down=in_steps(),
        start_again=in_steps(power_of()),
        put_back={"ide2": "local:iso/a.iso"},
        describe_discs="its disc",
        note_boot=9,
    )
    calls.watch(OwedStarts, "settle", add=["Noted."], keep=["Kept."])
    lease = held()
    lease.records.session.clock.announce = calls.append
    return Span(ClusterSteps(lease.records.session), OwedStarts(lease.records, lease), VM, ["Old."])


@pytest.mark.parametrize(
    ("has_agent", "answers", "before", "agent"),
    [(True, True, False, True), (True, False, False, False), (False, True, False, False), (False, False, True, True)],
)
def test_debts_are_written_before_the_shutdowns(watched, calls, has_agent, answers, before, agent):
    calls.watch(span, read_power=power_of(has_agent=has_agent), agent_answers=answers)
    watched.agent = before
    assert (finished(watched.cluster.session, watched.go_down({VM: 5, CT: 6})), watched.agent) == (
        ["Noted."] * 2,
        agent,
    )
    assert calls[-5:] == ["add 104", "add 200", "Noted. Noted.", "shut_down 104 5", "shut_down 200 6"]


@pytest.mark.parametrize(
    ("errors", "result"),
    [([Locked("no"), None], "Locked: no"), ([None, Locked("no")], "Locked: 200 dns has to migrate along, but no")],
)
def test_a_partner_that_does_not_shut_down_is_named(watched, calls, errors, result):
    calls.watch(span, shut_down=InTurn(map(in_steps, errors)))
    assert finished(watched.cluster.session, watched.go_down({VM: 5, CT: 6})) == result


NO_START = "Old. 104 billing-db could not be started again: Off."


@pytest.mark.parametrize(
    ("work", "starts", "failure"),
    [
        (None, power_of(), None),
        (Locked("No."), power_of(), ("locked", "No. Old.", {})),
        (None, TaskFailed("Off.", task="t"), ("task_failed", NO_START, {"task": "t", "left_off": True})),
        (Locked("No."), TaskFailed("Off."), ("locked", f"No. {NO_START}", {"left_off": True})),
    ],
)
def test_a_guest_is_started_whatever_happens_while_it_is_off(watched, calls, work, starts, failure):
    calls.watch(span, start_again=in_steps(starts), read_power=power_of(OFF_VM))
    calls.watch(Span, await_boot=in_steps())
    error = raised(watched.cluster.run, watched.while_off(in_steps(work)()), "")
    assert (
        error
        and (
            error.kind,
            error.message,
            {key: error.details[key] for key in ("task", "left_off") if key in error.details},
        ),
        watched.was_off,
    ) == (failure, True)
    assert (
        calls.names == f"read_power start_again {'settle await_boot' if isinstance(starts, Power) else 'note_left_off'}"
    )


@pytest.mark.parametrize(
    ("power", "is_kept"), [(power_of(VM, LATE), True), (power_of(HA_VM, LATE), False), (power_of(), False)]
)
def test_the_debt_stays_while_the_guest_may_still_go_off(watched, calls, power, is_kept):
    calls.watch(span, start_again=in_steps(power))
    finished(watched.cluster.session, watched.start())
    assert (watched.warnings, calls[1:]) == (
        (["Old.", "Kept.", may_go_off_warning(VM)], [f"keep 104 {NOW - 90}"]) if is_kept else (["Old."], ["settle 104"])
    )


@pytest.mark.parametrize(
    ("answer", "lines", "warnings"),
    [({"ide2": "a"}, 1, []), ({}, 0, []), (BROKEN, 0, ["104 billing-db may start without its disc: It broke."])],
)
def test_discs_go_back_before_the_start(watched, calls, answer, lines, warnings):
    calls.watch(span, put_back=answer)
    finished(watched.cluster.session, watched.start({"ide2": "a"}))
    assert (calls.count("  104 billing-db  has its disc again"), watched.warnings[1:]) == (lines, warnings)


SILENT = (
    "104 billing-db runs on pve1, but may not have booted: its guest agent answered before, and"
    " does not after 20 s. Look at its console"
)


@pytest.mark.parametrize(
    ("guest", "proof", "agent", "state", "in_budget", "result", "warnings"),
    [
        (VM, "a:1", False, "", False, 9, []),
        (CT, "true", False, "", False, None, []),
        (VM, "", True, "booted", False, 9, []),
        (VM, "", True, "silent", False, None, [f"{SILENT}."]),
        (VM, "", True, "silent", True, f"TaskFailed: {SILENT}, or raise boot_timeout.", []),
    ],
)
def test_a_boot_is_seen_by_a_proof_or_by_the_agent(
    watched, calls, guest, proof, agent, state, in_budget, result, warnings
):
    calls.watch(Proofs, require=in_steps())
    calls.watch(span, Boot=SimpleNamespace(watch=in_steps(SimpleNamespace(state=state, was_booting=True))))
    watched.guest, watched.agent = guest, agent
    assert (
        finished(watched.cluster.session, watched.await_boot(Proofs(proof, timeout=20), in_budget=in_budget)),
        watched.warnings[1:],
    ) == (result, warnings)
    assert (
        calls.of("require", "Boot")
        == ["require 104"] * (proof == "a:1") + [f"Boot path={VM.path} timeout=20 agent=True"] * agent
    )


@pytest.mark.parametrize(("answer", "uptime"), [({"uptime": 9}, 9), ({}, 0), (BROKEN, 0)])
def test_the_uptime_of_a_guest(answer, uptime):
    assert booted.read_uptime(Canned({f"{VM.path}/status/current": answer}), VM) == uptime


def test_the_errors_of_a_shutdown_say_what_has_happened():
    assert [late_error(seconds).message.partition(".")[0] for seconds in (9, 0)] == [
        "it did not shut down within 9 s",
        "it did not shut down within 3 min",
    ]
    assert (killed_error().details, may_go_off_warning(VM).endswith("run on pve1: qm start 104.")) == (
        {"killed": True},
        True,
    )


@pytest.mark.parametrize(
    ("log", "is_killed"), [(["shutting down", "terminating now with SIGTERM"], True), (["shutting down"], False)]
)
def test_only_the_log_shows_that_a_vm_was_killed(log, is_killed):
    session = Canned(tasks=[task("qmshutdown", 0, 1, log=log)])
    assert shutdown.was_killed(session, guest_history(session, 104, "pve1")) is is_killed


@pytest.mark.parametrize(("chosen_s", "took", "why"), [(0, 100, "no"), (9, 100, ""), (9, 7, "no"), (9, 8, "")])
def test_a_task_that_fails_before_its_time_has_another_cause(calls, chosen_s, took, why):
    calls.watch(TaskLog, read_on=[])
    power = power_of(VM, task("qmshutdown", 0, took, "no"))
    assert shutdown._why_failed(None, power, power.history, chosen_s) == why


def test_the_failure_of_a_shutdown_that_was_in_progress_counts(calls):
    calls.watch(shutdown, read_power=InTurn([power_of(VM, STOPPING), power_of(VM, task("qmshutdown", 0, 1, "no"))]))
    calls.watch(TaskLog, read_on=[])
    session = Canned()
    assert (
        finished(session, shutdown.shut_down(ClusterSteps(session), VM, 9))
        == "TaskFailed: it could not be shut down: no."
    )


@pytest.mark.parametrize(
    ("hastate", "waited_s", "is_overdue"),
    [("request_stop", 3633, False), ("request_stop", 3634, True), ("started", 34 + HA_OVERDUE_S, True)],
)
def test_ha_may_keep_a_shutdown_waiting_for_a_free_worker(hastate, waited_s, is_overdue):
    assert (
        shutdown._is_overdue(power_of(replace(VM, hastate=hastate)), 9, waited_s=waited_s, has_begun=False)
        is is_overdue
    )


OFF, ON = {"status": "stopped"}, {"status": "running"}
NOT_RUNNING = "TaskFailed: It was started, but does not run."


@pytest.mark.parametrize(
    ("states", "answer", "ha", "result", "seconds"),
    [
        ([ON], None, False, False, 0),
        ([OFF, ON], None, False, True, 0),
        ([OFF], None, False, NOT_RUNNING, 0),
        ([OFF], None, True, NOT_RUNNING, 240),
        ([OFF | {"ha": {"state": "error"}}], None, True, NOT_RUNNING, 0),
        ([OFF], BROKEN, True, "ApiError: It broke.", 0),
        ([OFF], MaybeSent("Lost."), False, "MaybeSent: Lost.", 12),
    ],
)
def test_a_start_is_waited_for_only_if_it_may_still_come(states, answer, ha, result, seconds):
    session = Canned({f"{VM.path}/status/current": InTurn(states), f"POST {VM.path}/status/start": answer})
    assert (finished(session, start.start_guest(ClusterSteps(session), VM.path, ha=ha)), session.clock.monotonic()) == (
        result,
        seconds,
    )


def test_a_guest_is_started_after_its_shutdown_and_the_check_of_the_record(calls):
    calls.watch(start, "request_start", read_power=InTurn([power_of(VM, STOPPING), power_of(OFF_VM)]))
    session = Canned({f"{VM.path}/status/current": InTurn([OFF, ON])})
    finished(session, start.start_again(ClusterSteps(session), VM, lambda: calls.append("check")))
    assert (calls.names, session.clock.monotonic()) == ("read_power read_power check request_start read_power", 3)


def test_the_time_off_counts_from_the_request(watched):
    session = watched.cluster.session
    session.clock.sleep(100)
    finished(session, watched.go_down({VM: 5}))
    session.clock.sleep(7)
    finished(session, watched.start())
    assert watched.off_s == pytest.approx(7, abs=1)
