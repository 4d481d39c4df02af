# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A replicated VM with a cloud-init drive that HA has recovered on pve2. Its old node is back."""

from tests.helpers.client import Lab

VOLUME = "tank:vm-100-cloudinit"


def after_failover():
    vm = {"node": "pve1", "memory": "1G", "disk": "tank:1G", "cloudinit": "tank", "ha": True, "replicate": ["pve2"]}
    storages = {"tank": {"type": "zfspool", "pool": "tank", "content": "images", "sparse": True}}
    nodes = {"nodes": ["pve1", "pve2", "pve3"], "node_defaults": {"release": 9.3, "version": "9.3.1"}}
    rule = {"type": "node-affinity", "resources": ["vm:100"], "nodes": ["pve1", "pve2"], "strict": True}
    lab = Lab.from_dict(nodes | {"storages": storages, "guests": {100: vm}, "ha": {"rules": {"replicas": rule}}})
    lab.advance(240)
    lab.cluster.power_off(lab.cluster.nodes["pve1"])
    lab.advance(600)
    lab.cluster.power_on(lab.cluster.nodes["pve1"])
    lab.advance(2000)
    assert lab.cluster.guest(100).node == "pve2" and has_old_volume(lab)
    return lab


def has_old_volume(lab):
    return lab.cluster.storages.find(VOLUME, "pve1") is not None


def in_failback_loop(seconds=900, partner=False):
    """Return the same cluster some time after that return, with a rule by which HA keeps sending the VM home."""
    vm = {"node": "pve1", "memory": "1G", "disk": "tank:1G", "cloudinit": "tank", "ha": True, "replicate": ["pve2"]}
    guests = {100: vm, 101: vm} if partner else {100: vm}
    resources = [f"vm:{vmid}" for vmid in guests]
    rules = {"home": {"type": "node-affinity", "resources": resources, "nodes": ["pve1:2", "pve2:1"], "strict": True}}
    if partner:
        # HA ignores priorities for partners.
        rules["home"] |= {"nodes": ["pve1"], "strict": False}
        rules["pair"] = {"type": "resource-affinity", "resources": resources, "affinity": "positive"}
    storages = {"tank": {"type": "zfspool", "pool": "tank", "content": "images", "sparse": True}}
    ha = {"settled": True, "rules": rules}
    lab = Lab.from_dict({"nodes": ["pve1", "pve2", "pve3"], "storages": storages, "guests": guests, "ha": ha})
    lab.advance(240)
    lab.cluster.power_off(lab.cluster.nodes["pve1"])
    lab.advance(600)
    lab.cluster.power_on(lab.cluster.nodes["pve1"])
    lab.advance(seconds)
    assert lab.cluster.guest(100).node == "pve2" and has_old_volume(lab)
    return lab
