# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Snapshots and linked clones on local storage, which can prevent a move (docs/proxmox-ve.md §1.3, §1.5)."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from ..common.grouped import group_by_key
from ..common.quantity import format_short_list, singular_or_plural
from ..model.moves.move import MoveFacts
from ..model.moves.volume_transfer import VolumeTransfer
from ..model.storage.disk import DiskKind, volume_name
from ..model.storage.storage_types import ZFS
from ..model.storage.storages import Storage
from .finding import Finding, Kind, Severity

SNAPSHOT_LIVE = Kind(
    "snapshot-live",
    Severity.BLOCK,
    "delete the snapshots, replicate the VM to the target, or stop it and migrate it offline (on ZFS)",
)
SNAPSHOT_TYPE = Kind(
    "snapshot-type", Severity.BLOCK, "delete the snapshots; they would stay behind if the disk moved to another storage"
)
LINKED_CLONE = Kind(
    "linked-clone",
    Severity.BLOCK,
    "make it independent first by moving the disk to another storage (move_disk with delete: true)",
)
HAS_CLONES = Kind("has-clones", Severity.BLOCK, "make the clones independent first, or leave the template where it is")


def check_local_snapshots(move: MoveFacts) -> Iterator[Finding]:
    """Report snapshots of local volumes that prevent the move."""
    in_snapshots = _volumes_in_snapshots(move)
    unreplicated = [key for key, volume in in_snapshots.items() if volume is None or not volume.replicated]
    live = sorted(unreplicated) if move.live else []
    if live:
        yield SNAPSHOT_LIVE.found(
            f"it is running and has snapshots of {', '.join(live)} on local storage of {move.guest.node}",
            _remedy_without_zfs([in_snapshots[key] for key in live]),
            node=move.target.name,
            keys=live,
        )
    stuck = group_by_key(
        ((volume.storage.id, volume.storage.type), key)
        for key, volume in in_snapshots.items()
        if volume is not None and volume.storage is not None and not _can_copy_snapshots(move, volume, volume.storage)
    )
    for (name, kind), keys in stuck.items():
        yield SNAPSHOT_TYPE.found(
            f"{move.guest.label} has snapshots of {', '.join(sorted(keys))} on {name}, and storage of type {kind}"
            " cannot copy them to another node",
            storage=name,
            keys=sorted(keys),
            type=kind,
        )


def _volumes_in_snapshots(move: MoveFacts) -> dict[str, VolumeTransfer | None]:
    """Return the local volumes in snapshots by key; None if nothing else is known about a volume."""
    volumes = {volume.disk.volid: volume for volume in move.volumes}
    listed = {disk.volid: disk for disk in move.local_disks if disk.snapshots and not disk.volid.startswith("/")}
    found: dict[str, VolumeTransfer | None] = {}
    for volid, disk in listed.items():
        volume = volumes.get(volid)
        is_memory_state = volume.disk.kind is DiskKind.VMSTATE if volume is not None else "-state-" in volid
        if not disk.cdrom and not is_memory_state:
            found[disk.drive or volid] = volume
    config = move.config
    if config is not None and config.snapshot is not None and move.guest.type == "lxc":
        # The precondition of a container does not list volumes.
        found |= {
            volume.disk.key: volume for volume in volumes.values() if volume.copied and config.snapshots_of(volume.disk)
        }
    return found


def _can_copy_snapshots(move: MoveFacts, volume: VolumeTransfer, storage: Storage) -> bool:
    """Return whether a volume's snapshots can be copied to another node with it."""
    travel = storage.can.snapshots_travel
    if travel == "all" or move.guest.type == "lxc":
        return bool(travel)
    inside_file = volume.disk.format == "qcow2" and not storage.chained
    return inside_file or (travel == "plain" and volume.disk.format == "raw")


def _remedy_without_zfs(volumes: Sequence[VolumeTransfer | None]) -> str | None:
    """Return how to move snapshots that are not all on ZFS, which alone can be replicated; None if they are."""
    storages = [volume.storage for volume in volumes if volume is not None and volume.storage is not None]
    if all(storage.type == ZFS for storage in storages):
        return None
    if all(storage.can.files or storage.can.snapshots_travel for storage in storages):
        return "delete the snapshots, or stop the VM and migrate it offline"
    return "delete the snapshots"


def check_linked_clones(move: MoveFacts) -> Iterator[Finding]:
    """Report linked clones on local storage, and local templates that have some.

    On shared storage, both can be moved.
    """
    for volume in move.volumes:
        if volume.copied and volume.disk.base is not None:
            yield LINKED_CLONE.found(
                f"{volume.disk.key} of {move.guest.label} is a linked clone of {volume.disk.base} on local storage"
                f" {volume.disk.storage}",
                node=move.guest.node,
                storage=volume.disk.storage,
                base=volume.disk.base,
            )
    if not any(volume_name(volume.disk.volid).startswith("base") for volume in move.volumes):
        return
    users = [vmid for vmid in move.state.clones_of(move.guest.vmid) if _needs_local_base(move, vmid)]
    if users and move.guest.type == "qemu":
        clones = format_short_list([str(vmid) for vmid in users])
        yield HAS_CLONES.found(
            f"template {move.guest.label} is on local storage, and {clones}"
            f" {singular_or_plural(users, 'is a linked clone', 'are linked clones')} of it",
            node=move.guest.node,
            clones=list(users),
        )


def _needs_local_base(move: MoveFacts, vmid: int) -> bool:
    """Return whether a linked clone depends on one of the volumes that the move would take away from its node."""
    clone = move.state.config(vmid)
    bases = tuple(f"{volume.disk.volid}/" for volume in move.volumes if volume.copied)
    if clone is None or not any(disk.volid.startswith(bases) for disk in clone.all_disks):
        return False
    # Proxmox VE only looks at the volumes on the source. A clone on another node has its own copy of the base.
    return move.guest.node in (clone.node, *(job.target for job in move.state.jobs_of(vmid)))
