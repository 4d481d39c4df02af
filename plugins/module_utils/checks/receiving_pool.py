# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The pool that receives data, by a move, a disk move or a new replica: is it healthy, and does it keep its headroom?

Whether the data fits at all is decided by ``SpaceNeed.shortage``.
"""

from __future__ import annotations

from collections.abc import Iterator

from ..common.quantity import format_size
from ..model.cluster.thresholds import Thresholds
from ..model.storage.storages import Storage, StorageStatus
from ..model.zfs.zfs_space import ASSUMED, RESERVED, SpaceNeed
from .finding import Finding, Kind, Severity
from .thin_pools import judge_metadata

HEADROOM = Kind(
    "space-headroom",
    Severity.WARN,
    "free space on the target, or choose another one",
    plan_remedy="free space on the target",
)
UNHEALTHY = Kind(
    "target-pool-health",
    Severity.WARN,
    "repair the pool first (zpool status), or choose another target",
    plan_remedy="repair the pool first (zpool status)",
)
DEFAULT_HEADROOM = Thresholds().storage_headroom
_FULL_BYTES = 32 * 2**30
"""A pool with less free space than this and than one per cent is as good as full."""


def thin_pool_of(storage: Storage | None) -> str | None:
    """Return the pool of a storage of LVM-thin, such as ``pve/data``; None for other storages."""
    return storage.where if storage is not None and storage.can.filled_by_mirror else None


def is_unhealthy(health: str | None) -> bool:
    """Return whether a pool is known to be in trouble. Unknown health is no objection."""
    return health not in (None, "ONLINE")


def usable_bytes(total: int, avail: int, headroom: float) -> int:
    """Return what a storage can take before less than ``headroom`` per cent are free. It can be negative."""
    return int(avail - total * headroom / 100)


def judge_pool(
    pool: StorageStatus,
    thin_pool: str | None,
    need: SpaceNeed,
    what: str,
    headroom: float = DEFAULT_HEADROOM,
    *,
    is_thin: bool = True,
) -> Iterator[Finding]:
    """Report a pool that receives data and is unhealthy, lacks metadata, or would be left with too little free space.

    :param pool: an active storage of any type, on the node where data arrives.
    :param thin_pool: the name of its pool of LVM-thin, if it has one.
    :param need: the space for all that the same work brings to the pool. If that may not fit, the caller reports the
        shortage instead of the headroom.
    :param what: words for the work that brings the data, such as ``the move of 100 web``.
    :param is_thin: whether the volumes that are there need free space to write.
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
    if thin_pool is not None and pool.metadata is not None:
        used = pool.total - pool.avail
        # The metadata of a pool that is nearly empty is mostly overhead, and does not grow with its data.
        growth = 1 + need.least / used if 10 * used > pool.total else 1.0
        yield from judge_metadata(pool.storage, pool.node, thin_pool, pool.metadata, growth)
    if is_thin and _is_filled(pool, need):
        left = format_size(max(0, pool.avail - need.least_lasting))
        reasons = [RESERVED] if need.beyond_full else []
        if ASSUMED in need.reasons:
            reasons.append(ASSUMED)
        why = f" ({'; '.join(reasons)})" if reasons else ""
        yield HEADROOM.found(
            f"{where} would be full after {what}, with {left} of {format_size(pool.total)} free{why}, and that"
            " stops the guests and replicas there",
            f"free space there, or take the risk with accept={HEADROOM.id}",
            severity=Severity.BLOCK,
            node=pool.node,
            storage=pool.storage,
            needed=need.least_lasting,
            free=pool.avail,
            total=pool.total,
            headroom=headroom,
        )
    elif pool.total and not need.shortage(pool.avail) and need.lasting > usable_bytes(pool.total, pool.avail, headroom):
        percent = 100 * max(0, pool.avail - need.lasting) // pool.total
        yield HEADROOM.found(
            f"{where} would only have {percent} per cent free after {what}, less than {headroom:g}",
            node=pool.node,
            storage=pool.storage,
            needed=need.lasting,
            free=pool.avail,
            total=pool.total,
            headroom=headroom,
        )


def full_margin(pool: StorageStatus) -> int:
    """Return the free bytes below which a pool is as good as full."""
    return min(_FULL_BYTES, pool.total // 100)


def _is_filled(pool: StorageStatus, need: SpaceNeed) -> bool:
    """Return whether the data is known to fill a pool that holds other data."""
    margin = full_margin(pool)
    holds_data = pool.total - pool.avail > margin
    return need.least_lasting > 0 and holds_data and pool.avail - need.least_lasting < margin
