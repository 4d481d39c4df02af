# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""How long the moves of a step will still take: by the plan, at the pace that its moves have shown so far."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from ...planning.placement.progress import DONE
from ..executor.state import RunState
from ..move.follow import MoveFollower


@dataclass(slots=True)
class TimeLeft:
    """Estimates the remaining time of a step.

    The keys of its dictionaries are move IDs.

    :ivar began: the monotonic time at which the task of each running move was first seen.
    :ivar took: the seconds that each finished move took, from the first sight of its task.
    """

    state: RunState
    began: dict[int, float] = field(default_factory=dict)
    took: dict[int, float] = field(default_factory=dict)

    def seconds(self, followers: Mapping[int, MoveFollower], now: float) -> int | None:
        """Return the estimated seconds until all moves have ended; None if the plan has no times."""
        entries, step = self.state.entries, self.state.current_step
        planned = {number: entry.move.seconds for number, entry in entries.items()}
        if step is None or not step.seconds or not any(planned.values()):
            return None
        running = {number: item for number, item in followers.items() if item.moving.task is not None}
        self._update_timings(running, now)
        pace = self._pace(self.took, planned)
        # A move that is overdue knows best what it has left to copy.
        left = {
            number: max(planned[number] * pace - (now - self.began[number]), item.progress.eta or 0.0)
            for number, item in running.items()
        }
        expected = {number: now - self.began[number] + seconds for number, seconds in left.items()}
        pace = self._pace(self.took | expected, planned)
        left |= {number: planned[number] * pace for number in entries if entries[number].open and number not in left}
        side_by_side = max(1.0, sum(planned.values()) / step.seconds)
        return round(max([sum(left.values()) / side_by_side, *left.values()]))

    def _update_timings(self, running: Mapping[int, MoveFollower], now: float) -> None:
        """Note when running moves were first seen, and how long finished ones took."""
        for number in running:
            self.began.setdefault(number, now)
        for number in self.began.keys() - running.keys():
            began = self.began.pop(number)
            if self.state.entries[number].stage == DONE:
                self.took[number] = now - began

    @staticmethod
    def _pace(real: Mapping[int, float], planned: Mapping[int, float]) -> float:
        """Return the ratio of real to planned seconds; 1 if nothing is known yet."""
        total = sum(planned[number] for number in real)
        return sum(real.values()) / total if total else 1.0
