# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Nodes are upgraded and restarted."""

from __future__ import annotations

from dataclasses import replace

import pytest

from tests.acceptance.stage import NAME

VM = 9150


def pending_updates(cluster, node):
    cluster.run(node, "apt-get", "update")
    return [
        line for line in cluster.run(node, "apt-get", "-s", "full-upgrade").splitlines() if line.startswith(b"Inst")
    ]


def without_nodes(guests):
    return {vmid: replace(guest, node="") for vmid, guest in guests.items()}


@pytest.mark.covers("rolling_upgrade")
def test_rolling_upgrade_installs_the_pending_updates(cluster, stage, user, judge):
    if not any(pending_updates(cluster, node) for node in cluster.nodes):
        pytest.skip("no node has updates to install")
    stage.start(stage.create_vm(VM, "service", stage.shared or NAME))
    before = judge.guests()
    two_votes = "" if stage.survives_a_node else "-e reboot=never -e accept_checks=quorum"
    user.playbook(f"rolling_upgrade -e auto=true {two_votes}", "upgrade")
    assert [line for node in cluster.nodes for line in pending_updates(cluster, node)] == []
    assert without_nodes(judge.guests()) == without_nodes(before)


@pytest.mark.covers("role rolling_upgrade")
def test_the_role_rolling_upgrade_restarts_a_node_only_if_the_quorum_lasts(cluster, stage, user, judge):
    node = cluster.nodes[1]
    stage.start(stage.create_vm(VM, "service", stage.shared or NAME, node=node))
    before, boot = judge.guests(), judge.boot_id(node)
    user.grant("upgrade", "stop")
    file = user.role("rolling_upgrade", nodes=[node], restart_only=True)
    if not stage.survives_a_node:
        assert "quorum" in user.run(file, fails=True)
        assert (judge.boot_id(node), judge.guests()) == (boot, before)
        return
    user.changes_nothing(f"{file} --check")
    assert judge.boot_id(node) == boot
    user.run(file)
    assert judge.boot_id(node) != boot
    assert without_nodes(judge.guests()) == without_nodes(before)
