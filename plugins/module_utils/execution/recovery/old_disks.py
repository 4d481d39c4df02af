# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Making way on a node for the replicas of a guest, and keeping what only its old disks have.

Everything that could refuse is checked before a disk is renamed: after that, ``discard`` is no choice any more.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Sequence
from dataclasses import dataclass
from functools import cached_property, partial

from ...api.errors import Blocked, TaskFailed
from ...common.grouped import group_by_key
from ...common.quantity import format_short_list, format_size, join_with_and
from ...model.cluster.resources import Guest
from ...model.ha.manager import MOVING
from ...model.replication.replica_failure import load_key_command
from ...model.verdicts.replica import dataset_of
from ...model.zfs.datasets import Dataset, NodeDatasets, PoolRoom, SpaceNeed, locked_roots, unpin_commands
from ...planning.recovery.old_disks import Command, OldDisk, drop_reservation_commands, plan_old_disk
from ..volume_gate import require_replica_unused
from .clones import unused_clones
from .context import Recovery
from .details import with_details
from .finder import DiskFinder


@dataclass
class NodeDisks:
    """The datasets of a node, read when they are first needed.

    :ivar unsaved: the VMIDs of the guests that have old disks on the node.
    """

    run: Recovery
    node: str
    unsaved: Collection[int]

    @cached_property
    def datasets(self) -> NodeDatasets:
        """The node's datasets, with the details of the old disks.

        :raises Lost: the node does not answer.
        """
        return with_details(self.run.shell, self.node, self.run.shell.datasets(self.run.state, self.node), self.unsaved)

    @cached_property
    def room(self) -> PoolRoom:
        """The account of free space in the node's pools."""
        return PoolRoom(self.datasets)

    @cached_property
    def _by_guest(self) -> dict[int | None, list[Dataset]]:
        pools = {item.where for item in self.run.state.storages}
        found = (item for item in self.datasets.values() if item.parent in pools)
        return group_by_key((Dataset(item.kept_from or item.name).owner, item) for item in found)

    def disks_of(self, vmid: int) -> list[Dataset]:
        return [item for item in self._by_guest.get(vmid, ()) if not item.kept_from]

    def kept_of(self, vmid: int) -> list[Dataset]:
        """Return the guest's disks that a recovery has set aside."""
        return [item for item in self._by_guest.get(vmid, ()) if item.kept_from]


def require_current_disks(run: Recovery, finder: DiskFinder, guest: Guest, old_node: str) -> None:
    """Check that the guest's present node has all its disks and can open them.

    :raises Lost, TaskFailed: the guest's node is not proven to have and open them, so the old disks may be the current
        ones.
    """
    if guest.vmid in run.unmoved:
        # Its move is only planned, and the plan has found its disks.
        return
    items = run.read_configs([guest])
    if not items:
        raise TaskFailed("It has just been moved. Run this again.")
    if lacking := [disk.key for disk in finder.lacking(items[0].config, guest.node)]:
        raise TaskFailed(
            f"Its node {guest.node} lacks {join_with_and(lacking)}, so its disks on {old_node} may be the only current"
            " ones. They are unchanged."
        )
    if roots := finder.locked(items[0].config, guest.node):
        raise TaskFailed(
            f"Its disks on {guest.node} cannot be opened. Run {load_key_command(roots)} there, then run this again."
        )


def set_old_disks_aside(
    run: Recovery, guest: Guest, *, old: NodeDisks, live: NodeDisks, discard: bool, replicated: bool
) -> None:
    """Set the old disks of a guest aside, if the node can then take its replicas.

    :param replicated: whether a replication job of the guest leads to the node of ``old``.
    :raises Lost, TaskFailed: the disks cannot be set aside, or the node could not take the replicas.
    """
    if guest.lock == "migrate" or guest.hastate in MOVING:
        raise TaskFailed("It is migrating, perhaps onto these disks. Run this again afterwards.")
    live_disks = live.disks_of(guest.vmid)
    old_disks = old.disks_of(guest.vmid) if guest.vmid in old.unsaved else []
    _require_pools(old, [*old_disks, *live_disks])
    now = run.records.now()
    plans = [plan_old_disk(disk, live.datasets.get(disk.name), discard=discard, now=now) for disk in old_disks]
    _require_unneeded(run, guest, old, plans)
    needs = _require_space(run, guest, old, plans, live_disks if replicated else [])
    # An interrupted run may have left the reservation of a kept volume.
    for item in old.kept_of(guest.vmid):
        _execute(run, old.node, drop_reservation_commands(item))
    for plan in plans:
        _execute(run, old.node, plan.commands)
        if not plan.generated:
            run.result.add_disk(guest.vmid, old.node, plan)
            run.result.notes += _why_kept(plan, old.node, discard=discard)
    old.room.take(needs)


def _require_unneeded(run: Recovery, guest: Guest, old: NodeDisks, plans: Sequence[OldDisk]) -> None:
    """Check that nothing on the node depends on old disks that are to be renamed, overwritten or destroyed.

    :raises TaskFailed: another guest uses one, or has a linked clone of one that would be renamed.
    """
    for plan in plans:
        if plan.kept_as and (clones := old.datasets[plan.dataset].linked_clones):
            names = format_short_list([clone.name for clone in clones])
            raise TaskFailed(f"{plan.dataset} cannot be set aside, because it is the base of {names}.")
    try:
        run.session.retry(partial(require_replica_unused, run.session, guest.vmid, old.node))
    except Blocked as refusal:
        raise TaskFailed(refusal.message) from None


def _require_space(
    run: Recovery, guest: Guest, old: NodeDisks, plans: Sequence[OldDisk], replicated: Sequence[Dataset]
) -> list[SpaceNeed]:
    """Check that the next replication fits on the node, and return the space taken and freed.

    :raises TaskFailed: the node lacks the space for the next replication.
    """
    freed = [(plan.dataset, -plan.freed) for plan in plans]
    freed += [(item.name, -item.unused_reservation) for item in old.kept_of(guest.vmid)]
    out_of_the_way = {plan.dataset for plan in plans if plan.commands}
    sent_in_full = [disk for disk in replicated if disk.name in out_of_the_way or disk.name not in old.datasets]
    needs = _space_needs(sent_in_full, freed)
    if old.room.lacking(needs):
        # That costs a request, so it is only asked now.
        needs = _space_needs(_replicable(run, guest, sent_in_full), freed)
    if lack := old.room.lacking(needs):
        raise TaskFailed(
            f"{old.node} lacks {format_size(lack)} for a new copy. {_advice_to_free_space(run, guest, old, plans)}"
        )
    return needs


def _space_needs(sent_in_full: Sequence[Dataset], freed: Sequence[SpaceNeed]) -> list[SpaceNeed]:
    """Return the space that full copies of the disks take, followed by the space that is freed."""
    return [*((disk.name, disk.replica_size) for disk in sent_in_full), *freed]


def _require_pools(old: NodeDisks, disks: Sequence[Dataset]) -> None:
    """Check that the node has the pools of the disks, and that their keys are loaded."""
    for disk in disks:
        if disk.parent not in old.datasets:
            # Its data would be overwritten as soon as the pool is imported.
            raise TaskFailed(f"{old.node} does not have {disk.parent}: import or create it, and run this again.")
    # ZFS has not replayed the last writes of an encrypted disk before its key is loaded.
    if roots := locked_roots((disk.name for disk in disks), old.datasets):
        commands = load_key_command(roots)
        raise TaskFailed(
            f"The key of {format_short_list(roots)} is not loaded on {old.node}. Run {commands} there, then run"
            " this again."
        )


def _replicable(run: Recovery, guest: Guest, disks: Sequence[Dataset]) -> list[Dataset]:
    """Return those of the disks that replication sends."""
    drives = (disk for item in run.read_configs([guest]) for disk in item.config.disks)
    excluded = {dataset_of(run.state, disk.volid) for disk in drives if not disk.replicable}
    return [disk for disk in disks if disk.name not in excluded]


def _advice_to_free_space(run: Recovery, guest: Guest, old: NodeDisks, plans: Sequence[OldDisk]) -> str:
    """Return sentences on how to make room for a new copy, or how to do without one."""
    advice = "Its old disks are unchanged. " if any(plan.kept_as for plan in plans) else ""
    advice += "Free that space, and run this again."
    discardable = [plan for plan in plans if plan.kept_as and plan.since]
    if not discardable:
        return advice
    clones = {name for plan in discardable for item in plan.pinned for name in item.clones}
    if clones - unused_clones(run, old.node, old.datasets, (old.datasets[plan.dataset] for plan in discardable)):
        return advice
    steps = [command for plan in discardable for command in unpin_commands(old.datasets[plan.dataset], plan.pinned)]
    steps = [f"run {' && '.join(steps)} on {old.node}"] if steps else []
    if any(plan.beyond != 0 for plan in discardable):
        size = format_size(max(2**20, sum(plan.beyond or 0 for plan in discardable)))
        steps.append(f"give up the {size} that {old.node} wrote after the last copy (discard={guest.vmid})")
    return f"{advice} Or, so that only changes are sent, {' and '.join(steps)}."


def _why_kept(plan: OldDisk, node: str, *, discard: bool) -> list[str]:
    """Return the reason for a disk that the operator would not expect to be kept."""
    where = f"{plan.dataset} on {node}"
    if plan.pinned and (discard or plan.beyond == 0):
        return [f"{where} cannot be overwritten: its snapshot {plan.pinned[0].name} has a hold or a clone."]
    if discard and plan.since is None:
        return [f"{where} is not discarded: it has no snapshot in common with a disk of the guest."]
    return []


def _execute(run: Recovery, node: str, commands: Sequence[Command]) -> None:
    """Run the commands on the node, unless in check mode, and fail at the first error."""
    for command in commands:
        if not run.check:
            run.require_lease()
            (output,) = run.shell.run(node, command)
            if output.rc:
                busy = re.search(r"cannot unmount '(/[^']*)'", output.text)
                advice = f" End the processes that fuser -vm {busy[1]} lists, and run this again." if busy else ""
                raise TaskFailed(f"{' '.join(command)} failed there: {output.reason}.{advice}")
        run.result.changed = True
