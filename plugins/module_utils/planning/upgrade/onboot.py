# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Stopped guests that the restart of their node would start, because they have ``onboot``."""

from __future__ import annotations

from dataclasses import replace

from ...model.cluster.resources import Guest
from ...model.state import ClusterState
from ..placement.plan import Plan, Stay, StepKind

ONBOOT = "onboot"
"""The ID in ``findings`` of the plan's entry for a stopped guest that a restart would start."""
_LOCKS_THAT_START = (None, "suspended", "backup")
"""The locks with which a boot still starts a guest: it resumes hibernated VMs, and removes locks left by backups."""


def started_by_boot(state: ClusterState) -> list[Guest]:
    """Return the stopped guests that their node starts when it boots. It leaves out templates and guests under HA."""
    onboot = {config.vmid for config in state.guest_configs if config.onboot}
    return [
        guest
        for guest in state.guests
        if guest.vmid in onboot and guest.lock in _LOCKS_THAT_START
        if not (guest.running or guest.template or guest.managed)
    ]


def with_onboot(plan: Plan, state: ClusterState, keep_stopped: bool = False) -> Plan:
    """Return the plan with what happens to each such guest that stays on a node that restarts."""
    guests = {guest.vmid: guest for guest in started_by_boot(state)}
    restarts = {step.number for step in plan.steps if step.kind is StepKind.UPGRADE and not step.skipped}

    problems = []

    def with_onboot_reason(stay: Stay) -> Stay:
        """Return the entry with what the restart does to its guest, if that is stopped and has onboot."""
        if stay.guest not in guests or stay.step not in restarts:
            return stay
        lock = guests[stay.guest].lock
        condition, verb = ("hibernated", "resume") if lock == "suspended" else ("stopped", "start")
        why = f"it is {condition} and has onboot, so the reboot of {stay.node} will {verb} it"
        remedy = "to prevent that, run rolling_upgrade with keep_stopped=true"
        if keep_stopped and lock == "backup":
            tool = guests[stay.guest].tool
            remedy = f"remove the lock ({tool} unlock {stay.guest})"
            problems.append(f"keep_stopped cannot keep {stay.label} off, because it has a backup lock: {remedy}.")
        elif keep_stopped:
            why, remedy = f"it stays {condition}: its onboot is turned off while {stay.node} reboots", ""
        return replace(stay, why=why, remedy=remedy, findings=tuple(dict.fromkeys((*stay.findings, ONBOOT))))

    stays = tuple(map(with_onboot_reason, plan.stays))
    return replace(plan, stays=stays, problems=(*plan.problems, *problems))
