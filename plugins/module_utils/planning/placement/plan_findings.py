# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The findings about a plan as a whole, whichever command has made it."""

from __future__ import annotations

from collections.abc import Collection

from ...checks.cluster import paused_balancer_findings
from ...checks.finding import Finding
from ...model.state import ClusterState
from .flooding import describe_rates, flooding_findings
from .ha_limits import ignored_limit_findings
from .plan import Move, Plan, StepKind
from .policy import Policy
from .rate_limit import lowest_limit


def plan_findings(plan: Plan, moves: Collection[Move], state: ClusterState, policy: Policy) -> list[Finding]:
    """Return what only shows when these moves of a plan are seen together."""
    findings = [*flooding_findings(plan, moves, state, policy.judge), *ignored_limit_findings(moves, state, policy)]
    if plan.kind == "upgrade" and any(step.kind is StepKind.UPGRADE for step in plan.steps):
        findings += paused_balancer_findings(state, "from the first drain until the upgrade ends or pauses")
    return findings


def limit_of_plan(plan: Plan, state: ClusterState, policy: Policy) -> str:
    """Return words for the lowest bandwidth limit that slows a migration of the plan; empty if none does."""
    names = {name for move in plan.moves for name in move.disks}
    for config in filter(None, (state.config(move.guest) for move in plan.moves if move.disks)):
        names |= config.storages
    storages = (storage for storage in state.storages if storage.id in names and not storage.shared)
    # The HA manager ignores the option.
    of_task = None if all(move.ha for move in plan.moves) else policy.judge.bwlimit or None
    limit = lowest_limit("migration", state.options, storages, of_task, state.limit_rights)
    if plan.bwlimit and plan.bwlimit * 1024 < limit.rate:
        return f"{describe_rates(plan.bwlimit, plan.bwlimit_alone)} (bwlimit that leaves room for corosync)"
    return limit.behind(plan.rate)
