# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Calculates when each move starts and ends, with limits and shared links.

Moves that are copying share the link of their source and that of their target; a move starts as soon as the limits
and what it waits for let it.
"""

from __future__ import annotations

import math
from collections import Counter, defaultdict, deque
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import islice
from typing import NamedTuple

from ...checks.corosync_link import SafeRates
from ...common.grouped import group_by_key
from .estimate import Rates
from .plan import ParallelLimits
from .shares import MOST_SHARING, Demand, LinkLoad, OneWayLink, choose_share, in_whole_mib, links_of

_MOMENT = 1e-6
_WORTH_SHARING = 1.03
"""How much longer the moves may take with fewer at a time, before they share their links."""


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
    :ivar demand: what it asks of the safe rates of its links; None if it does not count against them.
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
    demand: Demand | None = None

    @property
    def links(self) -> tuple[OneWayLink, OneWayLink]:
        return links_of(self.source, self.target)

    def alone(self, rates: Rates) -> float:
        """Return the seconds that the move takes when nothing else is sent."""
        return self.lead + self.tail + self.bytes / min(rates.between(self.source, self.target).unlimited, self.limit)


class Slot(NamedTuple):
    """When a move begins and ends, and the KiB/s that it holds of the safe rates meanwhile."""

    start: float
    end: float
    share: int = 0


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
    share: int = 0

    @property
    def releases_at(self) -> int:
        """The phase in which its share is free again. Only a copy that runs alone leaves the link idle in its tail."""
        demand = self.job.demand
        return 2 if demand is not None and not demand.may_share else 3


def schedule(
    jobs: Sequence[Job], rates: Rates, limits: ParallelLimits, start: float, safe_rates: SafeRates | None = None
) -> dict[int, Slot]:
    """Return when each move begins and ends, in seconds. Those that never can begin are left out.

    As few copies share a safe rate as keep their link busy.

    :param jobs: the jobs, in the order in which they begin where nothing else decides.
    """
    may_share = sum(job.demand is not None and job.demand.may_share for job in jobs)
    counts = range(1, MOST_SHARING + 1) if may_share else [MOST_SHARING]
    tries = [
        _Schedule(rates, limits, start, safe_rates=safe_rates or {}, sharing=sharing).run(jobs) for sharing in counts
    ]

    # The copies of each speed are kept short too, because those to a slow node may take less time than expected.
    of_speeds = group_by_key((job.demand.alone, job.id) for job in jobs if job.demand is not None)
    for numbers in ([job.id for job in jobs], *of_speeds.values()):
        ends = [max((slots[number].end for number in numbers if number in slots), default=start) for slots in tries]
        enough = _WORTH_SHARING * (min(ends) - start)
        tries = [slots for slots, end in zip(tries, ends, strict=True) if end - start <= enough]
    return tries[0]


class _Schedule:
    """An event-driven simulation of moves under the limits on parallel moves."""

    def __init__(self, rates: Rates, limits: ParallelLimits, start: float, safe_rates: SafeRates, sharing: int) -> None:
        """:param sharing: the most copies that share the safe rate of a link."""
        self.rates, self.limits, self.now = rates, limits, start
        self.load, self.sharing = LinkLoad(safe_rates), sharing
        self.waiting: defaultdict[OneWayLink, dict[int, Demand]] = defaultdict(dict)
        self.waiting_kib: defaultdict[OneWayLink, float] = defaultdict(float)
        self.running: list[_Running] = []
        self.slots: dict[int, Slot] = {}
        self.started: set[int] = set()
        self.out = Counter[str]()
        self.into = Counter[str]()
        self.managed = Counter[str]()
        self.queues: dict[tuple[str, str, str], deque[tuple[int, Job]]] = {}
        self.down_until: dict[Job, float] = {}

    def run(self, jobs: Sequence[Job]) -> dict[int, Slot]:
        """Simulate the jobs, and return the start and end time of each one that can start."""
        for rank, job in enumerate(jobs):
            self.queues.setdefault((job.source, job.target, job.home), deque()).append((rank, job))
            if job.demand is not None and not job.ha:
                for link in job.links:
                    self.waiting[link][job.id] = job.demand
                    self.waiting_kib[link] += job.demand.kib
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
        if any(sum(budget in item.job.budgets for item in self.running) >= budget[1] for budget in job.budgets):
            return False
        return job.demand is None or self._share_for(job, job.demand) > 0

    def _holders(self, link: OneWayLink) -> list[_Running]:
        """Return the moves in progress that hold a part of a link."""
        return [
            item for item in self.running if item.share and item.phase < item.releases_at and link in item.job.links
        ]

    def _share_for(self, job: Job, demand: Demand) -> int:
        """Return the KiB/s that a job gets if it starts now; 0 if it has to wait."""
        free = self.load.free(*job.links)
        if job.ha:
            # HA takes what it wants, so its moves do not wait for each other.
            is_beside_ours = any(not item.job.ha for link in job.links for item in self._holders(link))
            return 0 if is_beside_ours and free < demand.useful else in_whole_mib(demand.useful)
        link = min(job.links, key=lambda link: (self.load.free(link), -self.waiting_kib[link]))
        holders = self._holders(link)
        places = self.sharing - len(holders)
        if places < 1:
            return 0
        others = (other for number, other in self.waiting[link].items() if number != job.id and other.may_share)
        peers = list(islice(others, places - 1)) if demand.may_share else []
        busy_s = math.inf
        if holders:
            left_kib = self.waiting_kib[link] + sum(item.left for item in holders) / 1024
            longest_s = max(item.left / 1024 / item.share for item in holders)
            busy_s = max(longest_s, left_kib / self.load.safe_rates.get(link.node, math.inf))
        return choose_share(demand, free, peers, busy_s)

    def _start(self, job: Job) -> None:
        """Count the job as running from now on."""
        share = 0
        if job.demand is not None:
            share = self._share_for(job, job.demand)
            self.load.hold(job.links, share)
            for link in job.links:
                if self.waiting[link].pop(job.id, None):
                    self.waiting_kib[link] -= job.demand.kib
        self.running.append(_Running(job, self.now, until=self.now + job.lead, left=float(job.bytes), share=share))
        self.started.add(job.id)
        if job.home:
            self.down_until[job] = math.inf
        self.out[job.source] += 1
        self.into[job.target] += 1
        self.managed[job.source] += job.ha

    def _advance(self) -> set[str]:
        """Go to the next moment at which something changes. Return the nodes at which a move has freed something."""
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
            if item.share and item.phase == item.releases_at:
                self.load.hold(item.job.links, -item.share)
                touched |= {item.job.source, item.job.target}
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
            source, target = item.job.source, item.job.target
            most = min(self.rates.between(source, target).unlimited, item.job.limit)
            if item.share and not item.job.ha:
                most = min(most, item.share * 1024)
            item.rate = min(most, self.rates.link_of(source) / out[source], self.rates.link_of(target) / into[target])
            item.until = self.now + max(0.0, item.left) / item.rate

    def _end(self, item: _Running) -> None:
        """Record the times of a finished job, and free its slots."""
        job = item.job
        self.running.remove(item)
        self.slots[job.id] = Slot(item.start, self.now, item.share)
        if job.home:
            self.down_until[job] = self.now + job.boot
        self.out[job.source] -= 1
        self.into[job.target] -= 1
        self.managed[job.source] -= job.ha
