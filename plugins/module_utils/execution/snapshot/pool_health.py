# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The health of ZFS pools and the metadata of LVM-thin: one request for each node and each of the two that it has.

It needs Sys.Audit on ``/``. Without that, or without an answer, the health is unknown and nothing is reported.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from dataclasses import replace
from functools import partial

from ...api.read import get_or_none
from ...api.session import Session
from ...common.propstring import parse_int
from ...model.storage.storage_types import LVM_THIN, ZFS
from ...model.storage.storages import Storage, StorageStatus, ThinMetadata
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


class PoolHealthReading:
    """Reads the health of ZFS pools and the metadata of thin pools for a snapshot of the cluster."""

    def __init__(self, reader: Reader, storages: Collection[Storage]) -> None:
        self._reader = reader
        self._pools = {item.id: item.where.partition("/")[0] for item in storages if item.type == ZFS and item.where}
        self._thin_pools = {item.id: item.where for item in storages if item.type == LVM_THIN and item.where}
        self._health: dict[str, Mapping[str, str]] = {}
        self._metadata: dict[str, Mapping[str, ThinMetadata]] = {}

    def steps(self, statuses: Mapping[str, Iterable[StorageStatus]], *, metadata: bool) -> Iterator[Callable[[], None]]:
        """Yield the functions that read the pools of each node.

        :param statuses: the statuses of the storages, by node. Only nodes with such an active storage are asked.
        :param metadata: whether to read that of thin pools too.
        """
        for node, rows in statuses.items():
            active = {row.storage for row in rows if row.active}
            if not active.isdisjoint(self._pools):
                yield partial(self._read_health, node)
            if metadata and not active.isdisjoint(self._thin_pools):
                yield partial(self._read_metadata, node)

    def completed(self, statuses: Iterable[StorageStatus]) -> tuple[StorageStatus, ...]:
        """Return the statuses of storages with what was read of their pools."""
        return tuple(map(self._completed, statuses))

    def _completed(self, row: StorageStatus) -> StorageStatus:
        if row.active and row.storage in self._pools:
            return replace(row, health=self._health.get(row.node, {}).get(self._pools[row.storage]))
        if row.active and row.storage in self._thin_pools:
            return replace(row, metadata=self._metadata.get(row.node, {}).get(self._thin_pools[row.storage]))
        return row

    def _read_health(self, node: str) -> None:
        if node not in self._reader.dead:
            self._health[node] = read_health(self._reader.session(), node)

    def _read_metadata(self, node: str) -> None:
        if node not in self._reader.dead:
            self._metadata[node] = read_thin_metadata(self._reader.session(), node)
