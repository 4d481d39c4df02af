# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Classify everything on a storage: a disk in use, a replica, an orphan, an image.

A replica on another node looks exactly like an orphan. So each volume is compared with the configurations, snapshots
and replication jobs of all guests.
"""

from __future__ import annotations

import enum
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace

from ...common.propstring import natural_sort_key
from ...model.cluster.resources import Guest
from ...model.guests.guest_config import GuestConfig
from ...model.moves.disk_move import StoragePlace, StoredVolume
from ...model.state import ClusterState
from ...model.storage.disk import Disk, volume_name
from ...model.storage.storages import DISKS, SeenVolume, StorageStatus, storage_aliases
from ...model.verdicts.unused import VolumeUse, VolumeUsers, VolumeVerdict


class VolumeRole(enum.Enum):
    """The role of a volume on a storage, such as a disk in use, a replica or an orphan."""

    DISK = "disk"
    OTHER_ID = "other-id"
    """A disk in use that its guest has under another ID of the same storage."""
    SNAPSHOT = "snapshot"
    """A volume that only snapshots of its guest use."""
    REPLICA = "replica"
    ORPHAN = "orphan"
    """A volume that its guest does not use."""
    STRANGER = "stranger"
    """A volume whose guest does not exist."""
    UNKNOWN = "unknown"
    """A volume that a guest may use or need, although no configuration on its node is known to name it."""
    FILE = "file"
    """An image, template, backup or the like."""
    MISSING = "missing"
    """A volume that a configuration refers to, but that does not exist."""


@dataclass(frozen=True, slots=True)
class Inventory:
    """What was read of one storage.

    :ivar places: storages as each node sees them, by node and ID.
    :ivar volumes: the volumes by node; for shared storage only from the first node that answered.
    :ivar snapshots: configurations of guests' snapshots by vmid and name.
    :ivar unseen: nodes that could not be checked, with the reason.
    """

    storage: str
    shared: bool
    places: Mapping[str, Mapping[str, StoragePlace]]
    volumes: Mapping[str, tuple[StoredVolume, ...]]
    snapshots: Mapping[int, Mapping[str, GuestConfig]] = field(default_factory=dict)
    unseen: Mapping[str, str] = field(default_factory=dict)

    def place_on(self, node: str) -> StoragePlace | None:
        """Return the storage as the node sees it."""
        return self.places.get(node, {}).get(self.storage)


@dataclass(frozen=True, slots=True, kw_only=True)
class FoundVolume:
    """One volume on a storage, with its role and its users.

    :ivar node: the node that has the volume; for shared storage, that of the guest which has it as a disk, or else
        the node on which it was seen.
    :ivar guest: the guest that uses the volume, or else the guest that it belongs to by name.
    :ivar holders: snapshots and jobs that need it, other guests that use it, or nodes whose guests may use it.
    :ivar verdict: the verdict on whether the volume may be deleted; None for files, and for disks that a guest or a
        snapshot has.
    """

    what: VolumeRole
    volid: str
    node: str
    volume: StoredVolume | None = None
    guest: Guest | None = None
    holders: tuple[str, ...] = ()
    verdict: VolumeVerdict | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class FoundDisk(FoundVolume):
    """A volume that is in the configuration of a guest.

    :ivar disk: the disk as the configuration has it.
    """

    guest: Guest
    disk: Disk

    @property
    def label(self) -> str:
        """The disk and its guest in words, such as ``scsi0 of 104 billing-db``."""
        return f"{self.disk.key} of {self.guest.label}"


def classify_volumes(state: ClusterState, inventory: Inventory) -> list[FoundVolume]:
    """Return the role of each volume on a storage, sorted by node and name.

    Volumes that configurations refer to but that do not exist come last.
    """
    ids = storage_aliases(state.storages, inventory.storage)
    users = _disks_by_volume(state, inventory, ids)
    held = _snapshots_by_volume(inventory, ids)
    unread = sorted({guest.node for guest in state.guests if state.config(guest.vmid) is None}, key=natural_sort_key)
    found = [
        _classify_volume(state, inventory, node, volume, users, held, unread)
        for node in sorted(inventory.volumes, key=natural_sort_key)
        for volume in sorted(inventory.volumes[node], key=lambda item: item.volid)
    ]
    judge = _volume_users(state, inventory)
    return [*(_with_verdict(item, judge) for item in found), *_missing_volumes(inventory, users)]


def _volume_users(state: ClusterState, inventory: Inventory) -> VolumeUsers:
    """Return the judge of unused volumes, with what the inventory has seen of the storage."""
    statuses = [
        StorageStatus(place.id, node, active=place.active, total=place.total, used=place.total - place.avail)
        for node in inventory.places
        if (place := inventory.place_on(node)) is not None
    ]
    listings = {
        (node, inventory.storage): {volume_name(volume.volid) for volume in volumes}
        for node, volumes in inventory.volumes.items()
    }
    return VolumeUsers(replace(state, storage_status=tuple(statuses)), listings)


def _with_verdict(item: FoundVolume, judge: VolumeUsers) -> FoundVolume:
    """Add whether a volume may be deleted. An orphan that a guest may use or need is unknown instead."""
    if item.what not in (VolumeRole.REPLICA, VolumeRole.ORPHAN, VolumeRole.STRANGER, VolumeRole.UNKNOWN):
        return item
    verdict = judge.judge(SeenVolume(item.node, item.volid))
    if item.what is VolumeRole.REPLICA or verdict.use in (VolumeUse.UNUSED, VolumeUse.UNKNOWN):
        return replace(item, verdict=verdict)
    return replace(item, what=VolumeRole.UNKNOWN, verdict=verdict)


_Users = dict[tuple[str, str], list[tuple[Guest, Disk]]]


def _name_on_storage(volid: str) -> str:
    """Return the volume's name on its storage, which is the same for each ID of the storage."""
    return volid.partition(":")[2]


def _disks_by_volume(state: ClusterState, inventory: Inventory, ids: frozenset[str]) -> _Users:
    """Return the disks of all guests on the storage, by node (empty for shared storage) and name."""
    users: _Users = {}
    for config in state.guest_configs:
        guest = state.guest(config.vmid)
        for disk in config.disks:
            if guest is not None and disk.storage in ids and not disk.empty:
                key = ("" if inventory.shared else guest.node, _name_on_storage(disk.volid))
                users.setdefault(key, []).append((guest, disk))
    return users


def _snapshots_by_volume(inventory: Inventory, ids: frozenset[str]) -> dict[tuple[int, str], list[str]]:
    """Return the names of the snapshots that need a volume, by vmid and name."""
    held: dict[tuple[int, str], list[str]] = {}
    for vmid, snapshots in inventory.snapshots.items():
        for name in sorted(snapshots):
            for disk in (disk for disk in snapshots[name].disks if disk.storage in ids):
                held.setdefault((vmid, _name_on_storage(disk.volid)), []).append(name)
    return held


def _classify_volume(
    state: ClusterState,
    inventory: Inventory,
    node: str,
    volume: StoredVolume,
    users: _Users,
    held: Mapping[tuple[int, str], list[str]],
    unread: Iterable[str],
) -> FoundVolume:
    """Decide whether a volume is a disk in use, a file, a snapshot's disk, a replica or an orphan."""

    def found(what: VolumeRole, guest: Guest | None = None, holders: Iterable[str] = ()) -> FoundVolume:
        """Return this volume with the given role, guest and holders."""
        return FoundVolume(what=what, volid=volume.volid, node=node, volume=volume, guest=guest, holders=tuple(holders))

    using = users.get(("" if inventory.shared else node, _name_on_storage(volume.volid)), [])
    if volume.content not in DISKS:
        return found(VolumeRole.FILE, holders=(guest.label for guest, _disk in using))
    owner = state.guest(volume.vmid) if volume.vmid is not None else None
    if using:
        # The guest that it belongs to by name comes first.
        using.sort(key=lambda item: (item[1].volid != volume.volid, item[0].vmid != volume.vmid, item[0].vmid))
        guest, disk = using[0]
        return FoundDisk(
            what=VolumeRole.DISK if disk.volid == volume.volid else VolumeRole.OTHER_ID,
            volid=volume.volid,
            node=guest.node if inventory.shared else node,
            volume=volume,
            guest=guest,
            disk=disk,
            holders=tuple(dict.fromkeys(item.label for item, _disk in using[1:] if item != guest)),
        )
    if owner is not None:
        names = held.get((owner.vmid, _name_on_storage(volume.volid)))
        if names and (inventory.shared or owner.node == node):
            return found(VolumeRole.SNAPSHOT, owner, names)
        jobs = [job.id for job in state.jobs_of(owner.vmid) if job.target == node]
        if jobs and not inventory.shared and owner.node != node:
            return found(VolumeRole.REPLICA, owner, jobs)
    if unread and (inventory.shared or node in unread):
        return found(VolumeRole.UNKNOWN, owner, unread if inventory.shared else [node])
    return found(VolumeRole.ORPHAN if owner is not None else VolumeRole.STRANGER, owner)


def _missing_volumes(inventory: Inventory, users: _Users) -> Iterator[FoundVolume]:
    """Yield the disks that configurations refer to, but that the checked nodes do not have."""
    existing = {
        ("" if inventory.shared else node, _name_on_storage(volume.volid))
        for node, volumes in inventory.volumes.items()
        for volume in volumes
    }
    checked_nodes = {""} if inventory.shared and inventory.volumes else set(inventory.volumes)
    for (node, name), using in sorted(users.items()):
        guest, disk = using[0]
        if node in checked_nodes and (node, name) not in existing and disk.storage == inventory.storage:
            yield FoundDisk(what=VolumeRole.MISSING, volid=disk.volid, node=guest.node, guest=guest, disk=disk)
