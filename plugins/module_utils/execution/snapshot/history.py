# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What recent migrations have shown: bytes, seconds and pauses, from their logs."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import partial
from statistics import mean

from ...api.errors import ApiError, Invalid
from ...api.progress import Phase, Progress
from ...api.task_list import (
    MIGRATIONS,
    ListedTask,
    TaskList,
    search_tasks,
)
from ...api.tasks import TaskLog, container_shutdown_s
from ...common.ignoring import log_ignored
from ...model.cluster.history import ObservedMove
from ...model.cluster.resources import Guest, Node
from .reader import Reader


class HistoryReading:
    """Reads the logs of the newest successful migrations, at most ``limit`` for each node.

    :ivar logs: the lines of each log that was read, by UPID.
    """

    def __init__(self, reader: Reader, nodes: Iterable[Node], guests: Iterable[Guest] | None, limit: int) -> None:
        self.reader = reader
        self.nodes = [node.name for node in nodes]
        self.limit = limit
        self._chosen = None if guests is None else {guest.vmid for guest in guests}
        self._moves: list[ObservedMove] = []
        self.logs: dict[str, list[str]] = {}

    def steps(self) -> list[Callable[[], Iterable[Callable[[], None]]]]:
        """Return a function for each node that answers, which lists its migrations."""
        return [partial(self._list_migrations, name) for name in self.nodes if name not in self.reader.dead]

    def found(self) -> tuple[ObservedMove, ...]:
        """Return the migrations that were read, newest first."""
        return tuple(sorted(self._moves, key=lambda move: (-move.start, move.upid)))

    def _list_migrations(self, node: str) -> list[Callable[[], None]]:
        """List the successful migrations of a node, and return the steps that read the newest logs."""
        get = partial(self.reader.get, "history")
        moves: list[ListedTask] = []
        for task_type in MIGRATIONS:
            moves += search_tasks(get, node, task_type=task_type, only_ended=True, limit=10 * self.limit)
        wanted = [move for move in TaskList(moves).succeeded().newest_first() if self._is_of_chosen_guest(move)]
        return [partial(self._read_log, move) for move in wanted[: self.limit]]

    def _is_of_chosen_guest(self, task: ListedTask) -> bool:
        return task.vmid is not None and (self._chosen is None or task.vmid in self._chosen)

    def _read_log(self, task: ListedTask) -> None:
        """Read the log of a migration, and keep its bytes, duration, pause and rate."""
        try:
            upid = task.parsed_upid
            lines = TaskLog(upid).read_on(self.reader.session())
        except Invalid as error:
            log_ignored(error)
            return
        except ApiError as error:
            self.reader.missing("history", f"A task log could not be read: {error.reason}", error.cause, node=task.node)
            return
        self.logs[upid.text] = lines
        progress = Progress()
        rates: dict[tuple[Phase, int], float] = {}
        for line in lines:
            progress.feed([line], 0.0)
            if progress.rate:
                rates[progress.phase, progress.done] = progress.rate
        if progress.downtime_ms is not None:
            # The mirror of a disk passes over empty blocks, which says nothing about the link.
            rates = {key: rate for key, rate in rates.items() if key[0] is Phase.MEMORY}
        self._moves.append(
            ObservedMove(
                upid=upid.text,
                vmid=int(task.id),
                type=upid.type,
                source=upid.node,
                target=progress.target,
                start=upid.start,
                seconds=task.end - upid.start,
                bytes=progress.carried,
                downtime_ms=progress.downtime_ms,
                rate=mean(rates.values()) if rates else None,
                shutdown_s=container_shutdown_s(lines),
            )
        )
