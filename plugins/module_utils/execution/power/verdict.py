# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decides whether a guest is off by our doing, so that its start is owed. Every command asks here."""

from __future__ import annotations

import enum
from dataclasses import dataclass

from ...api.task_list import CREATIONS, STARTS, STOPS
from .reading import HA_STOP, Power

DAY_S = 86400
"""Seconds for which a shutdown that has timed out may still end, or be finished by hand."""


class Owed(enum.Enum):
    """What an owed start means now."""

    START = "start"
    """The guest is off, or is going down."""
    MAYBE = "maybe"
    """The guest runs, but may still go off."""
    NOTHING = "nothing"
    """The guest has been started since, or its owner has stopped it."""


@dataclass(frozen=True, slots=True)
class OwedStart:
    """The duty to start a guest, from whatever it was stored in. Times are Unix times.

    :ivar node: the node on which the guest was to go down.
    :ivar since: the time after which any start settles it.
    :ivar requests: the times at which a request to shut down is ours.
    :ivar is_certain: whether no task has to show that the guest was asked.
    """

    node: str
    since: int
    requests: range
    is_certain: bool = False


def judge(debt: OwedStart, power: Power, now: int) -> Owed:
    """Return what the debt means, by the guest's state and its tasks."""
    history = power.history
    if history.of_type(*STARTS, *CREATIONS).after(debt.since).succeeded():
        return Owed.NOTHING
    # A restart migration shuts a container down without a task for that.
    stops = history.of_type(*STOPS, HA_STOP, "vzmigrate").since(debt.requests.start).newest_first()
    was_asked = bool(stops) and (stops[-1].type == "vzmigrate" or stops[-1].start in debt.requests)
    ours_until = debt.requests.stop
    if was_asked and any(task.bad for task in stops):
        ours_until = stops[-1].start + DAY_S
    if power.guest.running and not power.is_going_down:
        return Owed.MAYBE if now < ours_until else Owed.NOTHING
    # HA carries a request out when it has a free worker, and under its own name.
    requests = stops.of_type(HA_STOP) if power.guest.managed else stops.of_type(*STOPS)
    if requests.since(ours_until).not_failed():
        return Owed.NOTHING
    return Owed.START if was_asked or debt.is_certain or power.guest.node != debt.node else Owed.NOTHING
