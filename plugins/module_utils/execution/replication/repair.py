# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Get the volumes out of the way that make a replication job fail. Its next run then sends them again."""

from __future__ import annotations

import shlex
from collections.abc import Collection, Sequence

from ...api import read
from ...api.errors import Blocked, Conflict, MobilityError, NotFound, TaskFailed
from ...api.read import cluster_time
from ...api.session import Session
from ...model.records.left_behind import MOST_REMINDERS, kept_datasets, recorded_leftovers
from ...model.records.notes import NoteKind
from ...model.records.record import REMINDER
from ...model.replication.jobs import ReplicationJob
from ...model.state import ClusterState
from ...model.verdicts.replica import judge_replica
from ...model.zfs.streams import receiver_advice
from ...model.zfs.zfs_facts import pool_errors
from ...planning.replication.repair import HARMLESS_LOCKS, NodeProof, OldVolume, RepairPlanner, ReplicaRepair
from ...work.record import Records
from ...work.report import SILENT, Report
from ..locate import read_resources
from ..node.host import Host
from ..node.processes import LIST_GUESTS, running_guests
from ..snapshot.collect import SnapshotParts, collect_snapshot
from ..snapshot.replicas import with_replica_evidence
from ..time_limit import TimeLimit
from ..volume_gate import require_replica_unused
from ..zfs import output as zfs_output
from .job_wait import JobWait
from .read import PARTS

FAILING_RUN_S = 60.0
"""How long a run of a failing job is waited for. It ends within seconds unless it sends data."""
_PROOF_COMMANDS = (
    ("zpool", "list", "-H", "-p", "-o", ",".join(zfs_output.POOL_COLUMNS)),
    ("zpool", "status"),
    ("zfs", "list", "-H", "-o", "name,mountpoint"),
    LIST_GUESTS,
)
_READABLE_POOLS = ("ONLINE", "DEGRADED")


def plan_repairs(
    session: Session, jobs: Sequence[ReplicationJob], discard: Collection[int] = (), *, just_failed: bool = False
) -> list[ReplicaRepair]:
    """Read the guests and both nodes of these jobs again, and return the repair of each. A job need not exist yet.

    :param discard: guests whose old volumes are deleted instead of set aside.
    :param just_failed: whether the jobs have run a moment ago, so that their errors are current.
    """
    if not jobs:
        return []
    state = _read_when_quiet(session, jobs)
    known = {job.id: job for job in state.replication_jobs}
    current = [known.get(job.id, job) for job in jobs]
    state = with_replica_evidence(session, state, current)
    replicas = [judge_replica(state, job) for job in current]
    blocked = {node for replica in replicas if replica.old_volumes for node in (replica.job.source, replica.node)}
    proofs = {node: _read_proof(session, node) for node in sorted(blocked & state.replica_evidence.datasets.keys())}
    planner = RepairPlanner(
        state, proofs, discard=discard, now=cluster_time(session, None) or 0, just_failed=just_failed
    )
    repairs = []
    for planned, replica in zip(jobs, replicas, strict=True):
        guest = state.guest(planned.guest)
        if guest is None or (guest.node, replica.node) != (planned.source, planned.target):
            raise Conflict(f"Guest {planned.guest} was migrated or deleted before its repair. Run this again.")
        repairs.append(planner.plan(guest, replica))
    return repairs


def repair_refusal_error(repair: ReplicaRepair) -> Blocked:
    """Return the error for a repair that cannot be done."""
    return Blocked(
        f"The replica of {repair.guest.label} on {repair.replica.node} cannot be repaired: {repair.refusal}.",
        guest=repair.guest.vmid,
        node=repair.replica.node,
        job=repair.replica.job.id,
    )


def clear_old_volumes(
    session: Session, repairs: Sequence[ReplicaRepair], report: Report, *, check: bool = False
) -> None:
    """Print repairs that were planned a moment ago, and set aside or delete their old volumes.

    :raises TaskFailed: a command failed. The volumes that were handled before stay set aside or deleted.
    """
    verb = "would repair" if check else "repair"
    for repair in repairs:
        report.say(f"  {repair.guest.label}  {verb}: {repair.describe()}")
    if check:
        return
    _note_kept_datasets(session, repairs, report)
    for repair in repairs:
        if repair.old:
            require_as_planned(session, repair)
        for old in repair.old:
            _clear_old_volume(session, repair, old)


def require_as_planned(session: Session, repair: ReplicaRepair) -> None:
    """Look again just before old volumes go: the guest may have moved onto them, or another one may use them.

    :raises Conflict: the guest has left its node, or is locked.
    :raises Blocked: something on the target uses a volume of the guest.
    """
    guest = repair.guest
    require_replica_unused(session, guest.vmid, repair.replica.node)
    try:
        lock = read.config(session, guest).lock
    except NotFound:
        raise Conflict(f"{guest.label} has left {guest.node} before its repair. Run this again.") from None
    if lock not in HARMLESS_LOCKS:
        raise Conflict(f"{guest.label} was locked ({lock}) before its repair. Run this again afterwards.")


def _read_when_quiet(session: Session, jobs: Sequence[ReplicationJob]) -> ClusterState:
    """Wait for runs of failing jobs to end, then read their guests and those on their targets.

    While a job runs, a volume without snapshots may be its new copy.
    """
    resources = read_resources(session)
    vmids = frozenset(job.guest for job in jobs)
    failing = JobWait(session, {job.id for job in jobs if job.seen}, lambda job: not (job.running and job.fail_count))
    failing.finish(TimeLimit(FAILING_RUN_S), SILENT)
    nodes = frozenset(node for job in jobs for node in (job.source, job.target))
    targets = {job.target for job in jobs}
    configs = vmids | {guest.vmid for guest in resources.guests if guest.node in targets}
    return collect_snapshot(session, SnapshotParts(PARTS | {"replication"}, nodes=nodes, configs=configs))


def _node_shell(session: Session, node: str) -> Host:
    if session.host_of is None:
        raise MobilityError(f"The inventory has no host for {node}.")
    host: Host = session.host_of(session, node)
    return host


def _read_proof(session: Session, node: str) -> NodeProof:
    """Read a node's damaged pools, running guests and mount points through its shell.

    :raises MobilityError: the node does not answer, or a command fails.
    """
    listing, status, mounts, processes = _node_shell(session, node).run(*_PROOF_COMMANDS)
    for output in (listing, status, mounts):
        if output.rc:
            raise MobilityError(f"ZFS cannot be read on {node}, so nothing is repaired: {output.reason}.")
    pools = zfs_output.parse_pools(listing.text, status.text)
    damaged = {pool: f"has {errors}" for pool, errors in pool_errors({"pools": pools}).items() if "permanent" in errors}
    damaged |= {row["name"]: f"is {row['health']}" for row in pools if row["health"] not in _READABLE_POOLS}
    rows = zfs_output.parse_rows(mounts.text, ("name", "mountpoint"))
    return NodeProof(
        damaged_pools=damaged,
        running=running_guests(node, processes),
        mountpoints={row["name"]: row["mountpoint"] for row in rows if row["mountpoint"]},
    )


def _clear_old_volume(session: Session, repair: ReplicaRepair, old: OldVolume) -> None:
    """Run the commands that set aside or delete one old volume on the target."""
    target = repair.replica.node
    for command in old.commands:
        session.written.made = True
        (output,) = _node_shell(session, target).run(command)
        if output.rc:
            busy = "dataset is busy" in output.text
            advice = receiver_advice(old.dataset.name.rpartition("/")[2], target) if busy else ""
            raise TaskFailed(
                f"The repair of the replica of {repair.guest.label} stopped, because {shlex.join(command)} failed on"
                f" {target}: {output.reason}. Fix the cause and run this again.{advice}",
                guest=repair.guest.vmid,
                node=target,
            )


def _note_kept_datasets(session: Session, repairs: Sequence[ReplicaRepair], report: Report) -> None:
    """Record the datasets that will be kept, so that ``status`` names them without a shell."""
    kept = [
        item
        for repair in repairs
        for item in kept_datasets(repair.replica.node, (old.kept_as for old in repair.old if old.kept_as))
    ]
    if not kept:
        return
    try:
        with Records(session).acquire(REMINDER, NoteKind.LEFT_BEHIND.subject()) as lease:
            known = recorded_leftovers([lease.record])
            flags = tuple(item.flag for item in sorted({*known, *kept}, reverse=True)[:MOST_REMINDERS])
            lease.save(step="waiting for the administrator", flags=flags)
    except Conflict as error:
        report.say(f"  pve.mobility.status needs SSH to list the kept volumes: {error.message}", "yellow")
