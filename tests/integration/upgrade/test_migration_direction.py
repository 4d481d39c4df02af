# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""An upgrade from 9.2.11 to 9.3.1 in the lab: no guest that has been on a new node is sent to an old one."""

from __future__ import annotations

import random
from pathlib import Path
from typing import Any

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Blocked
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.collect import (
    EVERYTHING,
    SnapshotParts,
    collect_snapshot,
)
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.plan import Plan, Step, StepKind
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.policy import Pinned
from ansible_collections.pve.mobility.plugins.module_utils.planning.upgrade.planner import plan_upgrade
from ansible_collections.pve.mobility.plugins.module_utils.planning.upgrade.policy import (
    Homing,
    NodeNeeds,
    UpgradePolicy,
)
from pve_lab.pve.upgrade import install
from tests.helpers.client import Lab
from tests.helpers.drain_case import MOVED, drain, start, where
from tests.helpers.inprocess import LabSession
from tools.area import CHECKOUT

OLD, NEW = "9.2.11", "9.3.1"
FIVE_NODES = CHECKOUT / "lab" / "pve_lab" / "clusters" / "five-nodes.yml"


def cluster(seed: int, versions: tuple[str, ...] = (OLD,)) -> Lab:
    """Full enough that guests have to make room for others, with HA and replicas."""
    rng = random.Random(seed)
    names = [f"pve{number}" for number in range(1, rng.choice((3, 4, 5)) + 1)]
    guests: dict[int, dict[str, Any]] = {}
    for vmid in range(100, 100 + 5 * len(names)):
        home = rng.choice(names)
        row: dict[str, Any] = {"node": home, "memory": rng.choice(("1G", "2G", "4G")), "disk": "ceph:4G"}
        if rng.random() < 0.3:
            row |= {"type": "ct"}
        elif rng.random() < 0.3:
            row |= {"disk": "tank:4G", "replicate": [rng.choice([name for name in names if name != home])]}
        guests[vmid] = row | {"ha": rng.random() < 0.4}
    lab = Lab.from_dict({
        "name": "direction",
        "node_defaults": {"upgrade": "9.3", "memory": "32G", "link_speed": "10Gbit", "boot": "20s"},
        "nodes": {name: {"version": rng.choice(versions)} for name in names},
        "storages": {
            "ceph": {"type": "rbd", "pool": "vms", "content": "images,rootdir", "size": "4T"},
            "tank": {"type": "zfspool", "pool": "tank", "content": "images,rootdir", "size": "1T"},
        },
        "guests": guests,
        "ha": {"settled": True},
    })  # fmt: skip
    lab.advance(30.0)
    return lab


def plan(lab: Lab, policy: UpgradePolicy) -> Plan:
    session = LabSession(lab)
    return plan_upgrade(collect_snapshot(session, SnapshotParts(EVERYTHING)), policy)


def carry_out(lab: Lab, plan: Plan, step: Step, folder: Path) -> None:
    """A step, as ``rolling_upgrade`` does it."""
    drain(lab, folder / f"{step.number}", node=step.node, plan=plan.as_dict(), step=step.number, pinned="stop")
    if step.kind is StepKind.UPGRADE:
        node = lab.cluster.nodes[step.node]
        assert not node.running
        install(lab.cluster, node)
        lab.cluster.power_off(node)
        lab.advance(5.0)
        lab.cluster.power_on(node)
        lab.advance(180.0)


def refusals(lab: Lab) -> list[str]:
    return [line[3] for line in lab.cluster.ha.journal if "keeping the guest identity" in line[3]]


@pytest.mark.many_cases
@pytest.mark.parametrize("seed", [*range(4), None])
def test_no_guest_returns_from_a_new_node_to_an_old_one(seed: int | None, tmp_path: Path) -> None:
    """In random clusters, and in one of five nodes, where some moves fail at first."""
    lab = cluster(seed) if seed is not None else Lab.from_file(FIVE_NODES)
    lab.advance(240.0)
    before = where(lab)
    found = plan(lab, UpgradePolicy(homing=list(Homing)[(seed or 0) % 3], goal=NEW, pinned=Pinned.STOP))
    assert found.ok, found.problems
    seen_on_new: set[int] = set()
    for step in found.steps:
        new = {name for name, node in lab.cluster.nodes.items() if node.version == NEW}
        carry_out(lab, found, step, tmp_path)
        seen_on_new |= {vmid for vmid, node in before.items() if node in new}
        before = where(lab)
        assert all(before[vmid] in new | {step.node} for vmid in seen_on_new)
    assert {node.version for node in lab.cluster.nodes.values()} == {NEW}
    assert not refusals(lab)


@pytest.mark.many_cases
@pytest.mark.parametrize("seed", range(10, 16))
def test_nothing_is_refused_that_was_planned_for_mixed_versions(seed: int, tmp_path: Path) -> None:
    lab = cluster(seed, (OLD, "9.2.33", NEW))
    node = random.Random(seed).choice(list(lab.cluster.nodes))
    result = drain(lab, tmp_path / "journal", node=node, pinned="skip")
    assert {row["vmid"]: row["target"] for row in result["moves"]} == {
        move["guest"]: move["target"] for move in result["plan"]["moves"]
    }
    assert not refusals(lab)


@pytest.mark.many_cases
def test_a_stopped_upgrade_says_first_that_guests_cannot_leave(tmp_path: Path) -> None:
    """The first node has new packages and its guests, but was not restarted."""
    lab = cluster(0)
    old = plan(lab, UpgradePolicy(goal=NEW))
    first = old.steps[0].node
    install(lab.cluster, lab.cluster.nodes[first])
    for vmid in lab.cluster.nodes[first].running:
        guest = lab.cluster.guest(vmid)
        assert guest is not None
        lab.put(f"/nodes/{first}/{guest.type}/{vmid}/config", {"description": "touched"})
    lab.advance(30.0)
    lab.gateway.log.clear()
    with pytest.raises(Blocked, match="Upgrade another node first"):
        drain(lab, tmp_path / "old", node=first, plan=old.as_dict(), step=1)
    alone = plan(lab, UpgradePolicy(only=(first,)))
    assert any(f"cannot leave {first}" in problem for problem in alone.problems)
    assert lab.gateway.log.writes == 0

    new = plan(lab, UpgradePolicy(goal=NEW, needs={first: NodeNeeds(upgrade=False)}))
    assert new.ok and new.steps[-1].node == first
    for step in new.steps:
        carry_out(lab, new, step, tmp_path)
    assert not refusals(lab)


@pytest.mark.many_cases
def test_guests_of_an_old_node_move_to_where_they_can_return_from(tmp_path: Path) -> None:
    lab = start(nodes={"pve1": {"version": OLD}, "pve2": {"version": NEW}, "pve3": {"version": "9.2.14"}, "pve4": {}})
    result = drain(lab, tmp_path / "journal")
    assert not {row["target"] for row in result["moves"]} - {"pve3", "pve4"}
    assert result["warnings"] == []
    assert drain(lab, tmp_path / "journal", back=True)["left"] == []
    assert {vmid for vmid, node in where(lab).items() if node == "pve1"} == MOVED


@pytest.mark.many_cases
@pytest.mark.parametrize("new", ["9.2.33", NEW])
def test_a_drain_without_way_back_is_announced(new: str, tmp_path: Path) -> None:
    lab = start(nodes={"pve1": {"version": OLD}, **{f"pve{number}": {"version": new} for number in (2, 3, 4)}})
    for check in (True, False):
        (warning,) = drain(lab, tmp_path / "journal", check=check)["warnings"]
        assert warning == "Guests cannot return from pve2, pve3 before pve1 is upgraded."
    left = drain(lab, tmp_path / "journal", back=True)["left"]
    assert {row["vmid"] for row in left} == MOVED
    assert all("upgrade pve1" in row["why"] for row in left)
    assert not refusals(lab)
