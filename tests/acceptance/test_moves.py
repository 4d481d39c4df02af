# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Guests move between nodes."""

from __future__ import annotations

from dataclasses import replace

import pytest

from tests.acceptance.stage import NAME
from tests.acceptance.user import role_example
from tests.acceptance.usual_guests import WEB

EXTRA = 9110


@pytest.mark.covers("migrate")
def test_migrate_moves_a_running_vm_with_its_newest_data_and_its_memory(cluster, stage, user, judge):
    target = cluster.nodes[-1]
    stage.start(stage.create_linux(EXTRA, "billing-db", NAME))
    before = judge.guests()
    user.playbook(f"migrate -e guest=billing-db -e target={target}")
    assert judge.guests() == before | {EXTRA: replace(before[EXTRA], node=target)}
    assert not [name for name in stage.volumes(cluster.nodes[0], "usual") if f"-{EXTRA}-" in name]
    if not stage.has_kernel:
        pytest.skip(f"no memory was judged: {cluster.nodes[0]} has no file of its kernel in /boot")


@pytest.mark.covers("evacuate_node", "status")
def test_evacuate_node_empties_a_node_and_brings_the_guests_back(cluster, stage, guests, relax, user, judge):
    node, rules = cluster.nodes[0], judge.settings()["rules"]
    options = "".join(f" -e {option}=true" for option in relax)
    user.playbook(f"evacuate_node -e node={node}{options}", *relax)
    drained = judge.guests()
    moved = {vmid: replace(guest, node=drained[vmid].node) for vmid, guest in guests.items() if guest.node == node}
    assert drained == guests | moved
    assert node not in {guest.node for guest in drained.values()}
    assert drained[WEB].node in guests[WEB].replicas or not stage.dataset
    assert "state=returned" in user.playbook("status")

    user.playbook(f"evacuate_node -e node={node} -e state=returned", *relax)
    assert judge.guests() == guests
    assert judge.settings()["rules"] == rules
    user.grant_for("status")
    assert "state=returned" not in user.run("status")


@pytest.mark.covers("role drain_node")
def test_the_role_drain_node(cluster, stage, guests, relax, user, judge):
    node, maintenance = cluster.nodes[-1], stage.survives_a_node
    stage.start(stage.create_vm(EXTRA, "extra", stage.shared or NAME, node=node))
    before, rules = judge.guests(), judge.settings()["rules"]
    user.grant_for("evacuate_node", "pinned=stop", *relax, *(["maintenance"] if maintenance else []))
    user.thrice(user.role("drain_node", name=node, maintenance=maintenance, report=None, **dict.fromkeys(relax, True)))
    drained = judge.guests()
    moved = {vmid: replace(guest, node=drained[vmid].node) for vmid, guest in before.items() if guest.node == node}
    assert drained == before | moved
    assert node not in {guest.node for guest in drained.values()}
    assert judge.in_maintenance(node) == maintenance

    tasks = role_example("drain_node", 1)
    tasks[0]["vars"]["drain_node_name"] = node
    user.thrice(user.write("return.yml", [{"hosts": "localhost", "gather_facts": False, "tasks": tasks}]))
    assert judge.guests() == before
    assert judge.settings()["rules"] == rules
    assert not judge.in_maintenance(node)
