# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The health of ZFS pools: one request for each node.

It needs Sys.Audit on ``/``. Without that, or without an answer, the health is unknown and nothing is reported.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from functools import partial

from ...api.errors import ApiError
from ...api.session import Session
from ...model.ignoring import log_ignored
from ...model.storage import Storage, StorageStatus
from ...model.storage_types import ZFS
from .reader import Reader

FRESH = 60.0
"""Seconds for which an answer is used, and a refusal too."""


def read_health(session: Session, node: str) -> dict[str, str]:
    """Return the health of each pool of a node, by its name."""
    try:
        rows = session.get(f"/nodes/{node}/disks/zfs") or ()
    except ApiError as error:
        log_ignored(error)
        return {}
    return {str(row.get("name")): str(row["health"]) for row in rows if row.get("health")}


def recent_health(session: Session, node: str) -> dict[str, str]:
    """Return the health of each pool of a node, from a cache that is at most a minute old."""
    read_at, health = session.pool_health.get(node, (-math.inf, {}))
    now = session.clock.monotonic()
    if now - read_at > FRESH:
        health = read_health(session, node)
        session.pool_health[node] = now, health
    return health


class PoolHealthReading:
    """Reads the health of ZFS pools for a snapshot of the cluster."""

    def __init__(self, reader: Reader, storages: Iterable[Storage]) -> None:
        self._reader = reader
        self._pools = {item.id: item.where.partition("/")[0] for item in storages if item.type == ZFS and item.where}
        self._found: dict[str, Mapping[str, str]] = {}

    def steps(self, statuses: Mapping[str, Iterable[StorageStatus]]) -> list[Callable[[], None]]:
        """Return the functions that read the health of the pools, one for each node.

        :param statuses: the statuses of the storages, by node. Only nodes with an active ZFS storage are asked.
        """
        return [partial(self._read, node) for node, rows in statuses.items() if any(map(self._is_active_zfs, rows))]

    def completed(self, statuses: Iterable[StorageStatus]) -> tuple[StorageStatus, ...]:
        """Return the statuses of storages with the health of their pools."""
        return tuple(replace(row, health=self._health(row)) if self._is_active_zfs(row) else row for row in statuses)

    def _is_active_zfs(self, row: StorageStatus) -> bool:
        return row.active and row.storage in self._pools

    def _health(self, row: StorageStatus) -> str | None:
        return self._found.get(row.node, {}).get(self._pools[row.storage])

    def _read(self, node: str) -> None:
        if node not in self._reader.dead:
            self._found[node] = read_health(self._reader.session(), node)
