# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Starting what runs on a cluster once its state has been read."""

from __future__ import annotations

from collections.abc import Mapping

from pve_lab.pve import last_read, last_seen
from pve_lab.pve.cluster import Cluster


def start_daemons(cluster: Cluster, states: Mapping[str, str] | None = None) -> None:
    """Bring a cluster to life.

    :param states: ``offline`` or ``cut-off`` by node; all others run and are members.
    """
    # Guests know the keys of the cluster file, and reading that file ends here.
    from pve_lab.guests.onboot import watch_boots
    from pve_lab.guests.replication.scheduler import Replication
    from pve_lab.ha.stack import HaStack
    from pve_lab.pve.routine import start_routine

    for name, state in (states or {}).items():
        if state == "online":
            continue
        node = cluster.nodes[name]
        node.member = node.linked = False
        if state == "offline":
            node.powered = False
        last_seen.note(cluster, node)
        if not node.powered:
            node.running.clear()
    cluster.cache_quorum()
    cluster.on_change.append(lambda node: last_seen.note(cluster, node))
    cluster.ha = HaStack(cluster)
    cluster.statd.start()
    cluster.ha.start()
    last_read.watch(cluster)
    cluster.replication = Replication(cluster)
    cluster.replication.start()
    watch_boots(cluster)
    start_routine(cluster)
