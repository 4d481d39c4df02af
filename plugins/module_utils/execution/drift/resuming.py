# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Steps that settle what an earlier run owes: see :mod:`debts`."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import replace
from functools import partial

from ...api import read
from ...api.errors import Blocked
from ...common.grouped import group_by_key
from ...common.quantity import join_with_and
from ...model.cluster.resources import Guest
from ...model.records.record import HELD, RecordFlag
from ...planning.drift.found import REPLICAS, STORAGES
from ...planning.loans.loan import loans_of_kind
from ..power.recorded import start_stopped
from ..replication.read import guest_of
from .debts import apply_record_of, paused_jobs
from .ha_placement import enabling_steps
from .loans import lender_of, settle
from .run import ApplyRun, ApplyStep


def record_steps(run: ApplyRun) -> Iterator[ApplyStep]:
    """Yield the steps that finish what an interrupted run has left. They need no ``allow``."""
    found = run.seen.found
    record = apply_record_of(found)
    if record.problem:
        yield ApplyStep(
            STORAGES,
            "Discard the record of an earlier apply, which cannot be read",
            run.require_lease,
            facts=("discard record",),
        )
    if record.stopped:
        guests = [found.state.guest(item.vmid) or Guest(item.vmid, "", item.node) for item in record.stopped]
        labels = [guest.label for guest in guests]
        what = f"Start again: {join_with_and(labels)}"
        yield ApplyStep(STORAGES, what, partial(_start_stopped_guests, run), facts=("start", labels))
    yield from enabling_steps(run)


def _start_stopped_guests(run: ApplyRun) -> None:
    start_stopped(run.session, run.require_lease(), proofs=run.proofs)


def resume_steps(
    run: ApplyRun, planned: Iterable[RecordFlag], removals: Mapping[str, ApplyStep]
) -> dict[ApplyStep, list[str]]:
    """Return the steps that enable jobs again, each with its jobs.

    :param planned: the record's flags for the jobs that this run will disable.
    :param removals: the step that removes each storage ID.
    """
    found = run.seen.found
    record = apply_record_of(found)
    paused = paused_jobs(replace(record, flags=(*record.flags, *planned)))
    steps = {}
    by_storage = group_by_key((storage, flag) for flag, (_job, storage) in paused.items())
    for storage, flags in sorted(by_storage.items()):
        jobs = sorted(paused[flag][0] for flag in flags)
        step = ApplyStep(
            REPLICAS,
            f"Enable replication again: {join_with_and(jobs)}",
            partial(resume_jobs, run, flags),
            facts=("enable jobs", jobs),
        )
        dataset = found.zfs.get(storage, {}).get("pool")
        # With an older file, it is the new ID that goes.
        step.depend_on(removal for name, removal in removals.items() if found.zfs[name].get("pool") == dataset)
        if dataset is not None and not step.after:
            run.rehearse(step, partial(_require_one_id, run, storage, jobs))
        steps[step] = jobs
    return steps


def _require_one_id(run: ApplyRun, storage: str, jobs: Iterable[str]) -> None:
    """Refuse to enable jobs whose guest uses another ID of the dataset while the old ID exists.

    :raises Blocked: the file keeps the old ID, and a guest has the new one.
    """
    found = run.seen.found
    dataset = found.zfs[storage].get("pool")
    others = {name for name, row in found.zfs.items() if row.get("pool") == dataset and name != storage}
    for job in jobs:
        guest = found.state.guest(guest_of(job))
        if guest is not None and others & read.config(run.session, guest).storages:
            raise Blocked(
                f"{guest.label} has a new ID of {dataset}, and {job} would delete its replica while {storage} exists."
                " Keep only one ID of that dataset in the file."
            )


def resume_jobs(run: ApplyRun, flags: Collection[RecordFlag]) -> None:
    """Enable the jobs, unless they also wait for another storage ID to go, and take them out of the record."""
    loans = loans_of_kind(run.require_lease().record, HELD)
    own = [loan for loan in loans if loan.flag in flags]
    waiting = {loan.subject for loan in loans if loan.flag not in flags}
    settle(run, [loan for loan in own if loan.subject not in waiting])
    lender_of(run).forget(own)
