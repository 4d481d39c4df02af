# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Takes nodes out of service and returns them. Only what the upgrade has changed is undone."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from typing import Any

from ...api.errors import Locked, MobilityError, TaskFailed
from ...checks.condition import LIVE_MOVES_KILL
from ...common.quantity import format_short_list, join_with_and, singular_or_plural
from ...model.cluster.resources import Guest
from ...model.guests.start_command import start_command
from ...model.ha.timing import HA_ACTS_S
from ...planning.upgrade.onboot import started_by_boot
from ..executor import maintenance
from ..guest.changes import undo_changes
from ..node import noout
from ..power.booted import read_uptime
from ..power.recorded import guest_row, start_stopped
from ..selector import Selector
from ..snapshot.collect import SnapshotParts, collect_snapshot
from . import ha_stayers
from .request import GUESTS_CHECK
from .run import UpgradeRun
from .serving import proofs_after
from .settings import command_to_set, set_guest_options


def set_maintenance(run: UpgradeRun, name: str, active: bool, *, wait: bool = True, check: bool = False) -> bool:
    """Switch HA maintenance mode, and return whether that was needed."""
    run.require_lease()
    request = maintenance.MaintenanceRequest(
        name,
        active,
        wait=wait,
        timeout=run.request.maintenance_timeout,
        restart_follows=True,
        has_ignored=bool(run.progress.nodes[name].ha_states),
        asked_before=run.progress.nodes[name].maintenance,
        accepts_deaths=LIVE_MOVES_KILL in (run.request.options.get("accept") or ()),
        accepts_failed_guests=GUESTS_CHECK in run.request.accept_checks,
    )
    try:
        result = run.session.retry(lambda: maintenance.run(run.session, request, run.host, check, run.task.report))
    except TaskFailed as error:
        _note_moves(run, name, error.details.get("moves", ()))
        raise
    _note_moves(run, name, result["moves"])
    for text in result["warnings"]:
        run.warn(name, text)
    return bool(result["changed"])


def _note_moves(run: UpgradeRun, name: str, moves: Sequence[Mapping[str, Any]]) -> None:
    """Give the report the guests that HA has moved away from the node, or back to it."""
    if back := [move for move in moves if move["source"] != name]:
        run.note(name, home=back)
    if away := [move for move in moves if move["source"] == name]:
        gone = {move["vmid"] for move in away if move["state"] == "moved"}
        left = [item for item in run.journal["nodes"][name]["left"] if item["vmid"] not in gone]
        run.note(name, moves=away, left=left)


def take_out_of_service(run: UpgradeRun, names: Sequence[str]) -> None:
    """Turn on HA maintenance mode and Ceph's noout for the nodes, after recording both.

    That keeps HA from moving guests to them, and Ceph from copying their data.
    """
    nodes = {name: run.progress.nodes[name] for name in names}
    for name, node in nodes.items():
        ha_stayers.take(run, name)
        node.maintenance |= set_maintenance(run, name, True, check=True)
        node.noout = tuple(dict.fromkeys((*node.noout, *_missing_noout(run, name))))
    run.save()
    noout.set_noout(run.session, [flag for node in nodes.values() for flag in node.noout], run.host)
    _set_maintenance_together(run, names, True)
    for name in names:
        ha_stayers.give_back(run, name, is_over=False)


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
    with ha_stayers.giving_back(run, names, is_over=True):
        _end_maintenance(run, names)
    failure = start_guests(run, names, but=failed) or failure
    for name in names:
        if not failure:
            ha_stayers.give_all_back(run, name)
        restore_onboot(run, name)
        clear_noout(run, name)
    # HA has brought its guests back, and others may not have left.
    for text in undo_changes(run.lease, run.task.report).warnings:
        run.warn(names[0], text)
    run.save()
    if failure:
        raise TaskFailed(f"{failure.rstrip('.')}. Fix that, or accept it with accept_checks={GUESTS_CHECK}.")


def _held_by_maintenance(run: UpgradeRun) -> set[int]:
    """Return the guests that HA would start on another node. Releases up to 1.5.0 have shut them down through HA."""
    if not run.lease.record.stopped:
        return set()
    nodes = {name for name, node in run.progress.nodes.items() if node.maintenance}
    return {guest.vmid for guest in run.task.resources().guests if guest.managed and guest.node in nodes}


def _end_maintenance(run: UpgradeRun, names: Sequence[str]) -> None:
    """Turn off HA maintenance mode where the upgrade has turned it on."""
    _set_maintenance_together(run, [name for name in names if run.progress.nodes[name].maintenance], False)
    for name in names:
        run.progress.nodes[name].maintenance = False
    run.save()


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
            outage_s = max(0, started_at - due[guest.vmid].since)
            _note_start(run, name, guest, outage_s, boots.get(guest.vmid))
        elif accepted and guest.vmid in failed:
            text = f"{guest.label} did not start again and stays off (accept_checks={GUESTS_CHECK})."
            run.note(name, stopped=[guest_row(guest, "stopped")], notes=[text])
            run.say(name, text, "yellow")
    if failed and accepted:
        run.save(stopped=tuple(item for item in run.lease.record.stopped if item.vmid not in failed))
    return "" if accepted else failure


def _note_start(run: UpgradeRun, name: str, guest: Guest, outage_s: int, boot_s: int | None) -> None:
    """Give the report a guest that runs again. If it was down before, its times add up."""
    rows = run.journal["nodes"].get(name, {}).get("stopped", ())
    earlier: Mapping[str, Any] = next((row for row in rows if row["vmid"] == guest.vmid), {})
    outage_s += earlier.get("outage_s", 0) + (earlier.get("boot_s") or 0)
    run.note(name, stopped=[guest_row(guest, "started again") | {"outage_s": outage_s, "boot_s": boot_s}])
    if guest.node != name:
        run.warn(name, f"{guest.label} was shut down on {name}, but now runs on {guest.node}. Check that it works.")


def _set_maintenance_together(run: UpgradeRun, names: Sequence[str], active: bool) -> None:
    """Switch HA maintenance mode on all of the nodes at once, then wait for each."""
    for name in names[1:]:
        set_maintenance(run, name, active, wait=False)
    for name in names:
        set_maintenance(run, name, active)


def clear_noout(run: UpgradeRun, name: str) -> None:
    """Clear the noout flags of a node. The flag of the whole cluster stays while another node needs it."""
    node = run.progress.nodes[name]
    needed = {flag for other in run.progress.nodes.values() if other is not node for flag in other.noout}
    if flags := [flag for flag in node.noout if flag not in needed]:
        run.require_lease()
        try:
            noout.clear_noout(run.session, flags, run.host)
        except MobilityError:
            if "ceph" not in run.request.accept_checks:
                raise
            commands = "; ".join(_noout_undo_commands(flags).values())
            run.warn(name, f"noout stays set, because Ceph does not answer (accept_checks=ceph). Run later: {commands}")
    node.noout = ()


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
            set_guest_options(run, guest, {"onboot": "0"})
        except Locked:
            node.onboot -= {untouched.vmid for untouched in guests[number:]}
            raise


def restore_onboot(run: UpgradeRun, name: str) -> None:
    """Restore how the node's guests start at boot, except those that may be new guests with the same ID.

    A guest that HA still ignores keeps its start at boot.
    """
    node = run.progress.nodes[name]
    if not (node.onboot or node.boot_options):
        return
    kept = {sid: options for sid, options in node.boot_options.items() if sid in node.ha_states}
    due = {}
    for guest in run.task.resources().guests:
        if guest.vmid in node.onboot:
            due[guest] = {"onboot": "1"}
        if guest.sid in node.boot_options and guest.sid not in kept:
            due[guest] = due.get(guest, {}) | node.boot_options[guest.sid]
    replaced = run.replaced_vmids([guest.vmid for guest in due])
    for guest, options in due.items():
        if guest.vmid not in replaced:
            set_guest_options(run, guest, options)
        else:
            run.warn(name, f"{guest.label} may be a new guest, so its start at boot was not restored.")
    node.onboot, node.boot_options = frozenset(), kept


def pending_undo_commands(run: UpgradeRun, name: str) -> dict[str, str]:
    """Return what has yet to be undone for a node, each with the commands that do it there."""
    node = run.progress.nodes[name]
    seen = run.task.resources()
    held = {}
    if node.maintenance:
        held["HA maintenance mode stays on"] = f"ha-manager crm-command node-maintenance disable {name}"
    held |= _noout_undo_commands(node.noout)
    stopped = filter(None, (seen.guest(item.vmid) for item in run.lease.record.stopped if item.node == name))
    if off := [guest for guest in stopped if guest.status != "running"]:
        labels = join_with_and([guest.label for guest in off])
        text = f"{labels} {singular_or_plural(off)} shut down"
        held[text] = "; ".join(start_command(replace(guest, status="stopped")) for guest in off)
    if guests := list(filter(None, map(seen.guest, sorted(node.onboot)))):
        labels = format_short_list([guest.label for guest in guests])
        text = f"onboot is turned off for {labels}"
        held[text] = "; ".join(command_to_set(guest, {"onboot": "1"}) for guest in guests)
    for guest in seen.guests:
        if state := node.ha_states.get(guest.sid):
            # HA has to see the end of maintenance mode first.
            held[f"HA ignores {guest.label}"] = f"sleep {HA_ACTS_S}; ha-manager set {guest.sid} --state {state}"
        if options := node.boot_options.get(guest.sid):
            held[f"the start at boot of {guest.label} is changed"] = command_to_set(guest, options)
    return held


def _noout_undo_commands(flags: Sequence[str]) -> dict[str, str]:
    """Return a description of the noout flags that are set, each with the command that clears them."""
    held = {}
    if osds := [flag for flag in flags if flag != noout.CLUSTER]:
        held[f"noout is set for {format_short_list(osds)}"] = f"ceph osd unset-group noout {' '.join(osds)}"
    if noout.CLUSTER in flags:
        held["noout is set for all of Ceph"] = "ceph osd unset noout"
    return held
