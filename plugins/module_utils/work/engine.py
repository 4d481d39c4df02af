# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Drives all work that takes time: poll, show the progress, pause, and poll again.

What moves in the cluster does not need this process. So a cluster that does not answer for a while ends nothing here,
and work that is still running at the deadline continues. What starts next is decided by each kind of work. Retries and
some short waits do not use this loop.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from typing import Generic, Protocol, TypeVar

from ..api.clock import Clock
from ..api.errors import MobilityError, TransientError
from ..common.quantity import format_duration
from .report import SILENT, Report, Row

OUTAGE = 300.0
"""Seconds without an answer after which work is no longer followed."""
TRIES = 3
"""The fewest polls without an answer after which work is no longer followed. One poll can take minutes to fail."""
AGAIN = 2.0
"""The fewest seconds before a poll that got no answer is repeated."""
TOGETHER = 1.0
"""Seconds by which a poll may come early, so that several share the same answers."""
LONG_WAIT = 45.0
"""Seconds after which a wait says what it waits for, so that no minute passes in silence."""
REMINDER = 300.0
"""Seconds after which a long wait says again what it waits for."""


@dataclass(slots=True)
class WaitNotice:
    """Prints from time to time what a long wait is for.

    ``since`` is the clock when the wait began.
    """

    clock: Clock
    since: float
    _due_after: float = LONG_WAIT

    @property
    def waited(self) -> float:
        """The seconds since the wait began."""
        return self.clock.monotonic() - self.since

    def waiting_for(self, what: str) -> None:
        """Print what is being waited for, if the wait is long and a line is due.

        :param what: the words that follow "Waiting for".
        """
        waited = self.waited
        if waited >= self._due_after and self.clock.announce is not None:
            self._due_after = waited + REMINDER
            self.clock.announce(f"  Waiting for {what.rstrip('.')} ({format_duration(waited)} so far)")


class Work(Protocol):
    """The protocol of anything that takes time and is advanced by polling."""

    @property
    def over(self) -> bool:
        """Whether nothing is left to do."""

    def poll(self) -> None:
        """Do what can be done now.

        :raises TransientError: the cluster could not answer; the next poll tries again.
        :raises MobilityError: the work has failed for good.
        """

    def pause(self) -> float:
        """Return the seconds until the next poll."""

    def rows(self) -> Iterable[Row]:
        """Return the rows that show the progress."""


@dataclass(slots=True)
class _Outage:
    """A series of polls that got no answer.

    ``since`` is when the first of them began.
    """

    since: float
    polls: int = 0

    def count_and_check_limit(self, now: float, outage: float = OUTAGE) -> bool:
        """Count a failed poll that began ``now``, and return whether to stop following the work."""
        self.polls += 1
        return self.polls >= TRIES and now - self.since >= outage


def poll_until_over(work: Work, clock: Clock, until: float | None, report: Report, outage: float = OUTAGE) -> bool:
    """Poll until the work is over or the clock passes ``until``. Return whether it is over.

    :raises TransientError: nobody has answered for ``outage`` seconds.
    """
    silent: _Outage | None = None
    while True:
        now = clock.monotonic()
        try:
            work.poll()
            silent = None
        except TransientError as problem:
            if silent is None:
                silent = _Outage(now)
                report.say(f"  Waiting for the cluster: {problem.message}", "yellow")
            if silent.count_and_check_limit(now, outage):
                raise
        report.show(work.rows())
        if work.over:
            return True
        pause = max(work.pause(), AGAIN if silent else 0.0)
        if until is not None:
            left = until - clock.monotonic()
            if left <= 0:
                return False
            pause = min(pause, left)
        clock.sleep(pause)


Value = TypeVar("Value")


@dataclass(slots=True)
class _PolledCondition(Generic[Value]):
    """Work that is over when a function returns a true value."""

    look: Callable[[], Value]
    every: float
    found: Value | None = None

    @property
    def over(self) -> bool:
        return bool(self.found)

    def poll(self) -> None:
        self.found = self.look()

    def pause(self) -> float:
        return self.every

    def rows(self) -> Iterable[Row]:
        return ()


def wait(
    look: Callable[[], Value],
    clock: Clock,
    until: float | None,
    every: float,
    what: str | Callable[[], str] = "the cluster",
) -> Value | None:
    """Call ``look`` every so many seconds until it returns a true value, or ``until`` has passed.

    Return its last value.

    :param what: the words that follow "Waiting for" in the line that is printed if the wait is long.
    """
    notice = WaitNotice(clock, clock.monotonic())

    def look_and_announce() -> Value:
        try:
            found = look()
        except TransientError as problem:
            notice.waiting_for(f"an answer: {problem.message}")
            raise
        if not found:
            notice.waiting_for(what if isinstance(what, str) else what())
        return found

    work = _PolledCondition(look_and_announce, every)
    poll_until_over(work, clock, until, SILENT)
    return work.found


Key = TypeVar("Key")
Item = TypeVar("Item", bound=Work)


@dataclass(slots=True)
class WorkGroup(Generic[Key, Item]):
    """Several pieces of work at the same time. One that fails or gets no answer does not stop the others."""

    clock: Clock
    items: dict[Key, Item] = field(default_factory=dict)
    _due: dict[Key, float] = field(default_factory=dict)
    _silent: dict[Key, _Outage] = field(default_factory=dict)
    _notice: WaitNotice | None = None

    def poll(self) -> Iterator[tuple[Key, Item, MobilityError | None]]:
        """Poll what is due. Yield what has ended, with its error, and drop it from the group."""
        for key, item in list(self.items.items()):
            now = self.clock.monotonic()
            if self._due.get(key, now) > now + TOGETHER:
                continue
            error: MobilityError | None = None
            try:
                item.poll()
                self._silent.pop(key, None)
            except TransientError as problem:
                if self._notice is None or not self._silent:
                    self._notice = WaitNotice(self.clock, now)
                self._notice.waiting_for(f"an answer: {problem.message}")
                if self._silent.setdefault(key, _Outage(now)).count_and_check_limit(now):
                    error = problem
            except MobilityError as failure:
                error = failure
            if error is None and not item.over:
                self._due[key] = self.clock.monotonic() + item.pause()
                continue
            yield key, item, error
            # Dropped only now: if the caller gets no answer while it deals with the end, the next poll yields it again.
            for known in (self.items, self._due, self._silent):
                known.pop(key, None)

    def add(self, key: Key, item: Item) -> None:
        """Add work that was polled, or started, just now."""
        self.items[key] = item
        self._due[key] = self.clock.monotonic() + item.pause()

    def pause(self, otherwise: float) -> float:
        """Return the seconds until something is due.

        :param otherwise: the seconds to return if the group is empty.
        """
        now = self.clock.monotonic()
        return max(0.0, min((self._due.get(key, now) for key in self.items), default=now + otherwise) - now)

    def rows(self) -> list[Row]:
        return [row for item in self.items.values() for row in item.rows()]


@dataclass(slots=True)
class WorkQueue(Generic[Key, Item]):
    """Starts pieces of work in their order, and runs each to its end; see :class:`Work`.

    :ivar on_end: the function that gets the key of a piece that has ended, and its error.
    :ivar at_once: the most pieces that run at the same time; None for all.
    :ivar counts: the function that says whether a running piece counts for that limit.
    :ivar rows: the function that returns the rows of progress.
    """

    group: WorkGroup[Key, Item]
    waiting: dict[Key, Item]
    on_end: Callable[[Key, MobilityError | None], None] = lambda _key, _error: None
    at_once: int | None = None
    counts: Callable[[Key], bool] = lambda _key: True
    rows: Callable[[], Iterable[Row]] = tuple

    @property
    def over(self) -> bool:
        return not self.waiting and not self.group.items

    def poll(self) -> None:
        self._fill_slots()
        for key, _item, error in self.group.poll():
            self.on_end(key, error)
        self._fill_slots()

    def _fill_slots(self) -> None:
        while self.waiting and (self.at_once is None or sum(map(self.counts, self.group.items)) < self.at_once):
            key = next(iter(self.waiting))
            self.group.add(key, self.waiting.pop(key))

    def pause(self) -> float:
        return self.group.pause(AGAIN)
