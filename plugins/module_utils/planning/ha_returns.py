# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Judges the migrations that HA starts by itself when a node returns to service. Our switch causes them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Sequence
from dataclasses import replace

from ..checks.cluster_faults import faults_on
from ..common.quantity import join_with_and
from ..model.cluster.resources import Guest
from ..model.state import ClusterState
from .placement.affinity import Affinity
from .placement.budgets import budget_refusals
from .placement.plan import ParallelLimits
from .placement.policy import Policy
from .upgrade.planner import plan_return


def as_in_service(state: ClusterState, name: str) -> ClusterState:
    """Return the cluster as it is once a node has left maintenance mode."""
    nodes = (replace(node, maintenance=False, cordon="") if node.name == name else node for node in state.nodes)
    ha = state.ha and replace(state.ha, nodes={**state.ha.nodes, name: "online"})
    return replace(state, nodes=tuple(nodes), ha=ha)


def objections_to_returns(
    state: ClusterState, node: str, guests: Sequence[Guest], policy: Policy, vm_options: Collection[str]
) -> dict[int, str]:
    """Return by VMID why HA must not migrate these guests to the node by itself.

    :param vm_options: the user's options for live migrations that only a request can obey.
    """
    affinity = Affinity.of(state)
    homes = {vmid: node for guest in guests for vmid in affinity.unit(guest.vmid)}
    plan = plan_return(as_in_service(state, node), homes, policy)
    stays = {stay.guest: stay.why for stay in plan.stays}
    containers = [guest.vmid for guest in guests if guest.type == "lxc"]
    for_all = [*plan.problems, *budget_refusals(state.guests, policy, [containers]), *_limits_exceeded(guests, policy)]
    found = {}
    for guest in guests:
        if guest.vmid in policy.exclude:
            found[guest.vmid] = "it is excluded"
        elif guest.vmid in stays:
            found[guest.vmid] = stays[guest.vmid]
        elif for_all:
            found[guest.vmid] = for_all[0].rstrip(".")
        elif guest.type == "qemu" and vm_options:
            found[guest.vmid] = f"HA would not obey {join_with_and(sorted(vm_options))}"
    return found


def _limits_exceeded(guests: Collection[Guest], policy: Policy) -> list[str]:
    """Return a clause for each limit that the user has set, and that HA exceeds if it migrates all guests at once."""
    limits, usual = policy.limits, ParallelLimits()
    from_one_node = max(Counter(guest.node for guest in guests).values(), default=0)
    rows = (
        ("parallel", limits.source, usual.source, from_one_node),
        ("parallel_target", limits.target, usual.target, len(guests)),
        ("parallel_cluster", limits.cluster, usual.cluster, len(guests)),
    )
    return [
        f"HA would not obey {name}" for name, limit, default, count in rows if limit != default and 0 < limit < count
    ]


def objection_to_balancing(state: ClusterState, name: str, accept: Collection[str]) -> str:
    """Return a fault of a node to which HA's balancer could migrate any guest; empty if there is none."""
    node = state.node(name)
    if node is None or state.options is None or not state.options.auto_rebalance:
        return ""
    for guest in state.guests:
        if guest.running and state.managed(guest) and state.config(guest.vmid) is not None:
            for fault in faults_on(state, guest, node):
                if fault.id not in accept:
                    return fault.with_remedy
    return ""
