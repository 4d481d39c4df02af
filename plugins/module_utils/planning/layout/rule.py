# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The change that gives the HA rule of one guest its nodes. Partners that share our rule change it together."""

from __future__ import annotations

from collections.abc import Collection, Mapping

from ...model.cluster.resources import Guest
from ...model.ha.ha_config import HaRule, our_rules
from ...model.replication.jobs import ReplicationJob
from ..replication.ha_rules import HaJudgement, RuleWish, propose_rules


def change_of_rule(
    guest: Guest,
    wanted: RuleWish,
    rules: Collection[HaRule],
    partners: Mapping[str, Collection[ReplicationJob]],
    goal: str,
    *,
    has_groups: bool,
) -> HaJudgement:
    """Return what has to be written; nothing if the rule is so, or has to wait for the copy of a partner.

    :param partners: the jobs of each guest that HA keeps together with this one, by resource ID.
    :param goal: the node to which they all migrate, or on which they stay.
    """
    rule = our_rules(rules).get(guest.sid)
    sharing = [sid for sid in partners if rule is not None and sid in rule.sids and wanted.nodes]
    if rule is not None:
        for jobs in filter(None, map(partners.get, sharing)):
            copied = (job.target for job in jobs if job.last_sync and not job.removing)
            wanted = wanted._replace(nodes=wanted.nodes & {*rule.nodes, guest.node, goal, *copied})
        has_nodes = rule.strict and rule.nodes.keys() == wanted.nodes
        if has_nodes and (rule.comment == wanted.comment or not (wanted.comment or rule.awaited)):
            return HaJudgement()
    return propose_rules(dict.fromkeys([guest.sid, *sharing], wanted), rules, alone=not (sharing or has_groups))
