# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Random clusters that are 50 to 85 % full, with unequal nodes and with guests that are slow, busy or held twice."""

from __future__ import annotations

import random
from dataclasses import dataclass
from typing import Any

from tests.integration.chaos.ordinary import DISC, DONGLE, PROCESSORS


@dataclass(frozen=True)
class Kind:
    """Sizes are in GiB. ``own`` is what a node needs for itself, and the others are shares of the guests."""

    nodes: tuple[int, ...]
    node_sizes: tuple[int, ...]
    guest_sizes: tuple[int, ...]
    own: int
    link: str
    shared: dict[str, Any]
    on_shared: float
    containers: float
    windows: float
    ha: float


_NAS = {"type": "nfs", "server": "192.168.10.5", "export": "/pve", "content": "images,rootdir", "size": "20T"}
_CEPH = {"type": "rbd", "pool": "vms", "content": "images,rootdir", "size": "40T"}
KINDS = {
    "homelab": Kind((3,), (16, 32, 32), (2, 4, 4, 8), 2, "1Gbit", _NAS, 0.3, 0.35, 0.1, 0.2),
    "office": Kind((3, 4), (64, 64, 96), (4, 8, 16, 24), 4, "10Gbit", _NAS, 0.6, 0.15, 0.4, 0.5),
    "company": Kind((4, 5), (256, 384, 512), (16, 32, 64, 96), 28, "25Gbit", _CEPH, 0.95, 0.05, 0.4, 0.7),
    "two_nodes": Kind((2,), (16, 32, 32), (2, 4, 4, 8), 2, "1Gbit", _NAS, 0.5, 0.35, 0.1, 0.4),
}


def draw(kind_name: str, seed: int) -> dict[str, Any]:
    """Return the description of a cluster with updates to install."""
    kind, dice = KINDS[kind_name], random.Random(f"{kind_name} {seed}")
    names = [f"pve{number}" for number in range(1, dice.choice(kind.nodes) + 1)]
    usual, later = dice.choice(PROCESSORS)
    share = dice.uniform(0.5, 0.85)
    nodes, guests = {}, {}
    for name in names:
        size = dice.choice(kind.node_sizes)
        nodes[name] = {"cpu": later if name == names[-1] else usual, "usb": [DONGLE], "memory": f"{size}G"}
        left_mib = (size * share - kind.own) * 1024
        for _attempt in range(12):
            guest = _draw_guest(dice, kind, name)
            if used_mib(guest) <= left_mib:
                left_mib -= used_mib(guest)
                guests[100 + len(guests)] = guest
    thin = {"type": "lvmthin", "vgname": "pve", "thinpool": "data", "content": "images,rootdir", "size": "3600G"}
    cluster = {
        "name": kind_name,
        "seed": seed,
        "node_defaults": {
            "release": 9.1,
            "upgrade": 9.2,
            "memory_used": f"{kind.own}G",
            "link_speed": kind.link,
            "boot": dice.choice(("1m", "2m", "3m", "5m")),
        },
        "nodes": nodes,
        "storages": {
            "local": {"type": "dir", "path": "/var/lib/vz", "content": "iso,vztmpl,backup,snippets", "size": "94G"},
            "local-lvm": thin,
            "common": dict(kind.shared),
        },
        "guest_defaults": {"onboot": 1},
        "guests": guests,
    }
    if kind.shared is _CEPH:
        cluster["ceph"] = {"osds": 6}
    if len(nodes) == 2:
        cluster["qdevice"] = True
    for add_trait in (_add_pair, _add_startup_orders, _add_snippets, _add_preferred_nodes):
        if dice.random() < 0.6:
            add_trait(dice, cluster)
    return cluster


def _add_pair(dice: random.Random, cluster: dict[str, Any]) -> None:
    """Put a name server on each of two nodes, without a rule that keeps them apart."""
    server = {"type": "ct", "memory": "256M", "memory_used": "128M", "shutdown": "2s", "boot_time": "5s"}
    server["disk"] = dice.choice(("common:2G", "local-lvm:2G"))
    for number, node in enumerate(dice.sample(list(cluster["nodes"]), 2)):
        cluster["guests"][200 + number] = server | {"node": node, "name": f"dns{number}"}


def _add_startup_orders(dice: random.Random, cluster: dict[str, Any]) -> None:
    for guest in cluster["guests"].values():
        if dice.random() < 0.4:
            order = dice.choice(("order=1,up=30", "order=2,up=10", "order=2", "order=3"))
            guest["startup"] = f"{order},{guest['startup']}" if "startup" in guest else order


def _add_snippets(dice: random.Random, cluster: dict[str, Any]) -> None:
    """Give some VMs a cloud-init snippet that only their own node has, so that they start nowhere else."""
    for vmid, guest in cluster["guests"].items():
        if guest.keys().isdisjoint({"type", "ostype", "iso", "ha"}) and dice.random() < 0.4:
            snippet = f"snippets/init-{vmid}.yaml"
            guest["cicustom"] = f"user=local:{snippet}"
            guest["cloudinit"] = guest["disk"].partition(":")[0]
            volume = {"storage": "local", "node": guest["node"], "volume": snippet, "size": "1K"}
            cluster.setdefault("volumes", []).append(volume)


def _add_preferred_nodes(dice: random.Random, cluster: dict[str, Any]) -> None:
    """Let HA bring most of its guests back to the nodes that they are on."""
    rules = {}
    for vmid, guest in cluster["guests"].items():
        if "ha" in guest and dice.random() < 0.7:
            nodes = [f"{name}:{2 if name == guest['node'] else 1}" for name in cluster["nodes"]]
            resource = f"{guest.get('type', 'vm')}:{vmid}"
            rules[f"home{vmid}"] = {"type": "node-affinity", "resources": [resource], "nodes": nodes}
    if rules:
        cluster["ha"] = {"rules": rules}


def used_mib(guest: dict[str, Any]) -> int:
    return int(guest["memory_used"].removesuffix("M"))


def seconds(guest: dict[str, Any], key: str) -> int:
    return int(guest[key].removesuffix("s"))


def _draw_guest(dice: random.Random, kind: Kind, node: str) -> dict[str, Any]:
    is_shared = dice.random() < kind.on_shared
    is_container = dice.random() < kind.containers
    is_windows = not is_container and dice.random() < kind.windows
    size = min(kind.guest_sizes) if is_container else dice.choice(kind.guest_sizes)
    guest: dict[str, Any] = {
        "node": node,
        "memory": f"{size}G",
        "memory_used": f"{round(size * 1024 * (1 if is_windows else dice.uniform(0.5, 1)))}M",
        "disk": f"{'common' if is_shared else 'local-lvm'}:{dice.choice((8, 16, 32))}G",
    }
    if is_container:
        guest |= {"type": "ct", "shutdown": f"{dice.choice((2, 5, 20))}s", "boot_time": f"{dice.choice((5, 10, 30))}s"}
        habits = [(0.25, {"mp0": "/srv/share,mp=/srv/share"})]
    else:
        slow = (30, 60, 120, 300) if is_windows else (5, 10, 30, 120)
        guest |= {"shutdown": f"{dice.choice(slow)}s", "boot_time": f"{max(15, dice.choice(slow))}s", "agent": 1}
        habits = [
            (0.2, {"cpu": "host"}),
            (0.06, {"usb0": f"host={DONGLE}"}),
            (0.25, {"dirty_rate": f"{dice.choice((20, 60))}M", "working_set": f"{size * 256}M"}),
            (0.3, {"iso": DISC} if is_shared or dice.random() < 0.5 else {"snapshots": ["before-update"]}),
        ]
    for chance, habit in habits:
        if dice.random() < chance:
            guest |= habit
    if is_windows:
        guest["ostype"] = "win11"
    if is_shared and guest.keys().isdisjoint({"usb0", "mp0"}) and dice.random() < kind.ha:
        guest["ha"] = True
    if seconds(guest, "shutdown") > 150:
        # Without this, Proxmox VE would kill it at each reboot of its node.
        guest["startup"] = "down=400"
    return guest
