# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""One local pool that has another storage ID on some nodes, as when each node was set up by itself."""

from __future__ import annotations

from collections.abc import Iterator

from ..common.grouped import group_by_key
from ..common.quantity import format_short_list, join_with_and
from ..model.state import ClusterState
from ..model.storage.storage_types import ZFS
from ..model.storage.storages import Storage
from .finding import Finding, Kind, Severity
from .scope import Scope

PER_NODE = Kind("storage-per-node", Severity.WARN)
BY_THE_ROLE = "with the role zfs_storage: list that ID in zfs_storage_standard, and set zfs_storage_move_disks: true"
"""How a dataset gets one ID."""


def other_id_on(state: ClusterState, storage: Storage, node: str) -> str | None:
    """Return the ID under which a node has a local pool of the same type and name, if it lacks this one."""
    if storage.shared or not storage.where:
        return None
    same = (other for other in state.storages if (other.type, other.where) == (storage.type, storage.where))
    return next((other.id for other in same if other.on(node) and other.holds_disks and not other.shared), None)


def check_pools_with_several_ids(scope: Scope) -> Iterator[Finding]:
    """Report in an audit the pools for which no single storage ID covers all their nodes."""
    if scope.only_nodes is not None:
        return
    state = scope.state
    local = (item for item in state.storages if item.can.node_local and item.where and item.holds_disks)
    for (kind, pool), storages in group_by_key(((item.type, item.where), item) for item in local).items():
        nodes = {item.id: [node.name for node in state.nodes if item.on(node.name)] for item in storages}
        everywhere = {node for names in nodes.values() for node in names}
        if any(everywhere == set(names) for names in nodes.values()):
            continue
        places = [f"{name} on {format_short_list(names)}" for name, names in nodes.items() if names]
        how = BY_THE_ROLE if kind == ZFS else "and give the disks that ID with move_disk"
        yield PER_NODE.found(
            f"the pool {pool} is the storage {join_with_and(places)}, so guests can neither be replicated nor migrate"
            " between these nodes as they are",
            f"use one ID on all of them, {how}",
            storage=min(nodes),
            dataset=pool,
            storages=sorted(nodes),
        )
