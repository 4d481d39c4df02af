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

from ...model.cluster import Guest
from ...model.disk import Disk, volume_name
from ...model.disk_move import StoragePlace, StoredVolume
from ...model.guest_config import GuestConfig
from ...model.propstring import natural
from ...model.state import ClusterState
from ...model.storage import DISKS, SeenVolume, StorageStatus, same_backing
from ...model.unused import VolumeUse, VolumeUsers, VolumeVerdict


class What(enum.Enum):
    """What a volume is."""

    DISK = "disk"
    OTHER_ID = "other-id"
    """A disk in use that its guest has under another ID of the same storage."""
    SNAPSHOT = "snapshot"
    """Only snapshots of its guest use it."""
    REPLICA = "replica"
    ORPHAN = "orphan"
    """Its guest does not use it."""
    STRANGER = "stranger"
    """Its guest does not exist."""
    UNKNOWN = "unknown"
    """A guest may use or need it, although no configuration on its node is known to name it."""
    FILE = "file"
    """An image, template, backup or the like."""
    MISSING = "missing"
    """A configuration refers to it, but it does not exist."""


@dataclass(frozen=True, slots=True)
class Inventory:
    """What was read of one storage.

    :ivar places: storages as each node sees them, by node and ID. :ivar volumes: by node; of shared storage only from
        the first node that answered. :ivar snapshots: configurations of guests' snapshots by vmid and name.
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
class Found:
    """One volume. :ivar node: where it is, for shared storage where it was seen.

    :ivar guest: the one that uses it, or else the one that it belongs to by name.
    :ivar holders: snapshots and jobs that need it, other guests that use it, or nodes whose guests may use it.
    :ivar verdict: whether it may be deleted; None for files, and for disks that a guest or a snapshot has.
    """

    what: What
    volid: str
    node: str
    volume: StoredVolume | None = None
    guest: Guest | None = None
    holders: tuple[str, ...] = ()
    verdict: VolumeVerdict | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class FoundDisk(Found):
    """A volume that is in the configuration of a guest. :ivar disk: as it is there."""

    guest: Guest
    disk: Disk

    @property
    def label(self) -> str:
        """``scsi0 of 104 billing-db``."""
        return f"{self.disk.key} of {self.guest.label}"


def classify(state: ClusterState, inventory: Inventory) -> list[Found]:
    """Return the volumes of the storage by node and name, then those that configurations refer to but do not exist."""
    ids = same_backing(state.storages, inventory.storage)
    users = _users(state, inventory, ids)
    held = _held(inventory, ids)
    unread = sorted({guest.node for guest in state.guests if state.config(guest.vmid) is None}, key=natural)
    found = [
        _one(state, inventory, node, volume, users, held, unread)
        for node in sorted(inventory.volumes, key=natural)
        for volume in sorted(inventory.volumes[node], key=lambda item: item.volid)
    ]
    judge = _volume_users(state, inventory)
    return [*(_with_verdict(item, judge) for item in found), *_missing(inventory, users)]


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


def _with_verdict(item: Found, judge: VolumeUsers) -> Found:
    """Add whether a volume may be deleted. An orphan that a guest may use or need is unknown instead."""
    if item.what not in (What.REPLICA, What.ORPHAN, What.STRANGER, What.UNKNOWN):
        return item
    verdict = judge.judge(SeenVolume(item.node, item.volid))
    if item.what is What.REPLICA or verdict.use in (VolumeUse.UNUSED, VolumeUse.UNKNOWN):
        return replace(item, verdict=verdict)
    return replace(item, what=What.UNKNOWN, verdict=verdict)


_Users = dict[tuple[str, str], list[tuple[Guest, Disk]]]


def _name(volid: str) -> str:
    """Return the volume's name on its storage, which is the same for each ID of the storage."""
    return volid.partition(":")[2]


def _users(state: ClusterState, inventory: Inventory, ids: frozenset[str]) -> _Users:
    """Return the disks of all guests on the storage, by node (empty for shared storage) and name."""
    users: _Users = {}
    for config in state.guest_configs:
        guest = state.guest(config.vmid)
        for disk in config.disks:
            if guest is not None and disk.storage in ids and not disk.empty:
                key = ("" if inventory.shared else guest.node, _name(disk.volid))
                users.setdefault(key, []).append((guest, disk))
    return users


def _held(inventory: Inventory, ids: frozenset[str]) -> dict[tuple[int, str], list[str]]:
    """Return the names of the snapshots that need a volume, by vmid and name."""
    held: dict[tuple[int, str], list[str]] = {}
    for vmid, snapshots in inventory.snapshots.items():
        for name in sorted(snapshots):
            for disk in (disk for disk in snapshots[name].disks if disk.storage in ids):
                held.setdefault((vmid, _name(disk.volid)), []).append(name)
    return held


def _one(
    state: ClusterState,
    inventory: Inventory,
    node: str,
    volume: StoredVolume,
    users: _Users,
    held: Mapping[tuple[int, str], list[str]],
    unread: Iterable[str],
) -> Found:
    def found(what: What, guest: Guest | None = None, holders: Iterable[str] = ()) -> Found:
        return Found(what=what, volid=volume.volid, node=node, volume=volume, guest=guest, holders=tuple(holders))

    using = users.get(("" if inventory.shared else node, _name(volume.volid)), [])
    if volume.content not in DISKS:
        return found(What.FILE, holders=(guest.label for guest, _disk in using))
    owner = state.guest(volume.vmid) if volume.vmid is not None else None
    if using:
        # The guest that it belongs to by name comes first.
        using.sort(key=lambda item: (item[1].volid != volume.volid, item[0].vmid != volume.vmid, item[0].vmid))
        guest, disk = using[0]
        return FoundDisk(
            what=What.DISK if disk.volid == volume.volid else What.OTHER_ID,
            volid=volume.volid,
            node=node,
            volume=volume,
            guest=guest,
            disk=disk,
            holders=tuple(dict.fromkeys(item.label for item, _disk in using[1:] if item != guest)),
        )
    if owner is not None:
        names = held.get((owner.vmid, _name(volume.volid)))
        if names and (inventory.shared or owner.node == node):
            return found(What.SNAPSHOT, owner, names)
        jobs = [job.id for job in state.jobs_of(owner.vmid) if job.target == node]
        if jobs and not inventory.shared and owner.node != node:
            return found(What.REPLICA, owner, jobs)
    if unread and (inventory.shared or node in unread):
        return found(What.UNKNOWN, owner, unread if inventory.shared else [node])
    return found(What.ORPHAN if owner is not None else What.STRANGER, owner)


def _missing(inventory: Inventory, users: _Users) -> Iterator[Found]:
    """Return the volumes that do not exist, as far as nodes could be checked."""
    there = {
        ("" if inventory.shared else node, _name(volume.volid))
        for node, volumes in inventory.volumes.items()
        for volume in volumes
    }
    looked = {""} if inventory.shared and inventory.volumes else set(inventory.volumes)
    for (node, name), using in sorted(users.items()):
        guest, disk = using[0]
        if node in looked and (node, name) not in there and disk.storage == inventory.storage:
            yield FoundDisk(what=What.MISSING, volid=disk.volid, node=guest.node, guest=guest, disk=disk)
