# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the failure of a node does to the disks on Ceph, by the verdicts that an upgrade asks before a reboot."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from dataclasses import dataclass, replace

from ...model.cluster.ceph import WAIT, Ceph
from ...model.state import ClusterState
from ...model.storage.storages import Storage
from ...model.verdicts.storage_servers import storages_on_own_ceph

_MANAGER_POOLS = frozenset({".mgr", "device_health_metrics"})


@dataclass(frozen=True, slots=True)
class CephLoss:
    """Why the disks on a storage hang when a node fails, or may hang.

    :ivar certain: whether too few copies or daemons would be left. Otherwise Ceph is not healthy, or was not read.
    """

    why: str
    certain: bool = False


class CephLosses:
    """Judges the storages on the nodes' own Ceph, once for each node. An external Ceph is not affected by a node."""

    def __init__(self, state: ClusterState) -> None:
        self._state = state
        self._storages = storages_on_own_ceph(state)
        self._by_node: dict[str, dict[str, CephLoss]] = {}

    def of(self, node: str) -> dict[str, CephLoss]:
        """Return the storages that hang or may hang if this node fails, by ID."""
        if node not in self._by_node:
            losses = ((storage.id, self._judge(storage, node)) for storage in self._storages)
            self._by_node[node] = {name: loss for name, loss in losses if loss is not None}
        return self._by_node[node]

    def worst(self, node: str, storages: Iterable[str]) -> CephLoss | None:
        """Return the worst that the failure of a node does to one of these storages; None if it does nothing."""
        losses = self.of(node)
        found = (losses[name] for name in sorted(storages) if name in losses)
        return max(found, key=lambda loss: loss.certain, default=None)

    def _judge(self, storage: Storage, node: str) -> CephLoss | None:
        state, ceph = self._state, self._state.ceph
        if "ceph" not in state.parts:
            return CephLoss("the cluster snapshot does not say whether the nodes run Ceph (use subset: all)")
        if ceph is None:
            return None
        if ceph.health == "unknown":
            return CephLoss("Ceph could not be read")
        away = {node, *state.offline}
        if ceph.nodes.isdisjoint(away):
            return None
        kinds = ("osd", "mon", "mds") if storage.type == "cephfs" else ("osd", "mon")
        if why := _with_pools(ceph, {_pool_of(storage)}).obstacle(away, kinds):
            return CephLoss(why, certain=True)
        # The data of CephFS, and of an erasure-coded storage, is in a pool that the snapshot does not tie to a storage.
        unassigned = {pool.name for pool in ceph.pools} - set(map(_pool_of, self._storages)) - _MANAGER_POOLS
        why = _with_pools(ceph, unassigned).obstacle(away, ["osd"]) or _health_problem(ceph, away, state.offline)
        return CephLoss(why) if why else None


def _pool_of(storage: Storage) -> str:
    """Return the pool of an RBD storage, without its namespace; empty for CephFS."""
    return (storage.where or "").partition("/")[0] if storage.type == "rbd" else ""


def _with_pools(ceph: Ceph, names: Collection[str]) -> Ceph:
    return replace(ceph, pools=tuple(pool for pool in ceph.pools if pool.name in names))


def _health_problem(ceph: Ceph, nodes: Collection[str], offline: Collection[str]) -> str:
    """Return what in Ceph's health is against the loss of these nodes; empty if nothing is.

    Placement groups of a healthy Ceph peer for seconds whenever the balancer moves them. An upgrade waits for that.
    """
    is_degraded = any(check.code == "PG_DEGRADED" for check in ceph.checks)
    objections = ceph.health_objections(nodes, offline, ())
    return next((message for message, remedy in objections if remedy != WAIT or is_degraded), "")
