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
