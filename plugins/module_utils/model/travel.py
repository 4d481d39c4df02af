# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which volumes of a guest a move copies, how much of them, and to which storage (docs/proxmox-ve.md §1.2, §6.5)."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from .disk import Disk, DiskKind
from .guest_config import GuestConfig
from .state import ClusterState
from .storage import Storage

_APART = frozenset({DiskKind.TPMSTATE, DiskKind.CLOUDINIT, DiskKind.VMSTATE, DiskKind.UNUSED})


@dataclass(frozen=True, slots=True)
class Travel:
    """A volume on a move. ``to`` is the ID of its storage on the target.

    :ivar storage: its definition; None when that is not known. :ivar copied: it lies on storage of the source alone.
    :ivar replicated: a replication job sends it to the target, as the first step of the move too; its storage stays.
    :ivar replica: the target holds a replica from an earlier run, so that only the difference is sent.
    :ivar used: bytes that it takes on its storage, None if unknown. :ivar snapshots: it has some, which take more.
    """

    disk: Disk
    storage: Storage | None
    to: str
    copied: bool
    replica: bool = False
    replicated: bool = False
    used: int | None = None
    snapshots: bool = False

    def mirrored(self, live: bool) -> bool:
        """Whether a live move mirrors it, block by block; other volumes are copied before the mirror starts."""
        return live and self.disk.kind not in _APART and not self.replicated

    @property
    def full_copy(self) -> int:
        """Return the bytes that are sent for the whole volume; 0 if only the difference or nothing is copied."""
        return (self.disk.size or 0) if self.copied and not self.replica else 0


def travelling(
    state: ClusterState, config: GuestConfig, target: str, storage_map: Mapping[str, str]
) -> tuple[Travel, ...]:
    """Volumes of a guest on their way to ``target``; media, bind mounts and devices are not among them."""
    jobs = [job for job in state.jobs_of(config.vmid) if job.target == target and not job.removing]
    synced = any(job.last_sync for job in jobs)
    found = []
    for disk in config.all_disks:
        if disk.storage is None or disk.kind in (DiskKind.CDROM, DiskKind.BIND, DiskKind.DEVICE):
            continue
        storage = state.storage(disk.storage)
        local = storage is not None and not storage.shared
        replicated = bool(jobs) and storage is not None and storage.type == "zfspool" and config.replicates(disk)
        # Proxmox VE never maps shared storage in a move within the cluster, nor what a job sends.
        mapped = local and not replicated
        to = storage_map.get(disk.storage, storage_map.get("", disk.storage)) if mapped else disk.storage
        found.append(
            Travel(
                disk=disk,
                storage=storage,
                to=to,
                copied=local,
                replica=replicated and synced,
                replicated=replicated,
                used=config.used.get(disk.key),
                snapshots=bool(config.snapshots_of(disk)),
            )
        )
    return tuple(found)
