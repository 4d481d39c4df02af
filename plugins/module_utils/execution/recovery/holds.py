# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Holding replication back from data that exists nowhere else, and letting it go on once that data is kept."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from contextlib import suppress
from dataclasses import replace
from functools import cache, partial

from ...api import read
from ...api.errors import ApiError, Lost, TaskFailed
from ...model.cluster import Guest
from ...model.ha import MOVING
from ...model.quantity import count, few, gib
from ...model.record import RecordedGuest
from ...model.recovery import held_jobs, holder, unsaved_copies, with_holder
from ...model.replication import ReplicationJob
from ...planning.recovery.datasets import Dataset, NodeDatasets, lacking_space, set_aside
from ...planning.recovery.plan import Rescue
from ...planning.replication.replica_set import JobChange, effective
from ...work.engine import wait
from ..move import sync
from ..replication.log import cause
from ..replication.writes import write
from .context import Recovery

Hold = tuple[ReplicationJob, str]
"""A job, and the node on which it would overwrite data."""


def jobs_of(run: Recovery, guest: Guest) -> list[ReplicationJob]:
    """Return the jobs as the guest's node will run them."""
    jobs = effective(run.state.jobs_of(guest.vmid), guest.node)
    return [replace(job, source=guest.node) for job in jobs if job.removing is None]


def holds_for(run: Recovery, rescue: Rescue) -> list[Hold]:
    """The job to the node that gets the guest is reversed by the move, and then leads to the dead node."""
    jobs = jobs_of(run, rescue.guest)
    if rescue.state == "ha":
        # With several replicas, it is not known yet which job that will be.
        return [(job, run.node) for job in jobs if len(jobs) == 1]
    if rescue.state != "planned":
        return []
    newer = [(job, job.target) for job in jobs if job.target in rescue.newer_on]
    return newer + [(job, run.node) for job in jobs if job.target in (rescue.target, run.node)]


def holds_for_others(run: Recovery) -> list[Hold]:
    """Return the jobs of guests that HA or an operator has taken from the node: they have never run towards it."""
    state, found = run.state, []
    guests = (state.guest(job.guest) for job in state.replication_jobs if run.node in (job.source, job.target))
    for node in sorted({guest.node for guest in guests if guest} - state.offline - {run.node}) if state.quorate else ():
        with suppress(ApiError):
            jobs = run.session.insist(partial(read.replication_on, run.session, node))
            found += [(job, run.node) for job in jobs if job.target == run.node and not (job.last_sync or job.removing)]
    return found


def hold(run: Recovery, holds: Collection[Hold]) -> None:
    """Record the holds, and disable the jobs. One that the operator has disabled is never enabled by a recovery."""
    enabled = [job for job, _node in holds if not job.disabled]
    run.save(
        held=held_jobs(run.record) | {job.id for job in enabled},
        unsaved={*unsaved_copies(run.record), *(RecordedGuest(job.guest, node) for job, node in holds)},
    )
    for job, _node in holds:
        if not (job.disabled and holder(job)):
            change_job(run, job, replace(with_holder(job, run.node), disabled=True))


def change_job(run: Recovery, before: ReplicationJob | None, after: ReplicationJob | None) -> None:
    """Create, change or remove a job, also in ``run.state``. A removed job leaves its copy."""
    change = JobChange(before, after)
    if not run.check:
        run.own()
        write(run.session, change, "keep")
    others = (job for job in run.state.replication_jobs if job.id != change.job.id)
    run.state = replace(run.state, replication_jobs=(*others, *filter(None, [after])))
    run.result.changed = True


def release(run: Recovery, nodes: Collection[str]) -> list[ReplicationJob]:
    """Keep what only these nodes have, and enable the held jobs to them. Return those jobs."""
    datasets = cache(partial(run.shell.datasets, run.state))
    unsaved, discard, now = set(unsaved_copies(run.record)), run.discarded(), run.records.now()
    gone: set[tuple[str, str]] = set()
    for copy in unsaved_copies(run.record):
        guest = run.state.guest(copy.vmid)
        if copy.node not in nodes:
            continue
        if guest is not None and guest.node != copy.node:
            try:
                if guest.lock == "migrate" or guest.hastate in MOVING:
                    raise TaskFailed("It is migrating, perhaps onto these disks. Run this again afterwards.")
                old, live = datasets(copy.node), datasets(guest.node)
                gone |= _keep_old_disks(run, copy, old=old, live=live, discard=guest.vmid in discard, now=now)
            except (Lost, TaskFailed) as error:
                run.result.failures.append(f"Replication of {guest.label} to {copy.node} stays held. {error.message}")
                continue
        elif guest is not None:
            run.result.notes.append(
                f"{guest.label} is on {copy.node} already. If it ran elsewhere meanwhile, the move has overwritten its"
                " old disks."
            )
        unsaved.remove(copy)
    run.save(unsaved=unsaved)

    held, resumed = held_jobs(run.record) & {job.id for job in run.state.replication_jobs}, []
    arriving: dict[str, list[Dataset]] = {node: [] for node in nodes}
    jobs = (job for guest in run.state.guests for job in jobs_of(run, guest))
    for job in [job for job in jobs if job.id in held or holder(job) == run.node]:
        # The job of a guest that is still on the dead node will lead there once the guest is recovered.
        if job.target not in nodes or job.source not in nodes or RecordedGuest(job.guest, job.target) in unsaved:
            continue
        if job.id not in held:
            change_job(run, job, with_holder(job, ""))
            continue
        there = datasets(job.target)
        own = [disk for disk in datasets(job.source).values() if disk.owner == job.guest]
        full = [
            disk for disk in own if disk.parent in there and (disk.name not in there or (job.target, disk.name) in gone)
        ]
        if full and (lack := lacking_space([*arriving[job.target], *full], there)):
            run.result.failures.append(
                f"Replication job {job.id} stays held: {job.target} lacks {gib(lack)} for a new copy beside the kept"
                " data. Free that space, for example with zfs destroy -r on a kept dataset, and run this again."
            )
            continue
        arriving[job.target] += full
        if job.disabled or holder(job):
            change_job(run, job, replace(with_holder(job, ""), disabled=False))
        resumed.append(job)
    run.save(held=held - {job.id for job in resumed})
    if resumed:
        ids = few([job.id for job in resumed])
        run.result.notes.append(
            f"{'Would enable' if run.check else 'Enabled'} {count(len(resumed), 'replication job')} again: {ids}."
        )
    return resumed


def _keep_old_disks(
    run: Recovery, copy: RecordedGuest, *, old: NodeDatasets, live: NodeDatasets, discard: bool, now: int
) -> set[tuple[str, str]]:
    """Return the node and name of each dataset that is out of the way. :raises TaskFailed: one is not."""
    for disk in live.values():
        if disk.owner == copy.vmid and disk.parent not in old:
            # Its data would be overwritten as soon as the pool is imported.
            raise TaskFailed(f"{copy.node} does not have {disk.parent}: import or create it, and run this again.")
    pools, gone = {item.where for item in run.state.storages}, set()
    for dataset in (item for item in old.values() if item.owner == copy.vmid and item.parent in pools):
        plan = set_aside(dataset, live.get(dataset.name), discard=discard, now=now)
        if plan.command and not run.check:
            run.own()
            (output,) = run.shell.run(copy.node, plan.command)
            if output.rc:
                raise TaskFailed(f"{' '.join(plan.command)} failed there: {output.reason}.")
            run.result.changed = True
        if plan.command:
            gone.add((copy.node, dataset.name))
        if not dataset.name.endswith("-cloudinit"):
            run.result.add_disk(copy.vmid, copy.node, plan)
    return gone


def await_copies(run: Recovery, jobs: Iterable[ReplicationJob]) -> set[int]:
    """Run those of the jobs that have no good copy yet. Return the guests for which that failed."""
    session, failed, waiting = run.session, set[int](), {}
    for job in () if run.check else jobs:
        for seen in session.insist(partial(read.replication_on, session, job.source, job.guest)):
            if seen.id == job.id and not seen.disabled and (seen.fail_count or not seen.last_sync):
                session.insist(partial(sync.ask, session, seen))
                waiting[seen.id] = seen

    def give_up(job: ReplicationJob, why: str) -> None:
        failed.add(waiting.pop(job.id).guest)
        run.result.failures.append(f"Replication job {job.id} to {job.target} {why}. Run this again to resume.")

    def done() -> bool:
        run.show(())
        lost = {row["node"] for row in session.get("/nodes") if row.get("status") == "offline"}
        for source in sorted({job.source for job in waiting.values()}):
            states = {} if source in lost else {job.id: job for job in read.replication_on(session, source)}
            for job in [job for job in waiting.values() if job.source == source]:
                now = states.get(job.id)
                if now is None or now.disabled or job.target in lost:
                    give_up(job, "cannot finish, because a node went offline or the job was changed")
                elif not now.running and now.last_sync > job.last_sync:
                    del waiting[job.id]
                elif not now.running and now.fail_count > job.fail_count:
                    give_up(job, f"failed: {cause(session, now)}")
        return not waiting

    until = session.clock.monotonic() + run.request.timeout if run.request.timeout else None
    if waiting and not wait(done, session.clock, until, sync.POLL, lambda: f"replication ({few(sorted(waiting))})"):
        for job in list(waiting.values()):
            give_up(job, "has not finished in time, and goes on")
    return failed
