# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The one reader of task lists, which tells what has happened to a guest or on a node (docs/proxmox-ve.md §9).

:func:`guest_history` has all that nodes remember of a guest. :func:`newest_tasks` and :func:`cluster_tasks` are short,
and cheap enough for polling. All of them return a :class:`TaskList`, whose methods narrow it down::

    guest_history(session, 104, "pve1").of_type(*STARTS).since(moved_at).succeeded()
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from ..model.cluster.running import RunningTask
from .quoted_config import without_quoted_config
from .session import Session
from .upid import Upid

MIGRATIONS = ("qmigrate", "vzmigrate")
DISK_MOVES = ("qmmove", "move_volume")
STARTS = ("qmstart", "vzstart")
STOPS = ("qmstop", "qmshutdown", "vzstop", "vzshutdown")
RESTORES = ("qmrestore", "vzrestore")
CREATIONS = ("qmcreate", "vzcreate", *RESTORES)
DELETIONS = ("qmdestroy", "vzdestroy")
HA_MOVE_REQUEST = "hamigrate"
"""The type of the task that asks HA for a move. It ends as soon as the HA manager has the request.

The move itself is another task.
"""
BACKUP = "vzdump"

ALL = 5000
"""A limit that leaves no task out: a node remembers about 2,000."""
NEWEST = 100
"""The length of the list that is polled: the tasks that run, and of the others the newest."""
_SHARED_S = 0.4
_WARNINGS = re.compile(r"^WARNINGS: \d+$")

Get = Callable[[str, dict[str, Any]], Any]
"""A function that sends a GET request with a path and parameters, as ``Session.get`` does."""


@dataclass(frozen=True, slots=True)
class TaskStatus:
    """Whether a task is running, and how it has ended.

    :ivar upid: the identifier of the task.
    :ivar exitstatus: the exit status of the task; None while it runs.
    """

    upid: str
    running: bool
    exitstatus: str | None

    @property
    def bad(self) -> bool:
        """Whether the task has ended with an error."""
        return not self.running and not self.good

    @property
    def good(self) -> bool:
        """Whether the task has ended well; ``WARNINGS: n`` is a success."""
        return not self.running and (self.exitstatus == "OK" or bool(_WARNINGS.match(self.exitstatus or "")))


@dataclass(frozen=True, slots=True)
class ListedTask(TaskStatus):
    """A task as a list of tasks shows it.

    :ivar id: mostly the VMID of a guest; empty for a backup of several guests.
    :ivar start: the Unix time at which the task started, by the clock of its node.
    :ivar end: the Unix time at which the task ended, by the clock of its node; 0 while it runs.
    """

    node: str
    type: str
    id: str
    user: str
    start: int
    end: int

    @property
    def vmid(self) -> int | None:
        """The ID of the guest that the task is about, if it is about one."""
        return int(self.id) if self.id.isdecimal() else None

    @property
    def parsed_upid(self) -> Upid:
        return Upid.parse(self.upid)


class TaskList(tuple[ListedTask, ...]):
    """Tasks, in the order of the API unless they were sorted. Each filter returns a new list."""

    __slots__ = ()

    def of_type(self, *types: str) -> TaskList:
        return TaskList(task for task in self if task.type in types)

    def of_guest(self, vmid: int) -> TaskList:
        return TaskList(task for task in self if task.vmid == vmid)

    def on_node(self, *nodes: str) -> TaskList:
        return TaskList(task for task in self if task.node in nodes)

    def since(self, time: int) -> TaskList:
        """Return the tasks that have started in that second or later."""
        return TaskList(task for task in self if task.start >= time)

    def after(self, time: int) -> TaskList:
        """Return the tasks that have started later than in that second."""
        return self.since(time + 1)

    def running(self) -> TaskList:
        return TaskList(task for task in self if task.running)

    def succeeded(self) -> TaskList:
        """Return the tasks that have ended well, with or without warnings."""
        return TaskList(task for task in self if task.good)

    def not_failed(self) -> TaskList:
        """Return the tasks that have ended well, or are still running."""
        return TaskList(task for task in self if not task.bad)

    def newest_first(self) -> TaskList:
        """Return the tasks by their start. Those of the same second keep their order."""
        return TaskList(sorted(self, key=lambda task: -task.start))

    def first(self) -> ListedTask | None:
        """Return the first task, or None. A node lists running tasks first, and then the one that has ended last."""
        return self[0] if self else None

    def as_running_tasks(self) -> tuple[RunningTask, ...]:
        """Return the running tasks in the form that checks and snapshots use."""
        return tuple(
            RunningTask(task.upid, node=task.node, type=task.type, id=task.id, user=task.user, start=task.start)
            for task in self.running()
        )


def guest_history(session: Session, vmid: int, *nodes: str) -> TaskList:
    """Return all tasks of a guest that these nodes remember, node after node, with one request for each.

    A task stays in the list of the node on which it ran, also when the guest moves on.

    :raises ApiError: the list of a node cannot be read.
    """
    return TaskList(task for node in nodes for task in search_tasks(session.get, node, vmid=vmid))


def search_tasks(
    get: Get,
    node: str,
    *,
    vmid: int | None = None,
    task_type: str | None = None,
    since: int | None = None,
    only_failed: bool = False,
    only_ended: bool = False,
    limit: int = ALL,
) -> TaskList:
    """Return the tasks of a node that match: the running ones first, and then the newest.

    :param get: the function that sends the request.
    :param since: the earliest Unix time at which the tasks may have started.
    """
    wanted = {
        "source": "archive" if only_ended or only_failed else "all",
        "vmid": vmid,
        "typefilter": task_type,
        "since": since,
        "errors": only_failed or None,
        "limit": limit,
    }
    params = {name: value for name, value in wanted.items() if value is not None}
    return parse_tasks(get(f"/nodes/{node}/tasks", params))


def newest_tasks(session: Session, node: str) -> TaskList:
    """Return the running tasks of a node, and then the newest. Those that ask at the same time share the answer."""
    return parse_tasks(session.get(f"/nodes/{node}/tasks", {"source": "all", "limit": NEWEST}, fresh=_SHARED_S))


def cluster_tasks(get: Get) -> TaskList:
    """Return the running and the last few tasks of every node, also of one that is off.

    The tasks that were running when a node died stay in this list as running ones.

    :param get: the function that sends the request.
    """
    return parse_tasks(get("/cluster/tasks", {}))


def parse_tasks(rows: Iterable[Mapping[str, Any]] | None) -> TaskList:
    """Return the tasks in an answer of the API; none if there is no answer."""
    return TaskList(map(_parse_task, rows or ()))


def _parse_task(row: Mapping[str, Any]) -> ListedTask:
    running = row.get("endtime") is None
    return ListedTask(
        upid=str(row["upid"]),
        running=running,
        exitstatus=None if running else without_quoted_config(str(row.get("status"))),
        node=str(row.get("node") or ""),
        type=str(row.get("type") or ""),
        id=str(row.get("id") or ""),
        user=str(row.get("user") or ""),
        start=int(row.get("starttime") or 0),
        end=int(row.get("endtime") or 0),
    )
