# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Corosync's votequorum. The state is ``cluster.file["votes"]``, which a cluster without anything special lacks.

``nodes``: votes other than 1. ``qdevice``: its ``algorithm``, whether it is ``connected``, and the nodes on which its
daemon is ``stopped``. ``expected``: what ``pvecm expected`` has set, by node.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from pve_lab.pve.cluster import Cluster
    from pve_lab.pve.node import Node


def _setting(cluster: Cluster, name: str) -> dict[str, Any]:
    return cluster.file.get("votes", {}).get(name) or {}


def of(cluster: Cluster, node: Node) -> int:
    return int(_setting(cluster, "nodes").get(node.name, 1))


def qdevice(cluster: Cluster) -> dict[str, Any]:
    return _setting(cluster, "qdevice")


def of_qdevice(cluster: Cluster) -> int:
    device = qdevice(cluster)
    return 0 if not device else len(cluster.nodes) - 1 if device["algorithm"] == "lms" else 1


def qdevice_votes_for(cluster: Cluster, node: Node) -> bool:
    device = qdevice(cluster)
    if not device or not device["connected"] or node.name in device["stopped"] or not (node.up and node.member):
        return False
    return device["algorithm"] == "lms" or len(cluster.partition(node)) * 2 >= len(cluster.nodes)


def total(cluster: Cluster, node: Node) -> int:
    """The votes that ``node`` counts."""
    members = sum(of(cluster, member) for member in cluster.partition(node))
    return members + of_qdevice(cluster) * qdevice_votes_for(cluster, node)


def expected(cluster: Cluster, node: Node) -> int:
    lowered = _setting(cluster, "expected").get(node.name)
    if lowered:
        # The votes of a QDevice stay expected, whether it gives them or not.
        return int(max(lowered, sum(of(cluster, member) for member in cluster.partition(node)) + of_qdevice(cluster)))
    return sum(of(cluster, member) for member in cluster.nodes.values()) + of_qdevice(cluster)


def quorate(cluster: Cluster, node: Node) -> bool:
    if "votes" not in cluster.file:
        return len(cluster.partition(node)) * 2 > len(cluster.nodes)
    return total(cluster, node) * 2 > expected(cluster, node)


def joined(cluster: Cluster) -> None:
    """A node that joins brings the configured number of expected votes with it."""
    _setting(cluster, "expected").clear()
