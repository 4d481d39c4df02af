# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Calculates when each move starts and ends, with limits and shared links.

Moves that are copying share the link of their source and that of their target; a move starts as soon as the limits
and what it waits for let it.
"""

from __future__ import annotations

import math
from collections import Counter, deque
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass

from .estimate import Rates
from .plan import ParallelLimits

_MOMENT = 1e-6


@dataclass(frozen=True, slots=True)
class Job:
    """A move as the scheduler sees it.

    :ivar lead: the seconds before the move's bytes are sent.
    :ivar tail: the seconds that the move takes after its bytes are sent.
    :ivar after: the IDs of the jobs that must have ended first.
    :ivar beside: the ID of the job that takes this one along; this one begins no sooner.
    :ivar limit: the most bytes a second that the move may send.
    :ivar budgets: tags for which its guest counts as down, each with the number of such moves that may run at once.
    :ivar exclusive: whether no other move from its source or to its target runs at the same time.
    :ivar home: the home of the guests that are down for the move; empty if none is. Homes take turns.
    :ivar boot: the seconds for which its guest is still down after the move.
    """

    id: int
    source: str
    target: str
    bytes: int
    lead: float
    tail: float
    ha: bool = False
    after: tuple[int, ...] = ()
    beside: int | None = None
    limit: float = math.inf
    budgets: tuple[tuple[str, int], ...] = ()
    exclusive: bool = False
    home: str = ""
    boot: float = 0.0

    def alone(self, rate: float) -> float:
        """Return the seconds that the move takes when nothing else is sent."""
        return self.lead + self.tail + self.bytes / min(rate, self.limit)


@dataclass(slots=True)
class _Running:
    """A simulated move in progress. Its phases are 0 (lead), 1 (copying) and 2 (tail)."""

    job: Job
    start: float
    until: float
    """End of the present phase; while bytes are sent it is not known before the rates are."""
    left: float
    phase: int = 0
    rate: float = 0.0


def schedule(jobs: Sequence[Job], rates: Rates, limits: ParallelLimits, start: float) -> dict[int, tuple[float, float]]:
    """Return when each move begins and ends, in seconds. Those that never can begin are left out.

    :param jobs: the jobs, in the order in which they begin where nothing else decides.
    """
    return _Schedule(rates, limits=limits, start=start).run(jobs)


class _Schedule:
    """An event-driven simulation of moves under the limits on parallel moves."""

    def __init__(self, rates: Rates, limits: ParallelLimits, start: float) -> None:
        self.rates, self.limits, self.now = rates, limits, start
        self.running: list[_Running] = []
        self.slots: dict[int, tuple[float, float]] = {}
        self.started: set[int] = set()
        self.out = Counter[str]()
        self.into = Counter[str]()
        self.managed = Counter[str]()
        self.queues: dict[tuple[str, str, str], deque[tuple[int, Job]]] = {}
        self.down_until: dict[Job, float] = {}

    def run(self, jobs: Sequence[Job]) -> dict[int, tuple[float, float]]:
        """Simulate the jobs, and return the start and end time of each one that can start."""
        for rank, job in enumerate(jobs):
            self.queues.setdefault((job.source, job.target, job.home), deque()).append((rank, job))
        self._start_ready_jobs(self.queues)
        while self.running or self.down_until:
            touched = self._advance()
            self._start_ready_jobs(self._queues_to_try(touched))
            if not self.running:
                self._start_ready_jobs(self.queues)
            if not self.running:
                self._unblock()
        return self.slots

    def _queues_to_try(self, touched: set[str]) -> Iterator[tuple[str, str, str]]:
        """Yield the queues of the nodes at which a move has ended, and those whose home may have its turn."""
        for source, target, home in self.queues:
            if source in touched or target in touched or (home and not self.down_until):
                yield source, target, home

    def _start_ready_jobs(self, keys: Iterable[tuple[str, str, str]]) -> None:
        """Start what can start, in the order of the jobs."""
        keys = list(keys)
        while True:
            heads = sorted((self.queues[key][0][0], key) for key in keys if self.queues[key])
            started = False
            for _rank, key in heads:
                job = self.queues[key][0][1]
                if self._can_start(job):
                    self.queues[key].popleft()
                    self._start(job)
                    started = True
            if not started:
                return

    def _unblock(self) -> None:
        """Start a job from behind the head of a queue, if one can start.

        This is for when nothing runs and no head of a queue may start.
        """
        for queue in self.queues.values():
            for item in queue:
                if self._can_start(item[1]):
                    queue.remove(item)
                    self._start(item[1])
                    return

    def _can_start(self, job: Job) -> bool:
        limits = self.limits
        if limits.cluster and len(self.running) >= limits.cluster:
            return False
        if limits.source and self.out[job.source] >= limits.source:
            return False
        if limits.target and self.into[job.target] >= limits.target:
            return False
        if job.ha and self.managed[job.source] >= self.rates.workers:
            return False
        if any(item not in self.slots for item in job.after):
            return False
        if job.home and any(other.home != job.home for other in self.down_until):
            return False
        if job.beside is not None:
            return job.beside in self.started
        sharing = (item.job for item in self.running if item.job.source == job.source or item.job.target == job.target)
        if any(job.exclusive or other.exclusive for other in sharing):
            return False
        return all(sum(budget in item.job.budgets for item in self.running) < budget[1] for budget in job.budgets)

    def _start(self, job: Job) -> None:
        """Count the job as running from now on."""
        self.running.append(_Running(job, start=self.now, until=self.now + job.lead, left=float(job.bytes)))
        self.started.add(job.id)
        if job.home:
            self.down_until[job] = math.inf
        self.out[job.source] += 1
        self.into[job.target] += 1
        self.managed[job.source] += job.ha

    def _advance(self) -> set[str]:
        """Go to the next moment at which something changes. Return the nodes at which a move has ended."""
        self._share_bandwidth()
        moment = min([*(item.until for item in self.running), *self.down_until.values()])
        passed = moment - self.now
        self.now = moment
        touched: set[str] = set()
        for item in list(self.running):
            if item.phase == 1:
                item.left -= item.rate * passed
            if item.until - moment > _MOMENT:
                continue
            item.phase += 1
            if item.phase < 3:
                item.until = moment + (item.job.tail if item.phase == 2 else 0.0)
            else:
                self._end(item)
                touched |= {item.job.source, item.job.target}
        self.down_until = {job: until for job, until in self.down_until.items() if until > moment}
        return touched

    def _share_bandwidth(self) -> None:
        """Divide the links among the moves that are copying, and compute when each will finish."""
        copying = [item for item in self.running if item.phase == 1]
        if not copying:
            return
        out = Counter(item.job.source for item in copying)
        into = Counter(item.job.target for item in copying)
        for item in copying:
            link, most = self.rates.link, min(self.rates.unlimited, item.job.limit)
            item.rate = min(most, link / out[item.job.source], link / into[item.job.target])
            item.until = self.now + max(0.0, item.left) / item.rate

    def _end(self, item: _Running) -> None:
        """Record the times of a finished job, and free its slots."""
        job = item.job
        self.running.remove(item)
        self.slots[job.id] = (item.start, self.now)
        if job.home:
            self.down_until[job] = self.now + job.boot
        self.out[job.source] -= 1
        self.into[job.target] -= 1
        self.managed[job.source] -= job.ha
