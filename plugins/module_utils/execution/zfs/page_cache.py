# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads and drops what nodes cache of containers that have left: see :mod:`model.zfs.page_cache`."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from functools import partial

from ...api import read
from ...api.errors import ApiError, MobilityError
from ...api.session import Session
from ...api.task_list import ListedTask, guest_history, search_tasks
from ...api.tasks import TaskLog
from ...common.ignoring import ignoring
from ...model.zfs.page_cache import DROP_PAGES, PageCache
from ..locate import read_resources
from ..node.host import Host, usable_host
from .logins import insist

_OF_RUNNING_CONTAINER = ("vzstart", "vzshutdown", "vzstop")
_FEWEST_AFTER_ROTATION = 300
"""A node forgets tasks by files of 50 kB, and keeps a full one. A shorter list has lost nothing."""


def read_page_cache(session: Session) -> PageCache:
    """Return the functions that ask the nodes when a check needs them."""
    return PageCache(can_drop=partial(has_shell, session), has_run=partial(has_run_since_boot, session))


def has_shell(session: Session, node: str, via: Host | None = None) -> bool:
    """:param via: the host of the task. If it is a node, it can log in to the others."""
    return insist(session, node, lambda host: host) is not None or usable_host(via, session) is not None


def drop_pages(session: Session, node: str, via: Host | None = None) -> bool:
    """Have a node drop its page cache. Return whether it has."""
    output = insist(session, node, lambda host: host.run(DROP_PAGES)[0])
    if output is None and (other := usable_host(via, session)):
        with ignoring(MobilityError):
            output = other.run_on(session, node, DROP_PAGES)[0]
    return output is not None and not output.rc


def drop_on_replicas(session: Session, containers: Mapping[int, str], via: Host | None = None) -> None:
    """Have each node drop its pages on which HA could start one of these containers from a replica.

    :param containers: the node of each container, by VMID.
    """
    for node in online_among(session, replica_nodes(session, containers)):
        drop_pages(session, node, via)


def online_among(session: Session, nodes: Collection[str]) -> list[str]:
    if not nodes:
        return []
    return [node.name for node in read_resources(session).nodes if node.online and node.name in nodes]


def replica_nodes(session: Session, containers: Mapping[int, str]) -> dict[str, list[int]]:
    """Return by node the containers of which it has a replica.

    :param containers: the node of each container, by VMID. After a failover, a job's target is still that node.
    """
    if not containers:
        return {}
    found: dict[str, list[int]] = {}
    for job in read.replication_jobs(session):
        if job.guest in containers:
            node = job.source if job.target == containers[job.guest] else job.target
            found.setdefault(node, []).append(job.guest)
    return found


def has_run_since_boot(session: Session, vmid: int, node: str) -> bool:
    """Return whether a node has run a container since its boot. If its tasks do not tell, it may have."""
    if (vmid, node) not in session.stale_pages:
        session.stale_pages[vmid, node] = True
        with ignoring(ApiError):
            session.stale_pages[vmid, node] = _tasks_show_running(session, vmid, node)
    return session.stale_pages[vmid, node]


def _tasks_show_running(session: Session, vmid: int, node: str) -> bool:
    uptime = int(session.get(f"/nodes/{node}/status", fresh=5.0)["uptime"])
    booted_at = (read.cluster_time(session, node) or 0) - uptime
    if any(_shows_running(session, task) for task in guest_history(session, vmid, node).since(booted_at)):
        return True
    return not _remembers_tasks_since(session, node, booted_at)


def _remembers_tasks_since(session: Session, node: str, time: int) -> bool:
    """Return whether the task list of a node reaches back to that Unix time."""
    ended = search_tasks(partial(session.get, fresh=60.0), node, only_ended=True)
    return len(ended) < _FEWEST_AFTER_ROTATION or any(task.end <= time for task in ended)


def _shows_running(session: Session, task: ListedTask) -> bool:
    if task.type != "vzmigrate":
        return task.type in _OF_RUNNING_CONTAINER
    # A restart migration shuts its container down without a task for that.
    return any("shutdown CT" in line for line in TaskLog(task.parsed_upid).read_on(session))
