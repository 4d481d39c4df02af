# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds the replicas that are the disks which a VM had until a live move took it away."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from functools import partial

from ...api import read
from ...api.errors import ApiError
from ...api.task_list import (
    guest_history,
)
from ...model.guests.guest_config import GuestConfig
from ...model.verdicts.replica import dataset_of
from ...model.zfs.datasets import Dataset, NodeDatasets
from ...planning.loans.loan import held_jobs
from ...planning.recovery.live_move import are_of_one_time, end_of_move
from ...planning.recovery.shutdown import PastTask
from .context import Recovery


def with_live_moves(
    run: Recovery, node: str, datasets: NodeDatasets, configs: Iterable[GuestConfig]
) -> dict[str, Dataset]:
    """Return the datasets of a node, with ``left_at`` on those that a live move has left complete."""
    found = dict(datasets)
    for config in configs:
        names = ((disk, dataset_of(run.state, disk.volid)) for disk in config.disks if disk.replicable)
        pairs = [(disk, datasets[name]) for disk, name in names if name in datasets]
        disks = [dataset for _disk, dataset in pairs]
        if config.type != "qemu" or not any(disk.replicated_at and disk.ahead for disk in disks):
            continue
        try:
            end = end_of_move(disks, finished_tasks(run, node, config.vmid))
            if not end:
                continue
            first_run = _first_run(run, node, config.vmid, after=disks[0].replicated_at)
        except ApiError as error:
            run.result.warnings.append(f"It is unknown whether {config.vmid} has left {node} live: {error.message}")
            continue
        if are_of_one_time(pairs, first_run=first_run, died_at=run.result.died_at or run.records.now()):
            found |= {disk.name: replace(disk, left_at=end) for disk in disks}
    return found


def finished_tasks(run: Recovery, node: str, vmid: int) -> list[PastTask]:
    """Return the tasks of a guest on a node that have succeeded."""
    history = run.session.retry(partial(guest_history, run.session, vmid, node))
    return [PastTask(task.type, str(vmid), task.start, end=task.end) for task in history.succeeded()]


def _first_run(run: Recovery, node: str, vmid: int, *, after: int) -> int | None:
    """Return when the job to a node was due first. The cluster is asked, because schedules are in its time zone."""
    held, times = held_jobs(run.record), []
    for job in run.state.jobs_of(vmid):
        if node in (job.source, job.target) and (not job.disabled or job.id in held):
            question = {"schedule": job.schedule, "starttime": after, "iterations": 1}
            rows = run.session.retry(partial(run.session.get, read.ANALYZE, question))
            times += [int(row["timestamp"]) for row in rows or ()]
    return min(times, default=None)
