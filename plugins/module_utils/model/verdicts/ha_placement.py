# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Translates placement rules into HA rules.

The HA manager follows only HA rules when it recovers or balances guests.
"""

from __future__ import annotations

import re

from ...common.propstring import natural_sort_key
from ..guests.placement import TOGETHER, PlacementRule
from ..ha.ha_config import FORMER_GROUP, NODES, RESOURCES, HaRule
from ..state import ClusterState

_ID = re.compile(r"[a-z][a-z0-9_-]+", re.IGNORECASE | re.ASCII)


def rule_id(name: str) -> str:
    """Return the HA rule ID for a placement rule: its name, adapted if Proxmox VE would refuse it."""
    return name if _ID.fullmatch(name) else "placement-" + re.sub(r"[^a-z0-9_]+", "-", name.lower()).strip("-")


def _existing_rule_id(state: ClusterState, wanted: str) -> str:
    """Return the ID that a rule about nodes has, which may have been a group before the upgrade."""
    ids = {rule.id for rule in state.ha_rules}
    return FORMER_GROUP + wanted if FORMER_GROUP + wanted in ids and wanted not in ids else wanted


def guests_in_ha_rules(state: ClusterState, name: str) -> set[int]:
    """Return the guests of the HA rules that stand for the placement rule of that name."""
    ids = {_existing_rule_id(state, rule_id(name)), _existing_rule_id(state, f"{rule_id(name)}-nodes")}
    sids = (sid for rule in state.ha_rules if rule.id in ids for sid in rule.sids)
    return {guest.vmid for guest in map(state.guest_of, sids) if guest is not None}


def as_ha_rules(state: ClusterState, rule: PlacementRule) -> list[HaRule]:
    """Return the HA rules that express a placement rule for those of its guests that HA knows."""
    guests = filter(None, map(state.guest, rule.guests))
    sids = tuple(sorted(guest.sid for guest in guests if state.ha_resource(guest.sid) is not None))
    name = rule_id(rule.name)
    rules: list[HaRule] = []
    if rule.keep and len(sids) > 1:
        rules.append(HaRule(name, RESOURCES, sids, positive=rule.keep == TOGETHER))
    if rule.nodes and sids:
        nodes = {node: rule.priorities.get(node, 0) for node in sorted(rule.nodes, key=natural_sort_key)}
        own_id = _existing_rule_id(state, f"{name}-nodes" if rule.keep else name)
        rules.append(HaRule(own_id, NODES, sids, nodes=nodes, strict=rule.strict))
    return rules


def normalize_ha_rule(state: ClusterState, rule: HaRule) -> HaRule:
    """Return a rule in a normal form, so that equivalent rules compare equal.

    Nodes to avoid become allowed nodes, and nodes and guests that are gone are dropped.
    """
    sids = tuple(sorted(sid for sid in rule.sids if state.guest_of(sid) is not None))
    if rule.type != NODES:
        return HaRule(rule.id, rule.type, sids, positive=rule.positive, disabled=not rule.active)
    members = [node.name for node in state.nodes]
    if rule.positive:
        nodes = {name: rule.nodes[name] for name in members if name in rule.nodes}
    else:
        nodes = {name: 0 for name in members if name not in rule.nodes}
    if len(set(nodes.values())) == 1:
        nodes = dict.fromkeys(nodes, 0)
    return HaRule(rule.id, NODES, sids, nodes=nodes, strict=rule.strict, disabled=not rule.active)


def find_ha_rule(state: ClusterState, wanted: HaRule) -> HaRule | None:
    """Return the cluster's HA rule with the ID of the wanted one, or None."""
    return next((rule for rule in state.ha_rules if rule.id == wanted.id), None)


def has_equivalent_ha_rule(state: ClusterState, wanted: HaRule) -> bool:
    """Return whether the cluster has an HA rule with the ID and the meaning of the wanted one."""
    found = find_ha_rule(state, wanted)
    return found is not None and normalize_ha_rule(state, found) == normalize_ha_rule(state, wanted)
