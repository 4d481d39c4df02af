# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The trace names the criterion by which a target has won."""

from __future__ import annotations

from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.resources import Node
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.choice import Rank, explain_choice
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.explain import TargetRefusals
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.grade import TargetGrade


def test_a_fuller_node_wins_by_its_complete_replica() -> None:
    best = Rank(False, TargetGrade(), saturated=False, avoided=False, ha_priority=0, load=0.8, arriving=0)
    ranks = {"pve2": best, "pve3": best._replace(grade=TargetGrade(incomplete_replicas=1), load=0.2)}
    reason = explain_choice("pve2", [Node("pve2"), Node("pve3")], lambda node: ranks[node.name], TargetRefusals(()))
    assert reason == "compared with pve3, its replica is complete"
