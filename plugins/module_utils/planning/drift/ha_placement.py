# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compares the HA rules that placement rules ask for with those that the cluster has."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from ...checks.effects import RULE_IS_WRITTEN
from ...checks.ha_rules import RuleChange
from ...checks.placement import no_spare_node_warning
from ...common.quantity import join_with_and
from ...model.guests.placement import PlacementRule
from ...model.ha.ha_config import NODES, RESOURCES, HaRule
from ...model.state import ClusterState
from ...model.verdicts.ha_placement import as_ha_rules, find_ha_rule, has_equivalent_ha_rule
from .found import PLACEMENT, Item, comparison_item


def describe_ha_rule(rule: HaRule | None) -> str:
    """Return what an HA rule does, such as ``vm:100 only on pve1 (priority 2) and pve2``."""
    if rule is None:
        return "not defined"
    where = "together" if rule.positive else "apart"
    if rule.type == NODES:
        nodes = [f"{node} (priority {number})" if number else node for node, number in rule.nodes.items()]
        strength = "only" if rule.strict else "preferably"
        side = "on" if rule.positive else "off"
        where = f"{strength} {side} {join_with_and(nodes)}"
    inactive = "" if rule.active else ", but not in force"
    return f"{join_with_and(rule.sids)} {where}{inactive}"


def ha_rule_items(state: ClusterState, rules: Iterable[PlacementRule]) -> Iterator[Item]:
    """Yield a comparison of each HA rule that the placement rules ask for with the existing one."""
    for rule in rules:
        if not rule.ha:
            continue
        for wanted in as_ha_rules(state, rule):
            texts = {"wanted": describe_ha_rule(wanted), "found": describe_ha_rule(find_ha_rule(state, wanted))}
            yield comparison_item(
                PLACEMENT, f"HA rule {wanted.id}", same=has_equivalent_ha_rule(state, wanted), **texts
            )


def ha_warnings(state: ClusterState, rule: PlacementRule, wanted: HaRule) -> list[str]:
    """Return what the HA rule does beyond what the placement rule says."""
    warnings = []
    if wanted.type == RESOURCES and not rule.strict:
        warnings.append(f"'{rule.name}' is only preferred, but its HA rule is strict, because HA has no other kind.")
    if harm := no_spare_node_warning(state, rule, wanted):
        warnings.append(f"With the HA rule {wanted.id}, {harm}.")
    return warnings


def ha_rule_refusal(state: ClusterState, wanted: HaRule, others: Iterable[HaRule]) -> str:
    """Return why Proxmox VE would refuse the rule beside the others; empty if it would not."""
    for found in RULE_IS_WRITTEN.judge(RuleChange(wanted, tuple(others), len(state.nodes))):
        return f"Proxmox VE would refuse the HA rule {wanted.id}: {found.message} ({found.id}); {found.remedy}."
    return ""


def ha_rule_refusals(state: ClusterState, planned: Sequence[tuple[PlacementRule, HaRule]]) -> dict[PlacementRule, str]:
    """Return why the HA rules of some placement rules cannot be written, by placement rule.

    The planned and the existing rules are judged together. A placement rule is written whole, or not at all.
    """
    final = {rule.id: rule for rule in state.ha_rules} | {wanted.id: wanted for _rule, wanted in planned}
    refused: dict[PlacementRule, str] = {}
    for rule, wanted in planned:
        if final[wanted.id] != wanted:
            refused[rule] = f"Two placement rules would be the HA rule {wanted.id}. Give one another name."
        elif why := ha_rule_refusal(state, wanted, final.values()) or _unasked_strictness(state, rule, wanted):
            refused.setdefault(rule, why)
    return refused


def _unasked_strictness(state: ClusterState, rule: PlacementRule, wanted: HaRule) -> str:
    """Return a refusal if a new HA rule would be strict although its placement rule is not."""
    if wanted.type != RESOURCES or rule.strict or find_ha_rule(state, wanted) is not None:
        return ""
    return " ".join([*ha_warnings(state, rule, wanted), "Add strict: true to confirm that, or remove ha: true."])


def ha_rules_concerning(state: ClusterState, rules: Iterable[PlacementRule]) -> list[HaRule]:
    """Return the HA rules in force that are about a guest of these rules."""
    guests = filter(None, (state.guest(vmid) for rule in rules for vmid in rule.guests))
    sids = {guest.sid for guest in guests}
    return [rule for rule in state.ha_rules if rule.active and sids.intersection(rule.sids)]
