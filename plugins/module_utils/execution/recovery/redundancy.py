# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Replacing the replicas on a dead node by new ones on the remaining nodes."""

from __future__ import annotations

import itertools
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import replace
from functools import partial

from ...api import read
from ...common.quantity import format_short_list
from ...model.records.recovery import with_holder
from ...model.replication.jobs import ReplicationJob
from ...model.state import ClusterState
from ...model.verdicts.replica import dataset_of, judge_replica, replicated_disks, volumes_on_target
from ...model.zfs.datasets import Dataset, lacking_space
from ...planning.loans.loan import held_jobs
from . import holds
from .context import Recovery
from .replicas import await_copies, with_evidence


def restore_redundancy(run: Recovery) -> list[ReplicationJob]:
    """Give each guest that replicates to the dead node a job to another node, and wait for its copy.

    :return: the jobs to the node that are not needed any more: their replacement is complete, or there can be none.
    """
    state, chosen = run.state, run.selected_vmids()
    online = [node for node in state.nodes if node.online and node.name != run.node]
    names = {node.name for node in online}
    waiting = holds.release(run, names)
    guests = [guest for guest in state.guests if guest.node in names and guest.vmid in chosen]
    guests = [guest for guest in guests if any(job.target == run.node for job in holds.jobs_of(run, guest))]
    their_jobs = [job for guest in guests for job in holds.jobs_of(run, guest)]
    judged = with_evidence(run, their_jobs, names if guests else ())
    datasets = judged.replica_evidence.datasets
    # By this comment, the next run knows that the job exists.
    mark = f"replaces the copy on {run.node}"
    arriving: dict[str, list[Dataset]] = defaultdict(list)
    old_jobs, without_replica = [], []
    for guest in guests:
        jobs = holds.jobs_of(run, guest)
        old = next(job for job in jobs if job.target == run.node)
        if guest.node not in datasets or judged.config(guest.vmid) is None:
            run.result.failures.append(f"The disks of {guest.label} on {guest.node} cannot be read. Run this again.")
            continue
        old_jobs.append(old)
        if existing := [job for job in jobs if mark in (job.comment or "")]:
            waiting += existing
            continue
        originals = (dataset_of(judged, disk.volid) for disk in replicated_disks(judged, guest.vmid))
        disks = [datasets[guest.node][name] for name in originals if name in datasets[guest.node]]
        taken = {guest.node, *(job.target for job in run.state.jobs_of(guest.vmid))}
        allowed = run.request.to or names
        candidates = [node.name for node in online if node.name not in taken and not node.cordon]
        numbers = {job.number for job in run.state.jobs_of(guest.vmid)}
        new_id = f"{guest.vmid}-{next(number for number in itertools.count() if number not in numbers)}"
        free = [
            name
            for name in candidates
            if name in allowed and _can_take(judged, replace(old, id=new_id, target=name), disks, arriving[name])
        ]
        if not free:
            others = (judge_replica(judged, job) for job in jobs if job is not old)
            if not any(replica.can_start_guest for replica in others):
                without_replica.append(guest.label)
            continue
        target = min(free, key=lambda name: sum(job.target == name for job in run.state.replication_jobs))
        arriving[target] += disks
        new = replace(
            old,
            id=new_id,
            target=target,
            disabled=old.disabled and old.id not in held_jobs(run.record),
            comment="; ".join(filter(None, (with_holder(old, "").comment, mark))),
        )
        if not run.check:
            # The node reverses the jobs of a guest that it has just got when it is asked about them.
            run.session.retry(partial(read.replication_jobs, run.session, guest))
        holds.change_job(run, None, new)
        waiting.append(new)
        verb = "Would create" if run.check else "Created"
        run.result.notes.append(f"{verb} job {new.id} to replicate {guest.label} to {target}.")
    if without_replica:
        run.result.warnings.append(
            f"No other node has the storage and the space for a replica of {format_short_list(without_replica)}."
        )
    failed = await_copies(run, waiting)
    return [job for job in old_jobs if job.guest not in failed]


def _can_take(state: ClusterState, job: ReplicationJob, disks: Sequence[Dataset], arriving: Sequence[Dataset]) -> bool:
    """Return whether the target of a new job has the pools, the keys and the space, beside other new replicas."""
    there = state.replica_evidence.datasets.get(job.target)
    if there is None or any(disk.parent not in there for disk in disks):
        return False
    # A dataset of the same name is somebody's data, and would make the job fail. The job would delete a stale one.
    replica = judge_replica(state, job)
    if volumes_on_target(state, job) or replica.stale or replica.locked_by:
        return False
    return not lacking_space([*arriving, *disks], there)
