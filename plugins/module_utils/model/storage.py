# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Storages: their definition, one for the whole cluster, and how they are on each node (docs/proxmox-ve.md §4)."""

from __future__ import annotations

import posixpath
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

from .codec import read
from .names import Address, NodeName, Path, StorageName, VolumeId
from .propstring import properties, truth, words
from .storage_types import ZFS, StorageType, storage_type
from .zfs_space import Vdev, ZfsPlace, block_size

DISK_CONTENT = {"qemu": "images", "lxc": "rootdir"}
"""Content type of the volumes of a guest, by its type."""
DISKS = frozenset(DISK_CONTENT.values())
_WHOLE = {"images": "images", "vm-vol": "images", "rootdir": "rootdir", "ct-vol": "rootdir"}


@dataclass(frozen=True, slots=True)
class Storage:
    """A definition. ``nodes`` None: on every node. ``bwlimit`` KiB/s by class (``migration``, ``default`` …).

    :ivar where: pool, path, volume group, export or the like: what must be there on the node.
    """

    id: StorageName
    type: str
    content: frozenset[str] = frozenset()
    nodes: tuple[NodeName, ...] | None = None
    disabled: bool = False
    shared: bool = False
    where: Path | None = None
    server: Address | None = None
    sparse: bool = False
    blocksize: str | None = None
    is_mountpoint: bool = False
    chained: bool = False
    bwlimit: Mapping[str, float] = field(default_factory=dict)

    @property
    def can(self) -> StorageType:
        return storage_type(self.type)

    def on(self, node: str) -> bool:
        """Enabled, and meant for the node; whether it is really there is :class:`StorageStatus`."""
        return not self.disabled and (self.nodes is None or node in self.nodes)

    def zfs_place(self, status: StorageStatus | None) -> ZfsPlace | None:
        """Return what decides the space of its volumes on a node; None if it is no ZFS pool."""
        if self.type != ZFS:
            return None
        layout = status.layout if status is not None else ()
        return ZfsPlace(layout, thin=self.sparse, block=block_size(self.blocksize))

    @property
    def backing(self) -> frozenset[str]:
        """Return the names of what is behind the ID. Two IDs with a name in common hold the same volumes.

        Of local storage that is so on each node by itself: the same pool of another node is another one.
        """
        where = posixpath.normpath(self.where or self.id)
        if self.type == "dir":
            return frozenset({where})
        # A directory storage may lie on the mount point of a server's.
        mount = {f"/mnt/pve/{self.id}"} if self.can.mounted else set()
        return frozenset({f"{self.type} {self.server or ''} {where}", *mount})


def takes_disks(content: Iterable[str]) -> frozenset[str]:
    """Return the disks that a storage with these content types takes: ``images`` of VMs, ``rootdir`` of containers.

    Since 9.3, a part of a content type is enough (docs/proxmox-ve.md §17.7).
    """
    return frozenset(_WHOLE[item] for item in content if item in _WHOLE)


def same_backing(storages: Iterable[Storage], name: str) -> frozenset[str]:
    """IDs of all storages that hold the same volumes as ``name``, itself among them."""
    known = {item.id: item.backing for item in storages}
    return frozenset({name, *(other for other, backing in known.items() if backing & known.get(name, frozenset()))})


def same_volume(storages: Iterable[Storage], one: str, other: str) -> bool:
    """Whether two volume IDs may name one volume: storage whose definition is not known may be any."""
    (storage, _colon, name), (second, _sep, same) = one.partition(":"), other.partition(":")
    known = tuple(storages)
    return name == same and (second in same_backing(known, storage) or second not in {item.id for item in known})


@dataclass(frozen=True, slots=True)
class StorageStatus:
    """A storage as one node sees it. Bytes; all 0 when it is not active.

    :ivar layout: of a ZFS pool. It is only read where space may get short.
    :ivar health: of a ZFS pool, such as ``ONLINE`` or ``DEGRADED``; None if it is unknown.
    """

    storage: StorageName
    node: NodeName
    enabled: bool = True
    active: bool = False
    total: int = 0
    used: int = 0
    avail: int = 0
    layout: tuple[Vdev, ...] = ()
    health: str | None = None


@dataclass(frozen=True, slots=True)
class SeenVolume:
    """A volume that a node has on local storage.

    Only some are looked for: cloud-init drives where their VM is not, hook scripts, and disks of guests that the HA
    manager keeps stopped, on the node where these are.
    """

    node: NodeName
    volid: VolumeId


def storage(row: Mapping[str, Any]) -> Storage:
    """Read a row of ``GET /storage``."""
    kind = str(row.get("type", ""))
    where = next((str(row[key]) for key in _WHERE if row.get(key)), "rbd" if kind == "rbd" else None)
    if kind == "lvmthin" and row.get("vgname"):
        where = f"{row['vgname']}/{row.get('thinpool', '')}"
    below = row.get("namespace") or row.get("subdir")
    if where and below:
        where = f"{where}/{str(below).strip('/')}"
    server = row.get("server") or row.get("portal") or ",".join(words(row.get("monhost")))
    return read(
        Storage,
        row,
        id=str(row["storage"]),
        type=kind,
        content=frozenset(words(row.get("content"))) - {"none"},
        disabled=truth(row.get("disable")),
        shared=storage_type(kind).shared or truth(row.get("shared")),
        where=where,
        server=server or None,
        is_mountpoint=bool(row.get("is_mountpoint")) and str(row.get("is_mountpoint")) not in ("0", "no"),
        chained=truth(row.get("snapshot-as-volume-chain")),
        bwlimit=limits(row.get("bwlimit")),
    )


_WHERE = ("pool", "vgname", "export", "share", "target", "datastore", "fs-name", "volume", "path")
"""The path comes last: what a server exports has one too, where it is mounted."""


def storage_status(node: str, row: Mapping[str, Any]) -> StorageStatus:
    """Read a row of ``GET /nodes/{node}/storage``."""
    return read(StorageStatus, row, node=node)


def limits(value: Any) -> dict[str, float]:
    """``migration=512000,move=1000`` → KiB/s by class; also from a mapping, in case a release parses it."""
    parts = value if isinstance(value, Mapping) else properties(str(value or ""), "default")
    found = {}
    for key, text in sorted(parts.items()):
        try:
            found[str(key)] = float(text)
        except (TypeError, ValueError):
            continue
    return found
