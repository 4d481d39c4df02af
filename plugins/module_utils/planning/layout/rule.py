# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The HA rule of one guest. It is changed in place, so that the guest is never without it.

Proxmox VE allows a guest one node affinity rule, and changes one rule with each request. So a guest gets a rule of its
own. Only one that shares its rule with others has to leave that first, for the time of one request.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from ...model.cluster.resources import Guest
from ...model.ha.ha_config import FOR_REPLICAS, NODES, HaRule
from ...model.state import ClusterState
from ..replication.ha_rules import HaJudgement, RuleProposal, free_rule_name, replica_rule_name


def node_rule_of(state: ClusterState, guest: Guest) -> HaRule | None:
    """Return the node affinity rule of a guest, which it may have from a partner."""
    return next((rule for rule in state.rules_of(guest.sid) if rule.type == NODES and not rule.disabled), None)


def our_rule_of(state: ClusterState, guest: Guest) -> HaRule | None:
    """Return the node affinity rule of a guest if the collection has written it for that guest."""
    rule = node_rule_of(state, guest)
    return rule if rule is not None and rule.is_for_replicas and guest.sid in rule.sids else None


def plan_rule_change(sid: str, nodes: Sequence[str], rules: Sequence[HaRule], *, as_group: bool) -> HaJudgement:
    """Return the writes that restrict a resource to these nodes; for no nodes, that take it out of its rule.

    :param as_group: whether the cluster has HA groups. A resource changes its group with one request.
    """
    by_id = {rule.id: rule for rule in rules}
    ours = (rule for rule in rules if rule.type == NODES and rule.is_for_replicas and not rule.disabled)
    present = next((rule for rule in ours if sid in rule.sids), None)
    rest = {present.id: [other for other in present.sids if other != sid]} if present is not None else {}
    if not nodes:
        return HaJudgement(rest=rest)
    if as_group:
        equals = dict.fromkeys(nodes, 0)
        name = free_rule_name(replica_rule_name(nodes), lambda id: id not in by_id or by_id[id].nodes == equals)
        members = sorted({sid, *(by_id[name].sids if name in by_id else ())})
        rest.pop(name, None)
        return HaJudgement(
            [RuleProposal(name, list(nodes), resources=members, added=[sid], exists=name in by_id)], rest=rest
        )
    ranked = _with_priorities(nodes, present.nodes if present is not None else {})
    if present is not None and present.sids == (sid,):
        return HaJudgement([RuleProposal(present.id, ranked, resources=[sid], added=[], exists=True)])
    name = free_rule_name(FOR_REPLICAS + sid.replace(":", "-"), lambda id: id not in by_id)
    return HaJudgement([RuleProposal(name, ranked, resources=[sid], added=[sid], exists=False)], rest=rest)


def _with_priorities(nodes: Sequence[str], given: Mapping[str, int]) -> list[str]:
    """Return the nodes with the priorities that the user has given them. A new one gets the lowest of those."""
    lowest = min(given.values(), default=0)
    priorities = {node: given.get(node, lowest) for node in nodes}
    return [f"{node}:{priority}" if priority else node for node, priority in priorities.items()]
