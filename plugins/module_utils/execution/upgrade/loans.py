# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What an upgrade has borrowed: it is given back by the common loop, and forgotten in the upgrade's progress."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from functools import partial

from ...api.task_list import guest_history
from ...model.cluster.resources import Guest
from ...model.records.record import BOOT_OPTIONS, NOOUT
from ...planning.loans.kinds import KINDS
from ...planning.loans.loan import Loan, forget_on_node, loans_of, loans_of_nodes
from ..loans import give_back as common
from ..loans.lender import Lender
from ..loans.note import hand_over
from .maintenance_mode import set_maintenance_together
from .readiness import wait_for_tasks
from .run import UpgradeRun


def lender_of(run: UpgradeRun) -> Lender:
    end_maintenance = partial(set_maintenance_together, run, active=False)
    return Lender(run.task.records, lambda: run.lease, run.task.report, host=run.host, end_maintenance=end_maintenance)


def borrowed(run: UpgradeRun, kinds: Collection[str] = KINDS) -> list[Loan]:
    """Return the upgrade's loans of these kinds. Its progress may be ahead of its record."""
    of_cluster = (loan for loan in loans_of(run.lease.record) if not loan.node)
    return [loan for loan in (*loans_of_nodes(run.progress.nodes), *of_cluster) if loan.kind in kinds]


def give_back(
    run: UpgradeRun,
    kinds: Collection[str] = KINDS,
    *,
    released: Collection[str] = (),
    is_ending: bool = False,
    tolerant: bool = False,
) -> common.Returns:
    """Give back what is safe now.

    :param released: the nodes that return to service.
    :param is_ending: whether the upgrade is given up.
    :param tolerant: whether a loan whose write fails only stays owed.
    """
    loans = _without_replaced_guests(run, borrowed(run, kinds))
    accepts_ceph = "ceph" in run.request.accept_checks
    tolerated = set(KINDS) if tolerant else {NOOUT} if accepts_ceph else set()
    returns = common.give_back(lender_of(run), loans, released=released, is_ending=is_ending, tolerated=tolerated)
    forget(run, returns.settled)
    if accepts_ceph and NOOUT in returns.errors:
        _leave_noout(run, [item for item in returns.owed if item.loans[0].kind == NOOUT], released)
    return returns


def forget(run: UpgradeRun, loans: Sequence[Loan]) -> None:
    """Take loans out of the upgrade's record."""
    for loan in loans:
        if loan.node:
            forget_on_node(run.progress.nodes[loan.node], loan)
    lender_of(run).forget([loan for loan in loans if not loan.node])
    if any(loan.node for loan in loans):
        run.save()


def _leave_noout(run: UpgradeRun, owed: Sequence[common.KeptLoans], released: Collection[str]) -> None:
    """Leave the flags of nodes that return to service to the administrator, because Ceph does not answer."""
    for item in owed:
        loans = [loan for loan in item.loans if loan.node in released]
        if not loans:
            continue
        commands = "; ".join(item.advice.values())
        text = f"noout stays set, because Ceph does not answer (accept_checks=ceph). Run later: {commands}"
        run.warn(loans[0].node, " ".join([text, *hand_over(run.task.records, loans)]))
        forget(run, loans)


def _without_replaced_guests(run: UpgradeRun, loans: Sequence[Loan]) -> list[Loan]:
    """Forget the boot options of guests that may be new ones with the same ID, and wait until the others are free."""
    by_vmid = {int(loan.subject): loan for loan in loans if loan.kind == BOOT_OPTIONS}
    if not by_vmid:
        return list(loans)
    seen = run.task.resources()
    guests = [
        guest for guest in seen.guests if guest.vmid in by_vmid and (node := seen.node(guest.node)) and node.online
    ]
    replaced = run.replaced_vmids([guest.vmid for guest in guests])
    for guest in guests:
        if guest.vmid in replaced:
            run.warn(
                by_vmid[guest.vmid].node, f"{guest.label} may be a new guest, so its start at boot was not restored."
            )
        else:
            await_free_config(run, guest)
    void = [loan for loan in loans if loan.kind == BOOT_OPTIONS and int(loan.subject) in replaced]
    forget(run, void)
    return [loan for loan in loans if loan not in void]


def await_free_config(run: UpgradeRun, guest: Guest) -> None:
    """Wait for the tasks that lock a guest's configuration. The move of a disk does so without showing it."""
    history = partial(guest_history, run.session, guest.vmid, guest.node)
    if guest.lock == "backup" or run.session.retry(history).running():
        wait_for_tasks(run.task, [guest.node])
