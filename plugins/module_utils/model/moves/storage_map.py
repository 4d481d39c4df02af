# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which storages the local volumes of a guest get on a target: the user's, the same pool, or those that they had."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from ..guests.guest_config import GuestConfig, SnapshotDisk
from ..state import ClusterState
from ..storage.disk import Disk, DiskKind
from ..storage.storages import DISK_CONTENT, Storage, accepted_disk_content


def storage_map_for(
    state: ClusterState,
    vmid: int,
    target: str,
    given: Mapping[str, str],
    *,
    before: Mapping[str, str],
    same_pool: bool,
) -> Mapping[str, str]:
    """Return the storage map for the move of one guest.

    :param given: the user's map; the key ``""`` has the default.
    :param before: the storage that each disk had on the target, by key, if the guest goes home.
    :param same_pool: whether a storage that the target lacks is replaced by the target's ID for the same pool.
    """
    config = state.config(vmid)
    if config is None or not (before or same_pool):
        return given
    found = _map_back(state, config, target, before) | dict(given)
    if not same_pool:
        return found
    for storage in _local_storages(state, config):
        wanted = state.storage(found.get(storage.id, found.get("", storage.id)))
        if wanted is None or wanted.on(target):
            continue
        if other := _same_pool_on(state, storage, target, DISK_CONTENT[config.type]):
            found[storage.id] = other
    return found


def _map_back(state: ClusterState, config: GuestConfig, target: str, before: Mapping[str, str]) -> dict[str, str]:
    """Return the map that gives disks their earlier storages.

    Proxmox VE maps storages, not disks. Where several have become one, the largest disk decides.
    """
    found = {}
    for disk in sorted(config.disks, key=lambda disk: disk.size or 0):
        earlier = state.storage(before.get(disk.key, ""))
        if disk.storage is not None and earlier is not None and earlier.on(target):
            found[disk.storage] = earlier.id
    return found


def _local_storages(state: ClusterState, config: GuestConfig) -> list[Storage]:
    names = {disk.storage for disk in config.all_disks if disk.storage and disk.kind is not DiskKind.CDROM}
    return [storage for storage in map(state.storage, sorted(names)) if storage is not None and not storage.shared]


def _same_pool_on(state: ClusterState, storage: Storage, target: str, content: str) -> str:
    """Return the ID that a node has for the same kind of pool under the same path; empty if it has none."""
    for other in (storage, *state.storages):
        holds_disks = content in accepted_disk_content(other.content)
        if is_same_pool(storage, other) and other.on(target) and holds_disks:
            return other.id
    return ""


def is_same_pool(one: Storage | None, other: Storage | None) -> bool:
    """Return whether two local storages are of one kind, and have one path."""
    if one is None or other is None or one.shared or other.shared:
        return False
    return one.can.located and one.type == other.type and one.backing == other.backing


def with_storages(config: GuestConfig, mapping: Mapping[str, str]) -> GuestConfig:
    """Return the configuration as it is after a move with this map, which has no default."""
    if not mapping:
        return config

    def moved(disk: Disk) -> Disk:
        if disk.storage not in mapping or disk.kind is DiskKind.CDROM:
            return disk
        to = mapping[disk.storage or ""]
        return replace(disk, storage=to, volid=f"{to}:{disk.volid.partition(':')[2]}")

    in_snapshots = config.snapshot_disks
    if in_snapshots:
        in_snapshots = tuple(SnapshotDisk(moved(item.disk), item.snapshots) for item in in_snapshots)
    return replace(config, disks=tuple(map(moved, config.disks)), snapshot_disks=in_snapshots)


def format_storage_map(mapping: Mapping[str, str]) -> str:
    """Return a storage map as Proxmox VE spells it, such as ``a:b,c``."""
    return ",".join(f"{source}:{target}" if source else target for source, target in mapping.items())
