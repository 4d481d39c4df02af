# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads the old volumes on the nodes that are to copy a moved disk, and has their jobs delete them before the move."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace
from functools import partial

from ...api import read
from ...api.errors import ApiError, Blocked, PermissionDenied
from ...api.session import Session
from ...common.ignoring import ignoring
from ...common.quantity import join_with_and
from ...model.cluster.resources import Guest
from ...model.moves.disk_move import DiskMove, OldVolumes
from ...model.replication.jobs import ReplicationJob
from ...model.storage.disk import DiskKind
from ...model.storage.storage_types import ZFS
from ...model.verdicts.empty_jobs import has_no_volume_to_send
from ...work.steps import ClusterSteps, Steps
from ..loans.jobs import may_change_jobs
from ..replication.job_wait import JobWait
from ..replication.read import read_verdicts
from ..replication.runs import AwaitedRun, RunOutcome
from ..rights import recent_rights
from .replicas import jobs_behind_last_move

_SOON_S = 1800
"""The longest wait for a scheduled run that the user may not request."""


def with_old_volumes(
    session: Session, moves: Sequence[DiskMove], later_replicas: Collection[str] = (), fresh_s: float = 0.0
) -> list[DiskMove]:
    """Return the moves of one guest to one storage with what the nodes of its replicas have there besides its disks.

    :param later_replicas: the nodes that only get a job after the moves.
    :param fresh_s: how old a list of volumes may be.
    """
    move = moves[0]
    guest, target = move.guest, move.target
    jobs = {job.target: job for job in move.jobs if job.removing is None}
    nodes = sorted({*jobs, *later_replicas} - {guest.node})
    if not nodes or target.type != ZFS or target.shared or not any(map(_gets_a_number, moves)):
        return list(moves)
    config = move.state.config(guest.vmid)
    disks = config.all_disks if config is not None else ()
    in_use = {disk.volid for disk in disks if disk.storage == target.id}
    found = (_read_old_volumes(session, move, node, jobs.get(node), in_use, fresh_s) for node in nodes)
    old = tuple(filter(None, found))
    if not old:
        return list(moves)
    in_use.update(_list_disks(session, guest, guest.node, target.id, fresh_s) or ())
    facts = partial(replace, old_volumes=old, names_in_use=frozenset(in_use))
    return [facts(item) if _gets_a_number(item) else item for item in moves]


def _gets_a_number(move: DiskMove) -> bool:
    return not move.renamed and move.disk.kind is not DiskKind.CLOUDINIT


def _read_old_volumes(
    session: Session, move: DiskMove, node: str, job: ReplicationJob | None, in_use: Collection[str], fresh_s: float
) -> OldVolumes | None:
    """Return what a node has on the target storage, or may have, and the guest lacks; None if there is nothing."""
    guest, storage = move.guest, move.target.id
    listed = _list_disks(session, guest, node, storage, fresh_s)
    volids = tuple(volid for volid in listed or () if volid not in in_use)
    if job is None:
        return OldVolumes(node, volids) if volids else None
    if has_no_volume_to_send(move.state, guest.vmid):
        # Such a job never deletes its last replica, and its log no longer names that.
        is_there = bool(volids) or (listed is None and bool(job.last_sync))
        return OldVolumes(node, volids, job.id, are_listed=listed is not None, is_job_empty=True) if is_there else None
    if listed is None:
        volids = _sent_and_gone(session, job, storage)
    if not volids:
        return None
    goes = _is_about_to_run(session, guest, job)
    return OldVolumes(node, volids, job.id, are_listed=listed is not None, go_with_next_run=goes)


def _list_disks(session: Session, guest: Guest, node: str, storage: str, fresh_s: float = 0.0) -> list[str] | None:
    """Return the IDs of the guest's numbered volumes on a storage of a node; None if they cannot be listed."""
    with ignoring(ApiError):
        listed = read.volumes(session, node, storage, guest.vmid, fresh_s)
        if listed or recent_rights(session).sees_volumes(storage, guest.vmid):
            return sorted(volume.volid for volume in listed if "-disk-" in volume.volid)
    return None


def _sent_and_gone(session: Session, job: ReplicationJob, storage: str) -> tuple[str, ...]:
    """Return the volumes of a storage that the job's last run has sent, and that the guest no longer has."""
    with ignoring(ApiError):
        for replica in read_verdicts(session, [job.id]).values():
            return tuple(volid for volid in replica.logged_stale if volid.startswith(f"{storage}:"))
    return ()


def _is_about_to_run(session: Session, guest: Guest, job: ReplicationJob) -> bool:
    """Return whether a job works, has yet to run after the guest's last disk move, and can do so soon."""
    for now in jobs_behind_last_move(session, guest):
        if now.id == job.id and not now.fail_count:
            is_soon = now.running or now.next_sync <= (read.cluster_time(session, None) or 0) + _SOON_S
            return is_soon or may_change_jobs(session, guest)
    return False


def await_deletion(cluster: ClusterSteps, guest: Guest, old: OldVolumes) -> Steps:
    """Have a job run, and wait until it has deleted the old volumes. It does so before it sends anything.

    :raises Blocked: the run has left one.
    """
    session, storage = cluster.session, old.volids[0].partition(":")[0]
    run: AwaitedRun | None = None
    is_gone = False

    def is_over(job: ReplicationJob) -> bool:
        nonlocal run, is_gone
        run = run or AwaitedRun.next_of(job, new_snapshot=True)
        outcome = _advance(session, run, job)
        listed = _list_disks(session, guest, old.node, storage)
        is_gone = outcome is RunOutcome.SUCCEEDED if listed is None else set(listed).isdisjoint(old.volids)
        return is_gone or outcome is not RunOutcome.WAITING

    yield from JobWait(session, {old.job}, is_over).steps(cluster)
    if not is_gone:
        raise Blocked(
            f"Job {old.job} has not deleted {join_with_and(old.volids)} on {old.node}, whose name a moved disk of"
            f" {guest.label} would get. Run pve.mobility.audit, which says whether it can go."
        )


def _advance(session: Session, run: AwaitedRun, job: ReplicationJob) -> RunOutcome:
    with ignoring(PermissionDenied):
        return run.advance(session, job)
    run.ask = False
    return RunOutcome.WAITING
