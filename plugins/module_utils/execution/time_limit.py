# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The one rule for an unset ``timeout`` that covers copies: an hour, plus twice the time that they need."""

from __future__ import annotations

import math
from collections.abc import Callable, Hashable, Mapping
from dataclasses import dataclass, field
from typing import Protocol

from ..api.clock import Clock
from ..api.errors import MobilityError
from ..checks.corosync_link import SLOWEST_USUAL_MBIT
from ..common.ignoring import ignoring
from ..planning.placement.cost import Cost

DEFAULT_TIMEOUT_S = 3600.0
_SLACK = 2
"""How many times its expected duration a copy may take. A busy VM sends much of its data again."""
_SLOWEST_USUAL_RATE = SLOWEST_USUAL_MBIT * 125_000
"""Bytes a second that count at most. Estimates assume faster links and disks than many clusters have."""

WaitUntil = Callable[["float | None"], bool]
"""A function that waits up to a time of the clock, or without a limit, and returns whether the work is over."""
FindCopies = Callable[[], Mapping[Hashable, Cost]]


class Timed(Protocol):
    """A request with the option ``timeout``."""

    @property
    def timeout(self) -> float: ...

    @property
    def has_default_timeout(self) -> bool: ...


@dataclass(slots=True)
class TimeLimit:
    """The time that one wait may take.

    :ivar base_s: the seconds of the option ``timeout``; 0 for no limit.
    :ivar grows: whether the user has not set that, so that each copy adds its time.
    """

    base_s: float
    grows: bool = False
    _copies_s: dict[Hashable, int] = field(default_factory=dict)

    @classmethod
    def of(cls, request: Timed) -> TimeLimit:
        return cls(request.timeout, request.has_default_timeout)

    @property
    def seconds(self) -> float:
        """The limit with the copies that are known so far."""
        return self.base_s + sum(self._copies_s.values())

    def add(self, key: Hashable, copy: Cost) -> None:
        """Give a copy its time. One that is made again gets it again."""
        if self.grows and self.base_s:
            expected_s = max(copy.seconds, copy.bytes / _SLOWEST_USUAL_RATE)
            self._copies_s[key] = self._copies_s.get(key, 0) + math.ceil(_SLACK * expected_s)

    def wait(self, clock: Clock, began: float, wait_until: WaitUntil, find_copies: FindCopies) -> bool:
        """Wait for work up to the limit, and return whether it is over.

        :param find_copies: the function that reads the copies for which the work waits. It is only asked when the time
            is up, and each key counts once.
        """
        if wait_until(began + self.seconds if self.base_s else None):
            return True
        return self.wait_longer(clock, began, wait_until, find_copies)

    def wait_longer(self, clock: Clock, began: float, wait_until: WaitUntil, find_copies: FindCopies) -> bool:
        """Go on with a wait that has reached the limit as it was."""
        while self.grows:
            with ignoring(MobilityError):
                for key, copy in find_copies().items():
                    if key not in self._copies_s:
                        self.add(key, copy)
            if began + self.seconds <= clock.monotonic():
                break
            if wait_until(began + self.seconds):
                return True
        return False
