# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which offsite copy to restore, and what the guest looks like afterwards."""

from __future__ import annotations

import itertools
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

from ...model.disk import Disk, DiskKind
from ...model.quantity import joined
from .layout import current_lines, disks_of, holds_data, is_sent, leaf, locate


@dataclass(frozen=True, slots=True, kw_only=True)
class SavedCopy:
    """What one run of a job has left on the server.

    :ivar type: qemu or lxc. :ivar datasets: those with its snapshot, relative to the destination.
    :ivar volumes: lines of the saved configuration by key; empty if there is none. pve-zsync saves it last.
    """

    time: str
    type: str
    datasets: tuple[str, ...]
    volumes: Mapping[str, str] = field(default_factory=dict)

    @property
    def disks(self) -> list[Disk]:
        return disks_of(self.type, self.volumes)

    @property
    def sources(self) -> dict[str, str]:
        """The dataset of each disk that it has."""
        return locate(filter(is_sent, self.disks), self.datasets)

    @property
    def problem(self) -> str | None:
        """Why it cannot be restored."""
        if not self.volumes:
            return "its configuration was not saved"
        missing = [disk.key for disk in self.disks if is_sent(disk) and disk.key not in self.sources]
        return f"it lacks {joined(missing)}" if missing else None if self.sources else "it has no disk"


@dataclass(frozen=True, slots=True)
class RestoredDisk:
    """``name``: of the new volume. ``source``: its copy; None for a cloud-init drive, which is filled at each start."""

    disk: Disk
    name: str
    source: str | None


@dataclass(frozen=True, slots=True, kw_only=True)
class RestorePlan:
    """``volumes``: the new lines of the configuration. ``missing`` disks keep theirs, because they may still exist."""

    disks: tuple[RestoredDisk, ...]
    volumes: Mapping[str, str]
    missing: tuple[str, ...]
    ejected: tuple[str, ...]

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
    taken = {leaf(disk.volid) for disk in copy.disks if disk.storage == storage and disk.key not in sources}
    known = {leaf(disk.volid) for disk in copy.disks}
    restored = []
    for disk in sorted(copy.disks, key=lambda item: item.storage != storage):
        if disk.kind is DiskKind.CLOUDINIT:
            restored.append(RestoredDisk(disk, f"vm-{vmid}-cloudinit", None))
        elif disk.key in sources:
            name = leaf(disk.volid)
            if name in taken:
                numbered = (f"{name.partition('-')[0]}-{vmid}-disk-{number}" for number in itertools.count())
                name = next(item for item in numbered if item not in taken | known)
            taken.add(name)
            restored.append(RestoredDisk(disk, name, sources[disk.key]))
    media = [disk for disk in copy.disks if disk.kind is DiskKind.CDROM and disk.storage]
    volumes = {item.disk.key: _line(copy, item.disk, f"{storage}:{item.name}", ["format"]) for item in restored}
    return RestorePlan(
        disks=tuple(restored),
        volumes=volumes | {disk.key: _line(copy, disk, "none", ["size"]) for disk in media},
        missing=tuple(disk.key for disk in copy.disks if holds_data(disk) and disk.key not in sources),
        ejected=tuple(disk.key for disk in media),
    )


def _line(copy: SavedCopy, disk: Disk, volid: str, without: Iterable[str]) -> str:
    parts = copy.volumes[disk.key].replace(disk.volid, volid, 1).split(",")
    return ",".join(part for part in parts if part.partition("=")[0] not in without)
