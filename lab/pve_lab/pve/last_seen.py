# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What remains of a node that is gone: its last statistics on the others, and its guests' last writes on its disks."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from pve_lab.pve.cluster import Cluster
    from pve_lab.pve.node import Node
    from pve_lab.pve.storage import Volume

BLOCK = 4096
"""Bytes that even an idle guest writes."""


def note(cluster: Cluster, node: Node) -> None:
    """Call this when a node's power or link has changed, before its processes are forgotten."""
    seen = cluster.file.setdefault("last_seen", {})
    if node.up:
        seen.pop(node.name, None)
        return
    seen.setdefault(node.name, {"at": cluster.engine.now, "running": sorted(node.running)})
    for where, _key, place in cluster.storages.backings():
        for volume in place.volumes.values() if where == node.name and place.kind == "zfspool" else ():
            volume.dirty = written(cluster, node, volume)


def written(cluster: Cluster, node: Node, volume: Volume) -> int:
    """Bytes since the last snapshot."""
    if volume.vmid not in node.running or not volume.snapshots:
        return volume.dirty
    return max(volume.dirty, between(volume, volume.snapshots[-1].created, cluster.engine.now))


def between(volume: Volume, start: float, end: float) -> int:
    return max(BLOCK, min(volume.used, int(volume.write_rate * (end - start))))
