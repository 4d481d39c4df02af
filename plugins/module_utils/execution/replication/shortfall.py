# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Where replication falls short of what a task has asked for. The task makes its changes, and then fails with that."""

from __future__ import annotations

from collections.abc import Collection, Iterable

from ...api.read import cluster_time
from ...api.session import Session
from ...common.failures import SAME_FAILURES
from ...model.cluster.resources import Guest
from ...model.replication.jobs import ReplicationJob
from ...model.state import ClusterState
from ...model.verdicts.replica import Replica
from ...planning.replication.replica_set import GuestPlan

_RETRIES_S = 1800
"""The time in which Proxmox VE would have tried a failed job again twice, if its target were online."""


def keeps_failing(session: Session, plan: GuestPlan, job: ReplicationJob) -> bool:
    """Return whether a job that is wanted and enabled has failed too often. One that was disabled gets a new chance."""
    before, after = plan.before.get(job.id), plan.after.get(job.id)
    if before is None or after is None or before.disabled or after.disabled:
        return False
    if job.target not in plan.targets:
        return False
    if job.waits_for_target and (cluster_time(session, None) or 0) - job.last_try > _RETRIES_S:
        return True
    return job.fail_count >= SAME_FAILURES


def describe_failing_job(guest: Guest, replica: Replica) -> str:
    """Return the sentence about a job that keeps failing, with its cause and fix."""
    job = replica.job
    why = replica.failure.with_cure if replica.failure is not None else "its log could not be read."
    how = f"has failed {job.fail_count} times in a row" if job.fail_count else "cannot run"
    if job.waits_for_target:
        how = f"waits for {job.target}"
    return f"Replication job {job.id} of {guest.label} to {job.target} {how}: {why}"


def is_on_shared_storage(state: ClusterState, guest: Guest) -> bool:
    """Return whether a guest is known to have no local disk."""
    config = state.config(guest.vmid)
    if config is None:
        return False
    storages = (state.storage(disk.storage) for disk in config.disks if disk.attached and disk.storage)
    return all(storage is not None and storage.shared for storage in storages)


def describe_missing(named: Iterable[tuple[str, str]], guests: Collection[Guest]) -> list[str]:
    """Return a sentence for each ID or name that no guest has.

    :param named: the IDs and names, each with the name of its rule.
    """
    known = {word for guest in guests for word in (str(guest.vmid), guest.name.lower())}
    # A guest has no name while its node is off.
    may_be_any_name = "" in known
    return [
        f"{rule} of the policy names {word}, but there is no such guest."
        for word, rule in named
        if word.lower() not in known and (word.isdecimal() or not may_be_any_name)
    ]
