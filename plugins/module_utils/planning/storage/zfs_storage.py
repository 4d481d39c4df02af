# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a change of a ZFS storage would do to the cluster: Proxmox VE itself checks next to nothing."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from ...checks.effects import STORAGE_GOES
from ...checks.finding import Finding, Severity, block, finding
from ...checks.storage_loss import StorageLoss
from ...common.codec import serialize
from ...common.propstring import natural_sort_key
from ...model.cluster.unknown import Cause
from ...model.storage.storage_types import ZFS
from ...model.storage.storages import Storage, accepted_disk_content
from ...model.storage.zfs_storage import StorageChange


@dataclass(frozen=True, slots=True)
class StorageOnNode:
    """The state of a ZFS storage and its pool on one node.

    Sizes are in bytes.

    :ivar health: the health of the pool; None when the node does not have the pool.
    :ivar dataset: whether the dataset exists; None when that is unknown, with the reason in ``why``.
    :ivar reserved: percentage of the pool that data and reservations take.
    :ivar why: why the dataset or the pool is unknown.
    :ivar cause: what kept the datasets from being read.
    """

    node: str
    enabled: bool = False
    active: bool = False
    total: int = 0
    used: int = 0
    avail: int = 0
    health: str | None = None
    dataset: bool | None = None
    pool_size: int = 0
    pool_alloc: int = 0
    reserved: int | None = None
    why: str = ""
    cause: Cause = Cause.OTHER

    @property
    def capacity(self) -> int | None:
        """Percentage of the pool in use."""
        return round(100 * self.pool_alloc / self.pool_size) if self.pool_size else None

    def as_dict(self) -> dict[str, Any]:
        row: dict[str, Any] = serialize(self)
        del row["cause"]
        return row | {"capacity": self.capacity}


def nodes_of(values: Mapping[str, str] | None, everything: Iterable[str]) -> frozenset[str]:
    """Return the nodes on which a definition is enabled."""
    if values is None or values.get("disable") == "1":
        return frozenset()
    named = values.get("nodes")
    return frozenset(named.split(",")) if named else frozenset(everything)


def lost_content_by_node(change: StorageChange, everything: Sequence[str]) -> dict[str, frozenset[str]]:
    """Return the content types that nodes lose by the change, by node.

    Containers are below the mount point, and cannot be found there when it changes.
    """
    moved = change.after is not None and _mountpoint(change.before) != _mountpoint(change.after)
    found = {}
    for node in everything:
        before = _disk_content(change.before) if node in nodes_of(change.before, everything) else frozenset()
        after = _disk_content(change.after) if node in nodes_of(change.after, everything) else frozenset()
        lost = before - after
        if moved:
            lost |= before & {"rootdir"}
        if lost:
            found[node] = lost
    return found


def _mountpoint(values: Mapping[str, str] | None) -> str:
    """Return the mount point of a storage definition; by default that of its dataset."""
    values = values or {}
    return values.get("mountpoint") or f"/{values.get('pool', '')}"


def _disk_content(values: Mapping[str, str] | None) -> frozenset[str]:
    return accepted_disk_content((values or {}).get("content", "").split(","))


def judge_storage_change(
    change: StorageChange, nodes: Sequence[StorageOnNode], loss: StorageLoss, others: Iterable[Storage]
) -> list[Finding]:
    """Return the findings about a change of a ZFS storage, for nodes that lose or gain it.

    :param nodes: the state of the storage on every node.
    """
    names = [node.node for node in nodes]
    findings = STORAGE_GOES.judge(loss)
    gained = nodes_of(change.after, names) - nodes_of(change.before, names)
    for item in nodes:
        # Without the dataset, the storage would be inactive there, and guests could not go there.
        if item.node in gained:
            findings += check_node(item, (change.after or {}).get("pool", ""), "dataset-missing", Severity.WARN)
    findings = [replace(item, storage=change.id) for item in findings]
    return [*findings, *_check_duplicate_id(change, others, gained)] if change.creates else findings


def check_node(item: StorageOnNode, dataset: str, no_pool: str, unhealthy: Severity) -> Iterator[Finding]:
    """Check that a node has the dataset, on a healthy pool.

    :param no_pool: id of the finding for a missing pool.
    :param unhealthy: how severe a degraded pool is.
    """
    node = item.node
    pool = dataset.partition("/")[0]
    pool_there = item.health is not None
    if item.dataset is None:
        yield block(
            "dataset-unproven",
            f"it is unknown whether {node} has the dataset {dataset} ({item.why})",
            f"{item.cause.remedy(node)}, or leave {node} out of nodes",
            node=node,
            pool=dataset,
        )
    elif not item.dataset:
        has, remedy = f"has no pool {pool}", "create or import the pool there"
        if item.why:
            has = f"does not have the dataset {dataset} (whether it has the pool is unknown: {item.why})"
            remedy = "create it there"
        elif pool_there:
            has = f"has the pool {pool}, but not the dataset {dataset}"
            remedy = (
                f"create it there (zfs create -p {dataset}, or zfs_storage_create_datasets of the role zfs_storage)"
            )
        yield block(
            "dataset-missing" if pool_there or item.why else no_pool,
            f"{node} {has}",
            f"{remedy}, or leave {node} out of nodes",
            node=node,
            pool=dataset,
            pool_there=None if item.why else pool_there,
        )
    if item.health not in (None, "ONLINE"):
        yield finding(
            unhealthy,
            "pool-unhealthy",
            f"the pool {pool} of {node} is {item.health}",
            "see zpool status there",
            node=node,
            health=item.health,
        )


def _check_duplicate_id(change: StorageChange, others: Iterable[Storage], here: Iterable[str]) -> Iterator[Finding]:
    """Report an existing storage that has the same dataset as the new one on the same nodes."""
    pool = (change.after or {}).get("pool")
    for other in sorted(others, key=lambda item: item.id):
        same_place = other.type == ZFS and other.where == pool and other.id != change.id
        shared = sorted((node for node in here if other.on(node)), key=natural_sort_key)
        if same_place and shared:
            yield block(
                "storage-twice",
                f"{pool} is already known as {other.id} on {', '.join(shared)}: two IDs for one dataset break"
                " replication and hide what is in use",
                f"use {other.id}, or give the new storage a dataset of its own; to replace {other.id}, list every ZFS"
                " storage that stays in the standard of the role zfs_storage, and set zfs_storage_move_disks: true",
                storage=other.id,
                pool=pool,
                nodes=shared,
            )
