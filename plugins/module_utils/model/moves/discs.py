# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Discs in the drives of VMs: which a target lacks, and which may be taken out (docs/proxmox-ve.md §1.3).

Proxmox VE opens the tray by force, so the guest cannot object.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Mapping
from dataclasses import replace
from typing import Any

from ..guests.boot import FIRMWARE_READS
from ..guests.guest_config import GuestConfig
from ..records.guest_changes import IMAGE
from ..state import ClusterState
from ..storage.disk import Disk, DiskKind
from ..storage.storages import Storage

EMPTY = "none"
QUIET_S = 60
"""Seconds for which a VM must have left a disc alone."""
_SYSTEM_BYTES = 32 * 2**20
"""Bytes that a VM reads at least when it boots from a disc. To look at one takes far less."""
_DRIVE_NAME = re.compile(r"(?:^drive-|Attached to: +)((?:ide|sata|scsi)\d+)\b")
_TRAY = re.compile(r"Removable device: +(locked|not locked)")
_DISC_FILE_SYSTEMS = ("iso9660", "udf", "cd9660")


def inserted_images(config: GuestConfig) -> list[Disk]:
    """Return the drives that hold an image which can be put back."""
    return [disk for disk in config.disks if disk.kind is DiskKind.CDROM and IMAGE.fullmatch(disk.volid)]


def may_hold_vm(disc: Disk, storages: Iterable[Storage]) -> bool:
    """Return whether some node may lack the disc."""
    storage = next((item for item in storages if item.id == disc.storage), None)
    return storage is None or not storage.shared or storage.shared_by_mark or storage.nodes is not None


def discs_to_eject(state: ClusterState, config: GuestConfig, target: str) -> dict[str, str]:
    """Return by drive the discs that keep a VM from the target, and that may be taken out."""
    found = {}
    for disc in inserted_images(config):
        storage = state.storage(disc.storage or "")
        is_on_target = storage is not None and storage.shared and storage.on(target)
        if is_on_target and disc.volid not in config.absent and not config.lacks_iso_on(target, disc.volid):
            continue
        if not why_disc_stays(config, disc.key):
            found[disc.key] = disc.volid
    return found


def why_disc_stays(config: GuestConfig, drive: str) -> str:
    """Return why the disc in a drive must not be taken out; empty if it may."""
    if drive in config.boot_order and not _boot_disks_before(config, drive):
        return f"the VM may be running from it, because it boots from {drive} first"
    if drive in config.discs_in_use:
        return "the VM may have mounted it, be reading it, or be running from it"
    if any(disk.key == drive for disk in config.pending_disks):
        return f"{drive} has a pending change"
    return ""


def parse_tray_locks(info_block: str) -> dict[str, bool]:
    """Return by drive whether the guest has locked its tray, from the answer of QEMU's monitor to ``info block``."""
    locks = {}
    for device in re.split(r"\n(?=\S)", info_block):
        name, tray = _DRIVE_NAME.search(device), _TRAY.search(device)
        if name and tray:
            locks[name[1]] = tray[1] == "locked"
    return locks


def parse_disc_mounted(answer: Any) -> bool | None:
    """Return whether a guest has mounted any disc, from its agent's answer to ``get-fsinfo``; None if it does not tell.

    Windows lists each disc in a drive, so its answer does not tell.
    """
    rows = answer.get("result") if isinstance(answer, Mapping) else None
    if not isinstance(rows, list) or not all(isinstance(row, Mapping) for row in rows):
        return None
    if not any(str(row.get("mountpoint")).startswith("/") for row in rows):
        return None
    return any(row.get("type") in _DISC_FILE_SYSTEMS or re.fullmatch(r"sr\d+", str(row.get("name"))) for row in rows)


def drives_in_use(config: GuestConfig, status: Mapping[str, Any], locks: Mapping[str, bool]) -> tuple[str, ...]:
    """Return the drives whose ISO a VM may have mounted, is reading, or may be running from.

    :param status: the answer of ``status/current``.
    :param locks: whether a mount may have locked the tray of each drive. A drive is missing if that is unknown.
    """
    if status.get("status") != "running":
        return ()
    counters = status.get("blockstat") or {}
    drives = (disc.key for disc in inserted_images(config))
    return tuple(drive for drive in drives if _is_in_use(config, drive, counters, locks.get(drive)))


def _is_in_use(
    config: GuestConfig, drive: str, counters: Mapping[str, Mapping[str, Any]], is_locked: bool | None
) -> bool:
    if is_locked or drive not in counters:
        return True

    def bytes_read(key: str) -> int:
        return int(counters.get(key, {}).get("rd_bytes", 0))

    from_iso = bytes_read(drive)
    if from_iso and int(counters[drive].get("idle_time_ns", 0)) < QUIET_S * 10**9:
        return True
    from_disks = sum(map(bytes_read, _boot_disks_before(config, drive)))
    is_bootable = drive in config.boot_order
    if is_locked is None:
        # Reads from a disk may be data. A live migration resets the counters, and then no drive shows a boot.
        return from_iso >= FIRMWARE_READS or (is_bootable and from_disks < FIRMWARE_READS)
    # Not every system locks its tray. The firmware passes over a disk without a system, as during an installation.
    return is_bootable and from_iso > max(from_disks, _SYSTEM_BYTES)


def _boot_disks_before(config: GuestConfig, drive: str) -> list[str]:
    """Return the disks that the firmware tries before a drive."""
    order = config.boot_order
    earlier = order[: order.index(drive)] if drive in order else order
    return [disk.key for disk in config.disks if disk.key in earlier and disk.kind in (DiskKind.DISK, DiskKind.DEVICE)]


def without_discs(config: GuestConfig, drives: Collection[str]) -> GuestConfig:
    """Return the configuration with these drives empty."""
    if not drives:
        return config
    disks = (replace(disk, volid=EMPTY, storage=None) if disk.key in drives else disk for disk in config.disks)
    return replace(config, disks=tuple(disks))
