# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the HA manager would do wrong, or not at all, after a node has died."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from ...checks.ha import stuck_manager_finding
from ...model.cluster.resources import Guest
from ...model.ha.ha_config import HaRule
from ...model.state import ClusterState


def stuck_manager_messages(state: ClusterState) -> Iterator[str]:
    """Yield why HA recovers no guest, if a node has died at the end of one of HA's migrations."""
    if state.ha is None:
        return
    for guest in state.guests:
        if found := stuck_manager_finding(state.ha, guest):
            yield f"HA recovers nothing, because {found.with_remedy}."


def guests_with_failback(state: ClusterState, node: str, vmids: Iterable[int]) -> list[tuple[Guest, HaRule]]:
    """Return the guests that HA would move back onto their old disks, each with the rule.

    Such a move runs even a disabled replication job.
    """
    wanted = set(vmids) & {resource.vmid for resource in state.ha_resources if state.fails_back(resource.sid)}
    found = []
    for rule in (rule for rule in state.ha_rules if rule.active):
        for guest in filter(None, map(state.guest_of, rule.sids)):
            places = state.replicas_of(guest) if guest.node == node else {guest.node}
            if guest.vmid in wanted and state.managed(guest) and any(rule.prefers(node, place) for place in places):
                found.append((guest, rule))
    return found
