# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Pools of LVM-thin whose metadata or data runs full, which halts their VMs (docs/proxmox-ve.md §14)."""

from __future__ import annotations

import shlex
from collections.abc import Iterator
from dataclasses import replace

from ..model.storage.storages import ThinMetadata
from .finding import Finding, Kind, Severity
from .scope import Scope

METADATA = Kind("thin-metadata", Severity.BLOCK)
FULL = Kind("thin-pool-full", Severity.WARN)
NEARLY_FULL_METADATA = 90
"""Per cent of the metadata from which a pool is reported."""


def judge_metadata(storage: str, node: str, pool: str, metadata: ThinMetadata, growth: float) -> Iterator[Finding]:
    """Report a thin pool that receives data, and whose metadata is full or may become so. The remedy doubles it.

    :param growth: the factor by which the data of the pool grows; 1 if that says nothing about its metadata.
    """
    if metadata.refuses_volumes:
        outlook = "so LVM refuses new volumes there"
    elif metadata.per_cent * growth >= NEARLY_FULL_METADATA:
        outlook = "and more data may fill it, which stops the guests there"
    else:
        return
    size_mib = max(4, metadata.size // 2**20)
    yield METADATA.found(
        f"the metadata of storage {storage} on {node} is {metadata.per_cent} per cent full, {outlook}",
        f"enlarge the metadata on {node}: lvextend --poolmetadatasize +{size_mib}M {shlex.quote(pool)}",
        severity=None if metadata.refuses_volumes else Severity.WARN,
        node=node,
        storage=storage,
        metadata_used=metadata.used,
        metadata_size=metadata.size,
    )


def refusing_unproven_copy(shortage: Finding) -> Finding:
    """Return a warning that a copy may not fit as a finding that blocks, unless it is accepted."""
    blocking = replace(
        shortage,
        severity=Severity.BLOCK,
        message=f"{shortage.message}, and a full pool halts its other VMs",
        remedy="free space on the target, or choose another one",
        plan_remedy="free space on the target",
    )
    return blocking.unsure("the disks may hold less data")


def check_thin_pools(scope: Scope) -> Iterator[Finding]:
    """Report thin pools that are nearly full. Work on certain guests only judges the pools that receive them."""
    if scope.only_guests is not None:
        return
    nodes = {node.name for node in scope.nodes()}
    for status in scope.state.storage_status:
        storage = scope.state.storage(status.storage)
        if storage is None or not storage.can.filled_by_mirror or not status.total or status.node not in nodes:
            continue
        where = f"storage {storage.id} on {status.node}"
        metadata = status.metadata
        if metadata is not None:
            text = (
                f"the metadata of {where} is {metadata.per_cent} per cent full, and its guests stop when it is used up"
            )
            for found in judge_metadata(storage.id, status.node, storage.where or "", metadata, growth=1.0):
                yield replace(found, id=FULL.id, severity=FULL.severity, message=text)
        if 100 * status.avail < status.total * scope.thresholds.storage_headroom:
            yield FULL.found(
                f"{where} is {100 * status.used // status.total} per cent full, and its guests stop when it is used up",
                "trim inside its guests, move disks away, or enlarge the pool",
                node=status.node,
                storage=storage.id,
                free=status.avail,
                total=status.total,
            )
