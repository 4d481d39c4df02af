# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The only clock of the collection, so that tests and rehearsals can run in virtual time."""

from __future__ import annotations

import os
import time
from collections.abc import Callable

SPEED_VARIABLE = "PVE_MOBILITY_SPEED"


class Clock:
    """A monotonic clock with ``sleep``, which can run faster than real time.

    :param speed: virtual seconds per real second; for rehearsals against a simulated cluster that runs faster than real
        time. Taken from the environment variable ``PVE_MOBILITY_SPEED`` when not given; 1 by default.
    :ivar announce: a function that prints a line about a long wait; None where there is no terminal.
    """

    announce: Callable[[str], None] | None = None

    def __init__(self, speed: float | None = None) -> None:
        self.speed = speed if speed is not None else _speed_from_environment()

    def monotonic(self) -> float:
        """Return the seconds since some fixed moment. Never goes back."""
        return time.monotonic() * self.speed

    def date(self) -> float:
        """Return the Unix time of this machine."""
        return time.time()

    def sleep(self, seconds: float) -> None:
        if seconds > 0:
            time.sleep(seconds / self.speed)

    @property
    def plain(self) -> Clock:
        """A clock with the same time that does nothing but wait, so that several threads may use it at once."""
        return self


class WrappedClock(Clock):
    """Has the time of another clock. Subclasses do something else while they sleep."""

    def __init__(self, clock: Clock) -> None:
        super().__init__(clock.speed)
        self.announce = clock.announce
        self._clock = clock

    def monotonic(self) -> float:
        return self._clock.monotonic()

    @property
    def plain(self) -> Clock:
        return self._clock.plain


class ClockWithChore(WrappedClock):
    """Does a chore before each sleep, and so whenever a wait is not over yet. The chore may wait too."""

    def __init__(self, clock: Clock, chore: Callable[[], None]) -> None:
        super().__init__(clock)
        self._chore = chore
        self._is_busy = False

    def sleep(self, seconds: float) -> None:
        if not self._is_busy:
            self._is_busy = True
            try:
                self._chore()
            finally:
                self._is_busy = False
        self._clock.sleep(seconds)


def _speed_from_environment() -> float:
    try:
        speed = float(os.environ.get(SPEED_VARIABLE, "1"))
    except ValueError:
        return 1.0
    return speed if speed > 0 else 1.0
