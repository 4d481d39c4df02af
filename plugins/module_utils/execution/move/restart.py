# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Moves a VM with a restart: shut it down, move it, start it. Only for HA has Proxmox VE one request for that.

Each step first looks at how things stand, so that another process can go on from the same handle.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Any

from ...api import read
from ...api.errors import MaybeSent, MobilityError, NotFound, TaskFailed, TransientError
from ...api.session import Session
from ...common.ignoring import ignoring
from ...work.steps import ClusterSteps, StepRunner, Steps
from ..guest.find import read_guest_now
from ..guest.start import start_guest
from ..guest.stopped import is_stopping
from . import outcome
from .follow import POLL, MoveFollower
from .handle import MoveHandle
from .outage import restart_outage_s
from .start import send_migration
from .verdict import MoveState

_SLACK_S = 30.0
"""Seconds to wait for the end of a shutdown beyond its own time limit."""


def make_follower(session: Session, moving: MoveHandle, **settings: Any) -> MoveFollower:
    """Return the follower of a move that this run is responsible for."""
    kind = RestartFollower if moving.restarted_by_us else MoveFollower
    return kind(session, moving, **settings)


@dataclass(slots=True)
class RestartFollower(MoveFollower):
    """Carries a VM through its shutdown, its move and its start. After a failure, it starts the VM where it is."""

    _steps: StepRunner | None = None

    @property
    def over(self) -> bool:
        return self._steps is not None and self._steps.over

    def poll(self) -> None:
        self._steps = self._steps or StepRunner(self._restart(ClusterSteps(self.session)))
        try:
            self._steps.poll()
        except MobilityError:
            # Steps that have failed would seem to be over at the next poll.
            self._steps = None
            raise

    def pause(self) -> float:
        return self._steps.pause() if self._steps is not None else 0.0

    def _restart(self, cluster: ClusterSteps) -> Steps:
        moving = self.moving
        if moving.task is None:
            yield from cluster.ask(self._find_migration_task, 0)
        if moving.task is None:
            try:
                yield from self._shut_down(cluster)
                yield from cluster.ask(send_migration, self.session, moving, moving.parameters, frozenset())
            except MobilityError as error:
                yield from self._start_where_it_is(cluster)
                raise self._error(error.message) from None
        while (yield from cluster.ask(self.observe)).state is MoveState.GOING:
            yield POLL
        if self.verdict.state is MoveState.FAILED:
            if not self.verdict.hangs:
                yield from self._start_where_it_is(cluster)
            raise outcome.failed_move_error(self, self.verdict)
        arrived = replace(moving.guest, node=moving.target)
        self.waiting_for = f"its start on {moving.target}"
        try:
            yield from start_guest(cluster, arrived.path)
        except MobilityError as error:
            raise self._error(f"it does not start there: {error.message}") from None
        self.outage_s = restart_outage_s(self.session, moving)
        if moving.proof:
            self.waiting_for = f"the proof {moving.proof}"
            yield from self.proof_steps()
        self.waiting_for = ""

    def _shut_down(self, cluster: ClusterSteps) -> Steps:
        """Ask the VM to shut down, and wait until it is off. It is never stopped by force.

        :raises TaskFailed: the VM still runs.
        """
        session, guest, limit = self.session, self.moving.guest, self.moving.stop_timeout
        self.waiting_for = "its shutdown"

        def ask() -> None:
            if not is_stopping(session, guest) and read.is_running(session, guest):
                with ignoring(MaybeSent):
                    session.post(f"{guest.path}/status/shutdown", {"timeout": limit})

        def is_off() -> bool:
            # The task holds the VM's lock for a moment longer than the VM runs.
            return not read.is_running(session, guest) and not is_stopping(session, guest)

        yield from cluster.ask(ask)
        until = session.clock.monotonic() + limit + _SLACK_S
        while not (yield from cluster.ask(is_off)):
            if session.clock.monotonic() > until:
                raise TaskFailed(
                    f"it did not shut down within {limit} s. Shut it down yourself, or raise restart_timeout."
                )
            yield POLL
        self.waiting_for = ""

    def _start_where_it_is(self, cluster: ClusterSteps) -> Steps:
        """Start the VM after a failure. The error of the move says whether it runs."""
        with ignoring(MobilityError):
            yield from start_guest(cluster, self.moving.guest.path)

    def _error(self, why: str) -> TaskFailed:
        """Return the error for a step before or after the migration. Another target would only cost another restart."""
        moving = self.moving
        facts: dict[str, Any] = {"guest": moving.vmid, "node": None, "status": None, "lock": None}
        where = "Its state is unknown."
        with ignoring(NotFound, TransientError):
            if (now := read_guest_now(self.session, moving.vmid)) is not None:
                facts |= {"node": now.node, "status": now.status, "lock": now.lock}
                where = f"The guest is {now.condition.value} on {now.node}."
        message = f"The move of {moving.label} to {moving.target} failed: {why.rstrip('.')}. {where}"
        return TaskFailed(message, task=moving.task, retry=False, **facts)
