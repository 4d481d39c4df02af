# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Turns a function that sleeps into steps, so that it can run beside others.

A thread only keeps the function's place. It runs while its caller waits, and stops whenever it sleeps. So no two run at
the same moment: nothing needs a lock, and only the caller lets time pass.
"""

from __future__ import annotations

from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextvars import copy_context
from queue import SimpleQueue

from ..api.clock import Clock, WrappedClock
from ..api.session import Session
from .steps import Steps


class _Dropped(BaseException):
    """The caller has ended, as by Ctrl-C. Like that interruption, this must not be taken for a failure of the work."""


class _YieldingClock(WrappedClock):
    """Hands its sleeps to the caller of the steps, and goes on when that says so."""

    def __init__(self, clock: Clock) -> None:
        super().__init__(clock)
        self.is_dropped = False
        self.sleeps: SimpleQueue[float | None] = SimpleQueue()
        self.wakes: SimpleQueue[None] = SimpleQueue()

    def sleep(self, seconds: float) -> None:
        until = self.monotonic() + seconds
        # A group of work may poll a little early.
        while not self.is_dropped and (left := until - self.monotonic()) > 1e-6:
            self.sleeps.put(left)
            self.wakes.get()
        if self.is_dropped:
            raise _Dropped


def as_steps(session: Session, work: Callable[[Session], object]) -> Steps:
    """Run a function, yield each of its sleeps, and return its value. Closing the steps ends it at its sleep."""
    clock = _YieldingClock(session.clock)
    own = session.copy(clock=clock)
    with ThreadPoolExecutor(1, thread_name_prefix="turn") as pool:
        future = pool.submit(copy_context().run, work, own)
        future.add_done_callback(lambda _future: clock.sleeps.put(None))
        try:
            while (seconds := clock.sleeps.get()) is not None:
                yield seconds
                clock.wakes.put(None)
        finally:
            clock.is_dropped = True
            clock.wakes.put(None)
    return future.result()
