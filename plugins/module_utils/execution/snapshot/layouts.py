# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The layouts of ZFS pools. One request for each pool, and only if the disks at hand might not fit on one of them.

A layout that cannot be read stays unknown, and findings about space say so where it matters.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from functools import partial

from ...api.read import get_or_none
from ...api.session import Session
from ...model.guests.guest_config import GuestConfig
from ...model.moves.disk_move import StoragePlace
from ...model.storage.storage_types import ZFS
from ...model.storage.storages import Storage, StorageStatus
from ...model.zfs.zfs_space import MOST_PER_BYTE, Layout, layout_of_tree
from .pool_health import FRESH, read_thin_metadata, recent_health
from .reader import Reader


def read_layout(session: Session, node: str, pool: str) -> Layout:
    """Return the vdev layout of a pool; empty if it cannot be read."""
    return layout_of_tree(get_or_none(session, f"/nodes/{node}/disks/zfs/{pool}", fresh=FRESH) or {})


def with_layouts(session: Session, node: str, places: Mapping[str, StoragePlace], size: int) -> dict[str, StoragePlace]:
    """Return the storages of a node with the health, layout and metadata of their pools.

    :param size: bytes of the disks that may be copied.
    """
    pools = [place for place in places.values() if place.pool and place.active]
    may_be_short = any(size * MOST_PER_BYTE > place.avail for place in pools)
    found = dict(places)
    for place in pools:
        name = str(place.pool).partition("/")[0]
        vdevs = read_layout(session, node, name) if may_be_short else place.vdevs
        found[place.id] = replace(place, vdevs=vdevs, health=recent_health(session, node).get(name))
    return found | with_thin_metadata(session, node, places.values() if size else ())


def with_thin_metadata(session: Session, node: str, places: Iterable[StoragePlace]) -> dict[str, StoragePlace]:
    """Return those of the storages that are pools of LVM-thin, with their metadata."""
    thin = [place for place in places if place.thin_pool and place.active]
    metadata = read_thin_metadata(session, node, FRESH) if thin else {}
    return {place.id: replace(place, metadata=metadata.get(place.thin_pool or "")) for place in thin}


class LayoutReading:
    """Reads the layouts of ZFS pools for a snapshot of the cluster."""

    def __init__(self, reader: Reader, storages: Iterable[Storage]) -> None:
        self._reader = reader
        self._local = {item.id for item in storages if not item.shared}
        self._pools = {item.id: item.where.partition("/")[0] for item in storages if item.type == ZFS and item.where}
        self._found: dict[tuple[str, str], Layout] = {}

    def steps(
        self, configs: Iterable[GuestConfig] | None, statuses: Mapping[str, Iterable[StorageStatus]]
    ) -> list[Callable[[], None]]:
        """Return the functions that read the layouts; none if the disks certainly fit.

        :param configs: the configurations of the guests that may be copied; None if unknown.
        :param statuses: the statuses of the storages, by node.
        """
        active = [row for rows in statuses.values() for row in rows if row.active and row.storage in self._pools]
        if configs is not None:
            size = sum(disk.size or 0 for config in configs for disk in config.disks if disk.storage in self._local)
            if all(size * MOST_PER_BYTE <= row.avail for row in active):
                return []
        return [partial(self._read, *key) for key in sorted({(row.node, self._pools[row.storage]) for row in active})]

    def completed(self, statuses: Iterable[StorageStatus]) -> tuple[StorageStatus, ...]:
        """Return the statuses of storages with the layouts of their pools."""
        return tuple(
            replace(row, layout=self._found.get((row.node, self._pools.get(row.storage, "")), ())) for row in statuses
        )

    def _read(self, node: str, pool: str) -> None:
        if node not in self._reader.dead:
            self._found[node, pool] = read_layout(self._reader.session(), node, pool)
