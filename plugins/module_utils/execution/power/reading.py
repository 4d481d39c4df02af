# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads whether a guest is on, off or going down, and what the tasks of its node say about that."""

from __future__ import annotations

from dataclasses import dataclass, replace

from ...api import tasks
from ...api.errors import ApiError
from ...api.read import cluster_time
from ...api.session import Session
from ...api.task_list import STARTS, STOPS, TaskList, guest_history
from ...common.ignoring import ignoring
from ...model.cluster.condition import guest_status
from ...model.cluster.resources import Guest
from ...model.ha.manager import MAY_START
from ...model.ha.timing import HA_ACTS_S
from ..guest.find import locate_with_status

POLL = 3.0
HA_STOP = "hastop"
"""The type of the task that asks HA for a shutdown. It ends as soon as the request is queued."""


@dataclass(frozen=True, slots=True)
class Power:
    """A guest as its node reports it.

    :ivar guest: the guest with its present node, status, lock and HA state.
    :ivar history: its tasks on that node.
    :ivar has_agent: whether the guest agent is enabled.
    :ivar is_stop_queued: whether HA has yet to read a request to shut it down.
    :ivar uptime: the seconds since it was started, or has arrived on its node.
    """

    guest: Guest
    history: TaskList
    has_agent: bool = False
    is_stop_queued: bool = False
    uptime: int = 0

    @property
    def is_going_down(self) -> bool:
        """Whether a task shuts the guest down, or is about to. It holds a lock for a moment after the guest is off."""
        ha_will_stop = self.guest.running and (self.is_stop_queued or self.guest.hastate == "request_stop")
        return ha_will_stop or bool(self.history.of_type(*STOPS, HA_STOP).running())

    @property
    def is_off(self) -> bool:
        """Whether the guest is off, and stays so."""
        return self.guest.status == "stopped" and not self.is_going_down and self.guest.hastate not in MAY_START

    @property
    def unfinished_shutdown_at(self) -> int:
        """The Unix time of a failed shutdown that the guest may still finish; 0 if there is none.

        A shutdown that times out only stops waiting (docs/proxmox-ve.md §7.6).
        """
        last = self.history.of_type(*STOPS, "vzmigrate").newest_first().first()
        if last is None or not last.bad or self.history.of_type(*STARTS).since(last.start).succeeded():
            return 0
        return last.start if last.type in STOPS or is_stuck_container(last.exitstatus or "") else 0


def is_stuck_container(line: str) -> bool:
    """Whether a line of a migration's log says that its container has not shut down in time."""
    return "container did not stop" in line


def read_power(session: Session, guest: Guest) -> Power:
    """Read a guest, wherever it is now. Two requests."""
    path, current = locate_with_status(session, guest.path)
    ha = current.get("ha") or {}
    unmanaged = "ignored" if guest.hastate else None
    guest = replace(
        guest,
        node=path.split("/")[2],
        status=guest_status(current),
        lock=current.get("lock") or None,
        hastate=ha.get("state", guest.hastate) if ha.get("managed") else unmanaged,
    )
    history = guest_history(session, guest.vmid, guest.node)
    is_queued = guest.managed and guest.running and _is_stop_queued(session, history)
    has_agent, uptime = bool(int(current.get("agent") or 0)), int(current.get("uptime") or 0)
    return Power(guest, history, has_agent=has_agent, is_stop_queued=is_queued, uptime=uptime)


def _is_stop_queued(session: Session, history: TaskList) -> bool:
    request = history.of_type(HA_STOP).not_failed().newest_first().first()
    if request is None or history.of_type(*STOPS, *STARTS).since(request.start):
        return False
    return (cluster_time(session, None) or 0) - request.start < HA_ACTS_S


def failure_of_task(session: Session, history: TaskList) -> str:
    """Return why the newest failed one of these tasks has failed; empty if none has."""
    for task in history.newest_first():
        if task.bad:
            lines: list[str] = []
            with ignoring(ApiError):
                lines = tasks.TaskLog(task.parsed_upid).read_on(session)
            return tasks.failure_cause(lines, task.exitstatus).rstrip(".")
    return ""
