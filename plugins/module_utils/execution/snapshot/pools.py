# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The pools below storages: the health and the layout of ZFS pools, and the metadata of LVM-thin.

Health and metadata take one request each for a node that has such pools, and need Sys.Audit on ``/``. Without that, or
without an answer, the health is unknown and nothing is reported.

Layouts take one request for each pool, and only if the disks at hand might not fit on one of them. A layout that cannot
be read stays unknown, and findings about space say so where it matters.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from dataclasses import replace
from functools import partial

from ...api.read import get_or_none
from ...api.session import Session
from ...common.propstring import parse_int
from ...model.guests.guest_config import GuestConfig
from ...model.moves.disk_move import StoragePlace
from ...model.storage.storage_types import LVM_THIN, ZFS
from ...model.storage.storages import Storage, StorageStatus, ThinMetadata
from ...model.zfs.zfs_space import MOST_PER_BYTE, Layout, layout_of_tree
from .reader import Reader

FRESH = 60.0
"""Seconds for which an answer is used, and a refusal too."""


def read_health(session: Session, node: str) -> dict[str, str]:
    """Return the health of each pool of a node, by its name."""
    rows = get_or_none(session, f"/nodes/{node}/disks/zfs") or ()
    return {str(row.get("name")): str(row["health"]) for row in rows if row.get("health")}


def recent_health(session: Session, node: str) -> dict[str, str]:
    """Return the health of each pool of a node, from a cache that is at most a minute old."""
    read_at, health = session.pool_health.get(node, (-math.inf, {}))
    now = session.clock.monotonic()
    if now - read_at > FRESH:
        health = read_health(session, node)
        session.pool_health[node] = now, health
    return health


def read_thin_metadata(session: Session, node: str, fresh: float = 0.0) -> dict[str, ThinMetadata]:
    """Return the metadata of each thin pool of a node, by a name such as ``pve/data``."""
    rows = get_or_none(session, f"/nodes/{node}/disks/lvmthin", fresh=fresh) or ()
    return {
        f"{row.get('vg')}/{row.get('lv')}": ThinMetadata(size, parse_int(row, "metadata_used"))
        for row in rows
        if (size := parse_int(row, "metadata_size"))
    }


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


class PoolReading:
    """Reads the health, layout and metadata of pools for a snapshot of the cluster."""

    def __init__(self, reader: Reader, storages: Collection[Storage]) -> None:
        self._reader = reader
        self._pools = {item.id: item.where.partition("/")[0] for item in storages if item.type == ZFS and item.where}
        self._thin_pools = {item.id: item.where for item in storages if item.type == LVM_THIN and item.where}
        self._local = {item.id for item in storages if not item.shared}
        self._layouts: dict[tuple[str, str], Layout] = {}
        self._health: dict[str, Mapping[str, str]] = {}
        self._metadata: dict[str, Mapping[str, ThinMetadata]] = {}

    def steps(self, statuses: Mapping[str, Iterable[StorageStatus]], *, metadata: bool) -> Iterator[Callable[[], None]]:
        """Yield the functions that read the health of the pools of each node.

        :param statuses: the statuses of the storages, by node. Only nodes with such an active storage are asked.
        :param metadata: whether to read that of thin pools too.
        """
        for node, rows in statuses.items():
            active = {row.storage for row in rows if row.active}
            if not active.isdisjoint(self._pools):
                yield partial(self._read_health, node)
            if metadata and not active.isdisjoint(self._thin_pools):
                yield partial(self._read_metadata, node)

    def layout_steps(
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
        return [
            partial(self._read_layout, *key) for key in sorted({(row.node, self._pools[row.storage]) for row in active})
        ]

    def completed(self, statuses: Iterable[StorageStatus]) -> tuple[StorageStatus, ...]:
        """Return the statuses of storages with what was read of their pools."""
        return tuple(map(self._completed, statuses))

    def _completed(self, row: StorageStatus) -> StorageStatus:
        if pool := self._pools.get(row.storage):
            health = self._health.get(row.node, {}).get(pool) if row.active else None
            return replace(row, health=health, layout=self._layouts.get((row.node, pool), ()))
        if row.active and row.storage in self._thin_pools:
            return replace(row, metadata=self._metadata.get(row.node, {}).get(self._thin_pools[row.storage]))
        return row

    def _read_health(self, node: str) -> None:
        if node not in self._reader.dead:
            self._health[node] = read_health(self._reader.session(), node)

    def _read_metadata(self, node: str) -> None:
        if node not in self._reader.dead:
            self._metadata[node] = read_thin_metadata(self._reader.session(), node)

    def _read_layout(self, node: str, pool: str) -> None:
        if node not in self._reader.dead:
            self._layouts[node, pool] = read_layout(self._reader.session(), node, pool)
