# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which guests ran before their node went offline. A node that is shut down in order stops them all first."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

LISTED_TASKS = 25
"""How many tasks of each node the cluster's list of tasks holds. A list of this length may lack older ones."""
PAUSE_S = 600
"""The most seconds between two steps of one shutdown."""
_STOPS = ("qmshutdown", "qmstop", "vzshutdown", "vzstop")
_STARTS = ("qmstart", "vzstart")


@dataclass(frozen=True, slots=True)
class LastSeen:
    """What a node last reported about whether a guest was running.

    :ivar running: whether the guest ran in the node's last report; None if unknown.
    :ivar stopped_by: the Unix time by which the guest had stopped, if it ran before that.
    """

    running: bool | None
    stopped_by: int | None = None


@dataclass(frozen=True, slots=True)
class PastTask:
    """A task in a node's history.

    Times are Unix times.

    :ivar id: the subject of the task, mostly the VMID of a guest.
    :ivar end: the end of the task; None if it was still running.
    """

    type: str
    id: str
    start: int
    end: int | None = None


def ran_before(seen: Mapping[int, LastSeen], tasks: Sequence[PastTask], died_at: int | None) -> dict[int, bool | None]:
    """Return for each guest whether it ran until the node failed or began to shut down; None if unknown.

    :param tasks: the last tasks of the node. The other nodes forget these when they all restart.
    """
    ran = {vmid: last.running for vmid, last in seen.items()}
    stopped = {vmid: last.stopped_by for vmid, last in seen.items() if last.stopped_by is not None}
    last_tasks = {task.id: task for task in sorted(tasks, key=lambda task: task.start) if task.type in _STOPS + _STARTS}
    by_task = set()
    for vmid in seen:
        task = last_tasks.get(str(vmid))
        if task is not None and task.type in _STOPS and not ran[vmid]:
            stopped[vmid] = task.start
            by_task.add(vmid)
    if died_at is None:
        return ran
    began = _start_of_shutdown(tasks, died_at)
    with_node = [vmid for vmid, time in stopped.items() if began is not None and time >= began]
    if began is None and len(tasks) < LISTED_TASKS:
        # There was no shutdown of the node, so somebody wanted these to be off.
        stopped = {vmid: time for vmid, time in stopped.items() if vmid not in by_task}
    if not with_node and not any(ran.values()):
        # The shutdown is not listed, a script has stopped the guests before it, or the node was up again for a moment.
        with_node = _stopped_in_a_row(stopped, began or died_at)
    return ran | dict.fromkeys(with_node, True)


def _start_of_shutdown(tasks: Sequence[PastTask], died_at: int) -> int | None:
    """Return when the node began to stop all guests shortly before it went offline, or None.

    The web interface's bulk shutdown is the same task, so there may be two.
    """
    starts = [task.start for task in tasks if task.type == "stopall" and died_at - (task.end or died_at) <= PAUSE_S]
    return min(starts, default=None)


def _stopped_in_a_row(stopped: Mapping[int, int], until: int) -> list[int]:
    """Return the guests that were stopped one shortly after another, up to the time ``until``."""
    found = []
    for vmid in sorted(stopped, key=lambda vmid: -stopped[vmid]):
        if until - stopped[vmid] > PAUSE_S:
            break
        found.append(vmid)
        until = stopped[vmid]
    return found
