# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Predicts when the HA manager will start a move that is requested now.

Its master acts on requests once in ten seconds, and so does the local resource manager of each node on what the master
wants. Both write down when they did last, so the next times are known.
"""

from __future__ import annotations

from dataclasses import dataclass, field

from ...model.ha.manager import MOVING, HaStatus
from ...model.ha.timing import HA_ROUND_S

QUEUED = 1.0
"""Seconds until a request has reached the master."""
EARLY = 1.0
"""Seconds by which a prediction may be wrong: timestamps are whole seconds, from clocks that differ a little."""


@dataclass(slots=True)
class HaRounds:
    """The last known times of the rounds of the HA master and of each node's resource manager.

    Times are of the controller's clock.
    """

    master: float | None = None
    nodes: dict[str, float] = field(default_factory=dict)

    def update_from_status(self, status: HaStatus, cluster_time: float, now: float) -> None:
        """Take the times of the last rounds from the status of the HA manager.

        :param cluster_time: Unix seconds in the cluster when the clock showed ``now``.
        """
        self.master = _to_local_clock(status.timestamp, cluster_time, now)
        busy = {service.node for service in status.services.values() if service.state in MOVING}
        for node, written in status.written.items():
            # While a resource manager carries out moves, it writes at the end of its round, not at the start.
            at = _to_local_clock(written, cluster_time, now) if node not in busy else None
            if at is not None:
                self.nodes[node] = at

    def began(self, node: str, at: float) -> None:
        """Note the time of a node's round, known from a move that started without waiting for another."""
        self.nodes[node] = at

    def begins(self, node: str, now: float) -> float:
        """Return the earliest time at which a move away from ``node`` can start if it is requested now."""
        if self.master is None or node not in self.nodes:
            return now
        decided = _next_round(self.master, now)
        return max(now, _next_round(self.nodes[node], decided - EARLY) - EARLY)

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
