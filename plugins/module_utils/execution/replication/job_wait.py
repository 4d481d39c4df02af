# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The one wait for replication jobs. A caller only says when it has seen enough of a job.

The wait for a job also ends when somebody deletes or disables it, or when one of its nodes is offline. A node that is
only silent may still replicate, so its jobs are awaited.
"""

from __future__ import annotations

import enum
from collections.abc import Callable, Hashable, Iterable
from dataclasses import dataclass, field
from functools import partial

from ...api import read
from ...api.errors import NodeUnreachable
from ...api.session import Session
from ...common.grouped import group_by_key
from ...common.quantity import format_short_list
from ...model.cluster.resources import Resources
from ...model.replication.jobs import ReplicationJob
from ...planning.placement.cost import Cost
from ...work.engine import WaitNotice, poll_until_over
from ...work.report import Report, Row
from ...work.steps import ClusterSteps, Steps
from ..locate import read_resources
from ..time_limit import TimeLimit
from .copy_costs import read_copy_costs
from .read import guest_of

POLL = 5.0
"""Seconds between polls. Runs start at full minutes, so polling more often is useless."""
_NODES_FRESH_S = 15.0
"""Seconds after which the nodes are looked at again. A run to a dead target can take a quarter of an hour to fail."""


class Interruption(enum.Enum):
    """Why the wait for a job has ended before its caller had seen enough. The values follow "Job 100-0"."""

    DELETED = "was removed meanwhile"
    DISABLED = "was disabled meanwhile"
    SOURCE_OFFLINE = "cannot run, because the node of its guest is offline"
    TARGET_OFFLINE = "cannot run, because its target is offline"


@dataclass(slots=True)
class JobWait:
    """Polls jobs until each is over; see :class:`Work`. One request for each of their nodes.

    :ivar waiting: the IDs of the jobs that are still awaited. A caller may change them.
    :ivar is_over: gets an awaited job at each poll.
    :ivar after_some: is called after each poll that has ended the wait for a job.
    :ivar progress: returns the rows to show; without any, a long wait names its jobs.
    :ivar seen: the awaited jobs as they were last read, by ID.
    """

    session: Session
    waiting: set[str]
    is_over: Callable[[ReplicationJob], bool]
    after_some: Callable[[], None] = lambda: None
    progress: Callable[[], list[Row]] = list
    every_s: float = POLL
    seen: dict[str, ReplicationJob] = field(default_factory=dict)
    interrupted: dict[str, Interruption] = field(default_factory=dict)
    resources: Resources = field(init=False)
    _read_at: float | None = None
    _has_news: bool = False
    _notice: WaitNotice = field(init=False)

    def __post_init__(self) -> None:
        self._notice = WaitNotice(self.session.clock, self.session.clock.monotonic())

    @property
    def over(self) -> bool:
        return not self.waiting and not self._has_news

    def pause(self) -> float:
        return self.every_s

    def rows(self) -> list[Row]:
        rows = self.progress()
        if self.waiting and not rows:
            self._notice.waiting_for(f"replication: {format_short_list(sorted(self.waiting))}")
        return rows

    def finish(self, limit: TimeLimit, report: Report, began: float | None = None) -> bool:
        """Wait up to a limit that grows with the copies, and return whether no job is awaited any more.

        :param began: the time of the clock from which the limit counts; None for now.
        """
        clock = self.session.clock
        poll_until = partial(poll_until_over, self, clock, report=report)
        return limit.wait(clock, clock.monotonic() if began is None else began, poll_until, self._find_copies)

    def steps(self, cluster: ClusterSteps, seconds: float | None = None) -> Steps:
        """The same for a runner that yields instead of sleeping.

        :param seconds: the most to wait; None if the runner has a limit of its own.
        """
        began = self.session.clock.monotonic()
        yield from cluster.ask(self.poll)
        while not self.over and (seconds is None or self.session.clock.monotonic() < began + seconds):
            yield self.every_s
            yield from cluster.ask(self.poll)
        return self.over

    def poll(self) -> None:
        """Read the awaited jobs once, and drop those that are over or interrupted."""
        if self.waiting:
            self._look()
        if self._has_news:
            # If the cluster does not answer it, the next poll calls it again.
            self.after_some()
            self._has_news = False

    def _look(self) -> None:
        if self._read_at is None or self.session.clock.monotonic() >= self._read_at + _NODES_FRESH_S:
            self._read_nodes()
        jobs = self._read_jobs()
        self.seen |= jobs
        unlisted = self.waiting - jobs.keys()
        for job in jobs.values():
            if self.is_over(job):
                self._end(job.id)
            elif why := self._why_it_cannot_run(job):
                self._interrupt(job.id, why)
        if unlisted:
            self._look_for(unlisted)

    def describe_interruption(self, id: str) -> str:
        """Return a sentence about a job whose wait was interrupted; empty for another."""
        return f"Job {id} {self.interrupted[id].value}." if id in self.interrupted else ""

    def _read_nodes(self) -> None:
        self.resources = read_resources(self.session)
        self._read_at = self.session.clock.monotonic()

    def _is_offline(self, name: str) -> bool:
        node = self.resources.node(name)
        return node is None or node.status == "offline"

    def _read_jobs(self) -> dict[str, ReplicationJob]:
        """:raises NodeUnreachable: a node does not answer, although it is not known to be offline."""
        guests = filter(None, map(self.resources.guest, sorted(set(map(guest_of, self.waiting)))))
        found: list[ReplicationJob] = []
        for node, vmids in group_by_key((guest.node, guest.vmid) for guest in guests).items():
            if self._is_offline(node):
                continue
            try:
                found += read.replication_on(self.session, node, vmids[0] if len(vmids) == 1 else None)
            except NodeUnreachable:
                self._read_at = None
                raise
        return {job.id: job for job in found if job.id in self.waiting}

    def _why_it_cannot_run(self, job: ReplicationJob) -> Interruption | None:
        if self._is_offline(job.target) and job.removing != "local":
            return Interruption.TARGET_OFFLINE
        if job.disabled and not job.running and not job.removing:
            return Interruption.DISABLED
        return None

    def _look_for(self, unlisted: Iterable[str]) -> None:
        """Find out why nodes have not listed these jobs. Their guests may just have migrated."""
        self._read_nodes()
        existing = {job.id for job in read.replication_jobs(self.session)}
        for id in sorted(unlisted):
            guest = self.resources.guest(guest_of(id))
            if id not in existing or guest is None:
                self._interrupt(id, Interruption.DELETED)
            elif self._is_offline(guest.node):
                self._interrupt(id, Interruption.SOURCE_OFFLINE)

    def _interrupt(self, id: str, why: Interruption) -> None:
        self.interrupted[id] = why
        self._end(id)

    def _end(self, id: str) -> None:
        self.waiting.remove(id)
        self._has_news = True

    def _find_copies(self) -> dict[Hashable, Cost]:
        return read_copy_costs(self.session, set(map(guest_of, self.waiting)))


def until_idle(session: Session, ids: Iterable[str]) -> JobWait:
    """Return the wait for the end of the runs that these jobs have in progress."""
    return JobWait(session, set(ids), lambda job: not job.running)
