# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Takes nodes out of service and returns them. Only what the upgrade has changed is undone."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from ...api.errors import ApiError, Locked, MobilityError, TaskFailed
from ...api.task_list import STOPS, guest_history
from ...common.ignoring import ignoring
from ...common.quantity import join_with_and, singular_or_plural
from ...model.cluster.resources import Guest
from ...model.guests.start_command import start_command
from ...model.ha.manager import MAY_START
from ...model.records.record import FROM_HA, MAINTENANCE_MODE, RecordedGuest
from ...planning.loans.loan import AUTO_REBALANCE
from ...planning.upgrade.onboot import started_by_boot
from ..guest.changes import undo_changes
from ..loans.balancer import pause_auto_rebalance, pause_balancer
from ..loans.give_back import still_owed
from ..loans.writes import set_guest_options
from ..node import noout
from ..power.booted import read_uptime
from ..power.recorded import guest_row, start_stopped
from ..power.shutdown import killed_error, was_killed
from ..selector import Selector
from ..snapshot.collect import SnapshotParts, collect_snapshot
from . import loans
from .maintenance_mode import set_maintenance, set_maintenance_together
from .request import GUESTS_CHECK
from .run import UpgradeRun
from .serving import proofs_after


def take_out_of_service(run: UpgradeRun, names: Sequence[str]) -> None:
    """Keep HA from migrating guests to the nodes, and Ceph from copying their data. Each change is recorded first.

    Maintenance mode would migrate an HA-managed guest that stays, so its node only gets HA's balancer paused.
    """
    exposed = {guest.node for guest in run.stayers(*names) if guest.hastate in MAY_START}
    if exposed:
        pause_ha_balancer(run, min(exposed))
    closed = [name for name in names if name not in exposed]
    for name in names:
        node = run.progress.nodes[name]
        node.maintenance |= name in closed and set_maintenance(run, name, True, check=True)
        node.noout = tuple(dict.fromkeys((*node.noout, *_missing_noout(run, name))))
    run.save()
    noout.set_noout(run.session, [flag for name in names for flag in run.progress.nodes[name].noout], run.host)
    set_maintenance_together(run, closed, True)


def hold_balancer_for_run(run: UpgradeRun, name: str) -> None:
    """Keep HA's balancer from taking the places that the plan needs. Without a shell, the upgrade goes on beside it."""
    if pause_auto_rebalance(loans.lender_of(run)):
        run.say(name, f"is drained next, so {AUTO_REBALANCE} is off until the upgrade ends or pauses")


def pause_ha_balancer(run: UpgradeRun, name: str) -> None:
    """Keep HA from migrating guests to a node on which an HA-managed guest stays, and that guest away at its start."""
    if keys := pause_balancer(loans.lender_of(run)):
        run.say(name, f"keeps an HA-managed guest, so {join_with_and(keys)} {singular_or_plural(keys)} off meanwhile")


def _missing_noout(run: UpgradeRun, name: str) -> list[str]:
    """Return the noout flags that have yet to be set for the node."""
    try:
        return noout.osds_without_noout(run.session, [name], run.host)
    except MobilityError as error:
        if "ceph" not in run.request.accept_checks:
            raise
        run.warn(name, f"noout is not set, because Ceph does not answer (accept_checks=ceph): {error.message}")
        return []


def return_to_service(run: UpgradeRun, names: Sequence[str]) -> None:
    """Undo all that keeps the nodes out of service, and start the guests that were shut down."""
    failure = start_guests(run, names)
    failed = {debt.vmid for debt in run.lease.record.stopped} - _held_by_maintenance(run)
    loans.give_back(run, [MAINTENANCE_MODE], released=names)
    failure = start_guests(run, names, but=failed) or failure
    returns = loans.give_back(run, released=names)
    # HA has brought its guests back, and others may not have left.
    for text in undo_changes(run.lease, run.task.report).warnings:
        run.warn(names[0], text)
    run.save()
    for item in returns.owed:
        if item.loans[0].kind == FROM_HA and any(loan.node in names for loan in item.loans):
            raise TaskFailed(" ".join(item.sentences(with_commands=False)))
    if failure:
        raise TaskFailed(f"{failure.rstrip('.')}. Fix that, or accept it with accept_checks={GUESTS_CHECK}.")


def _held_by_maintenance(run: UpgradeRun) -> set[int]:
    """Return the guests that HA would start on another node, because theirs is in maintenance mode."""
    if not run.lease.record.stopped:
        return set()
    nodes = {name for name, node in run.progress.nodes.items() if node.maintenance}
    return {guest.vmid for guest in run.task.resources().guests if guest.managed and guest.node in nodes}


def start_guests(run: UpgradeRun, names: Sequence[str], but: Collection[int] = ()) -> str:
    """Start the guests that were shut down. Return why some do not run, unless the user accepts that."""
    if run.lease.record.stopped:
        run.review_debts()
    but = _held_by_maintenance(run).union(but)
    due = {item.vmid: item for item in run.lease.record.stopped if item.node in names and item.vmid not in but}
    failure = ""
    failed: Sequence[int] = ()
    try:
        started = start_stopped(run.session, run.lease, nodes=names, but=but, proofs=proofs_after(run))
    except TaskFailed as error:
        failure, failed, started = error.message, error.details["guests"], error.details["started"]
    boots = {row["vmid"]: row["boot_s"] for row in started}
    accepted = GUESTS_CHECK in run.request.accept_checks
    guests = list(filter(None, map(run.task.resources().guest, due))) if due else []
    for guest in guests:
        name = due[guest.vmid].node
        if guest.vmid in boots:
            started_at = run.task.records.now() - read_uptime(run.session, guest)
            outage_s = max(0, started_at - _shut_down_at(run, due[guest.vmid]))
            _note_start(run, name, guest, outage_s, boots.get(guest.vmid))
        elif accepted and guest.vmid in failed:
            text = f"{guest.label} did not start again and stays off (accept_checks={GUESTS_CHECK})."
            run.note(name, stopped=[guest_row(guest, "stopped")], notes=[text])
            run.say(name, text, "yellow")
    _note_kills(run, guests, due)
    if failed and accepted:
        run.save(stopped=tuple(item for item in run.lease.record.stopped if item.vmid not in failed))
    return "" if accepted else failure


def _shut_down_at(run: UpgradeRun, debt: RecordedGuest) -> int:
    """Return when the shutdown of a guest began. It was recorded before those of the guests that went down first."""
    with ignoring(ApiError):
        stops = guest_history(run.session, debt.vmid, debt.node).of_type(*STOPS).since(debt.since)
        return min((task.start for task in stops), default=debt.since)
    return debt.since


def _note_start(run: UpgradeRun, name: str, guest: Guest, outage_s: int, boot_s: int | None) -> None:
    """Give the report a guest that runs again. If it was down before, its times add up."""
    rows = run.journal["nodes"].get(name, {}).get("stopped", ())
    earlier: Mapping[str, Any] = next((row for row in rows if row["vmid"] == guest.vmid), {})
    outage_s += earlier.get("outage_s", 0) + (earlier.get("boot_s") or 0)
    run.note(name, stopped=[guest_row(guest, "started again") | {"outage_s": outage_s, "boot_s": boot_s}])
    if guest.node != name:
        run.warn(name, f"{guest.label} was shut down on {name}, but now runs on {guest.node}. Check that it works.")


def _note_kills(run: UpgradeRun, guests: Sequence[Guest], debts: Mapping[int, RecordedGuest]) -> None:
    """Note the VMs that HA has killed before the reboot of their node. The run stops at the end of the round."""
    for guest in guests:
        debt = debts[guest.vmid]
        if not guest.managed or guest.vmid not in run.progress.nodes[debt.node].staying:
            continue
        history = run.session.retry(partial(guest_history, run.session, guest.vmid, debt.node))
        if was_killed(run.session, history.since(debt.since)):
            why = f"{guest.label}: {killed_error().message}"
            run.warn(debt.node, why)
            run.journal["killed"] = [*run.journal.get("killed", ()), why]
            run.save()


def handle_onboot(run: UpgradeRun, name: str) -> None:
    """Keep the restart of a node from starting its stopped guests, or note for the report that it starts them."""
    only = frozenset({name})
    parts = SnapshotParts(frozenset({"nodes", "guests", "guest_configs"}), Selector(nodes=only), nodes=only)
    guests = started_by_boot(collect_snapshot(run.session, parts))
    if run.progress.choices.keep_stopped:
        _turn_onboot_off(run, name, guests)
    else:
        ours = {guest.vmid for guest in run.lease.record.stopped}
        others = [guest.label for guest in guests if guest.vmid not in ours]
        run.note(name, notes=[f"{label} was stopped and has onboot, so the reboot starts it." for label in others])


def _turn_onboot_off(run: UpgradeRun, name: str, guests: list[Guest]) -> None:
    node = run.progress.nodes[name]
    node.onboot |= {guest.vmid for guest in guests}
    run.save()
    for number, guest in enumerate(guests):
        try:
            loans.await_free_config(run, guest)
            set_guest_options(loans.lender_of(run), guest, {"onboot": "0"})
        except Locked:
            node.onboot -= {untouched.vmid for untouched in guests[number:]}
            raise


def pending_undo_commands(run: UpgradeRun, name: str) -> dict[str, str]:
    """Return what has yet to be undone for a node, each with the commands that do it there, in a safe order."""
    owed = still_owed(run.task.records, (loan for loan in loans.borrowed(run) if loan.node == name))
    held: dict[str, str] = {}
    # HA would start its guests on other nodes while maintenance mode is on.
    for item in owed:
        if item.loans[0].kind == MAINTENANCE_MODE:
            held |= {what.removesuffix(f" for {name}"): command for what, command in item.advice.items()}
    seen = run.task.resources()
    stopped = filter(None, (seen.guest(item.vmid) for item in run.lease.record.stopped if item.node == name))
    if off := [guest for guest in stopped if guest.status != "running"]:
        labels = join_with_and([guest.label for guest in off])
        text = f"{labels} {singular_or_plural(off)} shut down"
        held[text] = "; ".join(start_command(replace(guest, status="stopped")) for guest in off)
    for item in owed:
        if item.loans[0].kind != MAINTENANCE_MODE:
            held |= item.advice
    return held
