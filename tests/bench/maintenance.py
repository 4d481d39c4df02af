# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""How long a drain with HA maintenance mode takes, against that mode alone, if an HA rule prefers the drained node.

Both run on the lab in virtual time, and end when HA reports all guests as started elsewhere. Each case is the mean of
several starts, because the HA manager works in rounds of ten seconds.
"""

from __future__ import annotations

import tempfile
from pathlib import Path
from statistics import mean
from typing import Any

from tests.helpers.as_user import call
from tests.helpers.client import Lab
from tests.helpers.drain_case import drain

NODE = "pve1"
CASES = ((10, 1), (10, 5), (10, 9), (10, 10), (30, 15))
"""The number of VMs, and for how many of them a rule prefers the node."""
OFFSETS_S = (0, 2, 4, 6, 8)
ANSIBLE_S = 2.0
"""Seconds that Ansible is taken to need before each of the two tasks."""
LIMIT_S = 3600


def cluster(guests: int, preferring: int, memory: str = "2G") -> dict[str, Any]:
    vmids = range(100, 100 + guests)
    rule = {"type": "node-affinity", "resources": [f"vm:{vmid}" for vmid in vmids[:preferring]], "nodes": NODE}
    return {
        "nodes": [NODE, "pve2", "pve3"],
        "node_defaults": {"version": "9.3.1", "memory": "128G", "link_speed": "10Gbit"},
        "guests": {vmid: {"node": NODE, "memory": memory, "disk": "shared:1G", "ha": True} for vmid in vmids},
        "ha": {"settled": True, "rules": {"home": rule}},
    }


def by_maintenance_mode(lab: Lab) -> None:
    lab.put(f"/nodes/{NODE}/maintenance", {"maintenance-mode": "enable"})


def by_drain(lab: Lab) -> None:
    """Run the two tasks of the role ``drain_node``."""
    lab.advance(ANSIBLE_S)
    with tempfile.TemporaryDirectory() as folder:
        drain(lab, Path(folder) / "journal", maintenance=True)
    lab.advance(ANSIBLE_S)
    assert not call(lab, "node_maintenance", {"node": NODE}).failed


def seconds_to_empty(description: dict[str, Any], offset_s: float, *, ours: bool) -> float:
    lab = Lab.from_dict(description)
    lab.advance(30 + offset_s)
    began = lab.now
    (by_drain if ours else by_maintenance_mode)(lab)
    while any(service.node == NODE for service in lab.cluster.ha.status.services.values()):
        assert lab.now - began < LIMIT_S
        lab.advance(1.0)
    return float(lab.now - began)


def mean_seconds(description: dict[str, Any], *, ours: bool) -> float:
    return mean(seconds_to_empty(description, offset_s, ours=ours) for offset_s in OFFSETS_S)


def measure(tiny: bool = False) -> dict[str, float]:
    figures = {}
    for guests, preferring in ((2, 1),) if tiny else CASES:
        description = cluster(guests, preferring)
        ours = mean_seconds(description, ours=True)
        alone = mean_seconds(description, ours=False)
        figures[f"maintenance_alone_s_{preferring}_of_{guests}"] = round(alone, 1)
        figures[f"maintenance_ratio_{preferring}_of_{guests}"] = round(ours / alone, 2)
    return figures
