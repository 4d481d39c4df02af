# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""HA rules that keep guests apart yield on request, if they leave no node to spare.

The work is planned as if such a rule were disabled, with a preferred placement rule in its place.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from typing import TypeVar

from ...common.grouped import group_by_key
from ...model.cluster.resources import Guest
from ...model.guests.placement import APART, Placement, PlacementRule
from ...model.ha.ha_config import HaRule
from ...model.software.release import Version
from ...model.state import ClusterState
from .plan import How, Move, Plan, fingerprint, rounds_of
from .policy import Policy
from .repair import Repair

_Policy = TypeVar("_Policy", bound=Policy)
_BY_PARTNER = frozenset({"ha-partner", "ha-rule"})


def members(rule: HaRule, guests: Iterable[Guest]) -> list[Guest]:
    """Return the guests that an HA rule names."""
    return [guest for guest in guests if guest.sid in rule.sids]


def members_sharing_a_node(rule: HaRule, guests: Iterable[Guest]) -> list[Guest]:
    """Return the guests of a rule that are not alone on their node."""
    by_node = group_by_key((guest.node, guest) for guest in members(rule, guests))
    return [guest for together in by_node.values() if len(together) > 1 for guest in together]


def rules_in_the_way(state: ClusterState, plan: Plan) -> list[HaRule]:
    """Return the HA rules that keep guests apart, and keep one of them on its node."""
    held = {stay.guest for stay in plan.stays if _BY_PARTNER.intersection(stay.findings)}
    sids = {guest.sid for guest in map(state.guest, held) if guest is not None and state.managed(guest)}
    apart = [rule for rule in state.ha_rules if rule.active and rule.type == "resource-affinity" and not rule.positive]
    return [rule for rule in apart if sids.intersection(rule.sids)]


def with_relaxable_rules(plan: Plan, rules: Iterable[HaRule]) -> Plan:
    """Return the plan with the HA rules that its refusal should offer to disable."""
    return replace(plan, relaxable=tuple(rule.id for rule in rules))


def without_rules(state: ClusterState, rules: Collection[HaRule]) -> ClusterState:
    """Return the cluster state with these HA rules disabled."""
    ids = {rule.id for rule in rules}
    disabled = tuple(replace(rule, disabled=True) if rule.id in ids else rule for rule in state.ha_rules)
    return replace(state, ha_rules=disabled)


def with_rules_as_preferences(policy: _Policy, state: ClusterState, rules: Iterable[HaRule]) -> _Policy:
    """Return the policy with a preferred rule for each of the HA rules.

    The placement rule from which ``apply`` has made such an HA rule yields with it, except for its nodes.
    """
    placement = policy.judge.placement
    preferred = []
    for rule in rules:
        vmids = frozenset(guest.vmid for guest in members(rule, state.guests))
        preferred.append(PlacementRule(rule.id, vmids, keep=APART, relaxed=True))
    user_rules = []
    for written in placement.rules:
        yields = written.ha and written.keep == APART and any(item.guests <= written.guests for item in preferred)
        user_rules.append(replace(written, keep="") if yields else written)
    placement = replace(placement, rules=(*user_rules, *preferred))
    return replace(policy, judge=replace(policy.judge, placement=placement))


def targets_to_separate(
    state: ClusterState, policy: Policy, levels: Mapping[str, Version], homes: Mapping[int, str]
) -> dict[int, str]:
    """Return new targets that bring the guests of the relaxed rules apart again.

    :param homes: the node that each guest came from, by VMID.
    """
    rules = policy.judge.placement.rules
    broken = [rule for rule in policy.judge.placement.broken(state.guests) if rule.relaxed]
    if not broken:
        return {}
    movable = {vmid: home for vmid, home in homes.items() if any(vmid in rule.guests for rule in broken)}
    # A guest that a rule keeps at home is away now, and may move too.
    policy = replace(policy, judge=replace(policy.judge, placement=Placement(rules)))
    return Repair(state, policy, levels, movable=movable).targets()


def with_relaxing_moves(plan: Plan, state: ClusterState, rules: Sequence[HaRule]) -> Plan:
    """Return the plan with a mark on each move that one of the HA rules forbids.

    :param state: the cluster state in which the rules are still in force.
    """
    guests = {rule.id: members(rule, state.guests) for rule in rules}
    where = {guest.vmid: guest.node for guest in state.guests}
    by_step = group_by_key((move.step, move) for move in plan.moves)
    marked = {}
    for steps in rounds_of(plan.steps):
        moves = [move for step in steps for move in by_step.get(step.number, ())]
        leaving = [move for move in moves if move.how is not How.FAILBACK]
        after = where | {move.guest: move.target for move in leaving}
        for move in leaving:
            marked[move.id] = _with_relaxed_rules(move, guests, where, after)
        where = after | {move.guest: move.target for move in moves if move.how is How.FAILBACK}
    return replace(plan, fingerprint=fingerprint(state), moves=tuple(marked.get(move.id, move) for move in plan.moves))


def _with_relaxed_rules(
    move: Move, guests: Mapping[str, Sequence[Guest]], before: Mapping[int, str], after: Mapping[int, str]
) -> Move:
    """Return the move with the rules that it breaks and the guests that it will share a node with.

    :param guests: the guests of each rule, by its ID.
    :param before: the node of each guest before the step of the move.
    :param after: the node of each guest after that step.
    """
    relaxes, beside = [], []
    for rule, of_rule in guests.items():
        others = [guest for guest in of_rule if guest.vmid != move.guest]
        if len(others) == len(of_rule):
            continue
        if any(move.target in (before[guest.vmid], after[guest.vmid]) for guest in others):
            relaxes.append(rule)
        beside += [guest.label for guest in others if after[guest.vmid] == move.target]
    return replace(move, relaxes=tuple(relaxes), beside=tuple(dict.fromkeys(beside)))
