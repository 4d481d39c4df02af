# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""HA rules for cluster files, and what tests ask of HA afterwards."""

from pve_lab.ha.config import groups
from pve_lab.ha.groups import with_failback


def prefers(sids, nodes="pve1", **more):
    return {"type": "node-affinity", "resources": sids, "nodes": nodes, **more}


def together(sids):
    return {"type": "resource-affinity", "resources": sids, "affinity": "positive"}


PARTNERS = {"home": prefers("vm:100"), "pair": together("vm:100,vm:101")}
"""101 inherits the preference of 100."""


def without_failback(lab):
    resources = with_failback(lab.cluster.ha.resources(), groups(lab.cluster))
    return sorted(resource.vmid for resource in resources.values() if not resource.failback)


def places(lab):
    """Return the node of each guest that runs."""
    return {vmid: node.name for node in lab.cluster.nodes.values() for vmid in node.running}


def tasks(lab, *types):
    return [task for node in lab.cluster.nodes for task in lab.cluster.tasks.of_node(node) if task.type in types]
