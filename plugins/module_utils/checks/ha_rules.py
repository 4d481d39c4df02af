# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds conflicts between HA rules for which Proxmox VE refuses a rule (docs/proxmox-ve.md §7)."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from functools import cached_property

from ..common.grouped import group_by_key
from ..common.quantity import format_count, format_short_list
from ..model.ha.ha_config import NODES, RESOURCES, HaRule
from .finding import Finding, block


@dataclass(frozen=True)
class RuleChange:
    """An HA rule that is about to be written, with the other rules of the cluster.

    :ivar rule: the rule as it is to be written.
    :ivar others: the rules that the cluster has by then, which may include the earlier form of ``rule``.
    :ivar node_count: the number of nodes in the cluster.
    """

    rule: HaRule
    others: tuple[HaRule, ...]
    node_count: int

    @cached_property
    def _enabled(self) -> list[HaRule]:
        """The rules that are not disabled after the change, including those that HA ignores for errors."""
        rules = {rule.id: rule for rule in (*self.others, self.rule)}
        return [rule for rule in rules.values() if not rule.disabled]

    @cached_property
    def _node_rules_by_resource(self) -> dict[str, list[HaRule]]:
        return group_by_key((sid, rule) for rule in self._enabled if rule.type == NODES for sid in rule.sids)

    def node_rules_of(self, sids: Iterable[str]) -> list[HaRule]:
        """Return the node affinity rules that contain any of these resources."""
        return list(
            {rule.id: rule for sid in sorted(sids) for rule in self._node_rules_by_resource.get(sid, ())}.values()
        )

    @cached_property
    def affinities(self) -> list[HaRule]:
        """The enabled resource affinity rules."""
        return [rule for rule in self._enabled if rule.type == RESOURCES]

    @cached_property
    def apart(self) -> list[HaRule]:
        """The enabled rules that keep resources apart."""
        return [rule for rule in self.affinities if not rule.positive]

    @cached_property
    def partner_groups(self) -> list[tuple[set[str], list[HaRule]]]:
        """Resources that stay together, also through several rules, each with these rules."""
        partner_groups: list[tuple[set[str], list[HaRule]]] = []
        for rule in self.affinities:
            if not rule.positive:
                continue
            sids, rules = set(rule.sids), [rule]
            for touched in [group for group in partner_groups if group[0] & sids]:
                partner_groups.remove(touched)
                sids.update(touched[0])
                rules += touched[1]
            partner_groups.append((sids, rules))
        return partner_groups

    def conflict(self, rules: Iterable[HaRule], message: str, remedy: str) -> Iterator[Finding]:
        """Yield a blocking finding if the rule to be written is among the conflicting rules.

        A conflict among other rules does not keep this one from being written.
        """
        names = sorted(rule.id for rule in rules)
        if self.rule.id in names:
            yield block("ha-rule-conflict", message, remedy, rules=names)


def check_rule_type(change: RuleChange) -> Iterator[Finding]:
    """Report an existing HA rule that has the same ID but another type."""
    for other in change.others:
        if other.id == change.rule.id and other.type != change.rule.type:
            yield from change.conflict([other], f"the existing {other.id} is of another type", "choose another name")


def check_one_node_rule_each(change: RuleChange) -> Iterator[Finding]:
    """Report resources of the rule that another node affinity rule already contains."""
    for sid in change.rule.sids:
        places = change.node_rules_of([sid])
        if others := [rule.id for rule in places if rule.id != change.rule.id]:
            message = f"{others[0]} already says where {sid} may run, and HA takes only one such rule"
            yield from change.conflict(places, message, f"take {sid} out of {others[0]} first")


def check_rule_sizes(change: RuleChange) -> Iterator[Finding]:
    """Report a resource affinity rule with fewer than two guests, or more to keep apart than nodes."""
    for rule in change.affinities:
        if len(rule.sids) < 2:
            yield from change.conflict([rule], f"{rule.id} has fewer than two guests", "add an HA-managed guest")
    for rule in change.apart:
        if len(rule.sids) > change.node_count:
            message = f"HA cannot keep {len(rule.sids)} guests apart on {format_count(change.node_count, 'node')}"
            yield from change.conflict([rule], message, "split the rule")


def check_together_and_apart(change: RuleChange) -> Iterator[Finding]:
    """Report guests that one rule keeps apart and others keep together."""
    for sids, together in change.partner_groups:
        for rule in change.apart:
            both = sorted(sids.intersection(rule.sids))
            if len(both) > 1:
                message = (
                    f"{format_short_list(both)} are separated by negative affinity rule {rule.id}, and kept together by"
                    f" {_format_rule_ids(together)}"
                )
                yield from change.conflict([rule, *together], message, "change one of these rules")


def check_equal_priorities(change: RuleChange) -> Iterator[Finding]:
    """Report guests of a resource affinity rule whose nodes have different priorities."""
    for rule in change.affinities:
        places = change.node_rules_of(rule.sids)
        if ranked := [place for place in places if len(set(place.nodes.values())) > 1]:
            message = (
                f"guests of {rule.id} cannot have nodes with different priorities, as in {_format_rule_ids(ranked)}"
            )
            yield from change.conflict([rule, *places], message, "give all their nodes the same priority")


def check_one_node_rule_together(change: RuleChange) -> Iterator[Finding]:
    """Report guests that stay together, but are in different node affinity rules."""
    for sids, together in change.partner_groups:
        places = change.node_rules_of(sids)
        if len(places) > 1:
            message = (
                f"the guests of {_format_rule_ids(together)} stay together, but get their nodes from"
                f" {_format_rule_ids(places)}"
            )
            yield from change.conflict([*together, *places], message, "give them the same nodes, in one rule")


def check_room_to_stay_apart(change: RuleChange) -> Iterator[Finding]:
    """Report guests that must stay apart, but whose node affinity rules name too few nodes.

    Nodes that are only preferred count like those of a strict rule. Nodes to avoid are left to Proxmox VE.
    """
    for rule in change.apart:
        places = change.node_rules_of(rule.sids)
        placed = [sid for sid in rule.sids if change.node_rules_of([sid])]
        nodes = {node for place in places for node in place.nodes}
        if all(place.positive for place in places) and len(nodes) < len(placed):
            message = (
                f"{rule.id} keeps {format_short_list(placed)} apart, with only {format_count(len(nodes), 'node')} in"
                f" {_format_rule_ids(places)}"
            )
            yield from change.conflict([rule, *places], message, "give them more nodes")


def _format_rule_ids(rules: Iterable[HaRule]) -> str:
    return format_short_list(sorted(rule.id for rule in rules))
