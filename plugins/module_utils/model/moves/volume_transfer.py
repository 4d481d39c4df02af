# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which volumes of a guest a move copies, how much of them, and to which storage (docs/proxmox-ve.md §1.2, §6.5)."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace

from ..guests.guest_config import GuestConfig
from ..state import ClusterState
from ..storage.disk import Disk, DiskKind
from ..storage.storage_types import ZFS
from ..storage.storages import Storage, StorageStatus
from ..verdicts.replica import judge_replica
from ..zfs.zfs_space import SpaceNeed, VolumeCopy, zfs_space

_APART = frozenset({DiskKind.TPMSTATE, DiskKind.CLOUDINIT, DiskKind.VMSTATE, DiskKind.UNUSED})


@dataclass(frozen=True, slots=True)
class VolumeTransfer:
    """How one volume gets to the target of a move.

    :ivar to: the ID of the volume's storage on the target.
    :ivar storage: the definition of the volume's storage on the source; None if it is not known.
    :ivar copied: whether the volume is on local storage of the source, and so has to be copied.
    :ivar replicated: whether a replication job sends the volume to the target, also as the first step of the move. The
        volume then keeps its storage ID.
    :ivar replica: whether the target holds a replica from an earlier run, so that only the difference is sent.
    :ivar used: the bytes that the volume takes on its storage; None if unknown.
    :ivar snapshots: whether the volume has snapshots, which take more space.
    :ivar reserved: the bytes that ZFS reserves for the volume; None if unknown.
    """

    disk: Disk
    storage: Storage | None
    to: str
    copied: bool
    replica: bool = False
    replicated: bool = False
    used: int | None = None
    snapshots: bool = False
    reserved: int | None = None

    @property
    def is_sent_apart(self) -> bool:
        """Whether the volume is no disk of a running QEMU, and so is copied beforehand even in a live move."""
        return self.disk.kind in _APART

    def mirrored(self, live: bool) -> bool:
        """Return whether the move mirrors the volume block by block while the guest runs.

        Other volumes are copied before the mirror starts.
        """
        return live and not self.is_sent_apart and not self.replicated

    @property
    def full_copy(self) -> int:
        """Return the bytes that are sent for the whole volume; 0 if only the difference or nothing is copied."""
        return (self.disk.size or 0) if self.copied and not self.replica else 0


def _is_known_thin(disk: Disk, status: StorageStatus | None) -> bool:
    """Return whether the API shows that a ZFS volume has no reservation, even if its storage is not ``sparse``."""
    if disk.base is not None:
        return True
    # The used space of a storage includes all reservations.
    return status is not None and status.active and 0 < status.used < (disk.size or 0)


@dataclass(frozen=True, slots=True)
class Route:
    """The source and the target of a move, for estimating the space that its volumes need.

    :ivar live: whether the guest's disks are mirrored while it runs.
    """

    state: ClusterState
    source: str
    target: str
    live: bool = False

    def copy_of(self, volume: VolumeTransfer) -> VolumeCopy:
        """Return the facts about a volume that decide how much space its copy needs.

        Another type of storage may compress differently, so the used size only counts within one type.
        """
        source, target = volume.storage, self.state.storage(volume.to)
        alike = source is not None and target is not None and source.type == target.type
        status = self.state.storage_on(source.id, self.source) if source is not None else None
        place = source.zfs_place(status) if source is not None else None
        if place is not None and _is_known_thin(volume.disk, status):
            place = replace(place, thin=True)
        return VolumeCopy(
            size=volume.full_copy,
            used=volume.used if alike else None,
            source=place,
            stream=place is not None and alike and not volume.mirrored(self.live),
            container=volume.disk.format == "subvol",
            snapshots=volume.snapshots,
            replica=volume.replicated,
            reserved=volume.reserved,
        )

    def fills(self, volume: VolumeTransfer) -> bool:
        """Return whether the copy of a volume takes its full size on a thin pool, because it is mirrored."""
        storage = self.state.storage(volume.to)
        return storage is not None and storage.can.filled_by_mirror and volume.copied and volume.mirrored(self.live)

    def space(self, volume: VolumeTransfer) -> SpaceNeed:
        """Return what the copy of a volume needs on the target."""
        storage, size = self.state.storage(volume.to), volume.full_copy
        if storage is not None and not size and volume.used and not volume.replica:
            # A container's volume without a limit. Nothing but its data says how much it needs.
            return SpaceNeed.between(0, volume.used, volume.used)
        if storage is None or not size:
            return SpaceNeed(full=size)
        copy = self.copy_of(volume)
        status = self.state.storage_on(volume.to, self.target)
        if place := storage.zfs_place(status):
            need = zfs_space(copy, place)
            # ZFS drops a reservation that does not fit. Only a replication job sends it again.
            may_arrive_thin = copy.stream and not copy.replica and status is not None and need.most > status.avail
            return replace(need, beyond_least=0) if may_arrive_thin else need
        if storage.can.thin == "never":
            return SpaceNeed.between(size, size, size)
        if self.fills(volume):
            return SpaceNeed.filled_by_mirror(size)
        # A mirror writes every block, unless QEMU turns its zeroes into holes. An offline copy keeps them.
        if volume.mirrored(self.live) and volume.disk.options.get("discard") != "on":
            # qcow2 only notes zeroes in its tables, but the storage may preallocate the file.
            stays_qcow2 = volume.disk.format == "qcow2" and "qcow2" in storage.can.formats
            least = min(copy.used or 0, size) if stays_qcow2 else size
            return SpaceNeed.between(least, size, size)
        if copy.used is None:
            return SpaceNeed.between(0, self._most_data(volume), size)
        return SpaceNeed.between(min(copy.used, size), max(copy.used, size) if volume.snapshots else copy.used, size)

    def _most_data(self, volume: VolumeTransfer) -> int:
        """Return the most bytes that a volume can hold. Without a shell, LVM-thin only shows its whole pool."""
        source = volume.storage
        if source is None or not source.can.filled_by_mirror:
            return volume.full_copy
        if volume.used is not None:
            return min(volume.full_copy, volume.used)
        pool = self.state.storage_on(source.id, self.source)
        if pool is None or not pool.active or not pool.total:
            return volume.full_copy
        return min(volume.full_copy, pool.used)

    def full_size(self, volume: VolumeTransfer) -> int:
        """Return what plans set aside for a volume: its size, and more on a raidz.

        An unused disk cannot grow. On a thin pool, only its certain data counts: the move's check refuses the doubt.
        """
        status = self.state.storage_on(volume.to, self.target)
        is_raidz = status is not None and any(vdev.parity for vdev in status.layout)
        full = self.space(volume).full if is_raidz else volume.full_copy
        if volume.disk.kind is not DiskKind.UNUSED:
            return full
        storage, need = self.state.storage(volume.to), self.space(volume)
        return min(full, need.least if storage is not None and storage.can.filled_by_mirror else need.most)


def volume_transfers(
    state: ClusterState, config: GuestConfig, target: str, storage_map: Mapping[str, str]
) -> tuple[VolumeTransfer, ...]:
    """Return how each volume of a guest gets to ``target``, except media, bind mounts and devices."""
    jobs = [job for job in state.jobs_of(config.vmid) if job.target == target and not job.removing]
    replica = judge_replica(state, jobs[0]) if jobs else None
    found = []
    for disk in config.all_disks:
        if disk.storage is None or disk.kind in (DiskKind.CDROM, DiskKind.BIND, DiskKind.DEVICE):
            continue
        storage = state.storage(disk.storage)
        local = storage is not None and not storage.shared
        replicated = bool(jobs) and storage is not None and storage.type == ZFS and config.replicates(disk)
        # Proxmox VE never maps shared storage in a move within the cluster, nor what a job sends.
        mapped = local and not replicated
        to = storage_map.get(disk.storage, storage_map.get("", disk.storage)) if mapped else disk.storage
        found.append(
            VolumeTransfer(
                disk=disk,
                storage=storage,
                to=to,
                copied=local,
                replica=replicated and replica is not None and replica.has(disk),
                replicated=replicated,
                used=config.used.get(disk.key),
                snapshots=bool(config.snapshots_of(disk)),
                reserved=config.reserved.get(disk.key),
            )
        )
    return tuple(found)
