# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Rounds of an upgrade with ``parallel_nodes=auto``, beside those of Ganeti's ``hroller`` for the same guests."""

from __future__ import annotations

import subprocess
import tempfile
from dataclasses import replace

from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.collect import EVERYTHING
from ansible_collections.pve.mobility.plugins.module_utils.model.state import ClusterState
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.policy import Pinned
from ansible_collections.pve.mobility.plugins.module_utils.planning.upgrade.planner import plan_upgrade
from ansible_collections.pve.mobility.plugins.module_utils.planning.upgrade.policy import AUTO, UpgradePolicy
from pve_lab.cluster_file.generate import generate
from tests.helpers.client import Lab
from tests.helpers.session import snapshot
from tests.unit.placement.witness import Witness
from tools.debian import provide

MUST_BE_ZERO = ("upgrade_rounds_breaches",)
POLICY = UpgradePolicy(
    stopped=False, pinned=Pinned.STOP, parallel_nodes=AUTO, api_nodes=frozenset({"pve1", "pve2", "pve3"})
)
GROUP = "00000000-0000-0000-0000-000000000001"


def measure(tiny: bool = False) -> dict[str, float]:
    nodes, guests = (7, 20) if tiny else (32, 500)
    state = snapshot(Lab.from_dict(generate(nodes, guests, seed=1)), "pve1", EVERYTHING | {"ceph"})
    plan, serial = plan_upgrade(state, POLICY), plan_upgrade(state, replace(POLICY, parallel_nodes=1))
    assert len(plan.nodes) == nodes, plan.left
    figures = {
        f"upgrade_rounds_{nodes}": max(step.round for step in plan.steps),
        "upgrade_rounds_moves_per_guest": round(len(plan.moves) / len({move.guest for move in plan.moves}), 3),
        "upgrade_rounds_planned_ratio": round(plan.seconds / serial.seconds, 3),
        "upgrade_rounds_breaches": len(plan.problems) + len(Witness(state, plan, POLICY).watch()),
    }
    if tiny:
        return figures
    if why := provide("ganeti-htools"):
        print(f"  hroller has no score: {why}")
        return figures
    return figures | {
        f"hroller_rounds_{nodes}": _hroller(state),
        f"hroller_rounds_{nodes}_offline": _hroller(state, "--offline-maintenance"),
    }


def _hroller(state: ClusterState, *options: str) -> int:
    """The first replica of a guest is its secondary. hroller ignores the other guests, votes, Ceph and versions."""
    nodes = [
        f"{node.name}|{node.maxmem >> 20}|0|{(node.maxmem - state.loads[node.name].memory) >> 20}|9999999|9000000"
        f"|{int(node.maxcpu)}|{'M' if node.name == state.local else 'N'}|{GROUP}|99"
        for node in state.nodes
    ]
    guests = []
    for guest in state.guests:
        secondary, local = min(state.replicas_of(guest), default=""), state.local_sizes[guest.vmid] >> 20
        guests.append(
            f"{guest.name}|{guest.maxmem >> 20}|{local or 1024}|{int(guest.maxcpu)}"
            f"|{'running' if guest.running else 'ADMIN_down'}|Y|{guest.node}|{secondary}"
            f"|{'drbd' if secondary else 'plain' if local else 'rbd'}||1"
        )
    with tempfile.NamedTemporaryFile("w") as file:
        print(f"all|{GROUP}|preferred||", "", *nodes, "", *guests, "", "", sep="\n", file=file, flush=True)
        said = subprocess.check_output(
            ["hroller", "-q", "--no-headers", "--ignore-non-redundant", *options, "-t", file.name], text=True
        )
    rounds = [line.split(",") for line in said.split()]
    assert sum(map(len, rounds)) == len(nodes), said
    return len(rounds)
