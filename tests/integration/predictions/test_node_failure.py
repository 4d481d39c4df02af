# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each node of random clusters loses its power, and its guests start again where ``preflight`` has said, or nowhere."""

from __future__ import annotations

import random
from typing import Any

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.collect import EVERYTHING
from ansible_collections.pve.mobility.plugins.module_utils.planning.failover.node_failure import (
    NodeFailures,
    Restart,
    RestartFate,
)
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.moves import MoveBuilder
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.options import Options
from tests.helpers.client import Lab
from tests.helpers.session import snapshot

STORAGES = {
    "tank": {"type": "zfspool", "pool": "tank", "content": "images,rootdir", "size": "1T", "sparse": True},
    "ceph": {"type": "rbd", "pool": "vms", "content": "images,rootdir", "size": "2T"},
    "some": {"type": "nfs", "server": "10.0.0.5", "export": "/some", "content": "images,rootdir"},
}


def draw(seed: int) -> dict[str, Any]:
    """A cluster with HA rules of all kinds, replicas, guests that only run on their node, and little memory."""
    rng = random.Random(seed)
    nodes = [f"pve{number}" for number in range(1, rng.randint(3, 5) + 1)]
    memory = {name: rng.choice((16, 32, 64)) for name in nodes}
    guests: dict[int, dict[str, Any]] = {}
    for vmid in range(100, 100 + rng.randint(8, 24)):
        node = rng.choice(nodes)
        # Some only start on a bigger node.
        size = 17 if memory[node] > 16 and rng.random() < 0.1 else rng.choice((1, 2, 4))
        guest: dict[str, Any] = {"node": node, "memory": f"{size}G", "ha": rng.random() < 0.7}
        guest["type"] = "ct" if rng.random() < 0.2 else "vm"
        shared = "some:4G" if node in nodes[:2] else "ceph:4G"
        guest["disk"] = rng.choice(("ceph:4G", shared, {"storage": "tank", "size": "4G", "used": "1G"}))
        others = [name for name in nodes if name != node]
        if isinstance(guest["disk"], dict) and rng.random() < 0.8:
            guest["replicate"] = {name: {"last_sync": "2m"} for name in rng.sample(others, rng.randint(1, 2))}
        guests[vmid] = guest
    managed = [f"{guest['type']}:{vmid}" for vmid, guest in guests.items() if guest["ha"]]
    rng.shuffle(managed)
    rules: dict[str, Any] = {}
    for number in range(rng.randint(0, 3)):
        chosen = [managed.pop() for _time in range(min(2, len(managed)))]
        if len(chosen) == 2 and rng.random() < 0.5:
            affinity = rng.choice(("positive", "negative"))
            rules[f"pair{number}"] = {"type": "resource-affinity", "resources": chosen, "affinity": affinity}
        elif chosen:
            places = [f"{name}:{rng.randint(1, 2)}" for name in rng.sample(nodes, 2)]
            strict = rng.random() < 0.5
            rules[f"place{number}"] = {"type": "node-affinity", "resources": chosen, "nodes": places, "strict": strict}
    return {
        "nodes": {name: {"memory": f"{size}G"} for name, size in memory.items()},
        "storages": {**STORAGES, "some": {**STORAGES["some"], "nodes": nodes[:2]}},
        "guests": guests,
        "ha": {"settled": True, "rules": rules},
    }


def start(seed: int) -> Lab:
    """After HA rules have brought guests to the nodes that they prefer."""
    lab = Lab.from_dict(draw(seed))
    lab.advance(400.0)
    return lab


def outcome(lab: Lab, restart: Restart, failed: str) -> str | None:
    """The node on which a guest runs after its own has failed; what HA does not start, an operator does."""
    guest, away = restart.guest, next(name for name in lab.cluster.nodes if name != failed)
    if not restart.by_ha and restart.target is not None:
        kind = "qemu-server" if guest.type == "qemu" else "lxc"
        path = f"{kind}/{guest.vmid}.conf"
        lab.cluster.fs.rename(f"nodes/{failed}/{path}", f"nodes/{restart.target}/{path}")
        lab.wait_task(lab.post(f"/nodes/{restart.target}/{guest.type}/{guest.vmid}/status/start", node=away))
    return next((name for name, node in lab.cluster.nodes.items() if guest.vmid in node.running and node.powered), None)


@pytest.mark.parametrize("seed", range(6))
def test_guests_start_where_it_was_foretold(seed: int) -> None:
    lab = start(seed)
    failures = NodeFailures(MoveBuilder(snapshot(lab, "pve1", EVERYTHING | {"ceph"}), Options()))
    wrong = []
    for node in lab.cluster.nodes:
        lab = start(seed)
        lab.cluster.power_off(lab.cluster.nodes[node])
        lab.advance(900.0)
        for restart in failures.of(node).restarts:
            if restart.fate is RestartFate.UNKNOWN:
                continue
            expected = None if restart.fate is RestartFate.CANNOT_START else restart.target
            found = outcome(lab, restart, node)
            if found != expected:
                wrong.append(f"{node} fails: {restart.guest.label} runs on {found}, foretold {restart}")
    assert not wrong, "\n".join(wrong)
