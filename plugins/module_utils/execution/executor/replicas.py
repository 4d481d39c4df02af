# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lets replication run for the next guests of a step while others move, so that their moves have little to copy."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field

from ...api import read
from ...api.errors import ApiError, TaskFailed, TransientError
from ...api.session import Session
from ...common.codec import deserialize, serialize
from ...common.ignoring import log_ignored
from ...model.replication.jobs import ReplicationJob
from ...planning.placement.progress import SYNCING, WAITING, DrainMove
from ..move import sync
from ..move.request import MoveRequest
from .state import RunState
from .view import ClusterView

AHEAD = 16
"""How many replicas are updated at once while other guests move. Replication runs start at full minutes only."""
SYNC_TIME = 1800.0


@dataclass(slots=True, kw_only=True)
class ReplicaUpdates:
    """Updates the replicas of waiting guests ahead of their moves.

    :ivar before_write: the function that raises an error if this run may no longer change anything.
    """

    session: Session
    state: RunState
    view: ClusterView
    request: MoveRequest
    before_write: Callable[[], None]
    _deadlines: dict[int, float] = field(default_factory=dict)

    def request_next_syncs(self) -> None:
        """Request replication runs for the next waiting guests, up to the limit."""
        if self.request.sync_first is False:
            return
        places = AHEAD - sum(entry.stage == SYNCING for entry in self.state.entries.values())
        for entry in self.state.waiting[: AHEAD * 2]:
            if places <= 0:
                return
            if entry.move.sync and not entry.synced and not entry.failed and self._request_sync(entry):
                places -= 1

    def _request_sync(self, entry: DrainMove) -> bool:
        """Request a run of the job to the move's target, and return whether there is one to wait for."""
        entry.synced = True
        guest = self.view.guest(entry.move.guest)
        if guest is None or guest.node != entry.move.source:
            return False
        try:
            jobs = read.replication_jobs(self.session, guest)
            now = self.view.cluster_time(guest.node) or 0
            job = sync.job_to_sync(self.request, guest, entry.move.target, jobs, now)
            if job is None:
                return False
            self.before_write()
            sync.request_sync(self.session, job)
        except ApiError as error:
            entry.why = error.message
            return False
        self.state.change(entry, stage=SYNCING, job=serialize(job), synced=True)
        return True

    def poll(self) -> None:
        """Put moves back in the queue whose replication run has ended, failed or taken too long."""
        now = self.session.clock.monotonic()
        for entry in self.state.entries.values():
            if entry.stage != SYNCING or entry.not_before > now:
                continue
            entry.not_before = now + sync.POLL
            deadline = self._deadlines.setdefault(entry.move.id, now + SYNC_TIME)
            try:
                done = sync.has_synced(self.session, deserialize(ReplicationJob, entry.job))
            except TransientError as error:
                log_ignored(error)
                continue
            except (TaskFailed, ApiError) as error:
                # The move itself copies what is missing, or says why it cannot.
                self.state.change(entry, stage=WAITING, why=error.message)
                continue
            target = self.view.seen().node(entry.move.target)
            if done or now >= deadline or (target is not None and target.status == "offline"):
                self.state.change(entry, stage=WAITING)
