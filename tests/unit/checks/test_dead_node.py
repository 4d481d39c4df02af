# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What an audit says while a node is dead, and until its recovery has ended."""

from __future__ import annotations

from dataclasses import replace

from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.votes import QDevice, Votes
from ansible_collections.pve.mobility.plugins.module_utils.model.replication.jobs import ReplicationJob
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.refusal import plan_refusal_message
from ansible_collections.pve.mobility.plugins.module_utils.planning.preflight import check_cluster, check_drain

from .fixtures import Fixture
from .made import NODES, VM, cluster, move, scope

DEAD = (replace(NODES[0], status="offline"), *NODES[1:])


def voting(connected):
    return scope(votes=Votes({"pve1": 1, "pve2": 1}, QDevice(connected=connected)))


def disabled(comment):
    job = ReplicationJob(f"{VM.vmid}-0", VM.vmid, "pve1", "pve2", disabled=True, comment=comment)
    return replace(move(), replication=(job,))


FIXTURES = [
    Fixture("node-down", lambda: scope(nodes=DEAD), scope),
    Fixture("qdevice-down", lambda: voting(False), lambda: voting(True)),
    Fixture("replica-held", lambda: disabled("db [held by the recovery of pve2]"), lambda: disabled("db")),
]


def test_a_dead_node_blocks_the_audit_but_not_the_work_on_other_nodes():
    state = cluster(nodes=DEAD)
    verdict = check_cluster(state)
    (finding,) = filter(verdict.blocks, verdict.findings)
    assert finding.message == "pve1 is offline, with 1 guest"
    assert "recover_node -e node=pve1" in finding.remedy
    assert "recover_node -e node=pve1" in plan_refusal_message(check_drain(state, "pve1").plan)
    assert check_drain(state, "pve2").ok
