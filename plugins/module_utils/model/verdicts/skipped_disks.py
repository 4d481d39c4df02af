# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The disks that only the node of a guest has, and that no replication job copies (docs/proxmox-ve.md §6.4)."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from ...common.quantity import join_with_and
from ..guests.guest_config import GuestConfig
from ..state import ClusterState
from ..storage.disk import Disk, DiskKind, is_foreign, owner_of
from ..storage.storage_types import ZFS

_NO_DATA = frozenset({DiskKind.CDROM, DiskKind.CLOUDINIT, DiskKind.UNUSED})
"""The kinds of disk whose loss costs the guest no data. A missing medium may still prevent its start."""


@dataclass(frozen=True, slots=True)
class SkippedDisk:
    """A disk that no replica of its guest has.

    :ivar cause: why, in a few words, such as ``replicate=0``.
    :ivar boot: whether the guest boots from it.
    """

    disk: Disk
    cause: str
    boot: bool

    @property
    def label(self) -> str:
        """The disk and the cause, such as ``the boot disk scsi0 (replicate=0)``."""
        role = "the boot disk " if self.boot else ""
        return f"{role}{self.disk.key} ({self.cause})"

    def as_dict(self) -> dict[str, str | bool]:
        """Return the disk as it appears in module results."""
        return {"key": self.disk.key, "cause": self.cause, "boot": self.boot}


def describe_skipped(skipped: Iterable[SkippedDisk]) -> str:
    """Return the disks with their causes, as a part of a sentence."""
    return join_with_and([item.label for item in skipped])


def local_data_disks(state: ClusterState, config: GuestConfig) -> list[Disk]:
    """Return the disks, devices and bind mounts with data that are only on the guest's own node."""
    return [disk for disk in config.disks if disk.kind not in _NO_DATA and _is_local(state, disk)]


def skipped_disks(state: ClusterState, vmid: int) -> tuple[SkippedDisk, ...]:
    """Return those of a guest's local disks that jobs do not copy; none if its configuration was not read."""
    config = state.config(vmid)
    if config is None:
        return ()
    skipped = []
    for disk in local_data_disks(state, config):
        cause = _why_skipped(state, config, disk)
        if cause:
            skipped.append(SkippedDisk(disk, cause, boot=disk == config.boot_disk))
    return tuple(skipped)


def _is_local(state: ClusterState, disk: Disk) -> bool:
    if disk.kind in (DiskKind.BIND, DiskKind.DEVICE):
        return not disk.shared
    storage = state.storage(disk.storage or "")
    return storage is not None and not storage.shared


def _why_skipped(state: ClusterState, config: GuestConfig, disk: Disk) -> str:
    """Return why jobs do not copy a local disk; empty if they do."""
    if disk.replicate and is_foreign(disk.volid, config.vmid):
        return f"belongs to VMID {owner_of(disk.volid)}"
    if not config.replicates(disk):
        return "pending" if disk.replicate else "replicate=0"
    storage = state.storage(disk.storage or "")
    if storage is None or storage.type != ZFS:
        return "not on ZFS"
    return ""
