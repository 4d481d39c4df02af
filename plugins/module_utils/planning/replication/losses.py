# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The settings that a guest loses when a replica on another node replaces one of its jobs."""

from __future__ import annotations

from ...checks.replication import longest_interval
from ...common.quantity import join_with_and
from .replica_set import GuestPlan, Settings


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
