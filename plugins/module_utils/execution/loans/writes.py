# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The one way in which each kind of loan is given back. The caller has judged that this is safe."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace

from ...api import read
from ...api.errors import Invalid
from ...model.cluster.condition import Condition
from ...model.cluster.resources import Guest
from ...model.records.record import (
    BALANCER_OFF,
    BOOT_OPTIONS,
    FAILBACK_OFF,
    FROM_HA,
    HELD,
    LIMITED,
    MAINTENANCE_MODE,
    NOOUT,
    PAUSED,
    RULE_DISABLED,
)
from ...model.records.recovery import with_holder
from ...planning.loans.kinds import group_of, option_parameters
from ...planning.loans.loan import Loan
from ...planning.loans.surroundings import Surroundings
from ...planning.replication.replica_set import JobChange
from ..guest.halted import halted_by
from ..node.noout import clear_noout
from ..replication.writes import write_job_change
from ..zfs.page_cache import drop_on_replicas
from .balancer import resume_balancer
from .failback import switch_failback
from .ha_rules import switch_rule
from .lender import Lender


def _end_maintenance(lender: Lender, loans: Sequence[Loan], _now: Surroundings) -> None:
    names = [loan.subject for loan in loans]
    if lender.end_maintenance is None:
        raise Invalid(f"The module node_maintenance ends the maintenance mode of {names[0]}, with state: inactive.")
    lender.end_maintenance(names)


def _hand_to_ha(lender: Lender, loans: Sequence[Loan], now: Surroundings) -> None:
    for loan in loans:
        guest = now.guest(loan.subject)
        if guest is not None:
            state = "stopped" if _was_stopped_by_owner(lender, loan, guest, now) else loan.detail
            lender.put(f"/cluster/ha/resources/{guest.sid}", {"state": state})
            lender.report.say(f"  {guest.label}  is HA-managed again ({state})")


def _was_stopped_by_owner(lender: Lender, loan: Loan, guest: Guest, now: Surroundings) -> bool:
    """Return whether somebody has shut a guest down that an upgrade had taken from HA while it ran."""
    if loan.work != "upgrade" or any(debt.vmid == guest.vmid for record in now.records for debt in record.stopped):
        return False
    guest = read.refreshed_guest(lender.session, guest)
    return not guest.running and bool(halted_by(lender.session, guest, [guest.node]))


def set_guest_options(lender: Lender, guest: Guest, options: Mapping[str, str]) -> None:
    """Set options of a guest, and delete those whose value is empty."""
    is_hibernated = guest.condition is Condition.HIBERNATED
    lender.put(f"{guest.path}/config", option_parameters(guest, options), as_root=is_hibernated)


def _restore_boot_options(lender: Lender, loans: Sequence[Loan], now: Surroundings) -> None:
    for loan in loans:
        if guest := now.guest(loan.subject):
            set_guest_options(lender, guest, loan.options)


def _clear_noout(lender: Lender, loans: Sequence[Loan], _now: Surroundings) -> None:
    lender.require_ownership()
    clear_noout(lender.session, list(dict.fromkeys(loan.subject for loan in loans)), lender.host)


def _enable_rules(lender: Lender, loans: Sequence[Loan], now: Surroundings) -> None:
    names = {loan.subject for loan in loans}
    for rule in (rule for rule in now.rules if rule.id in names):
        lender.require_ownership()
        switch_rule(lender.session, rule, disabled=False)
        lender.report.say(f"  The HA rule {rule.id} is enabled again")


def _turn_failback_on(lender: Lender, loans: Sequence[Loan], now: Surroundings) -> None:
    guests = filter(None, (now.guest(loan.subject) for loan in loans))
    drop_on_replicas(lender.session, {guest.vmid: guest.node for guest in guests if guest.type == "lxc"}, lender.host)
    settings = (("", loan.detail) if group_of(loan, now) else (loan.subject, "") for loan in loans)
    for sid, group in dict.fromkeys(settings):
        switch_failback(lender, sid, group, on=True)


def _resume_balancer(lender: Lender, loans: Sequence[Loan], _now: Surroundings) -> None:
    resume_balancer(lender, [loan.subject for loan in loans])


def _enable_jobs(lender: Lender, loans: Sequence[Loan], now: Surroundings) -> None:
    for job in (now.jobs[name] for name in dict.fromkeys(loan.subject for loan in loans)):
        lender.require_ownership()
        write_job_change(lender.session, JobChange(job, replace(with_holder(job, ""), disabled=False)), "keep")


def _lift_rates(lender: Lender, loans: Sequence[Loan], now: Surroundings) -> None:
    for job in (now.jobs[loan.subject] for loan in loans):
        lender.require_ownership()
        write_job_change(lender.session, JobChange(job, replace(job, rate=None)))


WRITES: Mapping[str, Callable[[Lender, Sequence[Loan], Surroundings], None]] = {
    MAINTENANCE_MODE: _end_maintenance,
    FROM_HA: _hand_to_ha,
    BOOT_OPTIONS: _restore_boot_options,
    NOOUT: _clear_noout,
    RULE_DISABLED: _enable_rules,
    FAILBACK_OFF: _turn_failback_on,
    BALANCER_OFF: _resume_balancer,
    HELD: _enable_jobs,
    LIMITED: _lift_rates,
    PAUSED: _enable_jobs,
}
