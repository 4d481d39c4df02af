# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Discs in the drives of VMs: which a target lacks, and which may be taken out (docs/proxmox-ve.md §1.3).

Proxmox VE opens the tray by force, so the guest cannot object.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from dataclasses import replace
from typing import Any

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


def inserted_images(config: GuestConfig) -> list[Disk]:
    """Return the drives that hold an image which can be put back."""
    return [disk for disk in config.disks if disk.kind is DiskKind.CDROM and IMAGE.fullmatch(disk.volid)]


def may_hold_vm(disc: Disk, storages: Iterable[Storage]) -> bool:
    """Return whether some node may lack the disc."""
    return not any(item.id == disc.storage and item.shared and item.nodes is None for item in storages)


def discs_to_eject(state: ClusterState, config: GuestConfig, target: str) -> dict[str, str]:
    """Return by drive the discs that keep a VM from the target, and that may be taken out."""
    found = {}
    for disc in inserted_images(config):
        storage = state.storage(disc.storage or "")
        is_on_target = storage is not None and storage.shared and storage.on(target)
        if is_on_target and disc.volid not in config.absent:
            continue
        if not why_disc_stays(config, disc.key):
            found[disc.key] = disc.volid
    return found


def why_disc_stays(config: GuestConfig, drive: str) -> str:
    """Return why the disc in a drive must not be taken out; empty if it may."""
    if drive in config.boot_order and not _boot_disks_before(config, drive):
        return f"the VM may be running from it, because it boots from {drive} first"
    if drive in config.discs_in_use:
        return "the VM is reading it, has booted from it, or does not tell"
    if any(disk.key == drive for disk in config.pending_disks):
        return f"{drive} has a pending change"
    return ""


def drives_in_use(config: GuestConfig, status: Mapping[str, Any]) -> tuple[str, ...]:
    """Return the drives whose disc a VM reads or has booted from, and those of which that is unknown.

    :param status: the answer of ``status/current``.
    """
    if status.get("status") != "running":
        return ()
    counters = status.get("blockstat") or {}
    return tuple(disc.key for disc in inserted_images(config) if _is_in_use(config, disc.key, counters))


def _is_in_use(config: GuestConfig, drive: str, counters: Mapping[str, Mapping[str, Any]]) -> bool:
    if drive not in counters:
        return True

    def bytes_read(key: str) -> int:
        return int(counters.get(key, {}).get("rd_bytes", 0))

    if not bytes_read(drive):
        return False
    if int(counters[drive].get("idle_time_ns", 0)) < QUIET_S * 10**9:
        return True
    # The firmware passes over a disk without a system, as during an installation.
    from_disks = sum(map(bytes_read, _boot_disks_before(config, drive)))
    return drive in config.boot_order and bytes_read(drive) > max(from_disks, _SYSTEM_BYTES)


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
