# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Setting the replicas of a guest back to one snapshot: what is in the way, and how newer data is copied first."""

from __future__ import annotations

import shlex
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass

from ...model.zfs.datasets import Dataset, DatasetSnapshot, NodeDatasets, SpaceNeed, unpin_commands


@dataclass(frozen=True, slots=True, kw_only=True)
class DiskRollback:
    """The rollback of one disk to a snapshot, with any copy of its newer data.

    :ivar to: the snapshot that all disks share, or a later one with the same data that ZFS would not destroy.
    :ivar keep: whether the newer data is copied first.
    :ivar copy: a copy that an earlier run started or finished.
    """

    disk: Dataset
    to: str
    keep: bool
    copy: Dataset | None = None

    @property
    def needed(self) -> bool:
        """Whether the disk has to be rolled back.

        The disks that a live move has left are complete, and newer than their snapshot. They stay as they are.
        """
        return not self.disk.left_at

    @property
    def pinned(self) -> list[DatasetSnapshot]:
        """The snapshots that would make the rollback fail."""
        if not self.needed:
            return []
        return [item for item in self.disk.after(self.to) if item.pinned]

    @property
    def uncopied(self) -> tuple[DatasetSnapshot, ...]:
        """The newer snapshots that the kept copy does not have yet."""
        return self.disk.after(self.copy.snapshots[-1].name if self.copy else self.to)

    @property
    def size(self) -> int:
        """Bytes of the copy that are still to be written. Its first stream has all that a snapshot refers to."""
        if not self.keep:
            return 0
        steps = [(item.referenced, item.written) for item in self.uncopied]
        steps.append((self.disk.referenced, self.disk.written))
        sizes = [referenced if written is None else written for referenced, written in steps]
        return sum(sizes) if self.copy else steps[0][0] + sum(sizes[1:])

    @property
    def need(self) -> SpaceNeed:
        """The disk's dataset, and the bytes that keeping its newer data takes.

        The snapshot of a thick volume makes its reservation whole again.
        """
        used_reservation = self.disk.reservation - self.disk.unused_reservation if self.keep else 0
        return self.disk.name, self.size + used_reservation

    def kept_as(self, now: int) -> str | None:
        """Return the name of the dataset that keeps the newer data; None if nothing is kept."""
        if not self.keep:
            return None
        return self.copy.name if self.copy else self.disk.kept_name(now)

    def obstacle(self, node: str, unused: Collection[str] = ()) -> str:
        """Return why the disk cannot be set back; empty if it can.

        :param unused: clones that may be destroyed.
        """
        if not self.pinned:
            return ""
        needed = [name for item in self.pinned for name in item.clones if name not in unused]
        if needed:
            return (
                f"{self.disk.name} on {node} cannot be set back, because of its clone {needed[0]}, which may be in use"
                " (remove it with the tool that has made it)"
            )
        first = self.pinned[0]
        what = f"the clone {first.clones[0]}" if first.clones else "a hold"
        return (
            f"{self.disk.name}@{first.name} has {what}, so the disk cannot be set back (if that is not needed, run on"
            f" {node}: {' && '.join(unpin_commands(self.disk, self.pinned))})"
        )

    def copy_commands(self, now: int) -> Iterator[str]:
        """Yield the shell commands that copy the disk's newer data to a kept dataset.

        The streams have no properties: ZFS refuses those for encrypted datasets, and a copy needs no reservation.
        """
        target = self.kept_as(now)
        if target is None:
            return
        names = [item.name for item in self.uncopied]
        if self.disk.written != 0:
            names.append(f"kept-{now}")
            yield shlex.join(["zfs", "snapshot", f"{self.disk.name}@{names[-1]}"])
        if self.copy is None:
            newest = names.pop(0)
            yield _send_receive_command(target, f"{self.disk.name}@{newest}")
        else:
            newest = self.copy.snapshots[-1].name
        if names:
            yield _send_receive_command(target, "-I", f"@{newest}", f"{self.disk.name}@{names[-1]}")
            newest = names[-1]
        # A pipe only has the status of its receiver, which is content with a stream that ends between two snapshots.
        yield shlex.join(["zfs", "list", "-H", "-o", "name", f"{target}@{newest}"])


def _send_receive_command(target: str, *what: str) -> str:
    """Return the pipe of ``zfs send`` with these arguments into ``zfs receive`` of the target."""
    return f"{shlex.join(['zfs', 'send', '-Lc', *what])} | {shlex.join(['zfs', 'receive', '-u', target])}"


def plan_rollback(disk: Dataset, snapshot: str, there: NodeDatasets, *, discard: bool) -> DiskRollback:
    """Plan the rollback of a disk.

    :param discard: whether newer data may be lost.
    """
    if disk.left_at:
        return DiskRollback(disk=disk, to=snapshot, keep=False)
    to = snapshot
    for item in disk.after(snapshot):
        if item.written != 0:
            break
        if item.pinned:
            to = item.name
    keep = not discard and disk.beyond(to) != 0
    return DiskRollback(disk=disk, to=to, keep=keep, copy=_earlier_copy(disk, to, there) if keep else None)


def _earlier_copy(disk: Dataset, snapshot: str, there: NodeDatasets) -> Dataset | None:
    """Return a kept dataset that has the first of the newer snapshots, by GUID, and can take the rest."""
    copies = [item for item in there.values() if item.kept_from == disk.name]
    return next((copy for copy in reversed(copies) if _can_take_the_rest(copy, disk, snapshot)), None)


def _can_take_the_rest(copy: Dataset, disk: Dataset, snapshot: str) -> bool:
    """Return whether an earlier copy has the first of the newer snapshots, and can receive the rest."""
    wanted = [(item.name, item.guid) for item in disk.after(snapshot)]
    own = [(item.name, item.guid) for item in copy.snapshots]
    if not own or own[-1] not in wanted:
        return False
    copied = wanted[: wanted.index(own[-1]) + 1]
    if not set(copied) <= set(own):
        return False
    if copied == wanted and disk.written == 0:
        # Nothing is left to send.
        return True
    # ZFS only receives into a dataset that is unchanged since its last snapshot.
    return copy.written == 0


def rollback_commands(steps: Sequence[DiskRollback], now: int) -> list[str]:
    """Return shell commands that copy what is to be kept, and only then set all disks back."""
    copies = [line for step in steps for line in step.copy_commands(now)]
    snapshots = [f"{step.disk.name}@{step.to}" for step in steps if step.needed]
    return copies + [shlex.join(["zfs", "rollback", "-r", name]) for name in snapshots]
