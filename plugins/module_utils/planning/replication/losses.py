# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a guest loses with a replica: a node on which HA can start it, and the settings of the job."""

from __future__ import annotations

from collections.abc import Collection

from ...checks.ha_recovery import LOCAL_DISK, NO_REPLICA, check_ha_recovery
from ...checks.replication import longest_interval
from ...checks.scope import Scope
from ...common.quantity import join_with_and
from ...model.cluster.resources import Guest
from ...model.moves.state_after import state_of_guest
from ...model.replication.jobs import ReplicationJob
from ...model.state import ClusterState
from .replica_set import GuestPlan, Settings


def ha_loss_warnings(
    state: ClusterState, guest: Guest, lost: Collection[str], jobs_after: Collection[ReplicationJob]
) -> list[str]:
    """Return what the audit will report about HA because the guest loses its replicas on these nodes."""
    if not lost or not guest.managed:
        return []
    without = f"Without the replica on {join_with_and(sorted(lost))}"
    config = state.config(guest.vmid)
    if config is None or not state.knows("ha") or not state.knows("storages"):
        return [f"{without}, HA may not be able to recover {guest.label}: its disks or HA rules could not be read."]
    warnings = []
    for found in check_ha_recovery(Scope(state_of_guest(state, guest, config, tuple(jobs_after)))):
        is_about_lost = found.id == NO_REPLICA.id and not set(lost).isdisjoint(found.evidence["without"])
        if is_about_lost or found.id == LOCAL_DISK.id:
            warnings.append(f"{without}, {found.message} ({found.id}); {found.remedy}.")
    return warnings


def lost_settings_warnings(plan: GuestPlan, given: Settings) -> list[str]:
    """Return a warning for each removed job whose schedule or rate limit no new job gets, unless others were given."""
    if not plan.created:
        return []
    warnings = []
    # Schedules that were spread differ by some minutes.
    intervals = {longest_interval(job, 0) for job in plan.created}
    for old in plan.removed:
        options = []
        if given.schedule is None and longest_interval(old, 0) not in intervals:
            options.append(f"schedule='{old.schedule}'")
        if given.rate is None and old.rate and not any(job.rate for job in plan.created):
            options.append(f"rate={old.rate:g}")
        if options:
            targets = join_with_and([job.target for job in plan.created])
            warnings.append(
                f"The replica of {plan.guest.label} on {targets} does not get the settings of job {old.id} to"
                f" {old.target}, which is removed. To keep them, set {' and '.join(options)}."
            )
    return warnings
