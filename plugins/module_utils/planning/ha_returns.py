# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Judges the migrations that HA starts by itself when a node returns to service. Our switch causes them."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace

from ..checks.cluster_faults import faults_on
from ..checks.media import CLOUDINIT_NAME
from ..model.cluster.resources import Guest
from ..model.ha.ha_config import allowed_nodes
from ..model.state import ClusterState
from .placement.affinity import Affinity
from .placement.budgets import budget_refusals
from .placement.ha_limits import exceeded_limits
from .placement.policy import Policy
from .upgrade.planner import plan_return


def as_in_service(state: ClusterState, name: str) -> ClusterState:
    """Return the cluster as it is once a node has left maintenance mode."""
    nodes = (replace(node, maintenance=False, cordon="") if node.name == name else node for node in state.nodes)
    ha = state.ha and replace(state.ha, nodes={**state.ha.nodes, name: "online"})
    return replace(state, nodes=tuple(nodes), ha=ha)


def objections_to_returns(state: ClusterState, node: str, guests: Sequence[Guest], policy: Policy) -> dict[int, str]:
    """Return by VMID what harm HA would do if it migrated these guests to the node by itself."""
    affinity = Affinity.of(state)
    homes = {vmid: node for guest in guests for vmid in affinity.partner_group(guest.vmid)}
    plan = plan_return(as_in_service(state, node), homes, policy)
    stays = {stay.guest: stay.why for stay in plan.stays}
    for move in plan.moves:
        if CLOUDINIT_NAME.id in move.warnings:
            stays[move.guest] = f"{node} has an old volume of its cloud-init drive, which HA does not delete"
    containers = [guest.vmid for guest in guests if guest.type == "lxc"]
    for_all = [*plan.problems, *budget_refusals(state.guests, policy, [containers])]
    found = {}
    for guest in guests:
        if guest.vmid in policy.exclude:
            found[guest.vmid] = "it is excluded"
        elif guest.vmid in stays:
            found[guest.vmid] = stays[guest.vmid]
        elif for_all:
            found[guest.vmid] = for_all[0].rstrip(".")
    return found


def limits_ignored_by_returns(state: ClusterState, guests: Sequence[Guest], policy: Policy) -> dict[int, list[str]]:
    """Return by VMID the user's options that HA would not obey if it brought these guests back by itself."""
    for_all = exceeded_limits(state, [guest.node for guest in guests], policy.limits)
    found = {}
    for guest in guests:
        options = [*for_all, *policy.judge.live_options] if guest.type == "qemu" else for_all
        if options:
            found[guest.vmid] = options
    return found


def guests_of_balancer(state: ClusterState, name: str, exempt: Collection[int]) -> list[Guest]:
    """Return the guests that HA's balancer may send to a node that returns to service.

    It only uses a guest's nodes of the highest priority, even without failback.

    :param exempt: the VMIDs of the resources with ``auto-rebalance=0``. A running one also exempts its partners.
    """
    affinity = Affinity.of(state)
    nodes = {node.name for node in state.nodes if node.online and not node.maintenance} | {name}
    running = {guest.vmid for guest in state.guests if guest.running and state.managed(guest)}
    there = {guest.vmid for guest in state.guests_on(name)} & running
    found = []
    for guest in filter(None, map(state.guest, sorted(running - there))):
        partner_group = running.intersection(affinity.partner_group(guest.vmid))
        has_rival = any(there.intersection(affinity.apart.get(vmid, ())) for vmid in partner_group)
        is_preferred = name in allowed_nodes(state.rules_of(guest.sid), nodes, failback=True)
        if is_preferred and not has_rival and partner_group.isdisjoint(exempt):
            found.append(guest)
    return found


def first_fault(state: ClusterState, name: str, guests: Iterable[Guest], accept: Collection[str]) -> str:
    """Return a fault that would keep one of the guests from starting on a node; empty if there is none."""
    node = state.node(name)
    for guest in guests:
        if node is not None and state.config(guest.vmid) is not None:
            for fault in faults_on(state, guest, node):
                if fault.id not in accept:
                    return fault.with_remedy
    return ""


def starts_in_maintenance(state: ClusterState, guest: Guest, accept: Collection[str]) -> bool:
    """Return whether HA would start one of its guests on a node in maintenance mode, and leave it there."""
    # Rebalancing at a start cannot deal with a guest that has no node to choose from.
    if state.options is None or state.options.rebalance_on_start:
        return False
    nodes = allowed_nodes(state.rules_of(guest.sid), (node.name for node in state.nodes))
    return nodes == {guest.node} and not first_fault(state, guest.node, [guest], accept)
