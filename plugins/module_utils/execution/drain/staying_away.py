# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Names the guests that a return leaves on other nodes, because not the drain but HA or a user has taken them there.

The record does not list them. The journal does, if the drain ran on this machine.
"""

from __future__ import annotations

from functools import partial

from ...api.errors import MobilityError
from ...common.quantity import join_with_and
from ...model.ha.manager import MOVING
from ...model.records.record import MAINTENANCE_MODE
from ...planning.loans.loan import loans_of_kind
from ...planning.placement.plan import How
from ..locate import read_resources
from .way_back import WayBack


def staying_away_warnings(way: WayBack) -> list[str]:
    """Return a warning if guests that the drain has left on its node, or to maintenance mode, are elsewhere."""
    work, vmids = way.work, _unaccounted_guests(way)
    if not vmids:
        return []
    try:
        seen = work.session.retry(partial(read_resources, work.session))
    except MobilityError as error:
        return [f"It is unknown whether other guests of {work.subject} stay away: {error.message}"]
    guests = [guest for guest in seen.guests if guest.vmid in vmids and guest.hastate not in MOVING]
    away = [f"{guest.label} is on {guest.node}" for guest in guests if guest.node != work.subject]
    if not away:
        return []
    advice = "A return only migrates the guests that its drain has migrated itself. Use pve.mobility.migrate."
    return [f"{join_with_and(away)}, not on {work.subject}. {advice}"]


def _unaccounted_guests(way: WayBack) -> set[int]:
    """Return the VMIDs of the node's guests about which neither the return nor the end of maintenance mode reports."""
    work = way.work
    stays_in_mode = loans_of_kind(work.record, MAINTENANCE_MODE) and not work.leaves_maintenance
    if work.found is None or stays_in_mode:
        return set()
    moves = (entry.move for entry in work.journal.entries.values())
    vmids = {move.guest for move in moves if move.how is How.MAINTENANCE}
    vmids |= {stay.guest for stay in work.journal.stays}
    vmids -= {*work.found.homes, *way.request.policy.exclude}
    vmids -= {guest.vmid for guest in way.returning}
    if not way.check:
        vmids -= {int(sid.partition(":")[2]) for sid in way.switch.get("to_return", ())}
    return vmids
