# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What one migration or disk move is expected to cost, and whether it gets the link to itself."""

from __future__ import annotations

from dataclasses import asdict, dataclass
from typing import Any

from ...model.cluster.resources import Guest
from ...model.moves.move import Mode, MoveFacts
from .downtime import power_times
from .estimate import Estimate, Rates, estimate_move
from .rate_limit import RateLimit

_ALONE_S = 5.0
"""Seconds of copying from which a guest that is off meanwhile does not share the link."""
_COPY_RATE = 200e6
"""Bytes a second that are assumed for a copy between storages."""
_RESTART_S = 30.0


@dataclass(frozen=True, slots=True)
class Cost:
    """Data, time and downtime of a move. ``rate``, ``observed`` and ``limit`` are as in :class:`Estimate`."""

    bytes: int = 0
    seconds: float = 0.0
    rate: float = 0.0
    observed: bool = False
    downtime_s: float = 0.0
    needs_link: bool = False
    limit: str = ""

    def row(self, guest: Guest, source: str, target: str) -> dict[str, Any]:
        """Return the row that shows the cost in check mode."""
        route = {"source": source, "target": target}
        return {"vmid": guest.vmid, "name": guest.name, "state": "planned", **route, **asdict(self)}


def cost_of_migration(facts: MoveFacts, estimate: Estimate) -> Cost:
    """Return the cost of a migration that shares its link with no other."""
    restarts = facts.mode is Mode.RESTART
    downtime_s = estimate.seconds + power_times(facts.state, facts.guest).beyond_move_s if restarts else 0.0
    needs_link = restarts and estimate.bytes > _ALONE_S * estimate.rate
    return Cost(
        estimate.bytes,
        estimate.seconds,
        estimate.rate,
        observed=estimate.observed,
        downtime_s=downtime_s,
        needs_link=needs_link,
        limit=estimate.limit,
    )


def expected_estimate(facts: MoveFacts) -> Estimate:
    """Return the estimate of a migration at the rates of its cluster."""
    return estimate_move(facts, Rates.of(facts.state, facts.thresholds, is_limited=bool(facts.safe_limit)))


def expected_cost(facts: MoveFacts) -> Cost:
    """Return the cost of a migration at the rates of its cluster; nothing if its guest was not read."""
    if facts.config is None:
        return Cost()
    return cost_of_migration(facts, expected_estimate(facts))


def cost_of_copy(size: int, while_off: int | None, limit: RateLimit) -> Cost:
    """Return the cost of copying ``size`` bytes to another storage.

    :param while_off: how many of them are copied while the guest is shut down for that; None if it is not.
    """
    rate = min(_COPY_RATE, limit.rate)
    if while_off is None:
        return Cost(size, size / rate, rate, limit=limit.behind(rate))
    off_s = while_off / rate
    return Cost(
        size,
        size / rate + _RESTART_S,
        rate,
        downtime_s=off_s + _RESTART_S,
        needs_link=off_s > _ALONE_S,
        limit=limit.behind(rate),
    )
