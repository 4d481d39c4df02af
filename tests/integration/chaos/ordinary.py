# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Random clusters as the installer and years of use leave them: ``local-lvm``, one link, a NAS, forgotten things."""

from __future__ import annotations

import random
from typing import Any

PROCESSORS = (
    ("xeon-gold-6148", "xeon-gold-6148"),
    ("xeon-gold-6148", "xeon-gold-6338"),
    ("xeon-gold-6338", "xeon-gold-6148"),
    ("xeon-gold-6148", "epyc-7302"),
)
"""The processor of most nodes, and that of the one that was bought later."""
DISC = "local:iso/virtio-win.iso"
DONGLE = "0529:0001"
POOL_IDS = {"pve1": "tank", "pve2": "zfs2"}
_GUEST_VOLUMES = "images,rootdir"


def draw(seed: int) -> dict[str, Any]:
    """Return the description of a cluster with updates to install."""
    dice = random.Random(seed)
    names = [f"pve{number}" for number in range(1, dice.choice((3, 3, 4)) + 1)]
    usual, later = dice.choice(PROCESSORS)
    nodes = {name: {"cpu": later if name == names[-1] else usual, "usb": [DONGLE]} for name in names}
    storages = {
        "local": {"type": "dir", "path": "/var/lib/vz", "content": "iso,vztmpl,backup", "size": "94G"},
        "local-lvm": {
            "type": "lvmthin",
            "vgname": "pve",
            "thinpool": "data",
            "content": _GUEST_VOLUMES,
            "size": "1600G",
        },
        "nas": {
            "type": "nfs",
            "server": "192.168.10.5",
            "export": "/pve",
            "content": f"{_GUEST_VOLUMES},iso",
            "size": "8T",
        },
    }
    for node, name in POOL_IDS.items():
        storages[name] = {
            "type": "zfspool",
            "pool": "tank",
            "content": _GUEST_VOLUMES,
            "nodes": [node],
            "size": "1800G",
        }
    guests = {100 + number: _draw_vm(dice, dice.choice(names)) for number in range(dice.randint(7, 12))}
    guests |= {200 + number: _draw_container(dice, dice.choice(names)) for number in range(dice.randint(2, 5))}
    guests[9000] = {"node": names[0], "name": "template", "disk": "local-lvm:8G", "template": True, "onboot": 0}
    guests[150] = {"node": names[0], "name": "clone", "clone_of": 9000}
    return {
        "name": "ordinary",
        "seed": seed,
        "node_defaults": {
            "release": 9.1,
            "upgrade": 9.2,
            "memory": "128G",
            "network": {"eno1": {}, "vmbr0": {"ports": "eno1", "address": "10.0.0.1<n>/24"}, "vmbr9": {}},
            "link_speed": dice.choice(("1Gbit", "1Gbit", "10Gbit")),
            "boot": dice.choice(("1m", "2m", "3m", "5m")),
        },
        "nodes": nodes,
        "storages": storages,
        "guest_defaults": {"onboot": 1},
        "guests": guests,
    }


def _draw_vm(dice: random.Random, node: str) -> dict[str, Any]:
    storage = dice.choice(("local-lvm", "local-lvm", "nas", POOL_IDS.get(node, "local-lvm")))
    size = dice.choice((4, 8, 16, 32))
    vm = {"node": node, "memory": f"{dice.choice((1, 2, 4))}G", "disk": f"{storage}:{size}G"}
    vm["shutdown"] = f"{dice.choice((3, 8, 20))}s"
    habits = (
        (0.25, {"iso": DISC, "agent": 1}),
        (0.2, {"snapshots": ["before-update"]} if storage != "nas" else {}),
        (0.2, {"cpu": "host"}),
        (0.07, {"usb0": f"host={DONGLE}"}),
        (0.15, {"onboot": 0}),
        (0.1, {"running": False, "onboot": 0}),
    )
    for chance, habit in habits:
        if dice.random() < chance:
            vm |= habit
    if "iso" in vm and "snapshots" in vm:
        # A snapshot would keep the disc.
        del vm["snapshots"]
    if storage == "nas" and vm.get("running", True) and "usb0" not in vm and dice.random() < 0.5:
        vm["ha"] = True
    return vm


def _draw_container(dice: random.Random, node: str) -> dict[str, Any]:
    storage = dice.choice(("local-lvm", "local-lvm", "nas", POOL_IDS.get(node, "local-lvm")))
    container = {"node": node, "type": "ct", "memory": "512M", "disk": f"{storage}:{dice.choice((2, 4, 8, 64))}G"}
    if dice.random() < 0.25:
        container["mp0"] = "/srv/share,mp=/srv/share"
    elif storage == "nas" and dice.random() < 0.5:
        container["ha"] = True
    return container
