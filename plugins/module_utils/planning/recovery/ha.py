# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the HA manager would do wrong, or not at all, after a node has died."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from ...checks.ha import stuck
from ...model.quantity import few
from ...model.state import ClusterState


def standstills(state: ClusterState) -> Iterator[str]:
    """Say why it recovers no guest, if the node has died at the end of one of its migrations."""
    if state.ha is None:
        return
    for guest in state.guests:
        if found := stuck(state.ha, guest):
            yield f"HA recovers nothing, because {found.message}; {found.remedy}."


def failbacks(state: ClusterState, node: str, vmids: Iterable[int]) -> Iterator[str]:
    """Say which of the guests it would move onto their old disks. A migration runs even a disabled job."""
    wanted = set(vmids) & {resource.vmid for resource in state.ha_resources if resource.failback}
    labels, commands = [], []
    for rule in (rule for rule in state.ha_rules if rule.active and rule.failback):
        for guest in filter(None, map(state.guest_of, rule.sids)):
            places = state.replicas_of(guest) if guest.node == node else {guest.node}
            if guest.vmid in wanted and state.managed(guest) and any(rule.prefers(node, place) for place in places):
                labels.append(guest.label)
                change = f"groupset {rule.id} --nofailback 1" if rule.group else f"set {guest.sid} --failback 0"
                commands.append(f"ha-manager {change}")
    if labels:
        yield (
            f"HA moves {few(labels)} back as soon as {node} returns, which overwrites what {node} wrote last. To keep"
            f" that, turn failback off until the recovery has ended: {' && '.join(dict.fromkeys(commands))}"
        )
