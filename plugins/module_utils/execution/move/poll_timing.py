# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Chooses when to poll a short move.

The slot of a move stays unused until its end is seen, and that adds up over many guests.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from .observe import POLL

CLOSELY = 0.5
"""Seconds between polls while something is about to happen."""
SHORT = 30.0
"""The longest duration, in seconds, of a move that is worth the extra polls."""
SPREAD = 1.3
"""The factor by which moves may differ that count as alike."""


@dataclass(frozen=True, slots=True)
class ExpectedEnd:
    """The seconds after its start between which a move will probably end."""

    earliest: float
    latest: float

    def pause(self, elapsed: float) -> float:
        """Return the seconds until the next poll: long before the expected end, short during it."""
        if elapsed > self.latest:
            return POLL
        return max(CLOSELY, min(2 * POLL, self.earliest - elapsed))


def expected_end(durations: Sequence[float]) -> ExpectedEnd | None:
    """Estimate when the next move will end; None unless the last moves were short and alike.

    :param durations: the seconds that finished moves took, the newest last.
    """
    recent = durations[-3:]
    if len(recent) < 2 or max(recent) > min(SHORT, SPREAD * min(recent)):
        return None
    return ExpectedEnd(min(recent) / SPREAD, max(recent) * SPREAD)
