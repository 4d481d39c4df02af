# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Guests that cannot leave their node."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence

from ..common.quantity import format_short_clauses
from ..model.cluster.resources import Guest, Node
from .finding import Finding, Kind, Severity, block

PINNED = Kind("pinned", Severity.WARN)
NO_TARGET = Kind("no-target", Severity.BLOCK, "bring another node back, or end its maintenance")
UNPROVEN = Kind(
    "plan-unproven", Severity.BLOCK, "do not accept the finding that blocks the guest, or migrate the guest by hand"
)

STAYING_IS_SHORTER = "staying-is-shorter"
"""The ID of the planner's reason for a guest that could move with a restart, but is off for less time if it stays."""
STAY = "stay"
"""The ID of the planner's reason for a guest that the option ``stay`` selects."""


def chosen_to_stay(guest: Guest, *, with_partners: bool) -> Finding:
    """Return why a guest does not migrate that ``stay`` selects.

    :param with_partners: whether an HA rule keeps it together with guests that are not selected.
    """
    if not with_partners:
        return block(STAY, "stay selects it", "remove it from stay")
    return block(STAY, f"stay selects {guest.label}, and an HA rule keeps them together", "add it to stay")


def by_weight(guest: Guest, blocking: Iterable[Finding]) -> list[Finding]:
    """Sort what blocks a guest: first what is on its own node, which no target avoids, and what is certain."""
    return sorted(blocking, key=lambda found: (found.node != guest.node, bool(found.offer)))


def as_reason(guest: Guest, message: str) -> str:
    """Return a finding's message for a place where the guest is already named."""
    if not guest.name or guest.label not in message:
        # A bare number could also be a size.
        return message
    label = rf"\b{re.escape(guest.label)}(?![\w-]|\.\w)"
    message = re.sub(rf"^{label} on {re.escape(guest.node)} ", "it ", message)
    message = re.sub(rf" of {label}", "", message)
    return re.sub(rf"(?:(?:the )?(?:guest|template|controller) )?{label}", "it", message)


def pinned_finding(
    guest: Guest, blocking: Mapping[str, Sequence[Finding]], severity: Severity | None = None
) -> Finding:
    """Return the finding for a guest that cannot leave its node, with the main reasons.

    :param blocking: the findings that block it by node, at least one per node, the closest node first.
    """
    everywhere = set.intersection(*({item.id for item in found} for found in blocking.values()))
    nearest = by_weight(guest, next(iter(blocking.values())))
    # What blocks the move to every node has to be fixed in any case.
    reasons = [item for item in nearest if item.id in everywhere][:1]
    if not reasons:
        firsts: dict[str, Finding] = {}
        for found in blocking.values():
            firsts.setdefault(found[0].id, found[0])
        reasons = list(firsts.values())
    why = format_short_clauses([as_reason(guest, item.message) for item in reasons])
    return PINNED.found(
        f"{guest.label} cannot leave {guest.node}: {why}",
        reasons[0].remedy,
        plan_remedy=reasons[0].in_plan().remedy,
        severity=severity,
        guest=guest.vmid,
        node=guest.node,
        blocked_by={node: sorted({item.id for item in found}) for node, found in blocking.items()},
    )


def no_target_finding(node: str, others: Iterable[Node]) -> Finding:
    """Return the finding that no other node can take guests from this node.

    :param others: the other nodes that were considered as targets.
    """
    states = {item.name: "in maintenance" if item.online else item.status for item in others}
    listed = ", ".join(f"{name} is {state}" for name, state in states.items())
    return NO_TARGET.found(
        f"no node can take guests from {node}: {listed or 'there is no other node'}", node=node, others=states
    )
