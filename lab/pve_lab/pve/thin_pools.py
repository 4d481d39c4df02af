# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Thin pools of LVM: their metadata, what a write allocates, and what a full pool does to its VMs (lvmthin(7))."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING

from pve_lab.errors import Die

if TYPE_CHECKING:
    from pve_lab.pve.cluster import Cluster
    from pve_lab.pve.storage import Backing, Volume

QUEUE_SECONDS = 60
"""For how long the kernel queues the writes to a full pool, before they fail."""
_EXTENT = 4 * 2**20


def metadata_size(pool: Backing) -> int:
    """Return the bytes for metadata: 64 for each chunk of 64 KiB, unless the cluster file says otherwise."""
    return pool.metadata_size or max(_EXTENT, pool.size // 1024 // _EXTENT * _EXTENT)


def metadata_used(pool: Backing) -> int:
    """Return the used bytes of the metadata, which grow with the data unless the cluster file fixes them."""
    if pool.metadata_used is not None:
        return pool.metadata_used
    return min(metadata_size(pool), _EXTENT // 10 + pool.used // 2048)


def require_below_threshold(pool: Backing, name: str) -> None:
    """Refuse a new volume as lvcreate does: if the data is full, or 4 MiB and a quarter of the metadata are not free.

    :raises Die: with the error of LvmThinPlugin.pm:alloc_image.
    """
    size = metadata_size(pool)
    if not pool.avail or size - metadata_used(pool) <= min(_EXTENT, size // 4):
        raise Die(
            f"lvcreate '{pool.name.partition('/')[0]}/{name}' error:   Cannot create new thin volume, free space in"
            f" thin pool {pool.name} reached threshold."
        )


def pool_of(cluster: Cluster, storage: str, node: str) -> Backing | None:
    """Return the thin pool behind a storage; None for other types."""
    place = cluster.storages.backing(storage, node)
    return place if place is not None and place.kind == "lvmthin" else None


def pools_on(cluster: Cluster, node: str) -> dict[str, Backing]:
    """Return the thin pools that LVM lists on a node, by ``VG/POOL``."""
    places = cluster.storages.backings()
    return {key: pool for where, key, pool in places if where == node and pool.kind == "lvmthin" and pool.online}


def pool_with(cluster: Cluster, node: str, name: str) -> Backing | None:
    """Return the pool that has the volume ``VG/LV``."""
    group, _slash, volume = name.partition("/")
    pools = pools_on(cluster, node).values()
    return next((pool for pool in pools if pool.name.startswith(f"{group}/") and volume in pool.volumes), None)


def deactivate_all(cluster: Cluster, node: str) -> None:
    """A node boots. Proxmox VE 9 turns the autoactivation of its thin volumes off."""
    if cluster.nodes[node].release >= (9, 0):
        for pool in pools_on(cluster, node).values():
            for volume in pool.volumes.values():
                volume.active = False


def activate_attached(cluster: Cluster, node: str, config: Mapping[str, str]) -> None:
    """A guest starts, which activates its volumes except the unused ones."""
    for key, value in config.items():
        for word in () if key.startswith("unused") else str(value).split(","):
            storage, _colon, name = word.partition(":")
            is_volume = name.startswith("vm-") and storage in cluster.storages.definitions()
            pool = pool_of(cluster, storage, node) if is_volume else None
            if pool is not None and name in pool.volumes:
                pool.volumes[name].active = True


def data_bytes(volume: Volume) -> int:
    """Return the bytes that are not zero, which is what a sparse copy takes. A thin clone has those of its base too."""
    of_base = volume.shared if volume.origin is None else 0
    return min(volume.used - volume.zeroes + of_base, max(volume.size, volume.used))


def grow(pool: Backing, volume: Volume, used: int) -> bool:
    """Allocate chunks until the volume takes ``used`` bytes, and return whether the pool had them."""
    wanted = max(0, used - volume.used)
    granted = min(wanted, pool.avail)
    volume.used += granted
    return granted == wanted


def halt_writers(cluster: Cluster, storage: str, node: str) -> None:
    """Halt the VMs that need new chunks of a full thin pool, as QEMU does by ``werror=enospc``, until a resume."""
    pool = pool_of(cluster, storage, node)
    for volume in pool.volumes.values() if pool is not None else ():
        process = cluster.nodes[node].running.get(volume.vmid or 0)
        entry = cluster.guest(volume.vmid or 0)
        if process is None or entry is None or process.type != "qemu" or volume.used >= volume.size:
            continue
        drives = cluster.config(entry).current.values()
        is_attached = any(f"{storage}:{volume.name}" in str(value).split(",") for value in drives)
        if is_attached and process.qmpstatus == "running":
            process.qmpstatus = "io-error"
