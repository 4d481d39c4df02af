# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Judges the end of a ``guest_layout``: whether it can exist, and whether HA recovers the guest there."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import replace

from ..common.quantity import join_with_and, singular_or_plural
from ..model.cluster.resources import Guest
from ..model.ha.ha_config import NODES, HaRule, our_rules, replicas_comment
from ..model.state import ClusterState
from ..model.verdicts.protection import describe_no_start, failover_nodes, recovery_choices, why_no_start
from .failover import FAILOVER_LOST
from .finding import Finding, Severity
from .protection import LAST_REPLICA


def check_only_own_node(guest: Guest, node: str, jobs: Collection[str]) -> Iterator[Finding]:
    """Report a list of replicas that only names the guest's node. The guest may have failed over to its replica."""
    if jobs:
        yield LAST_REPLICA.found(
            f"replicas only names {node}, the node of {guest.label}, so it would lose its last replica",
            "name the other nodes that are to have its data, or ask for no replica with replicas: []",
            guest=guest.vmid,
            node=node,
        ).unless_accepted()


def looks_like_failover(node: str, listed: Collection[str], replicas: Collection[str]) -> bool:
    """Return whether a list of replicas was right until the guest came to ``node``: it lacks only one former node."""
    others = set(listed) - {node}
    return node in listed and others < set(replicas) and len(replicas) == len(others) + 1


def check_rule_fits_replicas(state: ClusterState) -> Iterator[Finding]:
    """Report an HA rule that lets HA take a replicated guest to a node without its disks, once all nodes are online.

    :param state: a result of ``state_of_guest``.
    """
    (guest,), (config,) = state.guests, state.guest_configs
    rules, replicas = state.rules_of(guest.sid), state.replicas_of(guest)
    rule = next((rule for rule in rules if rule.type == NODES and rule.active), None)
    if rule is None or not replicas or not guest.managed:
        return
    all_online = replace(state, nodes=tuple(replace(node, status="online") for node in state.nodes))
    holders = {*replicas, *failover_nodes(state, guest.node, rules, config.disks, replicas)}
    if wrong := [name for name in recovery_choices(all_online, guest) if name not in holders]:
        yield FAILOVER_LOST.found(
            f"the HA rule {rule.id} lets HA recover {guest.label} on {join_with_and(wrong)}, which"
            f" {singular_or_plural(wrong, 'gets', 'get')} no replica",
            f"let that rule and replicas name the same nodes, or take {guest.sid} out of it, so that the task writes"
            " a rule",
            guest=guest.vmid,
            nodes=sorted(replicas),
        ).unless_accepted()


def check_kept_on_one_node(guest: Guest, rule: HaRule) -> Iterator[Finding]:
    """Report a rule that was written for one node. Tasks do that until a first copy is complete."""
    is_ours = rule.awaited is not None or rule.comment == replicas_comment([guest.node])
    if guest.managed and rule.active and is_ours and len(rule.nodes) == 1:
        yield FAILOVER_LOST.found(
            f"the HA rule {rule.id} keeps {guest.label} on {guest.node}, so HA cannot recover it",
            "unless its guest_layout or replication policy still runs, run that again",
            severity=Severity.WARN,
            guest=guest.vmid,
            node=guest.node,
        )


def describe_unusable_replicas(state: ClusterState, *, is_changed: bool) -> Iterator[str]:
    """Yield a sentence for each replica of the one guest of a state on which it could not start, or may not.

    :param is_changed: whether a task has changed the guest. Otherwise the nodes of our rule are not looked at.
    """
    (guest,), (config,) = state.guests, state.guest_configs
    rule = our_rules(state.ha_rules).get(guest.sid)
    if rule is None:
        return
    storages = {disk.storage for disk in config.disks if disk.attached and disk.storage}
    for node in sorted(node for node in state.replicas_of(guest) if is_changed or node not in rule.nodes):
        if why := why_no_start(state, guest.vmid, node, storages):
            yield describe_no_start(guest.sid, node, why, is_named=node in rule.nodes)
        elif node in rule.nodes:
            unseen = (item for item in state.start_obstacles(guest.vmid, node) if not item.is_certain)
            yield from (f"HA may be unable to start {guest.label} on {node}: {item.message}." for item in unseen)
