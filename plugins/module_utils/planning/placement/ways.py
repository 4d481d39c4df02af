# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The ways in which ``pinned=auto`` lets a guest leave its node, and whether it is off for less time if it stays."""

from __future__ import annotations

import enum
from collections.abc import Sequence

from ...checks.finding import Finding, block
from ...checks.pinned import STAYING_IS_SHORTER
from ...common.quantity import format_duration
from ...model.cluster.resources import Guest
from ...model.moves.move import Mode, MoveFacts
from ...model.verdicts.lifelines import is_lifeline
from .cost import cost_of_migration
from .downtime import reboot_downtimes
from .estimate import Rates, estimate_move
from .placed import PlacedGuest
from .plan import How
from .policy import Policy

_MARGIN = 1.25
"""By how much the move of a container must be longer than staying. Away, it does not depend on the node's return."""

_NOT_LIVE = block(STAYING_IS_SHORTER, "it cannot migrate live", "use a VM that can migrate live")


class Means(enum.IntEnum):
    """What may be done to a guest so that it can leave. Each includes those before it.

    ``STEPS`` can be undone: a disc is taken out, or a pool gets the ID that it has on the target.
    """

    NONE = 0
    STEPS = 1
    RESTART = 2


def reason_to_stay(item: PlacedGuest, policy: Policy, rates: Rates, beside: Sequence[Guest]) -> Finding | None:
    """Return why an upgrade keeps a guest on its node that could move with a restart; None if it moves.

    :param beside: the guests that stay on its node in any case.
    """
    guest, facts = item.guest, item.judged.facts
    absence_s = policy.absences.get(guest.node)
    if facts.mode is not Mode.RESTART or not absence_s:
        return None
    if facts.restarts_vm and not policy.is_visitor(guest):
        cause = next(iter(item.not_live), _NOT_LIVE).in_plan()
        return block(STAYING_IS_SHORTER, f"{cause.message}, and max_down lets it reboot with its node", cause.remedy)
    if is_lifeline(facts.state, guest):
        if not policy.plain_reboot:
            return None
        why = "this run depends on it, and it cannot migrate live, so it reboots with its node"
        return block(STAYING_IS_SHORTER, why, _NOT_LIVE.remedy)
    if policy.is_visitor(guest):
        return None
    has_to_return = policy.returning or guest.vmid in policy.judge.placement.home or item.how is How.MAINTENANCE
    moves_again = has_to_return or item.target in policy.absences
    moving_s = (2 if moves_again else 1) * restart_downtime_s(facts, rates)
    # The node reboots when its last guest is off, so a slow one keeps the others down too.
    staying_s = sum(reboot_downtimes(facts.state, [guest, *beside], absence_s).values())
    staying_s -= sum(reboot_downtimes(facts.state, beside, absence_s).values())
    if moving_s < staying_s * _MARGIN:
        return None
    longer = f"a restart migration would cause a downtime of {format_duration(moving_s)}"
    return block(STAYING_IS_SHORTER, longer, "replicate it, or keep its volumes on shared storage")


def restart_downtime_s(facts: MoveFacts, rates: Rates) -> float:
    """Return the seconds for which one restart migration keeps its guest down."""
    return cost_of_migration(facts, estimate_move(facts, rates)).downtime_s
