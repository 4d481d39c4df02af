# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Whether the cause that holds a guest lies in the guest or in the cluster. Only the first is worth a shutdown.

What is not listed here lies in the cluster: its networks, storages, nodes, versions, replicas and free room.
"""

from __future__ import annotations

from collections.abc import Collection

from ...checks import (
    blocking,
    capacity,
    cpu,
    devices,
    disk_size,
    encryption,
    formats,
    ha,
    local_networks,
    media,
    node_dependencies,
    nodes,
    placement,
    storage,
    volumes,
)
from ...checks.replication import CANNOT
from .explain import ONLY_NODE, TargetRefusals
from .moves import MoveBuilder

_TIES = frozenset(
    kind.id
    for kind in (
        blocking.HAS_CLONES,
        blocking.LINKED_CLONE,
        blocking.SNAPSHOT_LIVE,
        blocking.SNAPSHOT_TYPE,
        devices.CLIPBOARD,
        devices.CONFIDENTIAL,
        devices.CONTAINER_DEVICE,
        devices.FORCED,
        devices.PASSTHROUGH,
        devices.VIRTIOFS,
        devices.VIRTIOFS_DATA,
        formats.SOURCE_TYPE,
        media.LOCAL_MEDIA,
        node_dependencies.SETTING,
        storage.LOCAL_DISK,
        storage.LOCAL_PATH,
        volumes.ALIASED,
        volumes.FOREIGN,
    )
)
"""The IDs of the findings that tie a guest to its node, whatever the state of the cluster."""
_DEMANDS = frozenset(
    kind.id
    for kind in (
        CANNOT,
        capacity.TOO_BIG,
        capacity.TOO_MANY,
        cpu.FLAGS,
        cpu.HOST,
        cpu.VENDOR,
        devices.INVALID,
        devices.MAPPING,
        devices.TAKEN,
        disk_size.SIZE,
        encryption.NO_STREAM,
        formats.FORMAT,
        ha.NODE_AFFINITY,
        ha.RULE,
        local_networks.UPLINK,
        placement.STRICT,
        storage.NOT_ON_TARGET,
        node_dependencies.AFFINITY,
        node_dependencies.HOOKSCRIPT,
        node_dependencies.SNIPPET,
    )
) | {"ha-partner", ONLY_NODE}
"""The IDs of the findings about what a guest or its rules ask of a target, and a healthy node may lack."""

_CLOSED = frozenset(kind.id for kind in (nodes.OFFLINE, nodes.MAINTENANCE, nodes.CORDONED, ha.NODE_STATE))


def is_caused_by_guest(reasons: Collection[str]) -> bool:
    """Return whether the reasons would keep the guest on its node even in a healthy cluster.

    :param reasons: the IDs of all findings that keep the guest from the other nodes; none if no node takes guests.
    """
    if not _TIES.isdisjoint(reasons):
        return True
    return bool(reasons) and _DEMANDS.issuperset(reasons)


def blame_closed_node(why: TargetRefusals, movers: MoveBuilder, to: Collection[str] | None) -> None:
    """Make a node the cause if it has what the guests ask for, and only takes no guests at present.

    :param to: the only nodes that guests may go to; None for all.
    """
    if not why.reasons or not _DEMANDS.issuperset(why.ids):
        return
    homes = {guest.node for guest in why.unit}
    for node in movers.state.nodes:
        if node.takes_guests or node.name in homes or (to is not None and node.name not in to):
            continue
        moves = (movers.move(guest, node, others_follow=True) for guest in why.unit)
        blocking = [found for move in moves for found in movers.judge(move).blocking]
        if blocking and _CLOSED.issuperset(found.id for found in blocking):
            why.blocked(node.name, blocking[:1])
            why.near = frozenset({node.name})
            return
