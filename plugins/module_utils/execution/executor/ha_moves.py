# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Follows the moves that the HA manager makes by itself when a node enters or leaves maintenance mode.

The manager silently retries a move that fails, and a container is off all that time. Each attempt has an
ID of its own in the status of the manager.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable
from dataclasses import dataclass, field
from typing import Any

from ...api import read, tasks
from ...api.errors import ApiError, MobilityError, NotFound, TransientError
from ...api.session import Session
from ...api.task_list import (
    BACKUP,
    MIGRATIONS,
    newest_tasks,
)
from ...api.upid import Upid
from ...checks.condition import MOST_DEATHS, live_moves_kill_finding
from ...common.failures import cause, keeps_failing
from ...common.ignoring import ignoring
from ...common.quantity import format_count
from ...model.cluster.move_failure import explain_move, find_symptom
from ...model.cluster.resources import Guest
from ...model.ha.manager import Service
from ...model.verdicts.final_state import GuestStart, moved_live_at
from ...work.engine import WorkGroup
from ...work.report import Report
from ..locate import read_resources
from ..move import outcome
from ..move.follow import MoveFollower
from ..move.in_progress import adopted_move
from ..move.verdict import explain_missing_task


@dataclass(slots=True)
class HaMove:
    """All attempts of the HA manager to move one guest.

    :ivar service: the HA service as it was at the start of the last attempt.
    :ivar visible: whether the account may see the guest. Otherwise only the tasks are known.
    :ivar causes: the number of failed attempts, by cause.
    :ivar last_task_at: the Unix time at which the task of the last failed attempt began.
    :ivar row: the move's fields for the result, once the guest has arrived or died.
    """

    guest: Guest
    service: Service
    visible: bool
    ran: bool = False
    cancelled: bool = False
    causes: Counter[str] = field(default_factory=Counter)
    last_task_at: int = 0
    row: dict[str, Any] = field(default_factory=dict)

    @property
    def hopeless(self) -> bool:
        """Whether the move has not ended, and was stopped by somebody or has failed for the same cause too often."""
        return not self.row and (self.cancelled or keeps_failing(self.causes.elements()))

    @property
    def start(self) -> GuestStart:
        """What the closing look expects of the guest: whether it ran before, and how its move has ended."""
        row = self.as_row()
        return GuestStart(
            self.guest,
            self.ran,
            arrived=row["state"] == "moved",
            moved_live_at=moved_live_at(row),
            move_failed=row["state"] == "failed",
        )

    def common_row_fields(self) -> dict[str, Any]:
        """Return the fields that every row of this move has: guest, source and target."""
        guest = self.guest
        about = {"vmid": guest.vmid, "name": guest.name, "type": guest.type, "ha": True}
        return about | {"source": self.service.node, "target": self.service.target}

    def as_row(self) -> dict[str, Any]:
        """Return the row of this move in ``moves`` of the result."""
        if self.row:
            return self.common_row_fields() | self.row | {"attempts": self.causes.total() + 1}
        row = self.common_row_fields() | {"state": "running", "attempts": self.causes.total()}
        if self.causes:
            row |= {"state": "failed", "msg": self.causes.most_common(1)[0][0]}
        return row


@dataclass(slots=True)
class HaMoves:
    """Follows the moves that HA makes for one switch of maintenance mode.

    :ivar accepts_deaths: whether live moves go on, however many VMs die.
    """

    session: Session
    report: Report
    accepts_deaths: bool = False
    moves: dict[str, HaMove] = field(default_factory=dict)
    _group: WorkGroup[str, MoveFollower] = field(init=False)
    _explained: dict[str, str] = field(default_factory=dict)

    def __post_init__(self) -> None:
        self._group = WorkGroup(self.session.clock)

    @property
    def busy(self) -> bool:
        """Whether a move has yet to be seen to its end."""
        return bool(self._group.items)

    @property
    def dead(self) -> list[HaMove]:
        return [move for move in self.moves.values() if move.row.get("harm")]

    @property
    def why_to_give_up(self) -> str:
        """Return why the HA manager must not go on; empty while it may."""
        if len(self.dead) >= MOST_DEATHS and not self.accepts_deaths:
            message = live_moves_kill_finding([move.guest.label for move in self.dead]).message
            return f"{message[0].upper()}{message[1:]}."
        sentences = []
        for move in self.moves.values():
            if move.hopeless:
                why = move.causes.most_common(1)[0][0]
                times = format_count(move.causes.total(), "time")
                sentences.append(f"The HA manager has failed {times} to migrate {move.guest.label}: {why}.")
        return " ".join(sentences)

    def look(self, moving: Collection[Service], services: Iterable[Service]) -> None:
        """Poll the HA manager's moves once: note ended attempts, follow new ones, and show progress.

        :param moving: the HA services that are on their way from or to the node.
        :param services: all services of the HA manager.
        """
        for sid, follower, error in self._group.poll():
            self._record_end(self.moves[sid], follower, error)
        for service in services:
            self._note_end_of_attempt(service)
        for service in moving:
            known = self.moves.get(service.sid)
            if known is None or (known.service.uid != service.uid and not known.row):
                self._follow(service)
        self.report.show(self._group.rows())

    def call_off(self, why: str) -> None:
        """Cancel the live moves that have not reached their switchover."""
        for follower in self._group.items.values():
            follower.call_off(why)

    def call_off_hopeless(self) -> None:
        """Cancel HA's next attempt at the live moves that keep failing. It might never end."""
        for sid, follower in self._group.items.items():
            if self.moves[sid].hopeless:
                follower.call_off("its earlier attempts have failed")

    def _follow(self, service: Service) -> None:
        """Start to follow a new attempt of the HA manager to move a service."""
        move = self.moves.get(service.sid) or self._new_move(service)
        if move.visible:
            moving = adopted_move(self.session, move.guest, service.node, str(service.target), ha=True)
            moving.since = move.last_task_at + 1 if move.last_task_at else 0
            move.ran |= moving.ran
            self._group.add(service.sid, MoveFollower(self.session, moving))
        move.service = service
        self.moves[service.sid] = move

    def _new_move(self, service: Service) -> HaMove:
        """Return the record of a move for a service, with a stand-in for a guest that the account cannot see."""
        kind, _colon, vmid = service.sid.partition(":")
        guest = read_resources(self.session).guest(int(vmid))
        unseen = Guest(int(vmid), "lxc" if kind == "ct" else "qemu", service.node)
        return HaMove(guest or unseen, service, visible=guest is not None)

    def _record_end(self, move: HaMove, follower: MoveFollower, error: MobilityError | None) -> None:
        """Record that a followed attempt has succeeded, killed its VM, or failed."""
        if error is None:
            move.row = outcome.success_values(follower) | {"state": "moved", "mode": follower.moving.mode}
            self.report.show([move.as_row() | {"state": "done"}])
        elif error.setback.died:
            harm = f"{move.guest.label} crashed in its live migration to {follower.moving.target}"
            move.row = {"state": "failed", "msg": error.message, "harm": harm, "mode": follower.moving.mode}
            move.row["task"] = follower.moving.task
            self.report.show([move.as_row()])
        elif follower.moving.task is not None and not isinstance(error, TransientError):
            move.last_task_at = Upid.parse(follower.moving.task).start
            move.cancelled = error.setback.cancelled
            self._note_failure(move, cause(error.message))

    def _note_end_of_attempt(self, now: Service) -> None:
        """Handle an attempt that the manager has closed, and whose end no follower has explained."""
        move = self.moves.get(now.sid)
        if move is None or move.row or now.uid == move.service.uid or self._explained.get(now.sid) == move.service.uid:
            return
        if now.node != move.service.node:
            if now.sid not in self._group.items:
                move.row = {"state": "moved", "target": now.node}
            return
        why = self._cause_in_tasks(move)
        self._group.items.pop(now.sid, None)
        # An account that sees neither the guest nor its tasks cannot tell a failure from a backup.
        if why or move.visible:
            self._note_failure(move, why or explain_missing_task(now.node))

    def _note_failure(self, move: HaMove, why: str) -> None:
        """Count and show a failed attempt, unless a backup or a replication run explains it."""
        # Both hold a lock for a while, and the next attempt after that succeeds.
        is_temporary = self._is_backup_running(move) or self._is_replication_running(move, why)
        self._explained[move.service.sid] = move.service.uid
        if move.cancelled or not is_temporary:
            move.causes[why] += 1
            self.report.show([move.common_row_fields() | {"state": "missed", "msg": why}])

    def _is_backup_running(self, move: HaMove) -> bool:
        if not move.visible:
            return bool(newest_tasks(self.session, move.service.node).of_type(BACKUP).running())
        with ignoring(NotFound):
            return read.refreshed_guest(self.session, move.guest).lock == "backup"
        return False

    def _is_replication_running(self, move: HaMove, why: str) -> bool:
        """Return whether the attempt has failed on the lock of migrations, and a run of replication holds that."""
        if "can't lock file" not in why:
            return False
        with ignoring(ApiError):
            return any(job.running for job in read.replication_on(self.session, move.service.node, move.guest.vmid))
        return False

    def _cause_in_tasks(self, move: HaMove) -> str:
        """Return why the newest migration of the guest has failed; empty if it is that of an earlier attempt."""
        newest = newest_tasks(self.session, move.service.node).of_guest(move.guest.vmid).of_type(*MIGRATIONS).first()
        if newest is None or newest.start <= move.last_task_at or not newest.bad:
            return ""
        log = tasks.TaskLog(newest.parsed_upid)
        why = tasks.failure_cause(log.read_on(self.session), log.exitstatus)
        move.last_task_at = newest.start
        move.cancelled = tasks.was_stopped(log.lines)
        symptom = find_symptom(log.lines)
        if symptom is None or not move.service.target:
            return why.rstrip(".")
        explanation = explain_move(symptom, move.service.node, move.service.target)
        return f"{explanation.cause}; {explanation.cure}"
