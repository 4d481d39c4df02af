# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Disks that can have snapshots now, but not on their new storage or in their new format."""

from __future__ import annotations

from collections.abc import Iterator

from ..model.cluster.resources import Guest
from ..model.moves.disk_move import DiskMove, StoragePlace
from ..model.moves.move import MoveFacts
from ..model.software.release import format_version
from ..model.storage.disk import Disk, DiskKind
from ..model.storage.storages import Storage
from .finding import Finding, Kind, Severity

UNSUPPORTED = Kind(
    "snapshots-unsupported", Severity.WARN, "choose a storage with snapshots of its own, such as ZFS, LVM-thin or Ceph"
)
TPM_FORMATS_SINCE = (9, 0, 26)
"""The version of qemu-server from which a TPM state can have another format than raw."""


def ends_snapshots(move: DiskMove) -> bool:
    """Return whether a disk move costs the guest the ability to take snapshots."""
    return not move.renamed and _is_lost(move.guest, move.disk, move.source, move.target, move.format)


def check_snapshots_after_disk_move(move: DiskMove) -> Iterator[Finding]:
    """Report a disk that can have no snapshots after its move, with the format that avoids it."""
    if ends_snapshots(move):
        yield _finding(move.guest, move.disk, move.target, move.format)


def check_snapshots_after_migration(move: MoveFacts) -> Iterator[Finding]:
    """Report disks that can have no snapshots on the storage that they are mapped to. A migration takes no format."""
    for volume in move.volumes:
        target, disk = move.state.storage(volume.to), volume.disk
        if not volume.copied or target is None:
            continue
        form = target.resulting_format(disk.format)
        if _is_lost(move.guest, disk, volume.storage, target, form):
            yield _finding(move.guest, disk, target, form)


def _is_lost(
    guest: Guest, disk: Disk, source: Storage | StoragePlace | None, target: Storage | StoragePlace, form: str
) -> bool:
    """Return whether a disk that snapshots include is known to support them before, and known not to afterwards."""
    if source is None or guest.template or not disk.attached or disk.kind is DiskKind.CLOUDINIT:
        return False
    # The volumes of a container are never qcow2, whatever the default of the storage is.
    form = form if guest.type == "qemu" else "raw"
    return source.can.takes_snapshots(disk.format) is True and target.can.takes_snapshots(form) is False


def _finding(guest: Guest, disk: Disk, target: Storage | StoragePlace, form: str) -> Finding:
    """Return the finding. ``format`` does not change the volumes of containers."""
    is_vm = guest.type == "qemu"
    remedy = None
    if is_vm and target.holds("qcow2"):
        remedy = f"use move_disk with storage={target.id} and format=qcow2, now or after the move"
        if disk.kind is DiskKind.TPMSTATE:
            remedy += f"; for a TPM state, that needs qemu-server {format_version(TPM_FORMATS_SINCE)} or later"
    as_format = f" as {form}" if is_vm else ""
    return UNSUPPORTED.found(
        f"{guest.label} can take no more snapshots when {disk.key} is on {target.id} ({target.type}){as_format}",
        remedy,
        storage=target.id,
        key=disk.key,
        type=target.type,
    )
