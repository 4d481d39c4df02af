# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Guests that go down with their node. With ``pinned=auto`` or ``stay``, they run on until its reboot."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import partial

from ...api.errors import ApiError, TaskFailed, TimedOut
from ...api.task_list import STOPS
from ...common.ignoring import ignoring
from ...common.quantity import format_duration, format_short_clauses, format_short_list
from ...model.cluster.resources import Guest
from ...planning.placement.plan import Fate, Stay
from ...planning.placement.policy import stops_late
from ...planning.upgrade.next_step import next_step
from ...planning.upgrade.progress import NodeStep
from ...work.engine import wait
from ..drain.stop import Shutdowns
from ..executor.journal import UnsavedJournal
from ..executor.state import RunState
from ..executor.view import ClusterView
from ..locate import is_node_offline
from ..power import reboot
from ..power.noted import find_left_off, record_left_off, start_noted
from ..power.reading import POLL, failure_of_task, read_power
from ..power.recorded import guest_row
from ..power.shutdown import MORE_TIME
from ..power.start import request_start
from ..power.together import Shutdown, record_starts
from ..selector import Selector
from ..snapshot.collect import SnapshotParts, collect_snapshot
from . import service
from .maintenance_mode import set_maintenance
from .readiness import probe_node
from .run import UpgradeRun, UpgradeTask, progress_of
from .serving import failing_now

_PARTS = frozenset({"guests", "guest_configs", "storages"})


def may_run_on(run: UpgradeRun, names: Sequence[str]) -> bool:
    """Return whether guests that stay on these nodes run during the installation. Not so for a new major release."""
    progress = run.progress
    return stops_late(progress.choices.pinned, progress.choices.stay) and not any(map(progress.is_major, names))


def shut_down(run: UpgradeRun, *names: str) -> None:
    """Shut the guests of the nodes down from here: before the installation, or for the user's own restart.

    :raises TaskFailed: a guest still runs.
    """
    if not run.stayers(*names):
        return
    shutdowns = _shutdowns(run, *names)
    shutdowns.cluster.run(shutdowns.carry_out(), f"the guests of {format_short_list(names)} to shut down")
    _require_none_failed(shutdowns.state)
    for name in names:
        _announce(run, name, run.stayers(name))
    # HA would recover its stopped guests from a node that is away without maintenance mode.
    service.take_out_of_service(run, [name for name in names if set_maintenance(run, name, True, check=True)])


def shut_down_for_installation(run: UpgradeRun, names: Sequence[str]) -> None:
    """Shut the guests down unless they may run on. One that a user starts again then holds the reboot up."""
    if may_run_on(run, names):
        return
    shut_down(run, *names)
    for name in names:
        run.progress.nodes[name].staying = frozenset()


def reboot_with_guests(run: UpgradeRun, name: str) -> bool:
    """Let the node shut its guests down and reboot by itself, and wait until the cluster answers after that step.

    Return False if no guest has to be shut down.

    :raises TaskFailed: the node is offline, or a guest has not shut down, so the node has started the others again.
    """
    shutdowns = _shutdowns(run, name)
    groups: list[list[Shutdown]] = shutdowns.cluster.run(
        shutdowns.admit(), f"the guests of {name} to be ready to shut down"
    )
    _require_none_failed(shutdowns.state)
    if not groups:
        return False
    if is_node_offline(run.session, name):
        # Without quorum, it can neither ask HA for a shutdown nor start a guest again.
        raise TaskFailed(f"{name} has lost the cluster, so its guests were not shut down. Check corosync there.")
    everyone = [item for group in groups for item in group]
    if any(item.guest.managed for item in everyone):
        # The freeze depends on it, and somebody may have turned it on during the installation.
        service.pause_ha_balancer(run, name)
    run.session.retry(lambda: record_starts(run.session, run.lease, everyone))
    _announce(run, name, [item.guest for item in everyone])
    seconds = reboot.longest_s(groups) + run.request.back_timeout
    # The lease cannot be renewed while a router is off.
    run.save(lease_s=round(seconds))
    reboot.start_step(run.session, run.host, name, groups)
    _follow_step(run, name, seconds)
    return True


def await_earlier_step(run: UpgradeRun, name: str) -> None:
    """Wait for the step that an interrupted run has handed to the node, if that is in progress.

    :raises TaskFailed: a guest has not shut down, so the node has started the others again.
    """
    node = run.progress.nodes[name]
    if node.staying and node.step is NodeStep.RESTART and reboot.state_of_step(run.session, run.host, name) == "active":
        _follow_step(run, name, run.request.back_timeout)


def _follow_step(run: UpgradeRun, name: str, seconds: float) -> None:
    """Wait until the node's step is over and the cluster answers. One of its guests may carry this run's traffic."""
    clock, state = run.session.clock, ""
    until = clock.monotonic() + seconds

    def is_over() -> bool:
        nonlocal state, until
        state = reboot.state_of_step(run.session, run.host, name)
        if state == "active":
            until = max(until, clock.monotonic() + run.request.back_timeout)
            return False
        with ignoring(ApiError):
            # Without an answer from the node, only the others tell a reboot from a lost connection.
            others = run.session.get("/cluster/status") or ()
            is_down = any(row.get("name") == name and not row.get("online") for row in others)
            return bool(state) or is_down
        return clock.monotonic() > until

    wait(
        lambda: is_over() or clock.monotonic() > until, clock, None, POLL, f"{name} to shut its guests down and reboot"
    )
    if state == "failed":
        reboot.forget_step(run.host)
        raise TaskFailed(f"{name} has not rebooted. {_why_step_failed(run, name)}")
    if clock.monotonic() > until:
        raise TimedOut(
            f"{name} reboots by itself, but the cluster has not answered for {format_duration(seconds)}. To wait"
            " longer, raise back_timeout."
        )


def _why_step_failed(run: UpgradeRun, name: str) -> str:
    """Return the sentences about the guests that have kept the node from rebooting."""
    causes, commands = [], []
    for guest in run.stayers(name):
        power = run.session.retry(partial(read_power, run.session, guest))
        if power.unfinished_shutdown_at:
            why = failure_of_task(run.session, power.history.of_type(*STOPS).since(power.unfinished_shutdown_at))
            causes.append(f"{guest.label} did not shut down ({why})")
            commands += [] if guest.managed else [reboot.command_to_stop(guest)]
    if not causes:
        return f"Its guests were started again. The cause is in its journal: journalctl -u {reboot.UNIT}."
    late = f"If it goes off within {format_duration(reboot.LATE_S)}, {name} starts it again"
    by_force = f" If it ignores the request, cut its power on {name}: {'; '.join(commands)}." if commands else ""
    return f"{format_short_clauses(causes)}, so the other guests were started again. {late}. {MORE_TIME}.{by_force}"


def _shutdowns(run: UpgradeRun, *names: str) -> Shutdowns:
    """Return the shutdowns of the guests that stay on the nodes. The record gets those that have gone off late."""
    guests = run.stayers(*names)
    vmids = frozenset(guest.vmid for guest in guests)
    if left_off := find_left_off(run.lease.records, lambda guest: guest.vmid in vmids):
        record_left_off(run.lease, left_off)
    policy = run.task.policy(run.progress.choices, {})
    if policy.max_down:
        policy = replace(policy, failing=failing_now(run.task, run.task.resources().guests))
    view = ClusterView(run.session, policy, run.lease.records, nodes=names)
    view.start_with(collect_snapshot(run.session, SnapshotParts(_PARTS, Selector(vmids))))
    state = RunState(UnsavedJournal(), stays=[replace(Stay.of(guest, 0, ""), fate=Fate.STOP) for guest in guests])
    return Shutdowns(run.lease, state, view, timeout=int(run.request.options["stop_timeout"]))


def _require_none_failed(state: RunState) -> None:
    stays = {stay.guest: stay for stay in state.stays}
    if causes := [f"{stays[vmid].label}: {why.rstrip('.')}" for vmid, why in state.not_stopped.items()]:
        node = stays[next(iter(state.not_stopped))].node
        raise TaskFailed(f"{node} cannot reboot. {format_short_clauses(causes)}.")


def _announce(run: UpgradeRun, name: str, guests: Sequence[Guest]) -> None:
    owed = {debt.vmid for debt in run.lease.record.stopped}
    guests = [guest for guest in guests if guest.vmid in owed]
    run.note(name, stopped=[guest_row(guest, "stopped") for guest in guests])
    for guest in guests:
        run.say(guest.label, "is shut down until its node is back", "yellow")


def start_left_off_guests(task: UpgradeTask) -> None:
    """Start the guests that went off after an earlier run had given up, unless their node is about to reboot."""
    guests = task.session.retry(lambda: find_left_off(task.records, lambda _guest: True))
    record = task.record() if guests and not task.request.abandon else None
    if record is not None and record.data:
        nodes = progress_of(record).nodes.values()
        staying = {vmid for node in nodes if node.step is NodeStep.RESTART for vmid in node.staying}
        guests = [guest for guest in guests if guest.vmid not in staying]
    starts = start_noted(task.records, guests)
    for text in filter(None, (*starts.warnings, starts.failure)):
        task.report.say(text, "yellow")


def start_early(run: UpgradeRun) -> None:
    """Start the guests of the nodes that have passed their checks, or that have failed before their reboot.

    They need not wait for Ceph.
    """
    for name, node in run.progress.nodes.items():
        if not node.open or all(debt.node != name for debt in run.lease.record.stopped):
            continue
        is_healthy = node.step is NodeStep.VERIFY and not node.failure
        if is_healthy or (node.failure and awaits_reboot(run, name)):
            # After a failure, the return to service tries again, and fails with the cause.
            with ignoring(ApiError):
                service.start_guests(run, [name])
        elif node.failure and node.step is NodeStep.RESTART and not node.maintenance:
            _finish_step_of_lost_node(run, name)


def _finish_step_of_lost_node(run: UpgradeRun, name: str) -> None:
    """Request the start of the HA-managed guests of a node that was lost before its own step could do that.

    HA has kept these guests all the time. So it only starts them when the node is back or fenced, as after any failure.
    """
    with ignoring(ApiError):
        seen = run.task.resources()
        owed = {debt.vmid for debt in run.lease.record.stopped} & run.progress.nodes[name].staying
        if any(node.name == name and node.online for node in seen.nodes):
            return
        for guest in seen.guests:
            if guest.vmid in owed and guest.managed and guest.hastate != "error":
                run.require_lease()
                request_start(run.session, guest)


def awaits_reboot(run: UpgradeRun, name: str) -> bool:
    """Return whether the node is being drained, or its reboot is due and has not started yet."""
    node = run.progress.nodes[name]
    if node.step is NodeStep.DRAIN:
        return True
    seen = probe_node(run.task, name, but=node.staying)
    is_waiting = (
        node.step is NodeStep.RESTART and seen.booted_at is not None and next_step(node, seen) is not NodeStep.VERIFY
    )
    return is_waiting and reboot.state_of_step(run.session, run.host, name) != "active"
