# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Detects, by their tasks, users and runs without a record in the cluster that empty the same node.

A dead run starts no new moves, and a live one does. So moves that were already running are waited for;
when others begin meanwhile, whoever came second gives way.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Collection, Container, Mapping
from dataclasses import dataclass, field

from ...api.errors import ApiError, Conflict
from ...api.read import cluster_time
from ...api.session import Session
from ...api.task_list import (
    HA_MOVE_REQUEST,
    MIGRATIONS,
    ListedTask,
    newest_tasks,
)
from ...api.upid import Upid
from ...common.ignoring import log_ignored
from ...model.cluster.condition import Condition
from ...model.cluster.resources import Guest
from ...model.ha.manager import MOVING as HA_MOVING

LOOK_EVERY = 10.0
RECENT = 60
"""Seconds after the end of somebody else's move in which they may be about to begin the next one."""
QUIET = 15.0
"""Someone who moves guests one by one usually starts the next move within this many seconds."""


@dataclass(frozen=True, slots=True, kw_only=True)
class _SeenMoves:
    """The moves away from the sources that one look has found.

    :ivar upids: the UPIDs of all moves, also those of this work.
    :ivar others: the moves of other runs and users.
    :ivar asked: the UPIDs of their requests to the HA manager whose guests still move.
    :ivar running: the UPIDs of all their moves that are in progress.
    """

    upids: set[str]
    others: list[ListedTask]
    asked: set[str]
    running: set[str]


@dataclass(slots=True)
class OtherRuns:
    """Detects other runs and users that move guests off the nodes in ``sources``.

    :ivar holding: the UPIDs of the moves of others that were there first; this run starts no move before they have
        ended.
    :ivar second: whether others were there first. Any move that they start from now on shows that they are still at
        work.
    :ivar quiet_at: the monotonic time until which this run waits to see whether others start another move.
    """

    session: Session
    sources: tuple[str, ...]
    holding: set[str] = field(default_factory=set)
    known: set[str] = field(default_factory=set)
    looked_at: float | None = None
    second: bool = False
    quiet_at: float = 0.0

    @property
    def waits(self) -> bool:
        """Whether this run has to wait before it starts a move."""
        return bool(self.holding) or self.session.clock.monotonic() < self.quiet_at

    @property
    def awaited(self) -> set[int]:
        """The VMIDs of the guests whose moves this run waits for."""
        return {int(Upid.parse(task).id) for task in self.holding}

    def look(
        self, own: Container[str], first: str, ours: frozenset[int], guests: Callable[[], Collection[Guest]]
    ) -> None:
        """Read the tasks of the sources, and note which moves of others have to be waited for.

        :param own: the UPIDs of this work's tasks.
        :param first: the UPID of this work's first task; empty if there is none yet.
        :param ours: the VMIDs of the guests that this work is moving, or has asked to move.
        :param guests: the function that returns all guests. For those under HA, only the requests to the HA manager
            count as moves by users, not the manager's own tasks.
        :raises Conflict: another run is at work, and it came first.
        """
        now = self.session.clock.monotonic()
        beginning = self.looked_at is None
        if self.looked_at is not None and now - self.looked_at < LOOK_EVERY:
            return
        self.looked_at = now

        moves = self._read_moves(own, ours, guests())
        if moves is None:
            return

        if not beginning:
            self._give_way_to_new_moves(moves, first)
        elif not first:
            self._note_who_was_first(moves, now)
        self._update_holding(moves, now)

    def _read_moves(self, own: Container[str], ours: frozenset[int], guests: Collection[Guest]) -> _SeenMoves | None:
        """Return the moves away from the sources, and which are those of others. None if they cannot be read now."""
        managed = {guest.vmid: guest.hastate for guest in guests if guest.hastate is not None}
        # The moves of stranded guests hang for ever; the plan says so.
        ours |= {guest.vmid for guest in guests if guest.condition is Condition.STRANDED}
        tasks = self._read_move_tasks(managed.keys())
        if tasks is None:
            return None

        others = [task for task in tasks if task.upid not in own and task.vmid not in ours]
        asked = _requests_in_progress(others, managed)
        running = asked | {task.upid for task in others if task.running}
        return _SeenMoves(upids={task.upid for task in tasks}, others=others, asked=asked, running=running)

    def _note_who_was_first(self, moves: _SeenMoves, now: float) -> None:
        """Before this work's first move, note whether others are at work or have just been, and what to wait for."""
        self.holding = moves.running
        ago = self._ended_ago([task for task in moves.others if task.upid not in moves.running])
        self.second = bool(moves.running) or ago <= RECENT
        self.quiet_at = now + QUIET - ago

    def _give_way_to_new_moves(self, moves: _SeenMoves, first: str) -> None:
        """Raise a conflict if others have started moves since the last look, unless this work came first."""
        fresh = [task for task in moves.others if task.upid not in self.known]
        if not fresh:
            return
        if self.second or not first or self._came_before(fresh, first):
            raise self._conflict_error(fresh)

    def _update_holding(self, moves: _SeenMoves, now: float) -> None:
        """Keep waiting for the moves that are in progress. After the last one, wait whether another follows."""
        if self.second:
            self.holding |= moves.asked & self.known
        held = bool(self.holding)
        self.known |= moves.upids
        self.holding &= moves.running
        if held and not self.holding:
            self.quiet_at = now + QUIET

    @staticmethod
    def _came_before(fresh: list[ListedTask], first: str) -> bool:
        """Return whether one of the new tasks started before this run's first one.

        Two runs that start together see each other, and decide alike.
        """
        mine = Upid.parse(first)
        return any((task.start, task.upid) < (mine.start, mine.text) for task in fresh)

    def _read_move_tasks(self, managed: Container[int]) -> list[ListedTask] | None:
        """Return the newest tasks by which users have moved guests away. None if they cannot be read now."""
        found: list[ListedTask] = []
        for node in self.sources:
            try:
                newest = newest_tasks(self.session, node)
            except ApiError as error:
                log_ignored(error)
                # Nodes that do not answer begin no moves either.
                return None
            found += [task for task in newest if _is_move_by_user(task, managed)]
        return found

    def _ended_ago(self, ended: list[ListedTask]) -> float:
        """Return the seconds since the last of these moves ended; infinity if there is none, or if that is unknown."""
        now = cluster_time(self.session, self.sources[0]) if ended else None
        if now is None:
            return math.inf
        return max(0, now - max(task.end for task in ended))

    def _conflict_error(self, fresh: list[ListedTask]) -> Conflict:
        guests = ", ".join(sorted({task.id for task in fresh}, key=int))
        nodes = " and ".join(self.sources)
        return Conflict(
            f"Another run or user is also migrating guests away from {nodes} (most recently {guests}, {fresh[0].upid})."
            " This run does not start any more migrations. Migrations in progress continue. Wait until the other run"
            " has finished, then run this again.",
            tasks=[task.upid for task in fresh],
        )


def _requests_in_progress(tasks: list[ListedTask], ha_states: Mapping[int, str]) -> set[str]:
    """Return the UPIDs of the requests to the HA manager whose guests it is moving."""
    # The task of an HA request ends at once, while the requested move goes on.
    requests = [task for task in tasks if task.type == HA_MOVE_REQUEST]
    return {task.upid for task in requests if ha_states.get(int(task.id)) in HA_MOVING}


def _is_move_by_user(task: ListedTask, managed: Container[int]) -> bool:
    """Return whether a user, and not the HA manager, moves a guest with this task."""
    if task.vmid is None:
        return False
    return task.type == HA_MOVE_REQUEST or (task.type in MIGRATIONS and task.vmid not in managed)
