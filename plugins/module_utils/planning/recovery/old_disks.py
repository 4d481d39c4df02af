# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What happens to the disks that a guest has left on a node, before replication may go there again."""

from __future__ import annotations

from dataclasses import dataclass, replace

from ...model.zfs.datasets import Dataset, DatasetSnapshot

CLOUDINIT_MOST = 16 * 2**20
"""The most bytes that a cloud-init drive can hold. It has 4 MiB, and takes more on raidz."""

Command = tuple[str, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class OldDisk:
    """A dataset that its guest has left behind.

    :ivar beyond: the bytes of the dataset that the guest's present disk does not have; None if unknown.
    :ivar since: the Unix time of the last snapshot that the dataset shares with the present disk; None without one.
    :ivar commands: the commands that make way for replication; empty if nothing is in the way.
    :ivar freed: the bytes that these commands free.
    :ivar pinned: snapshots whose holds or clones would fail replication.
    """

    dataset: str
    beyond: int | None
    since: int | None
    kept_as: str | None = None
    commands: tuple[Command, ...] = ()
    freed: int = 0
    pinned: tuple[DatasetSnapshot, ...] = ()

    @property
    def generated(self) -> bool:
        """Whether it is a cloud-init drive, which is destroyed."""
        return bool(self.commands) and self.kept_as is None


def plan_old_disk(old: Dataset, live: Dataset | None, *, discard: bool, now: int) -> OldDisk:
    """Decide whether an old disk is renamed, destroyed or left for replication to overwrite.

    A name proves nothing: a new disk reuses that of an unreplicated one. So ``discard`` only applies to a disk
    that has a snapshot in common with the live one, by GUID, and replication then sets it back to that snapshot.

    :param live: the dataset of that name on the guest's node.
    """
    if old.name.endswith(f"/vm-{old.owner}-cloudinit") and _is_disposable_cloudinit(old):
        # It is generated at each start, and would be in the way of a migration.
        destroy = ("zfs", "destroy", "-r", old.name)
        return OldDisk(dataset=old.name, beyond=0, since=None, commands=(destroy,), freed=old.used)
    base = old.shared_with(live)
    if base is None or live is None:
        return _with_rename(old, OldDisk(dataset=old.name, beyond=old.referenced, since=None), now)
    # Replication destroys its own snapshots, and those that the guest does not have.
    lasting = {item.guid for item in live.snapshots if not item.time}
    pinned = tuple(item for item in old.snapshots if item.pinned and item.guid not in lasting)
    plan = OldDisk(dataset=old.name, beyond=old.beyond(base.name), since=base.time, pinned=pinned)
    if pinned:
        return _with_rename(old, plan, now)
    if plan.beyond != 0 and not discard:
        return _with_rename(old, plan, now)
    return plan


def _is_disposable_cloudinit(drive: Dataset) -> bool:
    """Return whether a cloud-init drive is small enough to be one, and has no holds or clones."""
    if drive.referenced > CLOUDINIT_MOST:
        return False
    return not any(item.pinned for item in drive.snapshots)


def _with_rename(old: Dataset, plan: OldDisk, now: int) -> OldDisk:
    """Return the plan with the commands that set the old disk aside under a new name.

    Holds and clones follow the new name.
    """
    name = old.kept_name(now)
    commands = (("zfs", "rename", old.name, name), *drop_reservation_commands(replace(old, name=name)))
    return replace(plan, kept_as=name, commands=commands, freed=old.unused_reservation)


def drop_reservation_commands(kept: Dataset) -> tuple[Command, ...]:
    """Return the command that drops the reservation of a kept volume, if it has one.

    Nobody writes to a kept volume, so it needs no reservation.
    """
    return (("zfs", "set", "refreservation=none", kept.name),) if kept.reservation else ()
