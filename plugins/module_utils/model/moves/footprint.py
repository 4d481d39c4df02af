# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The footprint of one guest: what it takes in a cluster, and the free space after that has changed."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from typing import NamedTuple

from ...common.indexed import Indexed
from ..state import ClusterState
from ..storage.storage_types import ZFS
from ..storage.storages import Storage, StorageStatus
from ..verdicts.replica import replicated_disks


class Place(NamedTuple):
    """A pool of a node. A shared pool has no node, and the memory of a node has no pool."""

    node: str
    pool: str


Footprint = dict[tuple[Place, str], tuple[int, int]]
"""The least and the most bytes that a guest takes, by place and disk."""


def footprint_of(state: ClusterState) -> Footprint:
    """Return where the one guest of a state runs, and what its disks and their replicas take."""
    (guest,), (config,) = state.guests, state.guest_configs
    footprint: Footprint = {(Place(guest.node, ""), ""): (0, 0)}
    replicated = replicated_disks(state, guest.vmid)
    for disk in config.disks:
        storage = state.storage(disk.storage or "")
        if storage is None:
            continue
        size, zfs = disk.size or 0, storage.zfs_place(None)
        is_thick = storage.can.thin == "never" or (zfs is not None and not zfs.thin)
        used = size if is_thick else config.used.get(disk.key)
        for node in (guest.node, *(state.replicas_of(guest) if disk in replicated else ())):
            footprint[_place(storage, node), disk.key] = (0, size) if used is None else (used, used)
    return footprint


def statuses_after(state: ClusterState, before: Footprint, after: Footprint) -> tuple[StorageStatus, ...]:
    """Return the storages after a guest has changed its footprint. In doubt, it takes much and gives little."""
    taken = Counter[Place]()
    for place, disk in after.keys() - before.keys():
        taken[place] += after[place, disk][1]
    for place, disk in before.keys() - after.keys():
        taken[place] -= before[place, disk][0]

    def changed(status: StorageStatus) -> StorageStatus:
        storage = state.storage(status.storage)
        size = taken[_place(storage, status.node)] if storage is not None and status.active else 0
        return replace(status, used=status.used + size, avail=max(0, status.avail - size)) if size else status

    return Indexed(map(changed, state.storage_status)) if taken else state.storage_status


def _place(storage: Storage, node: str) -> Place:
    pool = (storage.where or storage.id).partition("/")[0] if storage.type == ZFS else storage.id
    return Place("" if storage.shared else node, pool)
