# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Work as steps: generators that yield the seconds to wait until they go on."""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from ..api import tasks
from ..api.errors import Lost, MobilityError, TaskFailed, TransientError
from ..api.session import Session
from ..api.upid import Upid
from ..common.ignoring import ignoring
from .engine import AGAIN, OUTAGE, WaitNotice, WorkGroup
from .owner import NotOwner
from .report import Row

Steps = Generator[float, None, Any]


@dataclass(slots=True)
class StepRunner:
    """Runs a generator of steps as :class:`Work`, one step at each poll."""

    steps: Steps
    over: bool = False
    wait: float = 0.0

    def poll(self) -> None:
        try:
            self.wait = next(self.steps)
        except StopIteration:
            self.over = True

    def pause(self) -> float:
        return self.wait

    def rows(self) -> Iterable[Row]:
        return ()


@dataclass(frozen=True, slots=True)
class ClusterSteps:
    """Turns requests and tasks into steps that yield instead of sleeping."""

    session: Session

    def ask(self, call: Callable[..., Any], *arguments: Any) -> Steps:
        """Call a function and return its value, repeating it while the cluster cannot answer.

        :raises Lost: the cluster has not answered for ``OUTAGE`` seconds.
        """
        notice = WaitNotice(self.session.clock, self.session.clock.monotonic())
        while True:
            try:
                return call(*arguments)
            except TransientError as silence:
                if self.session.clock.monotonic() > notice.since + OUTAGE:
                    # Not a TransientError: steps that are polled again after an error would seem to be over.
                    raise Lost(silence.message) from None
                notice.waiting_for(f"an answer: {silence.message}")
            yield AGAIN

    def side_by_side(self, lanes: Mapping[int, Steps]) -> Steps:
        """Run several generators of steps at the same time, and return the errors of those that fail, by their key."""
        group = WorkGroup(self.session.clock, {key: StepRunner(steps) for key, steps in lanes.items()})
        errors: dict[int, MobilityError] = {}
        while True:
            for key, _lane, error in group.poll():
                if isinstance(error, NotOwner):
                    raise error
                if error is not None:
                    errors[key] = error
            if not group.items:
                return errors
            yield group.pause(0.0)

    def run(self, steps: Steps, what: str, meanwhile: Callable[[], None] = lambda: None) -> Any:
        """Run steps to their end, and return their value.

        :param what: the words that follow "Waiting for" if that takes long.
        :param meanwhile: a function that is called before each pause, such as one that renews a lease.
        """
        notice = WaitNotice(self.session.clock, self.session.clock.monotonic())
        while True:
            try:
                seconds = next(steps)
            except StopIteration as end:
                return end.value
            with ignoring(TransientError):
                meanwhile()
            notice.waiting_for(what)
            self.session.clock.sleep(seconds)

    def task(self, call: Callable[..., Any], *arguments: Any) -> Steps:
        """Start a task and wait for its end.

        :raises TaskFailed: the task has failed. The message has the cause.
        """
        upid = yield from self.ask(call, *arguments)
        yield from self.follow(upid)

    def follow(self, task: str, heard: Callable[[list[str]], None] | None = None) -> Steps:
        """Wait for the end of a task.

        :param heard: a function that gets the new lines of the task's log.
        :raises TaskFailed: the task has failed. The message has the cause.
        """
        log = tasks.TaskLog(Upid.parse(task))
        notice = WaitNotice(self.session.clock, self.session.clock.monotonic())
        while True:
            status = yield from self.ask(tasks.status, self.session, log.upid)
            if not status.running:
                break
            if heard is not None:
                lines = yield from self.ask(log.read_on, self.session)
                heard(lines)
            else:
                notice.waiting_for(f"task {log.upid.type} {log.upid.id} on {log.upid.node}")
            yield 1.0
        if status.bad:
            yield from self.ask(log.read_on, self.session)
            raise TaskFailed(f"{tasks.failure_cause(log.lines, status.exitstatus).rstrip('.')}.", task=task)
