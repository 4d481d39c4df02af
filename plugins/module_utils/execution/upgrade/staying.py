# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Guests that stay on a node with ``pinned=auto``: they run during its installation, and are off for its restart."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from ...api.errors import ApiError, TaskFailed
from ...common.ignoring import ignoring
from ...common.quantity import format_short_clauses, format_short_list
from ...model.cluster.resources import Guest
from ...planning.placement.plan import Fate, Stay
from ...planning.placement.policy import Pinned
from ...planning.upgrade.next_step import next_step
from ...planning.upgrade.progress import NodeStep
from ...work.engine import wait
from ..drain.stop import POLL, Shutdowns
from ..executor.journal import UnsavedJournal
from ..executor.state import RunState
from ..executor.view import ClusterView
from ..selector import Selector
from ..snapshot.collect import SnapshotParts, collect_snapshot
from . import service
from .readiness import probe_node
from .run import UpgradeRun
from .serving import failing_now


def may_run_on(run: UpgradeRun, names: Sequence[str]) -> bool:
    """Return whether guests that stay on these nodes run during the installation. Not so for a new major release."""
    progress = run.progress
    return progress.choices.pinned is Pinned.AUTO and not any(map(progress.is_major, names))


def guests_of(run: UpgradeRun, name: str) -> list[Guest]:
    """Return the guests that stay on the node, and are still there."""
    vmids = run.progress.nodes[name].staying
    if not vmids:
        return []
    return [guest for guest in run.task.resources().guests if guest.vmid in vmids and guest.node == name]


def delays_maintenance(run: UpgradeRun, name: str) -> bool:
    """Return whether maintenance mode has to wait for the shutdowns. It would try to move a guest that stays."""
    return any(guest.managed and guest.running for guest in guests_of(run, name))


def shut_down(run: UpgradeRun, name: str) -> None:
    """Shut the node's guests down, and turn maintenance mode on if that has waited for them.

    :raises TaskFailed: a guest still runs.
    """
    guests = guests_of(run, name)
    if not guests:
        return
    policy = run.task.policy(run.progress.choices, {})
    if policy.max_down:
        policy = replace(policy, failing=failing_now(run.task, run.task.resources().guests))
    view = ClusterView(run.session, policy, run.lease.records, nodes=(name,))
    only = SnapshotParts(frozenset({"guests", "guest_configs"}), Selector(frozenset(guest.vmid for guest in guests)))
    view.start_with(collect_snapshot(run.session, only))
    state = RunState(UnsavedJournal(), stays=[replace(Stay.of(guest, 0, ""), fate=Fate.STOP) for guest in guests])
    timeout = int(run.request.options["stop_timeout"])
    shutdowns = Shutdowns(run.session, run.lease, state=state, view=view, timeout=timeout)

    def are_off() -> bool:
        shutdowns.poll()
        return shutdowns.over

    labels = {guest.vmid: guest.label for guest in guests}
    wait(are_off, run.session.clock, None, POLL, f"{format_short_list(list(labels.values()))} to shut down")
    off = [row for row in state.off if row["vmid"] not in state.not_stopped]
    run.note(name, stopped=off)
    for row in off:
        run.say(labels[row["vmid"]], "is shut down until its node is back", "yellow")
    if state.not_stopped:
        causes = [f"{labels[vmid]} still runs: {why.rstrip('.')}" for vmid, why in state.not_stopped.items()]
        raise TaskFailed(f"{name} cannot restart. {format_short_clauses(causes)}. Shut it down, and run this again.")
    if service.set_maintenance(run, name, True, check=True):
        service.take_out_of_service(run, [name])


def start_early(run: UpgradeRun) -> None:
    """Start the guests of the nodes that have passed their checks, or that have failed before their restart.

    They need not wait for Ceph, or for the end of maintenance mode. Those under HA do, and the others keep their order.
    """
    for name, node in run.progress.nodes.items():
        if not node.staying or any(guest.managed for guest in guests_of(run, name)):
            continue
        is_healthy = node.step is NodeStep.VERIFY and not node.failure
        if is_healthy or (node.failure and _has_not_restarted(run, name)):
            # After a failure, the return to service tries again, and fails with the cause.
            with ignoring(ApiError):
                service.start_guests(run, [name])


def _has_not_restarted(run: UpgradeRun, name: str) -> bool:
    node = run.progress.nodes[name]
    seen = probe_node(run.task, name, but=node.staying)
    return node.step is NodeStep.RESTART and seen.booted_at is not None and next_step(node, seen) is NodeStep.RESTART
