# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""HA rules that keep guests on the nodes with their replicas, because the HA manager knows nothing of replicas.

A recovered guest cannot start on a node without a copy. A strict node affinity rule prevents that.
"""

from __future__ import annotations

import hashlib
import itertools
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace

from ...checks.effects import RULE_IS_WRITTEN
from ...checks.ha_rules import RuleChange
from ...common.propstring import natural_sort_key
from ...common.quantity import singular_or_plural
from ...model.ha.ha_config import FOR_REPLICAS, NODES, HaResource, HaRule, parse_priorities

LONGEST = 60


@dataclass(frozen=True, slots=True)
class RuleProposal:
    """A rule as it should be.

    :ivar nodes: their names, as ``pve1:2`` if they have a priority.
    :ivar added: the resources that are not in the rule yet.
    :ivar exists: whether the rule exists already, and so has to be changed instead of created.
    """

    rule: str
    nodes: list[str]
    resources: list[str]
    added: list[str]
    exists: bool

    def as_rule(self) -> HaRule:
        nodes = parse_priorities(",".join(self.nodes))
        return HaRule(self.rule, NODES, tuple(self.resources), nodes=nodes, strict=True)


@dataclass(frozen=True, slots=True)
class Contradiction:
    """A rule of somebody else that lets a resource start without a copy, or that forbids a better rule."""

    rule: str
    resource: str
    why: str
    remedy: str


@dataclass(slots=True)
class HaJudgement:
    """The HA rules that replicated guests need, compared with the existing ones.

    :ivar fine: resources that only run on nodes with copies.
    :ivar rest: the resources that remain in each rule that loses some, by rule ID.
    """

    proposals: list[RuleProposal] = field(default_factory=list)
    contradictions: list[Contradiction] = field(default_factory=list)
    fine: list[str] = field(default_factory=list)
    rest: dict[str, list[str]] = field(default_factory=dict)


def plan_replica_ha_rules(
    holders: Mapping[str, tuple[str, ...]],
    resources: Iterable[HaResource],
    rules: Iterable[HaRule],
    members: Collection[str] = (),
) -> HaJudgement:
    """Propose HA rules that keep guests on nodes with their data, and list contradicting rules.

    :param holders: nodes with the data, by resource ID.
    :param members: all nodes of the cluster. No rule can send a guest astray that has a copy on each of them.
    """
    resources, rules = list(resources), list(rules)
    left = dict(holders)
    refused: list[Contradiction] = []
    found = _compare_rules_with_replicas(left, resources, rules)
    while conflicts := list(_refused_resources(found, rules)):
        refused += conflicts
        for conflict in conflicts:
            del left[conflict.resource]
        found = _compare_rules_with_replicas(left, resources, rules)
    found.contradictions += refused
    everywhere = {sid for sid, nodes in holders.items() if members and set(members) <= set(nodes)}
    found.fine += [item.resource for item in found.contradictions if item.resource in everywhere]
    found.contradictions = [item for item in found.contradictions if item.resource not in everywhere]
    return found


def rules_after(judgement: HaJudgement, before: Iterable[HaRule]) -> dict[str, HaRule]:
    """Return the rules by ID, as they are when the proposals are written."""
    rules = {rule.id: rule for rule in before}
    for name, sids in judgement.rest.items():
        rules[name] = replace(rules[name], sids=tuple(sids))
    for item in judgement.proposals:
        rules[item.rule] = item.as_rule()
    return {name: rule for name, rule in rules.items() if rule.sids}


def _refused_resources(judgement: HaJudgement, before: Iterable[HaRule]) -> Iterator[Contradiction]:
    """Yield the resources because of which Proxmox VE would refuse a proposal."""
    rules = rules_after(judgement, before)
    for item in judgement.proposals:
        # The size of the cluster does not matter to a rule about nodes.
        change = RuleChange(rules[item.rule], tuple(rules.values()), len(item.nodes))
        findings = RULE_IS_WRITTEN.judge(change)
        if not findings:
            continue
        found = findings[0]
        tied = {sid for name in found.evidence["rules"] if name != item.rule for sid in rules[name].sids}
        why = f"Proxmox VE would refuse the HA rule {item.rule}: {found.message} ({found.id})"
        for sid in sorted(tied.intersection(item.added)) or item.added:
            yield Contradiction(item.rule, resource=sid, why=why, remedy=found.remedy)


def _compare_rules_with_replicas(
    holders: Mapping[str, tuple[str, ...]], resources: list[HaResource], rules: list[HaRule]
) -> HaJudgement:
    """Sort HA resources into those with a fitting rule, a needed rule or a contradicting one."""
    disabled = {rule.id for rule in rules if rule.disabled}
    by_id = {rule.id: rule for rule in rules if rule.type == "node-affinity" and not rule.disabled}
    of_sid = {sid: rule for rule in by_id.values() for sid in rule.sids}
    found = HaJudgement()
    lacking: dict[tuple[str, ...], list[str]] = {}
    for sid in sorted({item.sid for item in resources if item.state != "ignored"} & holders.keys()):
        nodes, rule = holders[sid], of_sid.get(sid)
        if rule is None:
            lacking.setdefault(nodes, []).append(sid)
        elif rule.active and rule.positive and rule.strict and rule.nodes.keys() <= set(nodes):
            found.fine.append(sid)
        elif rule.is_for_replicas:
            lacking.setdefault(nodes, []).append(sid)
            found.rest[rule.id] = [item for item in found.rest.get(rule.id, rule.sids) if item != sid]
        else:
            found.contradictions.append(_contradiction(sid, rule, nodes))
    for nodes, sids in sorted(lacking.items()):
        name = _name_for(nodes, by_id, found.rest)
        if name in disabled:
            # It is created again.
            found.rest[name] = []
        present = by_id.get(name)
        kept = found.rest.get(name, present.sids) if present is not None else ()
        exists = present is not None and found.rest.get(name) != []
        found.proposals.append(
            RuleProposal(name, nodes=list(nodes), resources=sorted({*kept, *sids}), added=sids, exists=exists)
        )
    return found


def _name_for(nodes: tuple[str, ...], by_id: Mapping[str, HaRule], rest: Mapping[str, list[str]]) -> str:
    """Return the name of the rule for these nodes. A rule that has got other nodes keeps its guests, and its name."""
    emptied = {id for id, sids in rest.items() if not sids}
    taken = {id for id, rule in by_id.items() if id not in emptied and rule.nodes.keys() != set(nodes)}
    return free_rule_name(replica_rule_name(nodes), lambda id: id not in taken)


def free_rule_name(usual: str, is_free: Callable[[str], bool]) -> str:
    """Return the usual name of a rule if that is free, or else the first free one with a number."""
    numbered = (f"{usual}_{number}" for number in itertools.count(2))
    return next(filter(is_free, itertools.chain([usual], numbered)))


def replica_rule_name(nodes: Iterable[str]) -> str:
    """Return the name of the rule that guests on these nodes share."""
    name = FOR_REPLICAS + "-".join(sorted(nodes))
    return name if len(name) <= LONGEST else FOR_REPLICAS + hashlib.sha256(name.encode()).hexdigest()[:16]


def _contradiction(sid: str, rule: HaRule, nodes: tuple[str, ...]) -> Contradiction:
    """Explain how a user's own HA rule lets a resource start on a node without a copy."""
    why = f"HA rule {rule.id} does not keep {sid} from nodes without a copy"
    if rule.strict and rule.positive:
        others = sorted(set(rule.nodes) - set(nodes), key=natural_sort_key)
        why = (
            f"HA rule {rule.id} lets {sid} start on {', '.join(others)}, which"
            f" {singular_or_plural(others, 'holds', 'hold')} no copy"
        )
    remedy = f"make the nodes of {rule.id} {', '.join(nodes)} and strict, or replicate to all of its nodes"
    return Contradiction(rule.id, resource=sid, why=why, remedy=remedy)
