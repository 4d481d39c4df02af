# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Disks whose size the target rounds up. QEMU only mirrors between volumes of the same size (docs/proxmox-ve.md §3)."""

from __future__ import annotations

from collections.abc import Iterator

from ..model.cluster.resources import Guest
from ..model.moves.disk_move import MIB, DiskMove, StoragePlace
from ..model.moves.move import MoveFacts
from ..model.storage.disk import Disk, DiskKind
from ..model.storage.storage_types import storage_type
from ..model.storage.storages import Storage
from .finding import Finding, Kind, Severity

SIZE = Kind("disk-size-unaligned", Severity.BLOCK)
_WHILE_OFF = "move it while the VM is off"


def check_sizes_for_move(move: MoveFacts) -> Iterator[Finding]:
    """Report disks that a live move cannot mirror, because the target rounds their size up."""
    config = move.config
    if config is None:
        return
    for volume in move.volumes:
        source, target = volume.storage, move.state.storage(volume.to)
        if source is None or target is None or not volume.copied or not volume.mirrored(move.live):
            continue
        if target.chained and volume.disk.format != "raw":
            # It becomes qcow2, whose size is independent of the volume below it.
            continue
        listed = config.listed_sizes.get(volume.disk.key)
        yield from _check_size_rounding(move.guest, volume.disk, listed, source.type, target)


def check_size_for_disk_move(move: DiskMove) -> Iterator[Finding]:
    """Report a disk that cannot move to a storage live, because that rounds up or pads its size."""
    if not move.running or move.guest.type != "qemu" or move.format != "raw":
        return
    listed = move.volume.size if move.volume is not None else None
    source_type = move.source.type if move.source is not None else ""
    yield from _check_size_rounding(move.guest, move.disk, listed, source_type, move.target, f"{_WHILE_OFF}, or ")
    place = move.target
    if move.disk.kind is DiskKind.DISK and place.can.pads and place.layout.get("exactsize", "").lower() != "yes":
        yield SIZE.found(
            f"{place.id} ({place.type}) usually makes a larger volume than {move.disk.key} of {move.guest.label} has,"
            " and a live copy then fails on the different sizes",
            f"{_WHILE_OFF}, or give the storage the option exactsize yes during the move",
            severity=Severity.WARN,
            storage=place.id,
            key=move.disk.key,
        )


def _check_size_rounding(
    guest: Guest, disk: Disk, listed: int | None, source_type: str, target: Storage | StoragePlace, other_way: str = ""
) -> Iterator[Finding]:
    """Report a mirrored disk whose size is not a multiple of the target's allocation unit.

    A failed mirror leaves the VM running, so only a certain failure blocks.

    :param listed: the size of the disk in bytes according to its storage; None if only the configuration tells it.
    :param source_type: the type of the storage that the disk is on; empty if that is unknown.
    """
    size = listed or disk.size or 0
    unit = target.can.rounds_to
    if disk.kind is not DiskKind.DISK or size % unit == 0:
        return
    if source_type == target.type and unit > MIB and disk.format == "raw":
        # The disk itself shows that the volume groups here have smaller extents.
        return
    if not listed:
        unless = ", unless the size in its configuration is out of date"
    elif size % MIB == 0:
        unless = ", unless that volume group has smaller extents"
    else:
        unless = ""
    rounded = size + unit - size % unit
    exact = f"{size // 1024} KiB" if size % 1024 == 0 else f"{size} bytes"
    enlarge = f"enlarge the disk on the node of the VM: qm disk resize {guest.vmid} {disk.key} {rounded // MIB}M"
    yield SIZE.found(
        f"{disk.key} of {guest.label} has {exact}, which {target.id} ({target.type}) rounds up to a"
        f" multiple of {unit // MIB} MiB, so a live copy fails on the different sizes{unless}",
        # An enlarged disk would be padded again.
        _WHILE_OFF if storage_type(source_type).pads else f"{other_way}{enlarge}",
        severity=Severity.WARN if unless else None,
        storage=target.id,
        key=disk.key,
        size=size,
        rounded=rounded,
    )
