# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""For how long HA could not recover a running VM during its layout, beside its copies and the plan's figure.

A second is without a failover if HA's rule allows no other node, or one that lacks a disk of the VM. The copies are the
seconds in which replication sends data while no other node has all disks. No order of steps avoids them.
"""

from __future__ import annotations

from collections import Counter
from typing import Any

from pve_lab.guests.drives import drives
from tests.helpers.by_token import succeeds
from tests.helpers.client import Lab
from tests.helpers.wire import scratch

OTHERS = ("pve2", "pve3")
POOL = {"type": "zfspool", "sparse": True, "size": "2T"}
STORAGES = {
    "ceph": {"type": "rbd", "pool": "vms", "content": "images", "size": "8T"},
    "tank": POOL | {"pool": "tank"},
    "fast": POOL | {"pool": "fast"},
}
LAYOUTS = {
    # The storage and the number of the disks before, and the wish.
    "ceph_to_zfs_one_disk": ("ceph", 1, {"storage": "tank", "replicas": ["pve2"]}),
    "ceph_to_zfs_two_disks": ("ceph", 2, {"storage": "tank", "replicas": ["pve2"]}),
    "other_pool_two_disks": ("tank", 2, {"storage": "fast", "replicas": ["pve2"]}),
    "other_replica_two_disks": ("tank", 2, {"replicas": ["pve3"]}),
}


def measure(tiny: bool = False) -> dict[str, float]:
    figures: dict[str, float] = {}
    for name, (storage, disks, wish) in LAYOUTS.items():
        lab = _lab(storage, disks, "1G" if tiny else "100G")
        with scratch():
            plan = succeeds(lab, "guest_layout", guest="100", check=True, **wish)
            seconds = _watch(lab)
            succeeds(lab, "guest_layout", guest="100", **wish)
        assert _has_failover(lab)
        figures[f"failover_{name}_task_s"] = seconds["task"]
        figures[f"failover_{name}_without_s"] = seconds["without"]
        figures[f"failover_{name}_copies_s"] = seconds["copies"]
        figures[f"failover_{name}_plan_s"] = round(sum(step["no_failover_s"] for step in plan["steps"]))
    return figures


def _lab(storage: str, disks: int, size: str) -> Lab:
    """Return three nodes that are linked with 10 Gbit/s. On ZFS, the VM has a replica on pve2, and our rule."""
    disk = {"storage": storage, "size": size, "used": size}
    guest = {"node": "pve1", "memory": "1G", "ha": True, "disks": {f"scsi{number}": disk for number in range(disks)}}
    ha: dict[str, Any] = {"settled": True}
    if storage == "tank":
        guest["replicate"] = ["pve2"]
        rule = {"type": "node-affinity", "resources": ["vm:100"], "nodes": ["pve1", "pve2"], "strict": True}
        ha["rules"] = {"replicas-pve1-pve2": rule}
    nodes = {"nodes": ["pve1", *OTHERS], "node_defaults": {"link_speed": "10Gbit"}}
    lab = Lab.from_dict(nodes | {"storages": STORAGES, "guests": {100: guest}, "ha": ha})
    lab.advance(90)
    return lab


def _watch(lab: Lab) -> Counter[str]:
    """Return a counter of seconds, which the lab fills from now on."""
    seconds = Counter[str]()

    def count() -> Any:
        while True:
            is_sending = any(pipe.transfers for pipe in lab.cluster.nodes["pve1"].pipes.values())
            seconds["task"] += 1
            seconds["without"] += not _has_failover(lab)
            seconds["copies"] += is_sending and not _complete_nodes(lab)
            yield lab.engine.env.timeout(1)

    lab.engine.spawn(count())
    return seconds


def _has_failover(lab: Lab) -> bool:
    choices = set(OTHERS)
    for rule in lab.get("/cluster/ha/rules"):
        choices &= {node.partition(":")[0] for node in rule["nodes"].split(",")}
    return bool(choices) and choices <= _complete_nodes(lab)


def _complete_nodes(lab: Lab) -> set[str]:
    """Return the other nodes that have all disks of the VM."""
    config = lab.cluster.config(lab.cluster.guest(100)).current
    volumes = [drive.volid for drive in drives(config, "qemu")]
    return {node for node in OTHERS if all(lab.cluster.storages.find(volid, node) for volid in volumes)}
