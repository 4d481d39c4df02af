# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Clusters and tasks for the tests of our HA rules."""

import pytest

from tests.helpers import drift_case
from tests.helpers.by_token import task
from tests.helpers.client import Lab

RULES = "/cluster/ha/rules"
VM = {"node": "pve1", "memory": "1G", "disk": "tank:1G", "ha": True}
THREE = ["pve1", "pve2", "pve3"]
WAYS = pytest.mark.parametrize("way", ["guest_layout", "replication_policy", "apply"])
LAN = {"zones": {"inside": {"type": "vlan", "bridge": "vmbr0", "nodes": ["pve1", "pve3"]}}}
LAN["vnets"] = {"lan": {"zone": "inside", "tag": 20}}


def cluster(guests, rules=None, **more):
    storages = {"tank": {"type": "zfspool", "pool": "tank", "sparse": True, "size": "500G"}}
    ha = {"settled": True, "rules": rules or {}}
    lab = Lab.from_dict({"nodes": [*THREE, "pve4"], "storages": storages, "guests": guests, "ha": ha} | more)
    lab.advance(90)
    return lab


def ours(*vmids, nodes=("pve1", "pve2")):
    return {"type": "node-affinity", "resources": [f"vm:{vmid}" for vmid in vmids], "nodes": [*nodes], "strict": True}


def ask(lab, way, nodes, vmid=100, nights=2, **options):
    """Ask for these nodes with a guest's data on so many nights, and return the last result."""
    for _night in range(nights):
        if way == "guest_layout":
            result = task(lab, way, guest=str(vmid), node=nodes[0], replicas=nodes, **options)
        elif way == "apply":
            wanted = {"replication_rules": [{"guests": [vmid], "replicas": nodes}], "replication_ha": "create"}
            result = drift_case.run(lab, way, wanted=wanted, allow=drift_case.EVERYTHING, **options)
        else:
            result = task(lab, way, rules=[{"guests": {"vmids": [vmid]}, "replicas": nodes}], ha="create", **options)
        lab.advance(180)
    return result


def rule_of(lab, vmid=100):
    (rule,) = [rule for rule in lab.get(RULES) if "nodes" in rule and f"vm:{vmid}" in rule["resources"].split(",")]
    return rule


def nodes_of(lab, vmid=100):
    return sorted(rule_of(lab, vmid)["nodes"].split(","))
