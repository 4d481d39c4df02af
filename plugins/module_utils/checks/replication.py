# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Replicas: does the target have one, and how current is it? (docs/proxmox-ve.md §1.2, §6.5)"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Any

from ..common.propstring import natural_sort_key
from ..common.quantity import join_with_and
from ..model.cluster.resources import Guest
from ..model.cluster.thresholds import Thresholds
from ..model.guests.guest_config import GuestConfig
from ..model.moves.move import MoveFacts
from ..model.records.recovery import holding_recovery_node, recover_node_command
from ..model.replication.jobs import ReplicationJob
from ..model.replication.replica_failure import repair_command
from ..model.replication.schedule import longest_gap
from ..model.state import ClusterState
from ..model.storage.disk import Disk, DiskKind
from ..model.storage.storage_types import ZFS
from ..model.verdicts.empty_jobs import has_no_volume_to_send
from ..model.verdicts.replica import Evidence, Replica, has_failed_over, judge_replica
from .finding import Finding, Kind, Severity
from .replica_loss import check_failed_over, check_replica_overwritten

MISSING = Kind("replica-missing", Severity.BLOCK)
FULL_COPY = Kind("replica-full-copy", Severity.WARN, "migrate it to a replica")
REMOVAL = Kind("replica-removal", Severity.BLOCK, "wait until the job has been removed")
CANNOT = Kind("replica-impossible", Severity.BLOCK)
FAILING = Kind("replica-failing", Severity.WARN)
INCOMPLETE = Kind("replica-incomplete", Severity.WARN)
NEVER = Kind("replica-never", Severity.WARN)
STALE = Kind("replica-stale", Severity.WARN, "check the log of the job, and the other replication jobs of the node")
DISABLED = Kind("replica-disabled", Severity.WARN, "enable the job, or remove it")
HELD = Kind("replica-held", Severity.BLOCK)
STALE_VOLUME = Kind("replica-stale-volume", Severity.BLOCK)
EMPTY = Kind("replica-empty", Severity.WARN, "remove the job (replication_job with state: absent)")
DRILL = Kind("replica-drill", Severity.WARN, "if no drill is running, run failover_drill again, which removes it")

_FORCED = ", and the HA manager would migrate it anyway and break its jobs"
"""Proxmox VE also refuses such a migration for HA guests, but the HA manager forces those that it starts itself."""


def check_target_replica(move: MoveFacts) -> Iterator[Finding]:
    """Report that the target lacks a replica of a replicated guest, or that its replica has problems.

    Proxmox VE refuses a live move to a node without one; the HA manager forces it, which breaks the jobs.
    """
    if (found := paused_jobs_finding(move.state, move.guest, Severity.BLOCK)) is not None:
        yield found
        return
    offline = move.state.offline
    for found in check_failed_over(move.guest, move.replication, offline):
        # A migration to the dead node is refused anyway, and that refusal must not only advise to wait for it.
        yield replace(found, severity=Severity.BLOCK) if found.node == move.target.name else found
    to_target = [job for job in move.replication if job.target == move.target.name]
    for job in (job for job in to_target if not has_failed_over(job, offline)):
        if job.removing is not None:
            yield REMOVAL.found(
                f"replication job {job.id} to {move.target.name} is marked for removal",
                severity=Severity.BLOCK if move.guest.type == "qemu" else Severity.WARN,
                node=move.target.name,
                job=job.id,
            )
        elif job.disabled and holding_recovery_node(job):
            yield _held_job_finding(move.guest, job, Severity.BLOCK)
        else:
            yield from _check_unreplicable_disks(move, job)
            replica = judge_replica(move.state, job)
            yield from check_job_health(move.guest, replica, move.state.collected_at or 0, move.thresholds)
            yield from check_drill_guests(move.guest, job, move.state.guests_on(job.target))
            if job.disabled:
                yield from _check_disabled_job(move, replica)
    if not move.replication or to_target:
        return
    jobs = [job for job in move.replication if job.removing is None]
    if not jobs or not has_no_volume_to_send(move.state, move.guest.vmid):
        yield _no_replica_finding(move)
    elif move.live:
        message = _empty_jobs_finding(move.guest, jobs).message + (_FORCED if move.as_partner else "")
        yield MISSING.found(message, EMPTY.remedy, guest=move.guest.vmid, node=move.target.name, replicas=[])


def _check_disabled_job(move: MoveFacts, replica: Replica) -> Iterator[Finding]:
    """A migration runs the job although it is disabled. A disk that was only removed is no reason to stay."""
    holders = sorted({move.guest.node, *(job.target for job in move.replication if job.removing is None)})
    for found in check_stale_volumes(move.guest, replica, holders):
        yield found if replica.missing else replace(found, severity=Severity.WARN)
    yield from check_replica_overwritten(move.guest, replica, move.state.offline, holders)


def check_empty_jobs(state: ClusterState, guest: Guest) -> list[Finding]:
    """Report jobs that have outlived the guest's last disk on ZFS. One that a recovery holds protects old data."""
    jobs = [job for job in state.jobs_of(guest.vmid) if job.removing is None]
    if not jobs or any(map(holding_recovery_node, jobs)) or not has_no_volume_to_send(state, guest.vmid):
        return []
    return [_empty_jobs_finding(guest, jobs)]


def _empty_jobs_finding(guest: Guest, jobs: Sequence[ReplicationJob]) -> Finding:
    ids = [job.id for job in jobs]
    message = f"{guest.label} has no disk to replicate, so each run of job {join_with_and(ids)} fails"
    if guest.type == "qemu":
        message += ", and Proxmox VE lets it migrate live to no node"
    return EMPTY.found(message, guest=guest.vmid, jobs=ids)


def _check_unreplicable_disks(move: MoveFacts, job: ReplicationJob) -> Iterator[Finding]:
    """Report disks that make the job to the target fail, and with it the move."""
    # The shutdown of a VM applies its pending changes before the job runs.
    config = move.config if move.restarts_vm else move.state.config(move.guest.vmid)
    for disk, where in unreplicable_disks(move.state, config):
        yield CANNOT.found(
            f"{disk.key} of {move.guest.label} is on {where} and cannot be replicated, so job {job.id} fails, and with"
            f" it the migration to {move.target.name}",
            f"{unreplicable_disk_remedy(move.state, move.guest.vmid, disk)}, or remove the job",
            node=move.target.name,
            storage=disk.storage,
            job=job.id,
            key=disk.key,
            where=where,
        )


def unreplicable_disks(state: ClusterState, config: GuestConfig | None) -> Iterator[tuple[Disk, str]]:
    """Return disks that make replication fail, each with its storage or path (docs/proxmox-ve.md §6.1, §6.4)."""
    if config is None:
        return
    for disk in config.all_disks:
        storage = state.storage(disk.storage or "")
        if not config.replicates(disk):
            continue
        if disk.kind in (DiskKind.DEVICE, DiskKind.BIND):
            yield disk, disk.volid
        elif storage is not None and not storage.shared and storage.type != ZFS:
            yield disk, f"{storage.id} ({storage.type})"


def unreplicable_disk_remedy(state: ClusterState, vmid: int, disk: Disk) -> str:
    """Return how to keep a disk from making replication fail."""
    config = state.config(vmid)
    snapshots = ", ".join(config.snapshots_of(disk)) if config is not None else ""
    if snapshots and (not disk.replicate or (config is not None and disk not in config.disks)):
        return f"delete snapshot {snapshots}, in which it is still to be replicated"
    if disk.kind is DiskKind.UNUSED and config is not None and disk.key in config.pending_keys:
        fix = f"revert the pending change of {disk.key}, which makes it an unused disk"
    elif disk.kind is DiskKind.UNUSED:
        fix = f"remove {disk.key} if it is no longer needed"
    else:
        alternative = "move it to ZFS or shared storage, or " if disk.storage else ""
        fix = f"{alternative}set replicate=0 for {disk.key}"
    return f"delete snapshot {snapshots}, then {fix}" if snapshots else fix


def paused_jobs_finding(state: ClusterState, guest: Guest, severity: Severity) -> Finding | None:
    """Return a finding if the guest's jobs are disabled while its storage ID changes; else None."""
    if all(guest.vmid not in work.paused for work in state.work):
        return None
    return HELD.found(
        f"the storage ID of {guest.label} is being changed, and a migration would delete its replica",
        "finish that with the playbook apply, as pve.mobility.status shows; do not enable its jobs yourself",
        severity=severity,
        guest=guest.vmid,
    )


def _held_job_finding(guest: Guest, job: ReplicationJob, severity: Severity) -> Finding:
    """Return the finding for a job that a recovery has disabled to protect data on its target.

    A migration runs the job to its target, disabled or not.
    """
    return HELD.found(
        f"the recovery of {holding_recovery_node(job)} holds replication of {guest.label}, which would overwrite data"
        f" on {job.target}",
        f"end the recovery: {recover_node_command(holding_recovery_node(job), 'returned')}",
        severity=severity,
        guest=guest.vmid,
        node=job.target,
        job=job.id,
    )


def _no_replica_finding(move: MoveFacts) -> Finding:
    """Return the finding for a replicated guest that moves to a node without a replica."""
    known = sorted({job.target for job in move.replication if job.removing is None}, key=natural_sort_key)
    replicas = ", ".join(known)
    facts: dict[str, Any] = {"guest": move.guest.vmid, "node": move.target.name}
    if not move.live:
        return FULL_COPY.found(
            f"{move.target.name} has no replica of {move.guest.label}, so all of its disks are copied",
            f"migrate it to {replicas}, which only transfers the changes" if known else None,
            **facts,
            replicas=known,
        )
    to = f"to {replicas}" if known else "by a job that is being removed"
    forced = _FORCED if move.as_partner else ""
    ways = [f"migrate it to {replicas}"] if known else []
    ways.append(f"add a replication job to {move.target.name} first")
    if not move.managed:
        ways.append("migrate it offline")
    *others, last = ways
    remedy = f"{', '.join(others)}, or {last}" if others else last
    return MISSING.found(
        f"{move.guest.label} is replicated {to}, but {move.target.name} has no replica{forced}",
        remedy,
        **facts,
        replicas=known,
    )


def check_job_health(guest: Guest, replica: Replica, now: int, thresholds: Thresholds) -> Iterator[Finding]:
    """Report a replication job that is held, disabled or failing, has never run, or is overdue.

    :param now: Unix time by the cluster's clock, 0 if it is unknown.
    """
    job = replica.job
    facts: dict[str, Any] = {"guest": guest.vmid, "node": job.target, "job": job.id}
    what = f"replication job {job.id} to {job.target}"
    if job.disabled and holding_recovery_node(job):
        yield _held_job_finding(guest, job, Severity.WARN)
        return
    if job.disabled:
        yield DISABLED.found(f"{what} of {guest.label} is disabled", **facts)
    if not job.seen:
        return
    if replica.failure is not None:
        times = "once" if job.fail_count == 1 else f"{job.fail_count} times in a row"
        happened = f"has failed {times}" if job.fail_count else "will fail"
        yield FAILING.found(
            f"{what} {happened}: {replica.failure.cause}",
            replica.failure.cure,
            **facts,
            error=job.error,
            fail_count=job.fail_count,
        )
    if not job.last_sync:
        # Another node accepts the command, and does nothing.
        remedy = f"wait for the first run, or start it on {guest.node}: pvesr schedule-now {job.id}"
        yield NEVER.found(f"{what} of {guest.label} has never completed a run", remedy, **facts)
    if not job.last_sync or not replica.synced_at:
        return
    gap = longest_interval(job, now)
    age = now - replica.synced_at
    if now and gap and not job.disabled and age > thresholds.replica_gaps * gap + job.duration:
        yield STALE.found(
            f"the replica of {guest.label} on {job.target} is {format_rounded_duration(age)} old, but schedule"
            f" {job.schedule} requires a run at least every {format_rounded_duration(gap)}",
            **facts,
            age=age,
            interval=gap,
        )


def check_replica_complete(guest: Guest, replica: Replica) -> Iterator[Finding]:
    """Report a copy that lacks a disk although its job has run. A move does not mind: it runs the job first."""
    if replica.missing and replica.job.last_sync:
        keys = [disk.key for disk in replica.missing]
        yield INCOMPLETE.found(
            f"the replica of {guest.label} on {replica.node} lacks {', '.join(keys)}, so the guest cannot start there",
            replica.failure.cure if replica.failure else f"run the job now: {repair_command(guest.vmid)}",
            guest=guest.vmid,
            node=replica.node,
            job=replica.job.id,
            keys=keys,
            judged_by=replica.evidence.value,
        )


def check_stale_volumes(guest: Guest, replica: Replica, replicas: Sequence[str]) -> Iterator[Finding]:
    """Report volumes of an earlier guest or disk that the next run of a job would delete on its target.

    :param replicas: all nodes that are to have the data of the guest.
    """
    if replica.stale:
        yield STALE_VOLUME.found(
            f"{describe_stale_volumes(guest, replica)}, and which may be all that is left of a disk",
            f"set such volumes aside with repair: true (`{repair_command(guest.vmid, replicas)}`)",
            guest=guest.vmid,
            node=replica.node,
            volids=list(replica.stale),
        )


def describe_stale_volumes(guest: Guest, replica: Replica) -> str:
    """Return which volumes the next run of a job deletes on its target, as a part of a sentence."""
    verb = "would" if replica.evidence is Evidence.DATASETS else "may"
    return (
        f"the next run of {replica.job.id} {verb} delete {join_with_and(replica.stale or replica.logged_stale)} on"
        f" {replica.node}, which {guest.label} does not have"
    )


def check_drill_guests(guest: Guest, job: ReplicationJob, on_target: Iterable[Guest]) -> Iterator[Finding]:
    """Report temporary guests of a failover drill, whose clones make a job fail (docs/proxmox-ve.md §6.9)."""
    name = f"drill-{guest.vmid}"
    for other in on_target:
        if other.name == name and other.vmid > guest.vmid:
            stops = "stops" if job.fail_count else "will stop"
            yield DRILL.found(
                f"{other.label} on {job.target}, a temporary guest of a failover drill, {stops}"
                f" replication job {job.id} of {guest.label}",
                guest=guest.vmid,
                node=job.target,
                job=job.id,
                temporary=other.vmid,
            )


def longest_interval(job: ReplicationJob, now: int) -> int:
    """Return the longest interval of a job's schedule in seconds; 0 if it is unknown."""
    found = longest_gap(job.schedule, now)
    return found[1] if found is not None else 0


def format_rounded_duration(seconds: float) -> str:
    """Return a rounded duration: ``90 s``, ``15 min``, ``9 h``, ``3 days``."""
    for size, unit in ((86400, "days"), (3600, "h"), (60, "min")):
        if seconds >= 2 * size or seconds == size:
            number = f"{seconds / size:.1f}".removesuffix(".0")
            return f"{number} day" if seconds == 86400 else f"{number} {unit}"
    return f"{seconds:.0f} s"
