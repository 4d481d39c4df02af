# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Holds HA still while a recovery keeps the data of HA-managed guests: their migration would overwrite it."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace

from ...api.errors import Blocked, MobilityError
from ...common.quantity import format_short_list, join_with_and
from ...model.cluster.resources import Guest
from ...model.records.record import BALANCER_OFF, FAILBACK_OFF
from ...model.records.recovery import KIND, unsaved_copies
from ...planning.loans.kinds import KINDS
from ...planning.loans.loan import Loan, loans_of_kind, without_loans
from ...work.owner import NotOwner
from ..loans.balancer import pause_balancer
from ..loans.failback import borrow_failback, failback_loans
from ..loans.note import hand_over
from ..loans.surroundings import read_surroundings
from ..locate import read_resources
from .context import Recovery


def hold_ha_still(run: Recovery) -> None:
    """Borrow failback and HA's balancer. If that fails, so does the run, but only after it has started its guests."""
    sids = [guest.sid for guest in _guests_with_kept_data(run)]
    run.unheld = ""
    if run.check or not sids or not run.has_quorum:
        return
    try:
        broken = _borrow_failback(run, sids)
        _borrow_balancer(run)
        if broken:
            raise Blocked(f"HA accepts no change of {format_short_list(broken)} in the state error. Disable it first.")
    except NotOwner:
        raise
    except MobilityError as error:
        run.unheld = f"HA may overwrite what {run.node} wrote last, so keep it off and run this again: {error.message}"
    if run.lease is not None and run.lease.record.flags != run.record.flags:
        run.save(flags=tuple(sorted(run.lease.record.flags, key=lambda flag: (flag.kind, flag.subject))))


def _guests_with_kept_data(run: Recovery) -> list[Guest]:
    """Return the HA resources whose old disks are kept, or will be once HA has recovered them."""
    state = run.state
    vmids = {copy.vmid for copy in unsaved_copies(run.record)}
    if run.node in state.offline and run.request.state == "recovered":
        vmids |= {guest.vmid for guest in state.guests_on(run.node) if state.jobs_of(guest.vmid)}
    return [guest for guest in state.guests if guest.vmid in vmids and state.ha_resource(guest.sid)]


def _borrow_failback(run: Recovery, sids: Collection[str]) -> list[str]:
    """Turn failback off, and return those of the resources for which their state ``error`` prevents that."""
    seen = run.session.retry(lambda: read_resources(run.session))
    broken = {guest.sid for guest in seen.guests if guest.hastate == "error"}
    wanted = failback_loans(run.session, sids)
    loans = [loan for loan in wanted if loan.detail or loan.subject not in broken]
    borrow_failback(run.lender, loans)
    held = {loan.subject for loan in loans}
    resources = (replace(one, failback=False) if one.sid in held else one for one in run.state.ha_resources)
    run.state = replace(run.state, ha_resources=tuple(resources))
    run.result.changed |= bool(loans)
    return [loan.subject for loan in wanted if loan.subject in sids and loan.subject not in held]


def _borrow_balancer(run: Recovery) -> None:
    if not run.has_paused_balancer:
        run.result.changed |= bool(pause_balancer(run.lender))
        run.has_paused_balancer = True


def describe_standstill(run: Recovery) -> list[str]:
    """Return a sentence on what is borrowed from HA, if anything is."""
    if run.check:
        labels = format_short_list([guest.label for guest in _guests_with_kept_data(run)])
        return [f"HA's failback and balancer would be kept from migrating {labels} back."] if labels else []
    settings = [loan.subject for loan in loans_of_kind(run.record, BALANCER_OFF)]
    sids = {loan.subject for loan in loans_of_kind(run.record, FAILBACK_OFF)}
    if labels := format_short_list([guest.label for guest in run.state.guests if guest.sid in sids]):
        settings.append(f"the failback of {labels}")
    if not settings:
        return []
    return [f"Turned off until the recovery ends, so that HA does not overwrite that data: {join_with_and(settings)}."]


def guests_failing_back(run: Recovery) -> list[Guest]:
    """Return the guests that HA would migrate to the returned node, unchecked, once they have their failback again."""
    loans = run.loans_of_ha(FAILBACK_OFF)
    if not loans:
        return []
    now = read_surroundings(run.records, loans, run.record)
    sids = {loan.subject for loan in loans if KINDS[FAILBACK_OFF].is_in_force(loan, now)}
    return [guest for guest in now.seen.guests if guest.sid in sids and run.node in now.failback_targets(guest)]


def release_ha(run: Recovery, *, is_finished: bool) -> None:
    """Give failback and the balancer back where that is safe.

    :param is_finished: whether no later run is needed. What stays borrowed then goes to other work, or to ``status``.
    """
    if run.check:
        return
    returns = run.give_back([*run.loans_of_ha(FAILBACK_OFF), *run.loans_of_ha(BALANCER_OFF)])
    if returns.errors:
        run.result.failures += returns.sentences(with_commands=False)
        return
    is_finished &= not unsaved_copies(run.record)
    run.result.notes += returns.sentences(with_commands=is_finished)
    own: list[Loan] = [loan for loan in returns.kept if loan.work == KIND]
    if is_finished and own:
        run.result.warnings += hand_over(run.records, own)
        run.save(flags=without_loans(run.record.flags, own))
