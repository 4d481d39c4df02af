# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The ZFS datasets of a node: which snapshot the disks of a guest share, and the commands that keep newer data.

Data is kept in a dataset of its own, under a name that Proxmox VE ignores. A snapshot would not survive the next run of
replication, and a clone would keep replication from deleting its snapshots.
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timezone

from ...model.grouped import grouped

_REPLICATED = re.compile(r"__replicate_\d+-\d+_(\d+)__")
_OWNER = re.compile(r"(?:vm|base|subvol|basevol)-(\d+)-\S+")


@dataclass(frozen=True, slots=True)
class DatasetSnapshot:
    """:ivar written: bytes since the snapshot before, None if unknown."""

    name: str
    guid: int
    written: int | None = 0

    @property
    def time(self) -> int:
        """When replication took it; 0 for other snapshots."""
        match = _REPLICATED.fullmatch(self.name)
        return int(match[1]) if match else 0


@dataclass(frozen=True, slots=True)
class Dataset:
    """Sizes in bytes. :ivar snapshots: oldest first. :ivar written: since the last one, None if unknown."""

    name: str
    snapshots: tuple[DatasetSnapshot, ...] = ()
    written: int | None = 0
    used: int = 0
    available: int = 0

    @property
    def parent(self) -> str:
        return self.name.rpartition("/")[0]

    @property
    def owner(self) -> int | None:
        match = _OWNER.fullmatch(self.name.rpartition("/")[2])
        return int(match[1]) if match else None

    def after(self, snapshot: str) -> tuple[DatasetSnapshot, ...]:
        return self.snapshots[[item.name for item in self.snapshots].index(snapshot) + 1 :]

    def beyond(self, snapshot: str) -> int | None:
        """Return the bytes that were written after a snapshot, None if unknown."""
        sizes = [self.written, *(item.written for item in self.after(snapshot))]
        return None if None in sizes else sum(size or 0 for size in sizes)

    def shared_with(self, other: Dataset | None) -> DatasetSnapshot | None:
        """Return the newest snapshot from which replication could go on."""
        guids = {item.guid for item in other.snapshots} if other is not None else set()
        return next((item for item in reversed(self.snapshots) if item.time and item.guid in guids), None)

    def kept_name(self, time: int) -> str:
        stamp = datetime.fromtimestamp(time, timezone.utc).strftime("%Y%m%d-%H%M%S")
        return f"{self.parent}/kept-{stamp}-{self.name.rpartition('/')[2]}"


NodeDatasets = Mapping[str, Dataset]


def listing(pool: str) -> list[list[str]]:
    """Return the two commands whose output :func:`parse_datasets` reads. Only the first one has to succeed."""
    words = ["zfs", "get", "-Hp", "-d", "2", "-o", "name,property,value"]
    return [[*words, "guid,createtxg,used,available", pool], [*words, "written", pool]]


def parse_datasets(text: str) -> dict[str, Dataset]:
    values: dict[str, dict[str, int]] = {}
    for name, key, value in re.findall(r"^([^\t\n#]+)\t(\w+)\t(\d+)$", text, re.M):
        values.setdefault(name, {})[key] = int(value)
    rows = sorted((item for item in values.items() if "guid" in item[1]), key=lambda item: item[1]["createtxg"])
    snapshots = grouped(
        (name.partition("@")[0], DatasetSnapshot(name.partition("@")[2], row["guid"], row.get("written")))
        for name, row in rows
        if "@" in name
    )
    return {
        name: Dataset(
            name, tuple(snapshots.get(name, ())), row.get("written"), used=row["used"], available=row["available"]
        )
        for name, row in rows
        if "@" not in name
    }


def newest_common(disks: Sequence[Dataset]) -> DatasetSnapshot | None:
    """Return the newest run of replication that all disks have received. They are sent one after the other."""
    names = set.intersection(*({item.name for item in disk.snapshots} for disk in disks))
    return next((item for item in reversed(disks[0].snapshots) if item.time and item.name in names), None)


def lacking_space(disks: Iterable[Dataset], there: NodeDatasets) -> int:
    """Return the bytes that a node lacks for a full copy of each of these."""
    return sum(
        max(0, sum(disk.used for disk in group) - there.get(group[0].parent, Dataset("")).available)
        for group in grouped((disk.name.partition("/")[0], disk) for disk in disks).values()
    )


def align_commands(disks: Iterable[Dataset], snapshot: str, keep: Collection[Dataset], now: int) -> list[str]:
    """Return shell commands that copy the disks in ``keep``, and then set all disks back to the snapshot."""
    lines = []
    for disk in keep:
        last = shlex.quote(f"{disk.name}@kept-{now}")
        # -R includes snapshots of the guest, but ZFS refuses it for encrypted datasets.
        whole = any(not item.time and not item.name.startswith("kept-") for item in disk.after(snapshot))
        copy = f"zfs send {'-R ' * whole}{last} | zfs receive -u {shlex.quote(disk.kept_name(now))}"
        lines += [f"zfs snapshot {last}", copy]
    return lines + [shlex.join(["zfs", "rollback", "-r", f"{disk.name}@{snapshot}"]) for disk in disks]


@dataclass(frozen=True, slots=True, kw_only=True)
class OldDisk:
    """A dataset that its guest has left behind.

    :ivar beyond: bytes that the guest does not have, None if unknown. :ivar since: time of the last copy that both
        have, None without one. :ivar command: makes way for replication; empty if nothing is in the way.
    """

    dataset: str
    beyond: int | None
    since: int | None
    kept_as: str | None = None
    command: tuple[str, ...] = ()


def set_aside(old: Dataset, live: Dataset | None, *, discard: bool, now: int) -> OldDisk:
    """Decide what happens to an old disk. One that the guest no longer has is never discarded."""
    base = old.shared_with(live)
    beyond, since = (old.beyond(base.name), base.time) if base else (old.used, None)
    destroy = ("zfs", "destroy", "-r", old.name)
    if old.name.endswith("-cloudinit"):
        # It is generated at each start, and would be in the way of a migration.
        return OldDisk(dataset=old.name, beyond=0, since=None, command=destroy)
    if (base and beyond == 0) or (discard and live is not None):
        return OldDisk(dataset=old.name, beyond=beyond, since=since, command=() if base else destroy)
    name = old.kept_name(now)
    return OldDisk(
        dataset=old.name, beyond=beyond, since=since, kept_as=name, command=("zfs", "rename", old.name, name)
    )
