# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""How the guests of a record are shut down together, and started again in their order."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import (
    Blocked,
    Locked,
    NodeUnreachable,
    PermissionDenied,
    TaskFailed,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.guest.proofs import NO_PROOFS, Proofs
from ansible_collections.pve.mobility.plugins.module_utils.execution.node.host import Output
from ansible_collections.pve.mobility.plugins.module_utils.execution.power import comeback, reboot, recorded, together
from ansible_collections.pve.mobility.plugins.module_utils.execution.power.comeback import may_go_off_warning
from ansible_collections.pve.mobility.plugins.module_utils.execution.power.owed import OwedStarts
from ansible_collections.pve.mobility.plugins.module_utils.execution.power.recorded import Started
from ansible_collections.pve.mobility.plugins.module_utils.execution.power.shutdown import patience_s
from ansible_collections.pve.mobility.plugins.module_utils.execution.power.span import Span
from ansible_collections.pve.mobility.plugins.module_utils.execution.power.together import Shutdown
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.startup import HA_ORDER, Startup
from ansible_collections.pve.mobility.plugins.module_utils.model.ha.timing import HA_ACTS_S
from ansible_collections.pve.mobility.plugins.module_utils.model.records.guest_changes import GuestChanges
from ansible_collections.pve.mobility.plugins.module_utils.model.records.record import RecordedGuest
from ansible_collections.pve.mobility.plugins.module_utils.work.owner import NotOwner
from ansible_collections.pve.mobility.plugins.module_utils.work.steps import ClusterSteps
from tests.unit.api.canned import CannedHost, outcome
from tests.unit.calls import in_steps
from tests.unit.checks.made import CT, VM, cluster
from tests.unit.move.canned import Canned, InTurn, Said, raised, rights
from tests.unit.power.made import finished
from tests.unit.upgrade.made_run import BROKEN, CT_DEBT, HA_VM, OFF_VM, VM_DEBT, HeldLease

BOTH = {"stopped": (VM_DEBT, RecordedGuest(200, "pve2"))}
OFF_CT = replace(CT, status="stopped")


@pytest.mark.parametrize(
    ("how", "unwanted", "started", "left"),
    [
        ({}, set(), "104,200", []),
        ({"nodes": ["pve1"]}, set(), "104", [200]),
        ({"but": [104]}, set(), "200", [104]),
        ({}, {104}, "200", []),
    ],
)
def test_guests_that_are_due_start_and_leave_the_record(held, calls, how, unwanted, started, left):
    calls.watch(
        recorded,
        "wait_until_listed_as_running",
        stopped_by_owners=unwanted,
        start_in_order=Started({}, {104: 9, 200: 9}),
    )
    lease = held(BOTH, guests=[VM, CT])
    rows = recorded.start_stopped(lease.records.session, lease, **how)
    assert (
        ",".join(str(row["vmid"]) for row in rows if row["boot_s"] == 9),
        [debt.vmid for debt in lease.record.stopped],
    ) == (started, left)
    assert calls[1:] == [f"start_in_order [{started}]", "save", f"wait_until_listed_as_running [{started}]"]


def test_a_guest_that_fails_stays_owed_and_ha_may_start_another_elsewhere(held, calls):
    lease = held(BOTH, guests=[HA_VM, OFF_CT])

    def start_elsewhere(session, *_given):
        session.guests = [replace(HA_VM, node="pve3"), OFF_CT, replace(VM, vmid=7)]
        return Started({200: "No."}, {})

    calls.watch(recorded, start_in_order=start_elsewhere)
    error = raised(recorded.start_stopped, lease.records.session, lease)
    assert (
        error.message
        == "200 dns was stopped earlier and did not start again: No. To start 200 dns, run on pve1: pct start 200."
    )
    assert (error.details["guests"], [row["node"] for row in error.details["started"]], lease.record.stopped) == (
        [200],
        ["pve3"],
        BOTH["stopped"][1:],
    )


def test_a_guest_counts_as_deleted_only_for_an_account_that_sees_all(held, calls):
    calls.watch(recorded, start_in_order=Started({}, {}))
    lease = held(BOTH, answers=rights())
    assert isinstance(raised(recorded.start_stopped, lease.records.session, lease), PermissionDenied)


def test_the_first_cause_and_the_commands_for_guests_that_are_off_are_named(calls):
    calls.watch(
        comeback, read_guest_now=InTurn([None, VM, replace(OFF_CT, lock="migrate")]), read_stale_lock_remedy="unlock it"
    )
    message = raised(recorded.require_started, None, [VM, VM, CT], {200: "Second.", 104: "First."}).message
    assert message.partition("again: ")[2].startswith(
        "First. If no task holds the lock of 200 dns, unlock it. To start 200 dns, run on pve1: "
    )


@pytest.mark.parametrize(("vmids", "waits"), [([104, 200], True), ([104], False), ([], False)])
def test_the_list_of_guests_has_to_show_the_starts(vmids, waits):
    session = Canned(guests=[VM, OFF_CT])
    recorded.wait_until_listed_as_running(session, vmids)
    assert (session.clock.monotonic() > 0, bool(session.asked)) == (waits, bool(vmids))


@pytest.mark.parametrize(
    ("boots", "servers", "order", "seconds"),
    [({104: 1, 200: 1}, (), ["[104,200]", "[7]"], 25), ({200: 1}, (), ["[104,200]", "[7]"], 5), ({}, (7,), None, 0)],
)
def test_groups_start_after_the_delays_of_those_before(held, calls, boots, servers, order, seconds):
    startups = {104: Startup(order=1, up_s=30), 200: Startup(order=1, up_s=10), 7: Startup()}
    calls.watch(
        recorded,
        _read_startup=lambda _session, guest: startups[guest.vmid],
        read_uptime=5,
        start_all=InTurn([Started({1: "No."}, boots), Started({}, {})]),
    )
    calls.watch(HeldLease, "keep_alive")
    lease = held({"stopped": (replace(VM_DEBT, servers=servers),)})
    assert recorded.start_in_order(lease.records.session, [VM, CT, replace(VM, vmid=7)], lease, NO_PROOFS) == Started(
        {1: "No."}, boots
    )
    groups = [line.split()[1] for line in calls.of("start_all")]
    assert groups == order if order else groups.index("[7]") < groups.index("[104]")
    assert (lease.records.session.clock.monotonic(), bool(calls.of("keep_alive"))) == (seconds, bool(seconds))


MOVING = {"away": (VM_DEBT, CT_DEBT), "ran": (104, 200)}


@pytest.mark.parametrize(
    ("record", "guests", "found"),
    [
        (MOVING, [VM, CT], [CT]),
        (MOVING | {"changes": (GuestChanges(104, restarted=True),)}, [VM, replace(CT, lock="migrate")], [VM]),
        (MOVING | {"ran": (104,), "changes": (GuestChanges(104),)}, [VM, CT], []),
    ],
)
def test_only_guests_that_restart_are_left_off_by_migrations(held, calls, record, guests, found):
    calls.watch(recorded, is_owed_after_migration=True)
    lease = held(record, guests=guests)
    assert recorded.left_off_by_migrations(lease.records, lease.record, None) == found


@pytest.mark.parametrize(
    ("record", "offline", "answers", "vmids"),
    [
        ({"stopped": (VM_DEBT, CT_DEBT)}, [], {"stopped_by_owners": {200}}, [104]),
        (MOVING | {"stopped": (VM_DEBT,)}, [], {"is_owed_after_migration": True}, [104, 200]),
        (MOVING | {"stopped": (VM_DEBT,)}, ["pve1"], {}, [104, 200]),
        (MOVING, [], {}, []),
        ({}, [], {}, None),
    ],
)
def test_abandoned_work_hands_its_starts_over(held, calls, record, offline, answers, vmids):
    calls.watch(
        recorded,
        note_guests=lambda _records, _kind, entries, _why: [[entry.vmid for entry in entries]],
        **{"stopped_by_owners": set(), "is_owed_after_migration": False} | answers,
    )
    unpaid = recorded.hand_over_starts(held(record, guests=[VM, CT], offline=offline))
    assert unpaid.warnings == [vmids] * (vmids is not None)


@pytest.mark.parametrize(("failures", "waits"), [({}, 1), ({200: "No."}, 0)])
def test_guests_that_a_migration_left_off_are_started(held, calls, failures, waits):
    calls.watch(recorded, "wait_until_listed_as_running", left_off_by_migrations=[CT], start_all=Started(failures, {}))
    lease, said = (
        held(
            {
                "ran": (104, 8),
                "changes": (GuestChanges(104, restarted=True), GuestChanges(7, restarted=True), GuestChanges(8)),
            }
        ),
        Said(),
    )
    assert bool(raised(recorded.start_left_off, lease.records.session, lease, said)) is not bool(waits)
    assert (calls[2:], said.lines) == (
        ["wait_until_listed_as_running [104,200]"] * waits,
        ["  200 dns  is running again; an interrupted migration had left it off"] * waits,
    )


STORAGES = {f"{VM.path}/config": {"scsi0": "a:vm-104-disk-0", "scsi1": "b:vm-104-disk-1"}}


@pytest.mark.parametrize(("servers", "active", "seconds"), [((7,), "ab", 0), ((7,), "a", 9), ((), "a", 0)])
def test_a_start_waits_for_storages_that_guests_serve(held, calls, servers, active, seconds):
    span = SimpleNamespace(
        start=in_steps(), await_boot=lambda _proofs, in_budget: in_steps(in_budget)(), warnings=["Mind."]
    )
    calls.watch(recorded, Span=span)
    calls.watch(HeldLease, "keep_alive")
    rows = [{"storage": name, "active": int(name in active)} for name in "abc"]
    lease, said = (
        held(
            {"stopped": (replace(VM_DEBT, servers=servers, agent=True),)},
            answers=STORAGES | {"/nodes/pve1/storage": rows},
        ),
        [],
    )
    clock = lease.records.session.clock
    clock.announce = said.append
    assert recorded.start_all(OwedStarts(lease.records, lease), [VM], Proofs(timeout=9)) == Started({}, {104: False})
    assert (int(clock.monotonic()), calls.of("Span"), said[-1], bool(calls.of("keep_alive"))) == (
        seconds,
        ["Span 104 agent=True"],
        "  Mind.",
        True,
    )


@pytest.mark.parametrize(
    ("error", "result"),
    [(Blocked("No."), Started({104: "No."}, {})), (PermissionDenied("No."), "PermissionDenied: No.")],
)
def test_only_a_missing_privilege_ends_all_starts(held, calls, error, result):
    calls.watch(Span, start=in_steps(error))
    assert outcome(recorded.start_all, OwedStarts(held().records), [VM]) == result


def item(guest=VM, config=None, servers=(), **startup):
    return Shutdown(guest, config, Startup(**startup), 0, servers)


AGENT = cluster(config={"agent": "1"}).config(104)


@pytest.mark.parametrize(
    ("shutdown", "answers", "agent", "since"),
    [
        (item(), True, False, 0),
        (item(config=cluster().config(104)), True, False, 0),
        (item(config=AGENT, servers=(7,)), True, True, 0),
        (item(config=AGENT), False, False, 0),
        (item(OFF_VM), False, False, 5),
    ],
)
def test_a_guest_that_runs_again_gets_a_new_debt(held, calls, shutdown, answers, agent, since):
    calls.watch(together, agent_answers=answers)
    lease = held({"stopped": (CT_DEBT, replace(VM_DEBT, since=5))})
    together.record_starts(None, lease, [shutdown])
    assert {debt.vmid: (debt.agent, debt.since, debt.servers) for debt in lease.record.stopped} == {
        200: (False, 0, ()),
        104: (agent, since, shutdown.servers),
    }


@pytest.mark.parametrize(
    ("guest", "error", "may_go_off"),
    [(VM, TaskFailed("No."), True), (HA_VM, TaskFailed("No."), False), (VM, Locked("No."), False)],
)
def test_later_groups_are_spared_after_a_failed_shutdown(held, calls, guest, error, may_go_off):
    calls.watch(together, "record_starts", shut_down=InTurn([in_steps(), in_steps(error), in_steps(Locked("No."))]))
    lease, told = held(), []
    session = lease.records.session
    groups = [[item(replace(VM, vmid=7))], [item(guest), item(CT)], [item(replace(VM, vmid=8))]]
    failures = finished(
        session,
        together.shut_down_in_order(
            ClusterSteps(session), lease, groups, lambda one, state: told.append((one.vmid, state))
        ),
    )
    assert failures == {
        104: f"No. {may_go_off_warning(VM)}" if may_go_off else "No.",
        200: "No.",
        8: "guest 104 has to shut down before it, and has not",
    }
    assert (told, calls[:4]) == (
        [(7, "stopping"), (7, "stopped"), (104, "stopping"), (200, "stopping")],
        ["record_starts [Shutdown]", "check", "shut_down 7 0", "check"],
    )


@pytest.mark.parametrize(("owed", "starts"), [((CT_DEBT,), 1), ((CT_DEBT, VM_DEBT), 0)])
def test_a_run_that_has_lost_its_record_starts_the_guest_if_nobody_else_will(held, calls, owed, starts):
    calls.watch(together, "record_starts", shut_down=in_steps(), start_again=in_steps())
    calls.watch(HeldLease, check=InTurn([None, NotOwner("No.")]))
    lease = held({"stopped": owed})
    session = lease.records.session
    assert (
        finished(session, together.shut_down_in_order(ClusterSteps(session), lease, [[item()]], lambda *_given: None))
        == "NotOwner: No."
    )
    assert len(calls.of("start_again")) == starts


def test_servers_of_storage_shut_down_last(calls):
    calls.watch(together, storages_served_by_guest=lambda _state, guest: {"ceph"} if guest == CT else set())
    groups = together.plan_shutdowns(
        cluster(config={"scsi0": "ceph:vm-104-disk-0", "startup": "order=1,down=77"}), [VM, CT], 0
    )
    assert [[(one.guest, one.servers, one.chosen_s) for one in group] for group in groups] == [
        [(VM, (200,), 77)],
        [(CT, (), 0)],
    ]


def test_the_script_waits_for_each_guest_and_its_delay():
    assert reboot.longest_s([[item(up_s=7), item(HA_VM)]]) == 2 * patience_s(0) + HA_ACTS_S + 7


@pytest.mark.parametrize(
    ("answer", "result"),
    [
        ("", None),
        (NodeUnreachable("Gone."), None),
        (Output(1, "No"), "MobilityError: systemd-run failed on pve1: No. No guest was shut down."),
    ],
)
def test_the_step_is_handed_to_the_node(calls, answer, result):
    calls.watch(CannedHost, "prove")
    session, host = Canned(), CannedHost({"^systemd-run": answer})
    assert (outcome(reboot.start_step, session, host, "pve1", [[item()]]), session.written.made, calls) == (
        result,
        True,
        ["prove pve1"],
    )
    assert host.typed[:2] == ["systemctl reset-failed pve-mobility-reboot", "systemctl stop pve-mobility-start-*"]


@pytest.mark.parametrize(
    ("unit", "system", "state"),
    [
        ("failed\n", "running", "failed"),
        ("inactive", "stopping\n", "active"),
        ("No route", "running", ""),
        ("inactive", Output(255, ""), ""),
        (BROKEN, "", ""),
    ],
)
def test_the_state_of_the_step(unit, system, state):
    assert reboot.state_of_step(Canned(), CannedHost({"is-active": unit, "is-system": system}), "pve1") == state


def later(command, vmid):
    return f"systemd-run --unit=pve-mobility-start-{vmid} --collect sh -c '{command}'"


def test_the_script_starts_each_group_again_unless_the_node_reboots():
    start_vm = f"qm start 104 || {later('qm wait 104 --timeout 900 && qm start 104', 104)}; sleep 7"
    start_ct = f"pct start 200 || {later('lxc-wait -n 200 -s STOPPED -t 900 && pct start 200', 200)}"
    inner = (
        "pct shutdown 200 --timeout 180 & lxc-wait -n 200 -s STOPPED -t 375 && wait &&"
        f" {{ systemctl reboot && exit 0; }}; {start_ct}"
    )
    assert (
        reboot.reboot_script([[item(up_s=7)], [item(CT)]])
        == f"qm shutdown 104 --timeout 180 & qm wait 104 --timeout 375 && wait && {{ {inner}; }}; {start_vm}; exit 1"
    )


def test_nothing_is_read_if_no_start_is_due(held):
    lease = held(BOTH)
    assert (
        recorded.start_stopped(lease.records.session, lease, []),
        recorded.left_off_by_migrations(lease.records, lease.record, None),
        lease.records.session.asked,
    ) == ([], [], [])


def test_ha_guests_have_their_own_place_in_the_order():
    ((shutdown,),) = together.plan_shutdowns(cluster(config={"startup": "order=1,up=7"}), [HA_VM], 0)
    assert shutdown.startup == Startup(order=HA_ORDER, up_s=7)


def test_only_the_guest_that_fails_is_named_and_pauses_are_kept(held, calls):
    def slow(*_given):
        yield 9.0

    calls.watch(together, "record_starts", shut_down=InTurn([slow, in_steps(Locked("No."))]))
    lease = held()
    session = lease.records.session
    steps = together.shut_down_in_order(ClusterSteps(session), lease, [[item(), item(CT)]], lambda *_given: None)
    assert (finished(session, steps), session.clock.monotonic()) == ({200: "No."}, 9)


def test_the_only_debt_of_a_guest_that_runs_again_is_renewed(held):
    lease = held({"stopped": (replace(VM_DEBT, since=5),)})
    together.record_starts(None, lease, [item()])
    assert [debt.since for debt in lease.record.stopped] == [0]
