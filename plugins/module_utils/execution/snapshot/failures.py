# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Recent migrations that have failed for a known cause. A cluster without such a failure costs no request."""

from __future__ import annotations

import re
from collections.abc import Callable, Collection
from functools import partial

from ...api.errors import ApiError, Invalid
from ...api.task_list import (
    MIGRATIONS,
    ListedTask,
    TaskList,
)
from ...api.tasks import TaskLog
from ...common.ignoring import ignoring
from ...model.cluster.move_failure import FailedMove, find_symptom
from .reader import Reader
from .transfers import RECENT_FAILURE

MOST_LOGS = 5
"""The most logs of failed migrations that are read. The list of tasks has neither their cause nor their target."""
_TARGET = re.compile(r"starting migration of (?:VM|CT) \d+ to node '([^']+)'|HostKeyAlias=([^']+)'")


class FailureReading:
    """Reads the log of the last migration of each guest, if it has just failed. What cannot be read is no evidence."""

    def __init__(self, reader: Reader, tasks: TaskList, now: int) -> None:
        """Keep the migrations that have ended recently.

        :param tasks: the tasks of the whole cluster.
        """
        self._reader = reader
        moves = (task for task in tasks.of_type(*MIGRATIONS) if task.vmid is not None)
        recent = (move for move in moves if move.end > max(0, now - RECENT_FAILURE))
        self._ended = sorted(recent, key=lambda move: -move.end)
        self._found: list[FailedMove] = []

    def steps(self, nodes: Collection[str]) -> list[Callable[[], None]]:
        """Return the functions that read the logs of the newest failed migrations.

        :param nodes: the source nodes that matter, and that answer.
        """
        last = {move.id: move for move in reversed(self._ended)}
        failed = [move for move in self._ended if last[move.id] is move and move.bad]
        chosen = [move for move in failed if move.node in nodes]
        return [partial(self._read, move) for move in chosen[:MOST_LOGS]]

    def found(self) -> tuple[FailedMove, ...]:
        """Return the failed migrations whose cause was recognized."""
        return tuple(sorted(self._found, key=lambda move: move.upid))

    def _read(self, task: ListedTask) -> None:
        """Read the log of a failed migration, and keep it if its cause is known and still applies."""
        lines: list[str] = []
        with ignoring(ApiError, Invalid):
            lines = TaskLog(task.parsed_upid).read_on(self._reader.session())
        symptom, target = find_symptom(lines), _TARGET.search("\n".join(lines))
        if symptom is None or target is None or (symptom.is_about_ssh and self._has_worked_since(task)):
            return
        failed = FailedMove(
            upid=task.upid,
            vmid=int(task.id),
            source=task.node,
            target=target[1] or target[2],
            symptom=symptom,
        )
        self._found.append(failed)

    def _has_worked_since(self, failed: ListedTask) -> bool:
        """Return whether a later migration from the same node has succeeded."""
        return any(move.end > failed.end and move.node == failed.node and move.good for move in self._ended)
