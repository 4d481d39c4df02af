# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Holds the jobs of the guests that the recovery does not move itself, but HA or an operator."""

from __future__ import annotations

from collections.abc import Container, Sequence
from functools import partial

from ...api import read
from ...api.errors import ApiError, Lost
from ...api.task_list import MIGRATIONS, search_tasks
from ...common.grouped import group_by_key
from ...common.quantity import format_short_list
from ...model.cluster.resources import Guest
from ...model.verdicts.replica import judge_replica
from .context import Recovery
from .holds import Hold, hold_jobs, jobs_of


def hold_for_others(run: Recovery) -> list[str]:
    """Hold the jobs of the guests that may have been taken from the dead node. What it has of them is no replica.

    :return: a sentence for each node whose jobs cannot be read.
    """
    state = run.state
    vmids = {job.guest for job in state.replication_jobs if run.node in (job.source, job.target)}
    guests = filter(None, map(state.guest, sorted(vmids - run.unmoved.keys())))
    found: list[Hold] = []
    failures = []
    for node, there in group_by_key((guest.node, guest) for guest in guests if guest.node != run.node).items():
        try:
            found += _holds_on(run, node, there)
        except (ApiError, Lost) as error:
            labels = format_short_list([guest.label for guest in there])
            failures.append(
                f"Replication of {labels} may overwrite what {run.node} wrote last, so keep {run.node} off and run this"
                f" again: {error.message}"
            )
    hold_jobs(run, found)
    return failures


def hold_for_ha(run: Recovery, but: Container[int]) -> None:
    """Hold all jobs of HA's guests on the dead node. HA's choice of a replica decides which of them will lead there."""
    guests = [guest for guest in run.state.guests_on(run.node) if run.state.managed(guest) and guest.vmid not in but]
    if run.has_quorum:
        hold_jobs(run, [(job, run.node) for guest in guests for job in jobs_of(run, guest)])


def _holds_on(run: Recovery, node: str, guests: Sequence[Guest]) -> list[Hold]:
    """Return the jobs of these guests of one node that lead to the dead node, unless it provably has a replica."""
    managed = [guest for guest in guests if run.state.managed(guest)]
    # If the quorum went with the dead node, HA has recovered nothing.
    had_quorum = run.state.offline != {run.node} or run.state.voting.qdevice
    if not run.has_quorum and had_quorum and managed:
        raise Lost("Jobs can only be held with a quorum. First bring back the other nodes or the QDevice.")
    if not run.has_quorum or (run.check and run.state.quorate is False):
        return []
    if node in run.state.offline:
        # HA may have taken them there before that node failed too.
        return [(job, run.node) for guest in managed for job in jobs_of(run, guest) if job.target == run.node]
    reported = run.session.retry(partial(read.replication_on, run.session, node))
    if gone := {guest.vmid for guest in guests} - {job.guest for job in reported}:
        raise Lost(f"{node} does not list the jobs of {min(gone)}, which may have migrated just now.")
    # Only the full removal of a job deletes its copy.
    jobs = [job for job in reported if job.target == run.node and job.removing != "local"]
    left_at = _last_departures(run, node) if any(job.last_sync for job in jobs) else {}
    found = []
    for job in jobs:
        # A node keeps the state of a job whose guest has left, until its scheduler starts another round.
        is_outdated = left_at.get(job.guest, 0) >= job.last_sync
        if is_outdated or not judge_replica(run.state, job).presumed:
            found.append((job, run.node))
    return found


def _last_departures(run: Recovery, node: str) -> dict[int | None, int]:
    """Return by VMID when the last migration from a node has ended. Even one that fails may have moved its guest."""
    ends: dict[int | None, int] = {}
    for task_type in MIGRATIONS:
        for task in run.session.retry(partial(search_tasks, run.session.get, node, task_type=task_type)):
            ends[task.vmid] = max(task.end, ends.get(task.vmid, 0))
    return ends
