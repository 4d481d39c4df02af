# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds the guests that a simulated upgrade leaves worse off than a plain reboot. They had better not leave.

A plain reboot is what people do without us, so no guest may be down for longer.
"""

from __future__ import annotations

from collections import defaultdict

from ...checks.finding import Finding, block
from ...checks.pinned import STAYING_IS_SHORTER
from ...common.quantity import format_duration
from ...model.guests.tags import matching_tags
from ...model.state import ClusterState
from ..placement.downtime import plain_reboot_downtimes
from ..placement.plan import Fate
from ..placement.policy import Pinned
from .policy import Homing
from .simulation import UpgradeSimulation

_TOLERATED = 1.1
"""By how much a guest's migrations may take longer than a plain reboot. Both are estimates."""


def stopped_elsewhere(state: ClusterState, simulation: UpgradeSimulation) -> dict[int, Finding]:
    """Return the reason to stay of each guest that migrates, and then goes down with another node than its own.

    :param state: the cluster before the simulation.
    """
    found = {}
    for stay in simulation.stays:
        guest = state.guest(stay.guest)
        if guest and stay.fate is Fate.STOP and stay.node not in (guest.node, simulation.homes.get(guest.vmid)):
            why = f"it could migrate to {stay.node}, but would have to go down with that node: {stay.why}"
            found[guest.vmid] = block(STAYING_IS_SHORTER, why, stay.remedy)
    return found


def down_for_too_long(state: ClusterState, simulation: UpgradeSimulation) -> dict[int, Finding]:
    """Return the reason to stay of each guest that its restart migrations cost more than a plain reboot."""
    policy = simulation.policy
    if policy.pinned is not Pinned.AUTO:
        return {}
    plain = plain_reboot_downtimes(state, {step.node: step.absence for step in simulation.steps if step.absence})
    downtimes: dict[int, float] = defaultdict(float)
    for move in simulation.moves:
        if move.downtime and move.guest in plain:
            downtimes[move.guest] += move.downtime
    for stay in simulation.stays:
        if stay.guest in downtimes:
            downtimes[stay.guest] += stay.downtime
    found = {}
    for guest in filter(None, map(state.guest, downtimes)):
        # Guests with a limit may have to take turns, which they cannot if they stay.
        must_leave = policy.is_visitor(guest) or bool(matching_tags(policy.max_down, guest.tags))
        if downtimes[guest.vmid] > _TOLERATED * plain[guest.vmid] and not must_leave:
            why = f"restart migrations would cause a downtime of {format_duration(downtimes[guest.vmid])}"
            found[guest.vmid] = block(STAYING_IS_SHORTER, why, "use a VM that can migrate live")
    return found


def left_away(state: ClusterState, simulation: UpgradeSimulation) -> dict[int, Finding]:
    """Return the reason to stay of each guest that leaves its home, and does not get back in spite of ``homing``."""
    policy = simulation.policy
    if policy.homing is Homing.NEVER:
        return {}
    refusals = {stay.guest: stay.why for stay in simulation.stays}
    found = {}
    for vmid, home in simulation.homes.items():
        before, after = state.guest(vmid), simulation.state.guest(vmid)
        if before and after and before.node == home != after.node and vmid in refusals:
            why = f"without homing, it would migrate to {after.node}, but it could not return: {refusals[vmid]}"
            found[vmid] = block(STAYING_IS_SHORTER, why, "leave out homing, if it may end on another node")
    return found
