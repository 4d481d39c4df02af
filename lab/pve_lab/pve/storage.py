# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Storages: definitions from storage.cfg, and the volumes and space behind them.

A definition is cluster-wide; what lies behind it differs per node. ``Backing`` is one place with a capacity: a ZFS
pool's dataset, a volume group, a directory's file system on one node, or a shared server. Several definitions may
share a backing.
"""

from __future__ import annotations

import itertools
import math
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from pve_lab.errors import Die
from pve_lab.pve import thin_pools
from pve_lab.pve.formats import Section, parse_section_config, split_list
from pve_lab.pve.releases import NEWEST
from pve_lab.pve.storage_types import as_read, storage_type, volume_type
from pve_lab.pve.traits import System
from pve_lab.sim.network import Pipe

if TYPE_CHECKING:
    from pve_lab.pve.cluster import Cluster
    from pve_lab.pve.node import Node
    from pve_lab.pve.receivers import Receiver

DISK_SPEED = 500e6
"""Bytes/s of a storage that says nothing else: a SATA SSD, or what is left of a 10 Gbit/s network."""
SHARED_TYPES = frozenset({"iscsi", "nfs", "cifs", "rbd", "cephfs", "iscsidirect", "zfs", "drbd", "pbs"})
"""Plugin.pm:@SHARED_STORAGE."""


@dataclass(slots=True)
class Snapshot:
    """A snapshot of a volume. ``guid`` survives send and receive, as in ZFS.

    :ivar written: bytes since the snapshot before; None: as the volume's ``write_rate`` says.
    :ivar only_touched: those are nothing but access times. :ivar holds: tags of ``zfs hold``.
    :ivar doomed: it goes with its last hold or clone. :ivar copy: tells a received snapshot from its original.
    :ivar data: that of the volume when it was taken.
    """

    name: str
    guid: int
    created: float
    referenced: int = 0
    written: int | None = None
    only_touched: bool = False
    holds: tuple[str, ...] = ()
    doomed: bool = False
    copy: int = 0
    data: str = ""

    def __post_init__(self) -> None:
        self.holds = tuple(self.holds)

    @property
    def key(self) -> int:
        """What its clones have as their ``origin``."""
        return self.copy or self.guid


@dataclass(slots=True, eq=False)
class Volume:
    """One volume.

    :ivar name: volume name inside the storage (``vm-100-disk-0``, ``100/vm-100-disk-0.qcow2``, ``iso/x.iso``).
    :ivar content: images, rootdir, iso, vztmpl, backup, snippets.
    :ivar size: virtual size, bytes. :ivar used: bytes really allocated.
    :ivar vmid: owner, None for ISO images and the like. :ivar parent: base volume name of a linked clone.
    :ivar dirty: bytes changed since the last replication snapshot (what the next delta carries).
    :ivar write_rate: bytes/s that the running guest changes; :ivar block_size: zvol block size, None elsewhere.
    :ivar origin: ``key`` of the snapshot in the same pool that it is a clone of (``zfs clone``).
    :ivar shared: bytes of that snapshot, or of the base of a clone on LVM-thin.
    :ivar reservation: ``refreservation``; None: as its place makes them.
    :ivar properties: other ZFS properties of its own; None: those that Proxmox VE sets. Replace them, never edit them.
    :ivar touched: bytes of access times since the last snapshot. :ivar busy: a process other than its guest uses it.
    :ivar rolled_back: when ``zfs rollback`` last set it back.
    :ivar overrides: properties that were set since it first received some; streams do not change those.
    :ivar system: what can be booted from it; None: what the guest's traits say.
    :ivar vm: of a file that describes a VM of another hypervisor, what it says (:mod:`pve_lab.pve.vmware`).
    :ivar data: the text that ``dd`` has written to it, which stands for its content.
    :ivar tagged: LVM has the tag that Proxmox VE gives it; volumes that were made by hand lack that.
    :ivar zeroes: bytes of ``used`` that a mirror has allocated on LVM-thin, and that a trim gives back.
    :ivar active: LVM-thin has a device for it. After a boot, it has none until the volume is used.
    :ivar has_init: a container's root has ``/sbin/init``, which an OCI image lacks.
    """

    name: str
    content: str
    format: str
    size: int
    used: int
    vmid: int | None = None
    parent: str | None = None
    created: float = 0.0
    snapshots: list[Snapshot] = field(default_factory=list)
    notes: str | None = None
    dirty: int = 0
    write_rate: float = 0.0
    block_size: int | None = None
    origin: int | None = None
    system: System | None = None
    vm: dict[str, Any] | None = None
    shared: int = 0
    reservation: int | None = None
    properties: dict[str, str] | None = None
    touched: int = 0
    busy: bool = False
    rolled_back: float = 0.0
    overrides: list[str] | None = None
    data: str = ""
    tagged: bool = True
    zeroes: int = 0
    active: bool = True
    has_init: bool = True

    @classmethod
    def load(cls, row: dict[str, Any]) -> Volume:
        """From what :func:`dataclasses.asdict` made, but for the snapshots."""
        system = row.get("system")
        return cls(**row | {"system": System(**system) if system is not None else None})

    def has_snapshot(self, name: str) -> bool:
        return any(snap.name == name for snap in self.snapshots)


def full_reservation(size: int, block_size: int | None) -> int:
    """Return the ``refreservation`` of a thick zvol on a mirror: its size, and two copies of its metadata."""
    blocks, indirect = size // (block_size or 16384), 7
    while blocks > 1:
        blocks = -(-blocks // 1024)
        indirect += blocks
    return size + indirect * 2 * 2**17


class Volumes(dict[str, Volume]):
    """Volumes by name. ``leaves``: the last part of each name, which is what must be unique for disks of a guest."""

    def __init__(self) -> None:
        super().__init__()
        self.leaves: dict[str, str] = {}

    def __setitem__(self, name: str, volume: Volume) -> None:
        super().__setitem__(name, volume)
        self.leaves[name.rpartition("/")[2]] = name

    def __delitem__(self, name: str) -> None:
        super().__delitem__(name)
        self.leaves.pop(name.rpartition("/")[2], None)

    def pop(self, name: str, *default: Any) -> Any:
        self.leaves.pop(name.rpartition("/")[2], None)
        return super().pop(name, *default)


@dataclass(slots=True, eq=False)
class Backing:
    """A place that holds volumes.

    :ivar size: capacity in bytes. :ivar other: bytes used by things that are no volumes.
    :ivar online: False when the pool is not imported, the server down, the directory not mounted.
    :ivar thin: volumes take only what they use.
    :ivar kind: storage type of the definition that describes it. :ivar speed: bytes/s that can be read, and written.
    :ivar filled: bytes that all of it is to use once the cluster file is read; None: what is in it decides.
    :ivar siblings: places that share this one's capacity (datasets of one ZFS pool, directories of one file system).
    :ivar encrypted: it is an encryption root of ZFS. :ivar properties: of ZFS, which its volumes inherit.
    :ivar parity, disks: of the raidz of its pool; no parity for one disk. :ivar data_errors: of its pool.
    :ivar metadata_size, metadata_used: bytes, of a thin pool of LVM; None: see :mod:`pve_lab.pve.thin_pools`.
    """

    name: str
    size: int
    other: int = 0
    online: bool = True
    thin: bool = True
    health: str = "ONLINE"
    kind: str = ""
    speed: float = DISK_SPEED
    filled: int | None = None
    volumes: Volumes = field(default_factory=Volumes)
    siblings: list[Backing] = field(default_factory=list)
    inventory: dict[str, int] = field(default_factory=dict)
    """Datasets that are no volumes (name → referenced bytes), for scans."""
    encrypted: bool = False
    key_loaded: bool = True
    properties: dict[str, str] = field(default_factory=dict)
    parity: int = 0
    disks: int = 1
    data_errors: int = 0
    metadata_size: int | None = None
    metadata_used: int | None = None

    @property
    def used(self) -> int:
        if self.kind == "esxi":
            return 0  # Proxmox VE does not ask
        if not self.volumes:
            return self.other
        return self.other + sum(
            v.used if self.thin and not (v.reservation or self.parity) else self.taken(v) for v in self.volumes.values()
        )

    def taken(self, volume: Volume) -> int:
        """Return the bytes that a volume takes from this place."""
        if self.kind == "zfspool":
            return self.charged(volume, volume.used + self.unused_reservation(volume))
        return volume.used if self.thin else volume.size

    def charged(self, volume: Volume, data: int) -> int:
        """Return what data of a zvol takes. A raidz counts in blocks of 128k, whose parity and padding are smaller."""
        if not self.parity or volume.format != "raw":
            return data

        def on_disks(sectors: int) -> int:
            stripes = math.ceil(sectors / (self.disks - self.parity))
            return math.ceil((sectors + stripes * self.parity) / (self.parity + 1)) * (self.parity + 1)

        sectors = max(1, (volume.block_size or 16384) // 4096)
        return data * on_disks(sectors) * 32 // (on_disks(32) * sectors)

    def reservation(self, volume: Volume) -> int:
        """Return the ``refreservation``. Proxmox VE gives none to linked clones and to containers."""
        if volume.reservation is not None:
            return volume.reservation
        thick = not self.thin and volume.format == "raw" and volume.parent is None
        return full_reservation(volume.size, volume.block_size) if thick else 0

    def unused_reservation(self, volume: Volume) -> int:
        """Data that a snapshot has too does not count: the guest may overwrite all of it."""
        own = min(volume.used, volume.dirty) if volume.snapshots else volume.used
        return max(0, self.reservation(volume) - own)

    @property
    def avail(self) -> int:
        return max(0, self.size - self.used - sum(place.used for place in self.siblings))

    def clones(self, snapshot: Snapshot) -> list[Volume]:
        """Volumes that keep the snapshot from being destroyed."""
        return [volume for volume in self.volumes.values() if volume.origin == snapshot.key]


def _enabled(section: Section, node: str) -> bool:
    nodes = section.values.get("nodes")
    return section.values.get("disable") != "1" and (not nodes or node in split_list(nodes))


def _backing_key(section: Section) -> str:
    values = section.values
    if section.type == "esxi":
        return f"esxi:{values['server']}"
    for key in ("pool", "thinpool", "vgname", "path", "export", "share", "datastore", "target"):
        if key in values:
            extra = values.get("vgname", "") + "/" if key == "thinpool" else ""
            extra = values.get("server", "") + ":" if key in {"export", "share", "datastore"} else extra
            return extra + values[key]
    return section.id


class Storages:
    """Definitions (``/etc/pve/storage.cfg``) and backings."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._local: dict[tuple[str, str], Backing] = {}
        self._shared: dict[str, Backing] = {}
        self.unreachable: set[tuple[str, str]] = set()
        """``(node, storage)`` of shared storages that a node cannot reach."""
        self._pipes: dict[tuple[Backing, str], Pipe] = {}
        self.next_guid = 1_000_001
        """GUID of the next snapshot."""
        self.receivers: list[Receiver] = []
        """Streams that nodes receive, or wait for."""

    # ------------------------------------------------------------ definitions

    def definitions(self) -> dict[str, Section]:
        return self._cluster.fs.parsed("storage.cfg", parse_section_config)

    def definition(self, storage: str) -> Section:
        """:raises Die: ``storage '<s>' does not exist``."""
        found = self.definitions().get(storage)
        if found is None:
            raise Die(f"storage '{storage}' does not exist")
        return found

    def is_shared(self, storage: str) -> bool:
        section = self.definition(storage)
        return section.type in SHARED_TYPES or section.values.get("shared") == "1"

    def contents(self, storage: str, node: Node | None = None) -> set[str]:
        """The content types as ``node`` reads them."""
        section = as_read(self.definition(storage), node.release if node is not None else NEWEST)
        return set(split_list(section.values.get("content")))

    def holds(self, storage: str, content: str, node: Node | None = None, volume: str = "") -> bool:
        """Whether a storage may have a volume, as ``node`` reads it: by the whole type, or the part that it needs."""
        return not self.contents(storage, node).isdisjoint({content, volume_type(content, volume)})

    def formats(self, storage: str) -> tuple[str, ...]:
        """Formats that its volumes may have (Plugin.pm:get_formats); LVM has qcow2 only for chains of snapshots."""
        section = self.definition(storage)
        if section.type == "lvm" and section.values.get("snapshot-as-volume-chain") != "1":
            return ("raw",)
        return storage_type(section.type).formats

    def default_format(self, storage: str) -> str:
        """The format of a new volume for which none is asked, or one that the storage lacks (get_formats)."""
        section = self.definition(storage)
        if section.type == "lvm":
            return "qcow2" if "qcow2" in self.formats(storage) else "raw"
        return section.values.get("format", "raw")

    def nodes(self, storage: str) -> set[str] | None:
        """The nodes a definition is limited to, None for all."""
        text = self.definition(storage).values.get("nodes")
        return set(split_list(text)) if text else None

    def enabled(self, storage: str, node: str) -> bool:
        return _enabled(self.definition(storage), node)

    def check_available(self, storage: str, node: str) -> Section:
        """pve-storage Storage.pm:storage_check_enabled.

        :raises Die: when it does not exist, is disabled, or is not for this node.
        """
        section = self.definition(storage)
        if section.values.get("disable") == "1":
            raise Die(f"storage '{storage}' is disabled")
        nodes = self.nodes(storage)
        if nodes is not None and node not in nodes:
            raise Die(f"storage '{storage}' is not available on node '{node}'")
        return section

    # ------------------------------------------------------------ what lies behind

    def backing_key(self, storage: str) -> str:
        """Name of the place a definition points to: the pool, volume group, path or server of the definition."""
        return _backing_key(self.definition(storage))

    def add_backing(self, key: str, backing: Backing, node: str | None) -> None:
        """``node`` None: shared by all nodes."""
        if node is None:
            self._shared[key] = backing
        else:
            self._local[node, key] = backing

    def remove_backing(self, backing: Backing, node: str) -> None:
        del self._local[node, backing.name]
        for other in backing.siblings:
            other.siblings = [item for item in other.siblings if item is not backing]

    def local(self, node: str, key: str) -> Backing | None:
        """The place of that name on a node itself."""
        return self._local.get((node, key))

    def backing(self, storage: str, node: str) -> Backing | None:
        """The place behind a definition on a node, None when it has none there (pool missing)."""
        return self._backing(self.definition(storage), node)

    def _backing(self, section: Section, node: str) -> Backing | None:
        key = _backing_key(section)
        if section.type in SHARED_TYPES and key in self._shared:
            # A pool of the node may have the same name.
            return self._shared[key]
        return self._local.get((node, key)) or self._shared.get(key)

    def pipe(self, backing: Backing, direction: str) -> Pipe:
        """What limits reading from (``read``) or writing to (``write``) a place."""
        key = backing, direction
        if key not in self._pipes:
            self._pipes[key] = Pipe(f"{backing.name} {direction}", backing.speed)
        return self._pipes[key]

    def backings(self) -> Iterator[tuple[str | None, str, Backing]]:
        """``(node or None, key, backing)`` of every place."""
        for (node, key), backing in self._local.items():
            yield node, key, backing
        for key, backing in self._shared.items():
            yield None, key, backing

    def active(self, storage: str, node: str) -> bool:
        return self.active_backing(self.definition(storage), node) is not None

    def active_backing(self, section: Section, node: str) -> Backing | None:
        """Return the place behind a definition, or None if the storage is not active on the node."""
        backing = self._backing(section, node)
        reachable = backing is not None and backing.online and (node, section.id) not in self.unreachable
        return backing if reachable and _enabled(section, node) else None

    # ------------------------------------------------------------ volumes

    def find(self, volid: str, node: str) -> Volume | None:
        """The volume behind ``storage:name`` as seen from a node."""
        storage, _colon, name = volid.partition(":")
        if storage not in self.definitions():
            return None
        backing = self.backing(storage, node)
        return backing.volumes.get(name) if backing is not None else None

    def volumes(self, storage: str, node: str) -> list[Volume]:
        backing = self.backing(storage, node)
        return list(backing.volumes.values()) if backing is not None else []

    def alloc(self, storage: str, node: str, volume: Volume) -> Volume:
        """Put a volume on a storage.

        :raises Die: storage not usable on the node, no space, name taken.
        """
        self.check_available(storage, node)
        backing = self.backing(storage, node)
        if backing is None or not backing.online:
            raise Die(f"storage '{storage}' is not online")
        if volume.name in backing.volumes:
            raise Die(f"volume '{storage}:{volume.name}' already exists")
        if backing.kind == "lvmthin":
            thin_pools.require_below_threshold(backing, volume.name)
        if backing.taken(volume) > backing.avail:
            raise Die(f"storage '{storage}' has not enough free space on node '{node}': out of space")
        volume.created = volume.created or self._cluster.engine.now
        volume.active = True
        backing.volumes[volume.name] = volume
        return volume

    def free(self, volid: str, node: str) -> None:
        storage, _colon, name = volid.partition(":")
        backing = self.backing(storage, node)
        gone = backing.volumes.pop(name, None) if backing is not None else None
        if backing is not None and gone is not None and gone.origin is not None:
            for volume in backing.volumes.values():
                volume.snapshots = [s for s in volume.snapshots if not s.doomed or s.holds or backing.clones(s)]

    def free_name(self, storage: str, node: str, vmid: int, format: str, prefix: str = "vm") -> str:
        """The lowest free ``vm-<vmid>-disk-<n>`` in the naming scheme of the storage type."""
        files = storage_type(self.definition(storage).type).files
        backing = self.backing(storage, node)
        taken = backing.volumes.leaves if backing is not None else {}
        suffixes = ("", ".raw", ".qcow2", ".vmdk", ".subvol")
        for number in itertools.count():
            stems = [f"{kind}-{vmid}-disk-{number}" for kind in ("vm", "base", "subvol", "basevol")]
            if not any(stem + suffix in taken for stem in stems for suffix in suffixes):
                name = f"{prefix}-{vmid}-disk-{number}"
                if files:
                    return f"{vmid}/{name}.{format}"
                # LVMPlugin.pm:find_free_diskname
                return f"{name}.qcow2" if format == "qcow2" else name
        raise AssertionError("unreachable")

    def new_guid(self) -> int:
        self.next_guid += 1
        return self.next_guid - 1
