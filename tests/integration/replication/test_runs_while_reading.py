# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Replication jobs go on running while the datasets of their nodes are read."""

from itertools import count

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot import replicas
from tests.helpers.by_token import succeeds
from tests.integration.replication.broken_replicas import NIGHTLY, start

NEIGHBOUR = {101: {"node": "pve2", "memory": "1G", "disk": "tank:4G", "replicate": {"pve3": NIGHTLY}}}
CLUSTERS = {
    "a chain of nodes": ({"guests": NEIGHBOUR}, "pve2/replication/101-0"),
    "two replicas of a guest": ({"targets": ("pve2", "pve3")}, "pve1/replication/100-1"),
}


@pytest.mark.parametrize("other_after", [1, 2, 3, 4])
@pytest.mark.parametrize("first_after", [1, 2, 3, 4])
@pytest.mark.parametrize("cluster", CLUSTERS)
def test_healthy_replicas_lack_no_disk_whenever_their_jobs_run(cluster, first_after, other_after, monkeypatch):
    settings, other = CLUSTERS[cluster]
    lab = start(**settings)
    due = {"pve1/replication/100-0": first_after, other: other_after}
    looks = count(1)
    ask_nodes = replicas.ask_nodes

    def ask_one_by_one(session, nodes, question):
        answers = {}
        for node in nodes:
            answers.update(ask_nodes(session, [node], question))
            look = next(looks)
            for job in (job for job, after in due.items() if after == look):
                lab.post(f"/nodes/{job}/schedule_now")
                lab.advance(90)
        return answers

    monkeypatch.setattr(replicas, "ask_nodes", ask_one_by_one)
    assert succeeds(lab, "cluster_ready", timeout="0")["ready"]
    assert next(looks) > 3
