# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which offsite copy to restore, and what the guest looks like afterwards."""

from __future__ import annotations

import itertools
import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace

from ...common.quantity import join_with_and
from ...model.storage.disk import Disk, DiskKind
from ...model.zfs.zfs_space import SpaceNeed, VolumeCopy, ZfsPlace, zfs_space
from .layout import current_lines, disks_of, holds_data, is_sent, leaf_name, locate_copies

MIB = 2**20
ROOM = 1.1
"""A container whose data is larger than its disk gets a disk of this many times its data, so that it can start."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SavedCopy:
    """What one run of a job has left on the server.

    :ivar type: the type of the guest, ``qemu`` or ``lxc``.
    :ivar datasets: the datasets that have the snapshot of this run, relative to the destination.
    :ivar volumes: lines of the saved configuration by key; empty if there is none. pve-zsync saves it last.
    :ivar name, tags: the guest's name and tags in the saved configuration.
    :ivar used: bytes of each dataset on the server, where that says how much a node needs.
    :ivar blocks: block size of each volume.
    :ivar marks: the marks that identify the guest; see :mod:`model.guests.identity`.
    """

    vmid: int = 0
    name: str = ""
    tags: tuple[str, ...] = ()
    marks: str = ""
    time: str
    type: str
    datasets: tuple[str, ...]
    volumes: Mapping[str, str] = field(default_factory=dict)
    used: Mapping[str, int] = field(default_factory=dict)
    blocks: Mapping[str, int] = field(default_factory=dict)

    @property
    def disks(self) -> list[Disk]:
        return disks_of(self.type, self.volumes)

    @property
    def sources(self) -> dict[str, str]:
        """The dataset of each disk that the copy has, by key."""
        return locate_copies(filter(is_sent, self.disks), self.datasets)

    @property
    def problem(self) -> str | None:
        """Why the copy cannot be restored; None if it can."""
        if not self.volumes:
            return "its configuration was not saved"
        missing = [disk.key for disk in self.disks if is_sent(disk) and disk.key not in self.sources]
        if missing:
            return f"it lacks {join_with_and(missing)}"
        return None if self.sources else "it has no disk"


def normalize_copy_time(typed: str | None) -> str:
    """Return a typed time in the form that the names of copies have, with ``_`` before the hour."""
    return re.sub(r"(?<=\d)[ T](?=\d)", "_", (typed or "").strip())


def copies_until_complete(copies: Iterable[SavedCopy], latest: str) -> Iterator[SavedCopy]:
    """Yield the copies up to a time, newest first, and end with the first complete one.

    :param latest: the latest time to consider; empty for any. A day includes all its copies.
    """
    for copy in copies:
        if not latest or copy.time[: len(latest)] <= latest:
            yield copy
            if not copy.problem:
                return


@dataclass(frozen=True, slots=True)
class RestoredDisk:
    """A disk to restore.

    :ivar name: the name of the new volume.
    :ivar source: the dataset of the disk's copy; None for a cloud-init drive, which is filled at each start.
    """

    disk: Disk
    name: str
    source: str | None


@dataclass(frozen=True, slots=True, kw_only=True)
class RestorePlan:
    """The disks and the configuration of a restored guest.

    :ivar volumes: the new lines of the configuration.
    :ivar missing: the keys of the disks that the copy lacks. They keep their lines, because they may still exist.
    """

    disks: tuple[RestoredDisk, ...]
    volumes: Mapping[str, str]
    missing: tuple[str, ...]
    ejected: tuple[str, ...]

    def resized(self, key: str, size: int) -> RestorePlan:
        """Return the plan with another size, in whole MiB, in the line of a disk."""
        line = re.sub(r"(?<=,size=)[^,]+", f"{size // MIB}M", self.volumes[key])
        return replace(self, volumes={**self.volumes, key: line})

    def config(self, saved: str) -> str:
        """Return the configuration file of the restored guest. Its snapshots are not part of the copy."""
        lines = ((line.partition(":")[0], line) for line in current_lines(saved))
        return "".join(
            f"{key}: {self.volumes[key]}\n" if key in self.volumes else f"{line}\n"
            for key, line in lines
            if key not in _OF_THE_OLD_GUEST
        )


_OF_THE_OLD_GUEST = frozenset({"lock", "parent", "vmstate", "runningcpu", "runningmachine", "running-nets-host-mtu"})


def plan_restore(copy: SavedCopy, vmid: int, storage: str) -> RestorePlan:
    """Put all disks of a complete copy on one storage. They keep their names, unless two would have the same."""
    sources = copy.sources
    taken = {leaf_name(disk.volid) for disk in copy.disks if disk.storage == storage and disk.key not in sources}
    known = {leaf_name(disk.volid) for disk in copy.disks}
    restored = []
    for disk in sorted(copy.disks, key=lambda item: item.storage != storage):
        if disk.kind is DiskKind.CLOUDINIT:
            restored.append(RestoredDisk(disk, f"vm-{vmid}-cloudinit", None))
        elif disk.key in sources:
            name = leaf_name(disk.volid)
            if name in taken:
                numbered = (f"{name.partition('-')[0]}-{vmid}-disk-{number}" for number in itertools.count())
                name = next(item for item in numbered if item not in taken | known)
            taken.add(name)
            restored.append(RestoredDisk(disk, name, sources[disk.key]))
    media = [disk for disk in copy.disks if disk.kind is DiskKind.CDROM and disk.storage]
    volumes = {
        item.disk.key: _rewrite_disk_line(copy, item.disk, f"{storage}:{item.name}", ["format"]) for item in restored
    }
    return RestorePlan(
        disks=tuple(restored),
        volumes=volumes | {disk.key: _rewrite_disk_line(copy, disk, "none", ["size"]) for disk in media},
        missing=tuple(disk.key for disk in copy.disks if holds_data(disk) and disk.key not in sources),
        ejected=tuple(disk.key for disk in media),
    )


def quota_for(size: int, used: int) -> int:
    """Return the limit of a container's disk; 0 for none. ZFS refuses one below the data.

    A disk that was full holds a little more than its limit, and small files take more space on raidz.
    """
    if not size or used <= size:
        return size
    whole_mib = (round(used * ROOM) + MIB - 1) // MIB
    return whole_mib * MIB


def space_of(copy: SavedCopy, disks: Iterable[RestoredDisk], server: ZfsPlace, target: ZfsPlace) -> SpaceNeed:
    """Return what disks need on a storage. They keep their snapshot, and get a reservation if the storage is thick."""
    volumes = (
        VolumeCopy(
            size=item.disk.size or 0,
            used=copy.used.get(item.source),
            source=replace(server, thin=target.thin),
            stream=True,
            block=copy.blocks.get(item.source),
            container=copy.type == "lxc",
        )
        for item in disks
        if item.source
    )
    return SpaceNeed.total(zfs_space(volume, target) for volume in volumes)


def _rewrite_disk_line(copy: SavedCopy, disk: Disk, volid: str, without: Iterable[str]) -> str:
    """Return a disk's configuration line with a new volume ID, and without the named properties."""
    parts = copy.volumes[disk.key].replace(disk.volid, volid, 1).split(",")
    return ",".join(part for part in parts if part.partition("=")[0] not in without)
