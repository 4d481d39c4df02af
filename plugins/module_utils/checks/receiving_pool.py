# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The pool that receives data, by a move, a disk move or a new replica: is it healthy, and does it keep its headroom?

Whether the data fits at all is decided by ``SpaceNeed.shortage``.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace

from ..model.cluster.resources import Guest
from ..model.cluster.thresholds import Thresholds
from ..model.moves.disk_move import StoragePlace
from ..model.state import ClusterState
from ..model.storage.storages import ThinMetadata
from ..model.zfs.zfs_space import SpaceNeed
from .finding import Finding, Kind, Severity
from .thin_pools import judge_metadata

HEADROOM = Kind("space-headroom", Severity.WARN, "free space on the target, or choose another one")
UNHEALTHY = Kind("target-pool-health", Severity.WARN, "repair the pool first (zpool status), or choose another target")
DEFAULT_HEADROOM = Thresholds().storage_headroom


@dataclass(frozen=True, slots=True, kw_only=True)
class ReceivingPool:
    """An active storage of any type, on the node where data arrives.

    :ivar total: the size of the storage in bytes; 0 if unknown.
    :ivar avail: bytes that are free now.
    :ivar health: the health of the storage's ZFS pool; None if that is unknown, or it has no such pool.
    :ivar thin_pool, metadata: the name and the metadata of its pool of LVM-thin, if they are known.
    """

    storage: str
    node: str
    total: int
    avail: int
    health: str | None
    thin_pool: str | None = None
    metadata: ThinMetadata | None = None

    @classmethod
    def of_state(cls, state: ClusterState, storage: str, node: str) -> ReceivingPool | None:
        """Return a node's storage from a snapshot; None if it is not known to be active there."""
        status = state.storage_on(storage, node)
        if status is None or not status.active:
            return None
        defined = state.storage(storage)
        return cls(
            storage=storage,
            node=node,
            total=status.total,
            avail=status.avail,
            health=status.health,
            thin_pool=defined.where if defined is not None and defined.can.filled_by_mirror else None,
            metadata=status.metadata,
        )

    @classmethod
    def of_place(cls, place: StoragePlace, node: str) -> ReceivingPool:
        """Return the receiving pool for the target storage of a disk move."""
        return cls(
            storage=place.id,
            node=node,
            total=place.total,
            avail=place.avail,
            health=place.health,
            thin_pool=place.thin_pool,
            metadata=place.metadata,
        )

    def growth(self, need: SpaceNeed) -> float:
        """Return the factor by which the data grows; 1 for a pool so empty that its metadata is mostly overhead."""
        used = self.total - self.avail
        return 1 + need.least / used if 10 * used > self.total else 1.0


def is_unhealthy(health: str | None) -> bool:
    """Return whether a pool is known to be in trouble. Unknown health is no objection."""
    return health not in (None, "ONLINE")


def usable_bytes(total: int, avail: int, headroom: float) -> int:
    """Return what a storage can take before less than ``headroom`` per cent are free. It can be negative."""
    return int(avail - total * headroom / 100)


def judge_pool(
    pool: ReceivingPool, need: SpaceNeed, what: str, headroom: float = DEFAULT_HEADROOM
) -> Iterator[Finding]:
    """Report a pool that receives data and is unhealthy, lacks metadata, or would be left with too little free space.

    :param need: the space for all that the same work brings to the pool. If that may not fit, the caller reports the
        shortage instead of the headroom.
    :param what: words for the work that brings the data, such as ``the move of 100 web``.
    """
    where = f"storage {pool.storage} on {pool.node}"
    if is_unhealthy(pool.health):
        # The finding names no guest, so that work on many guests prints it once.
        yield UNHEALTHY.found(
            f"the ZFS pool of {where} is {pool.health}, and would receive data",
            node=pool.node,
            storage=pool.storage,
            health=pool.health,
        )
    if pool.thin_pool is not None and pool.metadata is not None:
        yield from judge_metadata(pool.storage, pool.node, pool.thin_pool, pool.metadata, pool.growth(need))
    if not pool.total or need.shortage(pool.avail):
        return
    if need.lasting > usable_bytes(pool.total, pool.avail, headroom):
        left = 100 * max(0, pool.avail - need.lasting) // pool.total
        yield HEADROOM.found(
            f"{where} would only have {left} per cent free after {what}, less than {headroom:g}",
            node=pool.node,
            storage=pool.storage,
            needed=need.lasting,
            free=pool.avail,
            total=pool.total,
            headroom=headroom,
        )


def check_pool_for_new_replica(
    state: ClusterState, guest: Guest, target: str, storage: str, need: SpaceNeed
) -> list[Finding]:
    """Return the warnings about a storage that gets the first copy of a guest.

    :param need: the space that this copy and the other new replicas on the same pool need.
    """
    pool = ReceivingPool.of_state(state, storage, target)
    if pool is None:
        return []
    return [replace(found, guest=guest.vmid) for found in judge_pool(pool, need, f"the first copy of {guest.label}")]
