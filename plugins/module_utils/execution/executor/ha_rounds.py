# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Predicts when the HA master acts on a request. It does so once in ten seconds, and writes down when it last did."""

from __future__ import annotations

from dataclasses import dataclass

from ...model.ha.manager import HaStatus
from ...model.ha.timing import HA_ROUND_S

QUEUED = 1.0
"""Seconds until a request has reached the master."""
EARLY = 1.0
"""Seconds by which a prediction may be wrong: timestamps are whole seconds, from clocks that differ a little."""


@dataclass(slots=True)
class HaRounds:
    """The last known time of a round of the HA master, on the controller's clock."""

    master: float | None = None

    def update_from_status(self, status: HaStatus, cluster_time: float, now: float) -> None:
        """Take the time of the last round from the status of the HA manager.

        :param cluster_time: Unix seconds in the cluster when the clock showed ``now``.
        """
        self.master = _to_local_clock(status.timestamp, cluster_time, now)

    def seconds_to_next_round(self, now: float) -> float:
        """Return the seconds until the master's next round for a request made now; 0 if unknown."""
        return _next_round(self.master, now + QUEUED) - now - QUEUED if self.master is not None else 0.0


def _to_local_clock(stamp: int, cluster_time: float, now: float) -> float | None:
    """Return a recent timestamp as a time of this machine's clock; None if old or the clocks differ."""
    ago = cluster_time - stamp
    return now - ago if -EARLY <= ago <= HA_ROUND_S + EARLY else None


def _next_round(round_: float, now: float) -> float:
    """Return the first of the rounds every ten seconds that is not before ``now``."""
    return now + (round_ - now) % HA_ROUND_S
