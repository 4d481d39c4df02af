# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The huge pages of 2 MiB that a node reserves at its boot. They count as used memory, whether a VM has them or not."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from pve_lab.pve.memory import pages_of

if TYPE_CHECKING:
    from pve_lab.pve.cluster import Cluster
    from pve_lab.pve.node import Node, Running

PAGE = 2 * 2**20
RESERVED = "/sys/kernel/mm/hugepages/hugepages-2048kB/nr_hugepages"
FREE = "/sys/kernel/mm/hugepages/hugepages-2048kB/free_hugepages"


def free_pages(cluster: Cluster, node: Node) -> int:
    """A VM takes all its pages at its start."""
    taken = sum(memory for _process, memory in _users(cluster, node))
    return max(0, int(node.files.get(RESERVED, 0)) - taken // PAGE)


def untouched_bytes(cluster: Cluster, node: Node) -> int:
    """What the reserve adds to the memory that the guests of the node hold."""
    if RESERVED not in node.files:
        return 0
    held = sum(pages_of(cluster, process, memory).held for process, memory in _users(cluster, node))
    return max(0, int(node.files[RESERVED]) * PAGE - held)


def _users(cluster: Cluster, node: Node) -> Iterator[tuple[Running, int]]:
    for process in node.running.values():
        entry = cluster.guest(process.vmid)
        if entry is not None and cluster.config(entry).current.get("hugepages") == "2":
            yield process, cluster.statd.maxmem(entry)
