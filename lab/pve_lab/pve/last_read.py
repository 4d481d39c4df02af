# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A node that has left the cluster answers from /etc/pve as it saw it last (docs/proxmox-ve.md §10).

The state is ``cluster.file["last_read"]``: by node, the texts of the files.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING

from pve_lab.ha.state import read_status_files
from pve_lab.pve.pmxcfs import Pmxcfs

if TYPE_CHECKING:
    from pve_lab.pve.cluster import Cluster
    from pve_lab.pve.node import Node


def watch(cluster: Cluster) -> None:
    """Keep the files for each node that leaves. One that is outside and has none gets the present ones."""
    for node in cluster.nodes.values():
        _note(cluster, node)
    cluster.on_membership.append(lambda node: _note(cluster, node))


def _note(cluster: Cluster, node: Node) -> None:
    if node.member:
        cluster.file.get("last_read", {}).pop(node.name, None)
    elif node.powered:
        files = dict(cluster.fs.items()) | cluster.ha.status_files()
        cluster.file.setdefault("last_read", {}).setdefault(node.name, files)


@contextmanager
def seen_from(cluster: Cluster, node: Node) -> Iterator[None]:
    """Let the cluster's files and HA's status be those that a node reads. Only for reading, while no time passes."""
    files = cluster.file.get("last_read", {}).get(node.name)
    if files is None or cluster.quorate(node):
        yield
        return
    old = Pmxcfs()
    for path, text in files.items():
        old.write(path, text)
    present = cluster.fs, cluster.ha.status, cluster.ha.lrm_status
    cluster.fs = old
    cluster.ha.status, cluster.ha.lrm_status = read_status_files(old, cluster.nodes)
    try:
        yield
    finally:
        cluster.fs, cluster.ha.status, cluster.ha.lrm_status = present
