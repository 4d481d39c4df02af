# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reading and writing the HA rules that keep guests with their replicas. Before Proxmox VE 9.0, they are groups."""

from __future__ import annotations

from dataclasses import dataclass, field, replace

from ...api.errors import NotImplementedByRelease
from ...api.session import Session
from ...common.ignoring import ignoring
from ...model.ha.ha_config import NODES, HaResource, HaRule, parse_groups_as_rules, parse_ha_resource, parse_ha_rule
from ...planning.replication.ha_rules import HaJudgement

RULES = "/cluster/ha/rules"
RESOURCES = "/cluster/ha/resources"
GROUPS = "/cluster/ha/groups"
_COMMENT = "nodes that hold the replicas"


@dataclass(frozen=True, slots=True)
class HaSettings:
    """The HA resources and their rules.

    :ivar kind: ``rule``, or before 9.0 ``group``.
    """

    resources: list[HaResource] = field(default_factory=list)
    rules: list[HaRule] = field(default_factory=list)
    kind: str = "rule"


def read_ha(session: Session) -> HaSettings:
    """Proxmox VE 9 takes no rule while any group is left, and that lasts until the last node has left 8.4."""
    resources = [parse_ha_resource(row) for row in session.get(RESOURCES) or ()]
    if not resources:
        return HaSettings()
    with ignoring(NotImplementedByRelease):
        return HaSettings(resources, list(parse_groups_as_rules(session.get(GROUPS) or (), resources)), "group")
    managed = {resource.sid for resource in resources}
    return HaSettings(resources, [_as_writable(parse_ha_rule(row), managed) for row in session.get(RULES) or ()])


def _as_writable(rule: HaRule, managed: set[str]) -> HaRule:
    """Return a rule of ours without the guests that have left HA. Proxmox VE refuses a write that names one."""
    if not rule.is_for_replicas:
        return rule
    return replace(rule, sids=tuple(sid for sid in rule.sids if sid in managed))


def write_rules(session: Session, wanted: HaJudgement, ha: HaSettings) -> list[str]:
    """Create and change rules as proposed, and return their names. Rules of others are never changed."""
    if ha.kind == "rule":
        _write_rules(session, wanted)
    else:
        _write_groups(session, wanted, ha)
    return [item.rule for item in wanted.proposals]


def _write_rules(session: Session, wanted: HaJudgement) -> None:
    for name, rest in wanted.rest.items():
        # A resource can only be in one rule, so it leaves its former one first.
        if rest:
            session.put(f"{RULES}/{name}", {"type": NODES, "resources": ",".join(rest)})
        else:
            session.delete(f"{RULES}/{name}")
    for item in wanted.proposals:
        values = {
            "type": NODES,
            "resources": ",".join(item.resources),
            "nodes": ",".join(item.nodes),
            "strict": True,
        }
        if item.exists:
            session.put(f"{RULES}/{item.rule}", values)
        else:
            session.post(RULES, {"rule": item.rule, "comment": _COMMENT, **values})


def _write_groups(session: Session, wanted: HaJudgement, ha: HaSettings) -> None:
    """Put resources into a restricted group for each proposed rule. Empty groups stay."""
    members = {group.id: group.sids for group in ha.rules}
    for item in wanted.proposals:
        values = {"nodes": ",".join(item.nodes), "restricted": True}
        if item.rule in members:
            session.put(f"{GROUPS}/{item.rule}", values)
        else:
            session.post(GROUPS, {"group": item.rule, "comment": _COMMENT, **values})
        for sid in item.added:
            session.put(f"{RESOURCES}/{sid}", {"group": item.rule})
    regrouped = {sid for item in wanted.proposals for sid in item.resources}
    for name, rest in wanted.rest.items():
        for sid in sorted(set(members[name]) - {*rest, *regrouped}):
            session.put(f"{RESOURCES}/{sid}", {"delete": "group"})
