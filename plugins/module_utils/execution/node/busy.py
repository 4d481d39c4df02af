# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds the running tasks that the reboot of a node would damage.

It takes 2 requests. While another node has a task, it takes 2 more, and 1 for the log of each migration or upload.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Mapping
from typing import Any

from ...api import read
from ...api.errors import ApiError
from ...api.progress import Progress
from ...api.session import Session
from ...api.task_list import BACKUP, ListedTask, TaskList, cluster_tasks
from ...api.tasks import TaskLog
from ...common.ignoring import ignoring
from ...common.quantity import format_short_clauses
from ...model.cluster.task_types import Reach, label_of, reach_of
from ...model.network.interfaces import parse_interfaces
from ...model.verdicts.storage_servers import is_served_by

_TARGET_OF_UPLOAD = re.compile(r"^target node: (\S+)$", re.M)


def tasks_needing(session: Session, nodes: Collection[str] | None) -> TaskList:
    """Return the tasks that run on these nodes or send data to them; with None, those of any node.

    :raises ApiError: the tasks cannot be read.
    """
    rows = session.get("/cluster/status") or ()
    online = {str(row["name"]): row for row in rows if row.get("type") == "node" and row.get("online")}
    # The tasks of a node that has died stay in the list.
    running = cluster_tasks(session.get).running().on_node(*online)
    fragile = TaskList(task for task in running if reach_of(task.type, task.id) is not Reach.NONE)
    if nodes is None or all(task.node in nodes for task in fragile):
        return fragile
    if any(_serves_storage(session, online[name]) for name in nodes if name in online):
        # Few tasks say which storage they write to.
        return fragile
    return TaskList(task for task in fragile if task.node in nodes or _reaches(session, task, nodes))


def check_of(task: ListedTask) -> str:
    """Return the name of the check by which the user accepts the damage to a task."""
    return "backups" if task.type == BACKUP else "tasks"


def describe_tasks(tasks: Iterable[ListedTask]) -> str:
    """Return clauses such as ``a disk move of 101 is running on pve1 (anna@pve)``."""
    clauses = []
    for task in tasks:
        subject = f" of {task.id}" if task.vmid else ""
        clauses.append(f"{label_of(task.type)}{subject} is running on {task.node} ({task.user})")
    return format_short_clauses(clauses)


def _serves_storage(session: Session, node: Mapping[str, Any]) -> bool:
    storages = [storage for storage in read.storages(session) if storage.server]
    names = [str(node["name"]), str(node.get("ip") or "")]
    if storages:
        interfaces = parse_interfaces(read.get_or_none(session, f"/nodes/{node['name']}/network", fresh=60.0) or ())
        names += [address for interface in interfaces for address in interface.addresses]
    return any(is_served_by(storage, names) for storage in storages)


def _reaches(session: Session, task: ListedTask, nodes: Collection[str]) -> bool:
    """Return whether a task of another node may send data to these nodes."""
    reach = reach_of(task.type, task.id)
    if reach is Reach.TARGET:
        target = _read_target(session, task)
        return target is None or target in nodes
    return reach is Reach.ALL


def _read_target(session: Session, task: ListedTask) -> str | None:
    """Return the node to which a migration or an upload sends; None if its log does not say that yet."""
    lines: list[str] = []
    with ignoring(ApiError):
        lines = TaskLog(task.parsed_upid).read_on(session)
    if upload := _TARGET_OF_UPLOAD.search("\n".join(lines)):
        return upload[1]
    progress = Progress()
    progress.feed(lines, 0.0)
    return progress.target or None
