# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What ``apply`` owes while it changes a storage ID: guests to start again, and replication jobs to enable again.

A node deletes each replica whose volume ID the guest no longer has, on the storages that the job has used before. With
two IDs for one dataset, that is the guest's only replica. So its jobs stay disabled until the old ID is gone.
"""

from __future__ import annotations

from collections.abc import Iterator

from ...common.quantity import format_short_list
from ...model.records.record import HELD, RecordFlag, WorkRecord
from ...model.replication.jobs import ReplicationJob
from ...planning.drift.found import FoundCluster
from ...planning.loans.loan import Loan, loans_of_kind

KIND = "apply"


def apply_record_of(found: FoundCluster) -> WorkRecord:
    """Return the cluster's record of ``apply``, or an empty one."""
    return next((record for record in found.records if record.kind == KIND), WorkRecord(KIND))


def pause_flag(job: ReplicationJob, storage: str) -> RecordFlag:
    """Return the record's flag for a job that is disabled until this storage ID is gone."""
    return Loan(HELD, job.id, storage).flag


def paused_jobs(record: WorkRecord) -> dict[RecordFlag, tuple[str, str]]:
    """Return the ID of each job that was disabled, and the storage ID that has to go first."""
    return {loan.flag: (loan.subject, loan.detail) for loan in loans_of_kind(record, HELD)}


def describe_unfinished(found: FoundCluster) -> Iterator[str]:
    """Yield a phrase for each thing that an earlier ``apply`` has left to undo."""
    record = apply_record_of(found)
    if record.problem:
        yield f"its record cannot be read: {record.problem}"
    if record.stopped:
        vmids = [str(guest.vmid) for guest in record.stopped]
        yield f"it has shut down {format_short_list(vmids)}"
    if record.disabled_rules:
        yield f"it has disabled the HA rules {format_short_list(record.disabled_rules)}"
    if paused := paused_jobs(record):
        jobs = [job for job, _storage in paused.values()]
        yield f"it has disabled the replication jobs {format_short_list(jobs)}"
