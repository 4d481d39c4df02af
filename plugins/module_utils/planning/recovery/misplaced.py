# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Guests whose node lacks their disks: whether they may leave it, and which node has their newest data.

The HA manager knows nothing of disks, and recovers a guest on any node that its rules allow (docs/proxmox-ve.md §7.9).
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace

from ...common.quantity import join_with_and
from ...model.cluster.resources import Guest
from ...model.records.record import format_utc
from ...model.records.recovery import recover_node_command
from ...model.replication.replica_failure import load_key_command
from ...model.state import ClusterState
from ...model.zfs.datasets import Dataset, newest_common_snapshot
from .plan import Casualty, Rescue, RescuePolicy
from .rollback import plan_rollback


@dataclass(frozen=True, slots=True, kw_only=True)
class Misplaced:
    """A guest that cannot start on its node.

    :ivar lacking: keys of the disks that the node does not have, or cannot open.
    :ivar ha_state: the state that the HA manager wants for the guest; empty if HA does not manage it.
    :ivar obstacle: why the guest cannot leave its node.
    """

    item: Casualty
    lacking: tuple[str, ...]
    ha_state: str = ""
    obstacle: str = ""

    @property
    def guest(self) -> Guest:
        return self.item.guest

    @property
    def situation(self) -> str:
        """A clause that says which disks the guest's node lacks."""
        return f"it is on {self.guest.node}, which lacks {join_with_and(self.lacking)}"

    def as_if_on(self, node: str) -> Casualty:
        """Return the guest as it was before HA took it from a node."""
        return replace(self.item, guest=replace(self.guest, node=node, status="stopped", hastate=None, lock=None))


@dataclass(frozen=True, slots=True, kw_only=True)
class Holder:
    """A node that has all local disks of a guest.

    :ivar datasets: the datasets of those disks that are on ZFS.
    :ivar is_target: whether a replication job of the guest leads to the node.
    :ivar locked: the encryption roots whose keys the node has not loaded.
    :ivar ran_at: the Unix time at which the guest was last started there, unless it was migrated away since; else 0.
    """

    node: str
    datasets: tuple[Dataset, ...] = ()
    is_target: bool = False
    locked: tuple[str, ...] = ()
    ran_at: int = 0

    @property
    def copied_at(self) -> int:
        """The time of the newest run of replication that its replicated disks share; 0 without one."""
        replicated = [disk for disk in self.datasets if disk.replicated_at]
        snapshot = newest_common_snapshot(replicated) if replicated else None
        return snapshot.time if snapshot else 0

    @property
    def may_have_own_data(self) -> bool:
        """Whether the node's disks may have data that neither replication nor a live move has passed on."""
        return not self.datasets or has_own_data(self.datasets)


@dataclass(frozen=True, slots=True, kw_only=True)
class Traces:
    """What the cluster knows of where a guest has been, beside the volumes that nodes have of it.

    :ivar last_start: the Unix time at which the guest was last started on any node; 0 if no task tells.
    :ivar replicated: whether a job keeps its replicas up to date, or did until a recovery held it.
    :ivar inactive: the other nodes whose storage of its disks is not active, so that they may have them.
    """

    last_start: int = 0
    replicated: bool = True
    inactive: tuple[str, ...] = ()


_NO_TRACES = Traces()


def has_own_data(datasets: Collection[Dataset]) -> bool:
    """Return whether some data was neither brought by replication, nor taken along by a live move."""
    return any(disk.ahead and not disk.left_at for disk in datasets)


def with_guests_on(state: ClusterState, misplaced: Sequence[Misplaced], node: str) -> ClusterState:
    """Return the cluster as it will be when these guests belong to their dead node again, and HA ignores them."""
    guests = {one.guest.vmid: one.as_if_on(node).guest for one in misplaced}
    renamed = {job for vmid in guests for job in jobs_that_forgot(state, vmid, node)}
    resources = (replace(item, state="ignored") if item.vmid in guests else item for item in state.ha_resources)
    jobs = (replace(job, source=node) if job.id in renamed else job for job in state.replication_jobs)
    return replace(
        state,
        guests=tuple(guests.get(guest.vmid, guest) for guest in state.guests),
        ha_resources=tuple(resources),
        replication_jobs=tuple(jobs),
    )


def jobs_that_forgot(state: ClusterState, vmid: int, node: str) -> list[str]:
    """Return the IDs of jobs that would never lead back to the node that HA has taken their guest from.

    The new node makes itself their source. Only if it was a target does a job turn towards the old one.
    """
    jobs = state.jobs_of(vmid)
    if any(job.target == node for job in jobs):
        return []
    return [job.id for job in jobs if job.source != node]


def choose_holder(
    item: Casualty,
    holders: Sequence[Holder],
    *,
    returned: str,
    offline: Sequence[str],
    policy: RescuePolicy,
    traces: Traces = _NO_TRACES,
) -> Rescue:
    """Plan to bring a guest to the newest of its disks, unless those may be on a node that is offline.

    :param returned: the node that the operator says is back.
    """

    def blocked(problem: str) -> Rescue:
        """Return a plan that is blocked for this reason."""
        return Rescue(item=item, state="blocked", problem=problem)

    def rank(holder: Holder) -> tuple[int, ...]:
        """Return a key by which the node with the newest data is the greatest."""
        ran_last = _has_run_last(holder, traces)
        return holder.copied_at, holder.may_have_own_data, ran_last, holder.node == returned, not holder.is_target

    allowed = [holder for holder in holders if not policy.to or holder.node in policy.to]
    best = max(allowed, key=rank, default=None)
    if offline and not (best and _is_surely_the_original(best, returned)):
        return blocked(f"its newest disks may be on {join_with_and(offline)} (see {recover_node_command(offline[0])})")
    unseen = f"its storage is not active on {join_with_and(traces.inactive)}" if traces.inactive else ""
    if best is None and unseen:
        return blocked(f"{unseen}, where its disks may be (bring that storage back)")
    if best is None:
        no_node = "no node in the option to" if policy.to else "no node"
        return blocked(f"{no_node} has all its disks (restore it from a backup)")
    rivals = [holder.node for holder in allowed if rank(holder) == rank(best)]
    if best.may_have_own_data and len(rivals) > 1:
        return blocked(f"it is unknown whether {' or '.join(rivals)} has its newest disks (name one: to={rivals[0]})")
    if best.locked:
        commands = load_key_command(best.locked)
        return blocked(f"the key of its disks on {best.node} is not loaded (run on {best.node}: {commands})")
    plan = Rescue(item=item, state="planned", target=best.node)
    is_chosen = policy.to == (best.node,) and sum(rank(holder) == rank(best) for holder in holders) > 1
    if _is_newest(best, holders, traces, named=is_chosen or best.node == returned):
        return plan
    vmid = item.guest.vmid
    is_replica = any(disk.replicated_at for disk in best.datasets) or best.is_target
    snapshot = newest_common_snapshot(best.datasets) if best.datasets else None
    if is_replica and snapshot is None:
        return blocked(f"its disks on {best.node} are from different times (restore it from a backup)")
    if vmid not in policy.old_copy:
        doubts = [_describe_copy(best, snapshot.time if snapshot else 0), unseen]
        return blocked(f"{', and '.join(filter(None, doubts))} (to start from it anyway: accept_old_copy={vmid})")
    if snapshot is None or (best.may_have_own_data and not best.is_target):
        return plan
    steps = tuple(plan_rollback(disk, snapshot.name, {}, discard=vmid in policy.discard) for disk in best.datasets)
    if obstacles := [step.obstacle(best.node) for step in steps if step.pinned]:
        return blocked(obstacles[0])
    return replace(plan, snapshot=snapshot, steps=steps)


def _describe_copy(holder: Holder, copied_at: int) -> str:
    """Return a clause on the age of disks that are not proven to be the newest."""
    if copied_at:
        return f"{holder.node} only has a copy of {format_utc(copied_at)}"
    age = f"last started at {format_utc(holder.ran_at)}" if holder.ran_at else "of unknown age"
    return f"{holder.node} has disks of those names, {age}, and nothing shows that they are its newest"


def _has_run_last(holder: Holder, traces: Traces) -> bool:
    """Return whether the tasks show that the guest was last started on this node, and was not migrated away."""
    return bool(holder.ran_at) and holder.ran_at == traces.last_start


def _is_newest(best: Holder, holders: Sequence[Holder], traces: Traces, *, named: bool) -> bool:
    """Return whether there is evidence that a node has the guest's newest disks. Their names are none.

    :param named: whether the operator says so, which counts unless the cluster shows otherwise.
    """
    if any(holder.copied_at > best.copied_at for holder in holders):
        return False
    if _has_run_last(best, traces):
        return best.may_have_own_data or not best.is_target or named
    if traces.last_start > max(best.ran_at, best.copied_at):
        # It has run elsewhere since.
        return False
    if best.copied_at and not traces.replicated and not best.may_have_own_data:
        # The replica of a job that is gone or disabled.
        return False
    if named:
        return True
    if best.may_have_own_data:
        written_since_copy = bool(best.copied_at) and traces.replicated and not traces.inactive
        return written_since_copy and (not best.is_target or _are_aligned(best))
    # Only the source of a job has the snapshot of its target, without being a target itself.
    return not best.is_target and any(other.is_target and other.copied_at == best.copied_at for other in holders)


def _is_surely_the_original(holder: Holder, returned: str) -> bool:
    """Return whether the guest has come from this node, and not from one that is offline."""
    if holder.node == returned:
        return holder.may_have_own_data or not holder.is_target
    # Only their source has snapshots of replication without being a target.
    return holder.may_have_own_data and bool(holder.copied_at) and not holder.is_target


def _are_aligned(holder: Holder) -> bool:
    """Return whether all replicated disks on a node are from the same run of replication.

    An interrupted run leaves a newer snapshot on the first disks of its target.
    """
    return len({disk.replicated_at for disk in holder.datasets} - {0}) < 2
