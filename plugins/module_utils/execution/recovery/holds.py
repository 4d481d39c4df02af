# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Holding replication back from data that exists nowhere else, and letting it go on once that data is kept."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace
from functools import cache

from ...api.errors import Lost, TaskFailed
from ...common.quantity import format_count, format_short_list
from ...model.cluster.resources import Guest
from ...model.records.record import HELD, RecordedGuest
from ...model.records.recovery import awaited_jobs, holding_recovery_node, unsaved_copies, with_holder
from ...model.replication.jobs import ReplicationJob
from ...planning.loans.jobs import pauses_in
from ...planning.loans.loan import held_jobs, loans_of_kind
from ...planning.recovery.plan import Rescue
from ...planning.replication.replica_set import JobChange, effective_jobs
from ..loans.give_back import give_back
from ..replication.writes import write_job_change
from .context import Recovery
from .finder import DiskFinder
from .old_disks import NodeDisks, require_current_disks, set_old_disks_aside

Hold = tuple[ReplicationJob, str]
"""A replication job, and the node on which it would overwrite data."""


def jobs_of(run: Recovery, guest: Guest) -> list[ReplicationJob]:
    """Return the jobs as the guest's node will run them."""
    jobs = effective_jobs(run.state.jobs_of(guest.vmid), guest.node)
    return [replace(job, source=guest.node) for job in jobs if job.removing is None]


def holds_for(run: Recovery, rescue: Rescue) -> list[Hold]:
    """Return the jobs to disable for a rescued guest, each with the node whose data it would overwrite.

    The job to the node that gets the guest is reversed by the move, and then leads to the dead node.
    """
    jobs = jobs_of(run, rescue.guest)
    if rescue.state == "planned":
        # Reversed, a job that is marked for removal would delete the old disks, even if it is disabled.
        all_jobs = effective_jobs(run.state.jobs_of(rescue.guest.vmid), rescue.guest.node)
        needed = (rescue.target, *rescue.newer_on)
        jobs += [replace(job, source=rescue.guest.node) for job in all_jobs if job.removing and job.target in needed]
    if rescue.state != "planned":
        return []
    newer = [(job, job.target) for job in jobs if job.target in rescue.newer_on]
    # If HA has taken the guest to another replica first, that job is reversed already.
    configured = run.state.jobs_of(rescue.guest.vmid)
    reversed_ids = {job.id for job in configured if job.target == run.node}
    if reversed_ids and all(job.source != run.node for job in configured) and not rescue.newer_on:
        return [(job, run.node) for job in jobs if job.id in reversed_ids]
    return newer + [
        (job, run.node) for job in jobs if job.target in (rescue.target, run.node) or job.id in reversed_ids
    ]


def hold_jobs(run: Recovery, holds: Collection[Hold]) -> None:
    """Record the holds, and disable the jobs. A job that the operator has disabled is never enabled by a recovery."""
    paused = pauses_in(run.other_records()) if any(job.disabled for job, _node in holds) else {}
    enabled = [job for job, _node in holds if not job.disabled or job.id in paused]
    run.save(
        held=held_jobs(run.record) | {job.id for job in enabled},
        unsaved={*unsaved_copies(run.record), *(RecordedGuest(job.guest, node) for job, node in holds)},
    )
    for job, _node in holds:
        if job.removing or not (job.disabled and holding_recovery_node(job)):
            change_job(run, job, replace(with_holder(job, run.node), disabled=True, removing=None))


def change_job(run: Recovery, before: ReplicationJob | None, after: ReplicationJob | None) -> None:
    """Create, change or remove a job, also in ``run.state``. A removed job leaves its copy."""
    change = JobChange(before, after)
    if not run.check:
        run.require_lease()
        write_job_change(run.session, change, "keep")
    _note_job(run, change.job.id, after)


def _note_job(run: Recovery, job_id: str, after: ReplicationJob | None) -> None:
    others = (job for job in run.state.replication_jobs if job.id != job_id)
    run.state = replace(run.state, replication_jobs=(*others, *filter(None, [after])))
    run.result.changed = True


def release_harmless(run: Recovery) -> None:
    """Enable the held jobs to other replicas again, once it is known which job of a guest leads to the dead node."""
    held, unsaved = held_jobs(run.record), set(unsaved_copies(run.record))
    harmless = {}
    for guest in filter(None, map(run.state.guest, {copy.vmid for copy in unsaved})):
        jobs = jobs_of(run, guest)
        if guest.node in run.state.offline or all(job.target != run.node for job in jobs):
            continue
        for job in jobs:
            if job.id in held and job.target != run.node and RecordedGuest(job.guest, job.target) not in unsaved:
                harmless[job.id] = job
    if harmless and run.has_quorum and not run.check:
        returns = run.give_back(loan for loan in loans_of_kind(run.record, HELD) if loan.subject in harmless)
        for loan in returns.given:
            _note_job(run, loan.subject, replace(with_holder(harmless[loan.subject], ""), disabled=False))


def release(run: Recovery, nodes: Collection[str]) -> list[ReplicationJob]:
    """Keep what only these nodes have, and enable the held jobs to them. Return those jobs."""
    held = held_jobs(run.record) & {job.id for job in run.state.replication_jobs}
    jobs = _jobs_between(run, nodes)

    blocked = _prepare_for_replication(run, nodes, jobs)
    run.save(unsaved=[copy for copy in unsaved_copies(run.record) if copy.node not in nodes or copy in blocked])

    safe = [job for job in jobs if RecordedGuest(job.guest, job.target) not in blocked]
    resumed = _enable_held_jobs(run, safe, held)

    ids = {job.id for job in resumed}
    awaited = None
    if run.request.state == "returned":
        awaited = awaited_jobs(run.record) | ids
    run.save(held=held - ids, awaited=awaited)

    if resumed:
        listed = format_short_list([job.id for job in resumed])
        verb = "Would enable" if run.check else "Enabled"
        run.result.notes.append(f"{verb} {format_count(len(resumed), 'replication job')} again: {listed}.")
    return resumed


def _jobs_between(run: Recovery, nodes: Collection[str]) -> list[ReplicationJob]:
    """Return the jobs that lead from one of the nodes to another."""
    all_jobs = (job for guest in run.state.guests for job in jobs_of(run, guest))
    # The job of a guest that is still on the dead node will lead there once the guest is recovered.
    return [job for job in all_jobs if job.target in nodes and job.source in nodes]


def _enable_held_jobs(run: Recovery, jobs: Sequence[ReplicationJob], held: Collection[str]) -> list[ReplicationJob]:
    """Enable those of the jobs that are held, and return them. The others only lose the comment of this recovery."""
    due = {job.id for job in jobs if job.id in held}
    kept = _give_back_holds(run, due)

    resumed = []
    for job in jobs:
        if job.id in due - kept:
            if job.disabled or holding_recovery_node(job):
                _note_job(run, job.id, replace(with_holder(job, ""), disabled=False))
            resumed.append(job)
        elif job.id not in due and holding_recovery_node(job) == run.node:
            change_job(run, job, with_holder(job, ""))
    return resumed


def _give_back_holds(run: Recovery, job_ids: Collection[str]) -> set[str]:
    """End the holds of these jobs in the cluster, unless in check mode. Return the jobs that stay held."""
    if run.check:
        return set()
    returns = give_back(run.lender, (loan for loan in loans_of_kind(run.record, HELD) if loan.subject in job_ids))
    run.result.failures += returns.sentences(with_commands=False)
    return {loan.subject for loan in returns.kept}


def _prepare_for_replication(
    run: Recovery, nodes: Collection[str], jobs: Collection[ReplicationJob]
) -> set[RecordedGuest]:
    """Prepare the nodes for the guests that have old disks there, or a held job to them. Return where that failed."""
    unsaved = {copy for copy in unsaved_copies(run.record) if copy.node in nodes}
    held = held_jobs(run.record)
    discard = run.vmids_to_discard()
    replicated = {RecordedGuest(job.guest, job.target) for job in jobs}
    waiting = {RecordedGuest(job.guest, job.target) for job in jobs if job.id in held}

    @cache
    def disks_on(node: str) -> NodeDisks:
        """Return the datasets of a node, read only once."""
        return NodeDisks(run, node, {copy.vmid for copy in unsaved if copy.node == node})

    blocked = set()
    finder = DiskFinder(run)
    for copy in sorted(unsaved | waiting, key=lambda item: (item.vmid, item.node)):
        guest = run.state.guest(copy.vmid)
        if guest is None:
            continue
        if guest.node == copy.node:
            run.result.notes.append(
                f"{guest.label} is on {copy.node} already. If it ran elsewhere meanwhile, the migration has overwritten"
                " its old disks."
            )
            continue
        try:
            if copy in unsaved:
                require_current_disks(run, finder, guest, copy.node)
            old, live = disks_on(copy.node), disks_on(guest.node)
            set_old_disks_aside(
                run, guest, old=old, live=live, discard=guest.vmid in discard, replicated=copy in replicated
            )
        except (Lost, TaskFailed) as error:
            run.result.failures.append(f"Replication of {guest.label} to {copy.node} stays held. {error.message}")
            blocked.add(copy)
    return blocked
