# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the HA manager is told: resources, rules, and the groups of releases before 9.0 (docs/proxmox-ve.md §7)."""

from __future__ import annotations

import hashlib
import re
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

from ...common.codec import UNSAVED, from_api_row
from ...common.grouped import group_by_key
from ...common.indexed import Indexed
from ...common.names import NodeName, RuleName, Sentence
from ...common.propstring import parse_bool, parse_list

NODES, RESOURCES = "node-affinity", "resource-affinity"
FORMER_GROUP = "ha-group-"
"""The upgrade to Proxmox VE 9 turns each group into a rule with this prefix."""
FOR_REPLICAS = "replicas-"
"""The prefix of the rules that the collection writes to keep guests on the nodes with their replicas."""
REPLICAS_COMMENT = "nodes that hold the replicas"
"""The comment of such a rule. A colon and the nodes that it was written with may follow."""
_LONGEST_NAME = 60
_AWAITED = re.compile(r" ?\[waits for copies after (\d{1,12})(?: on ([^\]]+))?\]$")


@dataclass(frozen=True, slots=True)
class AwaitedCopies:
    """What the comment of our rule says while replicas lack a disk. With it, any later task can widen the rule.

    :ivar since: the Unix time up to which no run of a job has copied that disk.
    :ivar nodes: the nodes that the rule has lost for that reason, with their priorities.
    """

    since: int
    nodes: Mapping[str, int]

    def __str__(self) -> str:
        nodes = f" on {format_priorities(self.nodes)}" if self.nodes else ""
        return f"[waits for copies after {self.since}{nodes}]"


@dataclass(frozen=True, slots=True)
class HaResource:
    """The HA configuration of one guest.

    :ivar sid: such as ``vm:100`` or ``ct:200``.
    :ivar state: ``started``, ``stopped``, ``disabled`` or ``ignored``.
    """

    sid: str
    state: str = "started"
    max_restart: int = 1
    max_relocate: int = 1
    failback: bool = True
    group: RuleName | None = None

    @property
    def vmid(self) -> int:
        number = self.sid.rpartition(":")[2]
        return int(number) if number.isdigit() else 0


@dataclass(frozen=True, slots=True)
class HaRule:
    """An HA rule, or an HA group expressed as the equivalent rule.

    :ivar type: ``node-affinity`` or ``resource-affinity``.
    :ivar sids: the IDs of the resources to which the rule applies.
    :ivar positive: whether the rule keeps its resources together, or on ``nodes``. Otherwise it keeps them apart, or
        off ``nodes``.
    :ivar nodes: the priority of each node of a node affinity rule, by name.
    :ivar strict: whether the resources may only run on ``nodes``.
    :ivar errors: the reasons why the HA manager ignores the rule.
    :ivar group: whether the rule stands for an HA group.
    :ivar failback: whether the guests of a group return to nodes of higher priority. Since 9.0, this is a setting of
        each resource.
    """

    id: RuleName
    type: str
    sids: tuple[str, ...] = ()
    positive: bool = True
    nodes: Mapping[NodeName, int] = field(default_factory=dict)
    strict: bool = False
    disabled: bool = False
    errors: tuple[Sentence, ...] = ()
    group: bool = False
    failback: bool = True
    comment: str = field(default="", compare=False, metadata=UNSAVED)

    @property
    def active(self) -> bool:
        """Whether the rule is enabled and has no errors."""
        return not self.disabled and not self.errors

    @property
    def name(self) -> str:
        """The rule's ID without the prefix that the upgrade gives to former groups."""
        return self.id.removeprefix(FORMER_GROUP)

    @property
    def is_for_replicas(self) -> bool:
        """Whether the collection has written the rule, and so may change it."""
        return self.name.startswith(FOR_REPLICAS)

    @property
    def awaited(self) -> AwaitedCopies | None:
        """The copies for which this rule of ours waits; None if it has not been narrowed for that."""
        match = _AWAITED.search(self.comment)
        return AwaitedCopies(int(match[1]), parse_priorities(match[2])) if match else None

    @property
    def usual_nodes(self) -> Mapping[str, int]:
        """The priority of each node, also of those that return with their next copy."""
        awaited = self.awaited
        return {**awaited.nodes, **self.nodes} if awaited else self.nodes

    @property
    def plain_comment(self) -> str:
        """The comment without the awaited copies."""
        return _AWAITED.sub("", self.comment)

    @property
    def has_comment_of_user(self) -> bool:
        return self.plain_comment.partition(":")[0] not in ("", REPLICAS_COMMENT)

    def has_lost(self, node: str) -> bool:
        """Return whether somebody has taken a node out of this rule of ours, which lacks it."""
        if node in self.usual_nodes:
            return False
        start, _colon, written = self.plain_comment.partition(":")
        if start == REPLICAS_COMMENT and written:
            return node in parse_list(written)
        names = (replica_rule_name(self.nodes), *map(own_rule_name, self.sids))
        return self.name.partition("_")[0] not in names

    def prefers(self, node: str, other: str) -> bool:
        """Return whether this node affinity rule prefers ``node`` to ``other``."""
        if not self.positive:
            return other in self.nodes and node not in self.nodes
        return self.nodes.get(node, -1) > self.nodes.get(other, -1)


def format_priorities(nodes: Mapping[str, int]) -> str:
    """Return nodes as a rule has them, such as ``pve1:2,pve2``."""
    return ",".join(f"{node}:{rank}" if rank else node for node, rank in sorted(nodes.items()))


def replicas_comment(nodes: Iterable[str]) -> str:
    """Return the comment of our rule. Its nodes show later runs if somebody has narrowed the rule."""
    return f"{REPLICAS_COMMENT}: {', '.join(sorted(nodes))}"


def replica_rule_name(nodes: Iterable[str]) -> str:
    """Return the name of the rule that guests on these nodes share."""
    name = FOR_REPLICAS + "-".join(sorted(nodes))
    return name if len(name) <= _LONGEST_NAME else FOR_REPLICAS + hashlib.sha256(name.encode()).hexdigest()[:16]


def own_rule_name(sid: str) -> str:
    """Return the name of a rule for one guest alone. That can be changed in place, so the guest is never without it."""
    return FOR_REPLICAS + sid.replace(":", "-")


def our_rules(rules: Iterable[HaRule]) -> dict[str, HaRule]:
    """Return the enabled node affinity rules that the collection has written, by resource."""
    ours = (rule for rule in rules if rule.type == NODES and rule.is_for_replicas and not rule.disabled)
    return {sid: rule for rule in ours for sid in rule.sids}


def parse_ha_resource(row: Mapping[str, Any]) -> HaResource:
    """Read a row of ``GET /cluster/ha/resources``, which omits defaults."""
    sid, kind = str(row["sid"]), row.get("type")
    state = str(row.get("state") or "started")
    return from_api_row(
        HaResource,
        row,
        sid=sid if ":" in sid else f"{kind or 'vm'}:{sid}",
        state="started" if state == "enabled" else state,
    )


def parse_ha_rule(row: Mapping[str, Any]) -> HaRule:
    """Read a row of ``GET /cluster/ha/rules``."""
    errors = row.get("errors") or {}
    return HaRule(
        id=str(row["rule"]),
        type=str(row.get("type", "")),
        sids=parse_list(row.get("resources")),
        positive=str(row.get("affinity") or "positive") == "positive",
        nodes=parse_priorities(row.get("nodes")),
        strict=parse_bool(row.get("strict")),
        disabled=parse_bool(row.get("disable")),
        errors=tuple(_flatten_errors(errors)),
        comment=str(row.get("comment") or ""),
    )


def parse_groups_as_rules(rows: Iterable[Mapping[str, Any]], resources: Iterable[HaResource]) -> tuple[HaRule, ...]:
    """Read ``GET /cluster/ha/groups``. Each group becomes a node affinity rule of its resources."""
    members = group_by_key((resource.group, resource.sid) for resource in resources)
    return tuple(
        HaRule(
            id=str(row["group"]),
            type="node-affinity",
            sids=tuple(sorted(members.get(str(row["group"]), ()))),
            positive=True,
            nodes=parse_priorities(row.get("nodes")),
            strict=parse_bool(row.get("restricted")),
            group=True,
            failback=not parse_bool(row.get("nofailback")),
            comment=str(row.get("comment") or ""),
        )
        for row in rows
    )


def may_be_groups(rules: Iterable[HaRule]) -> bool:
    """Return whether rules are named as 9 shows groups. They are still groups if a resource names one."""
    return any(rule.id.startswith(FORMER_GROUP) for rule in rules)


def partner_groups(rules: Iterable[HaRule]) -> dict[str, frozenset[str]]:
    """Return for each resource of a positive resource affinity all that stay together with it, itself included."""
    found: dict[str, frozenset[str]] = {}
    for rule in rules:
        if rule.active and rule.type == RESOURCES and rule.positive:
            # The HA manager merges rules that share a resource.
            merged = frozenset(rule.sids).union(*(found.get(sid, ()) for sid in rule.sids))
            found |= dict.fromkeys(merged, merged)
    return found


def rivals_of(sid: str, rules: Iterable[HaRule], together: Mapping[str, frozenset[str]]) -> frozenset[str]:
    """Return the resources that HA keeps apart from this one. A negative rule also holds for its members' partners.

    :param together: the result of :func:`partner_groups`.
    """
    own = together.get(sid, frozenset([sid]))
    rivals: set[str] = set()
    for rule in rules:
        if rule.active and rule.type == RESOURCES and not rule.positive and not own.isdisjoint(rule.sids):
            rivals.update(*(together.get(member, [member]) for member in rule.sids))
    return frozenset(rivals - own)


def rules_by_resource(rules: Collection[HaRule]) -> dict[str, tuple[HaRule, ...]]:
    """Return the rules of each resource. Partners inherit a node affinity rule, which the API omits."""
    together = partner_groups(rules)
    found: dict[str, tuple[HaRule, ...]] = {}
    for rule in rules:
        sids = set(rule.sids)
        if rule.type == NODES:
            sids.update(*(together[sid] for sid in together.keys() & sids))
        # Most resources have one rule, which hundreds of others have too. They share a tuple, and its index.
        members: dict[str, tuple[HaRule, ...]] = dict.fromkeys(sids, Indexed([rule]))
        for sid in members.keys() & found.keys():
            members[sid] = (*found[sid], rule)
        found |= members
    return found


def rules_applied_to(sid: str, rules: Collection[HaRule]) -> tuple[HaRule, ...]:
    """Return the rules of one resource, with those that it inherits."""
    return rules_by_resource(rules).get(sid, ())


def fails_back(resource: HaResource | None, rules: Iterable[HaRule]) -> bool:
    """Return whether HA brings a resource with these rules back to preferred nodes. Before 9.0, its group says so."""
    return resource is not None and resource.failback and all(rule.failback for rule in rules)


def allowed_nodes(rules: Iterable[HaRule], nodes: Iterable[str], *, failback: bool = False) -> frozenset[str]:
    """Return the nodes on which these rules let the HA manager run a resource.

    The HA manager does not take replicas into account (§7.9).

    :param failback: whether it brings the resource to the nodes of the highest priority that there are.
    """
    allowed = frozenset(nodes)
    for rule in rules:
        if rule.type != "node-affinity" or not rule.active:
            continue
        named = allowed.intersection(rule.nodes)
        if not rule.positive:
            allowed -= named
        elif named and failback:
            best = max(rule.nodes[name] for name in named)
            allowed = frozenset(name for name in named if rule.nodes[name] == best)
        elif rule.strict:
            allowed = named
    return allowed


def parse_priorities(value: Any) -> dict[str, int]:
    """Parse a list of ``node:priority`` into priorities by node; the default is 0."""
    found = {}
    for word in parse_list(value):
        name, _colon, priority = word.partition(":")
        found[name] = int(priority) if priority.isdigit() else 0
    return found


def _flatten_errors(errors: Any) -> list[str]:
    """Flatten nested errors such as ``{option: [message, …]}`` into a list of messages."""
    if isinstance(errors, Mapping):
        return [text for key in sorted(errors) for text in _flatten_errors(errors[key])]
    if isinstance(errors, list | tuple):
        return [text for item in errors for text in _flatten_errors(item)]
    return [" ".join(str(errors).split())]
