# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The order of HA rules and replicas in a policy: a rule drops a node before its replica goes.

A rule that replaces another names no node that still waits for its first copy.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace

from ...model.ha.ha_config import HaResource, HaRule
from .ha_rules import plan_replica_ha_rules
from .replica_set import GuestPlan


def restricted_in_the_end(
    plans: Iterable[GuestPlan], resources: Sequence[HaResource], rules: Sequence[HaRule]
) -> set[str]:
    """Return the HA resources that get a new rule for the replicas that these plans leave."""
    holders = {plan.guest.sid: (plan.guest.node, *plan.targets) for plan in plans if plan.after}
    return {sid for rule in plan_replica_ha_rules(holders, resources, rules).proposals for sid in rule.added}


def with_removals_behind_rules(
    plans: Sequence[GuestPlan], resources: Sequence[HaResource], rules: Sequence[HaRule]
) -> list[GuestPlan]:
    """Return the plans, in which old replicas stay while a node of the guest's next rule has no copy."""
    early = (plan for plan in plans if plan.removed and _lacks_first_copy(plan))
    waiting = restricted_in_the_end(early, resources, rules)
    return [replace(plan, awaits_rule=True) if plan.guest.sid in waiting else plan for plan in plans]


def nodes_for_rule(plan: GuestPlan, declared: tuple[str, ...], present: HaRule | None) -> tuple[str, ...]:
    """Return the nodes that the guest's rule may name now: the declared ones, or until then those with a copy.

    :param present: the rule for its replicas that the guest has.
    """
    copied = {job.target for job in plan.before.values() if not job.removing and (job.last_sync or not job.seen)}
    if plan.wait_before_removal:
        return tuple(sorted({plan.guest.node, *copied}))
    if present is not None and copied.intersection(declared):
        return tuple(name for name in declared if name in {plan.guest.node, *copied, *present.nodes})
    return declared


def _lacks_first_copy(plan: GuestPlan) -> bool:
    return any(not job.last_sync and not plan.after[job.id].disabled for job in plan.wanted)
