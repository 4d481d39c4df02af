# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Notices each guest that runs on two nodes at once, however short that lasts.

The state is ``cluster.file["ran_twice"]``: a sentence for each time.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from pve_lab.pve.cluster import Cluster
    from pve_lab.pve.node import Running

LISTENERS: list[Callable[[str], None]] = []
"""Called with each such sentence of any lab in this process."""


def let_run(cluster: Cluster, process: Running) -> None:
    """Let a process execute its guest. Nothing else may set the status ``running``."""
    process.qmpstatus = "running"
    copies = ((node.name, node.running.get(process.vmid)) for node in cluster.nodes.values())
    nodes = [name for name, copy in copies if copy is not None and copy.qmpstatus == "running"]
    if len(nodes) < 2:
        return
    sentence = f"{process.vmid} ran on {' and '.join(nodes)} at once, at {cluster.stamp()}."
    cluster.file.setdefault("ran_twice", []).append(sentence)
    for listener in LISTENERS:
        listener(sentence)


def listed(cluster: Cluster) -> list[str]:
    """Return what has been noticed so far, oldest first."""
    return list(cluster.file.get("ran_twice", ()))
