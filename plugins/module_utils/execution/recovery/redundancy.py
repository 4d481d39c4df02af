# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Replacing the replicas on a dead node by new ones on the remaining nodes."""

from __future__ import annotations

import itertools
from collections import defaultdict
from dataclasses import replace
from functools import cache, partial

from ...api import read
from ...model.quantity import few
from ...model.recovery import held_jobs, with_holder
from ...model.replication import ReplicationJob
from ...planning.recovery.datasets import Dataset, lacking_space, locked_roots
from . import holds
from .context import Recovery


def restore_redundancy(run: Recovery) -> list[ReplicationJob]:
    """Give each guest with a job to the node another one, and wait for its first copy.

    :return: the jobs to the node that are not needed any more: their replacement is complete, or there can be none.
    """
    state, chosen = run.state, run.chosen()
    online = [node for node in state.nodes if node.online and node.name != run.node]
    names = {node.name for node in online}
    waiting = holds.release(run, names)
    datasets = cache(partial(run.shell.datasets, state))
    # By this comment, the next run knows that the job exists.
    mark = f"replaces the copy on {run.node}"
    arriving: dict[str, list[Dataset]] = defaultdict(list)
    old_jobs, alone = [], []
    for guest in (guest for guest in state.guests if guest.node in names and guest.vmid in chosen):
        jobs = holds.jobs_of(run, guest)
        old = next((job for job in jobs if job.target == run.node), None)
        if old is None:
            continue
        old_jobs.append(old)
        if existing := [job for job in jobs if mark in (job.comment or "")]:
            waiting += existing
            continue
        disks = [disk for disk in datasets(guest.node).values() if disk.owner == guest.vmid and disk.snapshots]
        taken = {guest.node, *(job.target for job in run.state.jobs_of(guest.vmid))}
        free = [
            node.name
            for node in online
            if node.name not in taken and not node.cordon and node.name in (run.request.to or names)
            # A dataset of the same name is somebody's data, and would make the job fail.
            if all(disk.parent in datasets(node.name) and disk.name not in datasets(node.name) for disk in disks)
            if not locked_roots((disk.name for disk in disks), datasets(node.name))
            if not lacking_space([*arriving[node.name], *disks], datasets(node.name))
        ]
        if not free:
            alone += [guest.label] if len(jobs) == 1 else []
            continue
        target = min(free, key=lambda name: sum(job.target == name for job in run.state.replication_jobs))
        arriving[target] += disks
        numbers = {job.number for job in run.state.jobs_of(guest.vmid)}
        new = replace(
            old,
            id=f"{guest.vmid}-{next(number for number in itertools.count() if number not in numbers)}",
            target=target,
            disabled=old.disabled and old.id not in held_jobs(run.record),
            comment="; ".join(filter(None, (with_holder(old, "").comment, mark))),
        )
        if not run.check:
            # The node reverses the jobs of a guest that it has just got when it is asked about them.
            run.session.insist(partial(read.replication_jobs, run.session, guest))
        holds.change_job(run, None, new)
        waiting.append(new)
        run.result.notes.append(
            f"{'Would create' if run.check else 'Created'} job {new.id} to replicate {guest.label} to {target}."
        )
    if alone:
        run.result.warnings.append(f"No other node has the storage and the space for a replica of {few(alone)}.")
    failed = holds.await_copies(run, waiting)
    return [job for job in old_jobs if job.guest not in failed]
