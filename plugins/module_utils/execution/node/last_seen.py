# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What is known of a node after its death, from the statistics that every node keeps of all the others."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import partial
from typing import Any

from ...api.errors import ApiError
from ...api.session import Session
from ...api.task_list import (
    cluster_tasks,
)
from ...common.ignoring import ignoring, log_ignored
from ...model.cluster.resources import Guest
from ...model.ha.timing import HA_ROUND_S
from ...model.state import ClusterState
from ...planning.recovery.shutdown import LastSeen, PastTask, ran_before


def died_at(session: Session, state: ClusterState, node: str) -> int | None:
    """Return the Unix time until which an offline node has worked; None if that is unknown.

    Its statistics miss a node that has come back briefly. Its tasks, and the copies that it has received, do not.
    """
    missed = first_missed_report(session, state, node)
    if missed is None:
        return None
    signs = [job.last_sync for job in state.replication_jobs if job.target == node]
    with ignoring(ApiError):
        signs += [task.end or task.start for task in cluster_tasks(session.get).on_node(node)]
    return max([missed, *signs])


def first_missed_report(session: Session, state: ClusterState, node: str) -> int | None:
    """Return the Unix time of the first report that an offline node has missed; None if that is unknown."""
    rows, step = _read_rrd_rows(session, f"/nodes/{node}", "memtotal")
    # Its HA agent is more exact, unless that had stopped before.
    written = state.ha.written.get(node, 0) if state.ha is not None else 0
    if rows and written < int(rows[-1]["time"]) - step:
        return int(rows[-1]["time"]) + step
    return written + HA_ROUND_S if written else None


def were_running(session: Session, guests: Sequence[Guest], died: int | None) -> dict[int, bool | None]:
    """Return for guests of one dead node whether they ran until it failed or was shut down; None if unknown."""
    seen = {guest.vmid: _last_seen(session, guest) for guest in guests}
    tasks = []
    if not all(last.running for last in seen.values()):
        for task in session.retry(partial(cluster_tasks, session.get)).on_node(guests[0].node):
            tasks.append(PastTask(task.type, task.id, task.start, end=task.end or None))
    # It may have stopped because it has moved to another cluster.
    locked = {guest.vmid: seen[guest.vmid].running for guest in guests if guest.lock == "migrate"}
    return ran_before(seen, tasks, died) | locked


def was_member(session: Session, node: str) -> bool:
    """Return whether the cluster has statistics of a node, so that it is or was a member.

    The statistics of a node outlast ``pvecm delnode``.
    """
    return bool(_read_rrd_rows(session, f"/nodes/{node}", "memtotal")[0])


def _last_seen(session: Session, guest: Guest) -> LastSeen:
    """Return whether a guest of a dead node was running at its last report, or else when it last ran.

    The list of guests forgets their state after five minutes. Only a running guest reports its memory.
    """
    if guest.running:
        return LastSeen(True)
    rows, step = _read_rrd_rows(session, guest.path, "maxmem")
    if guest.status == "unknown" and (not rows or "mem" in rows[-1]):
        return LastSeen(True if rows else None)
    return LastSeen(False, max((int(row["time"]) + step for row in rows if "mem" in row), default=None))


def _read_rrd_rows(session: Session, path: str, key: str) -> tuple[list[Mapping[str, Any]], int]:
    """Return the finest rows of the statistics that have the key, and the seconds between two rows."""
    for timeframe in ("hour", "day", "week", "month", "year"):
        try:
            rows = session.retry(partial(session.get, f"{path}/rrddata", {"timeframe": timeframe})) or []
        except ApiError as error:
            log_ignored(error)
            break
        if len(rows) > 1 and (filled := [row for row in rows if key in row]):
            return filled, int(rows[-1]["time"]) - int(rows[-2]["time"])
    return [], 0
