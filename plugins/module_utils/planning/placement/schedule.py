# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Calculates when each move starts and ends, with limits and shared links.

Moves that are copying share the link of their source and that of their target; a move starts as soon as the limits,
what it waits for and the room on its target let it.
"""

from __future__ import annotations

import math
from collections import Counter, defaultdict, deque
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass, field, replace

from ...model.cluster.thresholds import Thresholds
from ...model.state import ClusterState
from .affinity import Affinity
from .capacity import Ledger, ResourceNeed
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
    need: ResourceNeed = field(default_factory=ResourceNeed)
    budgets: tuple[tuple[str, int], ...] = ()
    exclusive: bool = False

    def alone(self, rate: float) -> float:
        """Return the seconds that the move takes when nothing else is sent."""
        return self.lead + self.tail + self.bytes / min(rate, self.limit)


class Gate:
    """Lets moves begin when their target has room, and nobody is there who must not be beside them.

    A unit is a move with those that it takes along: room is taken for all of them at once.
    """

    def __init__(
        self, state: ClusterState, affinity: Affinity, thresholds: Thresholds, accept: Collection[str] = ()
    ) -> None:
        self.affinity = affinity
        self.where = {guest.vmid: {guest.node} for guest in state.guests}
        self.ledger = Ledger.of(state, thresholds, accept)
        self.ledger.relaxed = True
        self.waits: dict[int, tuple[int, ...]] = {}
        """What each move must wait for, in case others take longer than planned."""
        self.certain = replace(self.ledger.copy(), accepted=frozenset())
        """Room that is there from the start is given away first, then that of departures for which arrivals wait."""
        self.gone: dict[str, list[Job]] = defaultdict(list)
        self.awaited = Counter[str]()

    def may_start(self, unit: Sequence[Job]) -> bool:
        """Return whether the target has room for the moves, and no guest that must stay apart from them."""
        target = unit[0].target
        return self.ledger.fits(target, ResourceNeed.total(job.need for job in unit)) and all(
            self.affinity.conflicting_guest(job.id, self.where, target) is None for job in unit
        )

    def began(self, unit: Sequence[Job]) -> None:
        """Take room on the target for moves that start, and note which departures they depend on."""
        target = unit[0].target
        need = ResourceNeed.total(job.need for job in unit)
        self.ledger.take(target, need)
        gone = self.gone[target]
        while not self.certain.fits(target, need) and self.awaited[target] < len(gone):
            self.certain.give(target, gone[self.awaited[target]].need)
            self.awaited[target] += 1
        self.certain.take(target, need)
        apart = frozenset[int]().union(*(self.affinity.apart.get(job.id, ()) for job in unit))
        waits = [job.id for number, job in enumerate(gone) if number < self.awaited[target] or job.id in apart]
        for job in unit:
            self.where[job.id].add(target)
            self.waits[job.id] = tuple(waits)

    def ended(self, job: Job) -> None:
        """Free the room on the source of a move that has ended."""
        self.ledger.give(job.source, job.need)
        self.where[job.id] = {job.target}
        self.gone[job.source].append(job)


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


def schedule(
    jobs: Sequence[Job], rates: Rates, limits: ParallelLimits, start: float, gate: Gate | None = None
) -> dict[int, tuple[float, float]]:
    """Return when each move begins and ends, in seconds. Those that never can begin are left out.

    :param jobs: the jobs, in the order in which they begin where nothing else decides.
    """
    return _Schedule(rates, limits=limits, gate=gate, start=start).run(jobs)


class _Schedule:
    """An event-driven simulation of moves under the limits on parallel moves."""

    def __init__(self, rates: Rates, limits: ParallelLimits, gate: Gate | None, start: float) -> None:
        self.rates, self.limits, self.gate, self.now = rates, limits, gate, start
        self.units: dict[int, list[Job]] = defaultdict(list)
        self.running: list[_Running] = []
        self.slots: dict[int, tuple[float, float]] = {}
        self.started: set[int] = set()
        self.out = Counter[str]()
        self.into = Counter[str]()
        self.managed = Counter[str]()
        self.queues: dict[tuple[str, str], deque[tuple[int, Job]]] = {}
        self.waiting = 0

    def run(self, jobs: Sequence[Job]) -> dict[int, tuple[float, float]]:
        """Simulate the jobs, and return the start and end time of each one that can start."""
        for rank, job in enumerate(jobs):
            self.queues.setdefault((job.source, job.target), deque()).append((rank, job))
            self.units[job.id if job.beside is None else job.beside].append(job)
        self.waiting = len(jobs)
        self._start_ready_jobs(self.queues)
        while self.running:
            touched = self._advance()
            if self.waiting:
                self._start_ready_jobs([key for key in self.queues if key[0] in touched or key[1] in touched])
                if not self.running:
                    self._start_ready_jobs(self.queues)
            if not self.running and self.waiting:
                self._unblock()
        return self.slots

    def _start_ready_jobs(self, keys: Iterable[tuple[str, str]]) -> None:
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
        """Start a job from behind the head of a queue, or give up on all waiting jobs if none can start.

        This is for when nothing runs and no head of a queue may start.
        """
        for queue in self.queues.values():
            for item in queue:
                if self._can_start(item[1]):
                    queue.remove(item)
                    self._start(item[1])
                    return
        self.waiting = 0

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
        if job.beside is not None:
            return job.beside in self.started
        sharing = (item.job for item in self.running if item.job.source == job.source or item.job.target == job.target)
        if any(job.exclusive or other.exclusive for other in sharing):
            return False
        if any(sum(budget in item.job.budgets for item in self.running) >= budget[1] for budget in job.budgets):
            return False
        return self.gate is None or self.gate.may_start(self.units[job.id])

    def _start(self, job: Job) -> None:
        """Count the job as running from now on."""
        self.running.append(_Running(job, start=self.now, until=self.now + job.lead, left=float(job.bytes)))
        self.started.add(job.id)
        self.out[job.source] += 1
        self.into[job.target] += 1
        self.managed[job.source] += job.ha
        self.waiting -= 1
        if self.gate is not None and job.beside is None:
            self.gate.began(self.units[job.id])

    def _advance(self) -> set[str]:
        """Go to the next moment at which something changes. Return the nodes at which a move has ended."""
        self._share_bandwidth()
        moment = min(item.until for item in self.running)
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
        return touched

    def _share_bandwidth(self) -> None:
        """Divide the links among the moves that are copying, and compute when each will finish."""
        copying = [item for item in self.running if item.phase == 1]
        if not copying:
            return
        out = Counter(item.job.source for item in copying)
        into = Counter(item.job.target for item in copying)
        for item in copying:
            link = self.rates.link
            item.rate = min(self.rates.rate, item.job.limit, link / out[item.job.source], link / into[item.job.target])
            item.until = self.now + max(0.0, item.left) / item.rate

    def _end(self, item: _Running) -> None:
        """Record the times of a finished job, and free its slots."""
        job = item.job
        self.running.remove(item)
        self.slots[job.id] = (item.start, self.now)
        self.out[job.source] -= 1
        self.into[job.target] -= 1
        self.managed[job.source] -= job.ha
        if self.gate is not None:
            self.gate.ended(job)
