# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Names the guests that a return leaves on other nodes, because not the drain but HA or a user has taken them there.

The record does not list them. The journal does, if the drain ran on this machine.
"""

from __future__ import annotations

from collections.abc import Collection
from functools import partial

from ...common.quantity import join_with_and
from ...model.ha.manager import MOVING
from ...planning.placement.plan import How
from ..locate import read_resources
from .record import DrainRecord


def staying_away_warnings(work: DrainRecord, *, but: Collection[int]) -> list[str]:
    """Return a warning if guests that the drain has left on its node, or to maintenance mode, are elsewhere."""
    if work.found is None:
        return []
    moves = (entry.move for entry in work.journal.entries.values())
    vmids = {move.guest for move in moves if move.how is How.MAINTENANCE}
    vmids |= {stay.guest for stay in work.journal.stays}
    vmids -= {*work.found.homes, *but}
    if not vmids:
        return []
    seen = work.session.retry(partial(read_resources, work.session))
    guests = [guest for guest in seen.guests if guest.vmid in vmids and guest.hastate not in MOVING]
    away = [f"{guest.label} is on {guest.node}" for guest in guests if guest.node != work.subject]
    if not away:
        return []
    advice = "A return only migrates the guests that its drain has migrated itself. Use pve.mobility.migrate."
    return [f"{join_with_and(away)}, not on {work.subject}. {advice}"]
