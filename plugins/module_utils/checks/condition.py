# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""VMs that Proxmox VE reports as running although they do nothing."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from ..common.quantity import format_short_list
from ..model.cluster.condition import IO_ERROR, Condition
from ..model.cluster.resources import Guest
from ..model.guests.start_command import MOVE_LOCKS, start_command
from ..model.moves.move import MoveFacts
from ..model.verdicts.final_state import describe_down_state
from .finding import Finding, Kind, Severity, block, warn
from .locks import stale_lock_remedy
from .scope import Scope

STRANDED = Kind("guest-stranded", Severity.BLOCK)
PAUSED = Kind("guest-paused", Severity.WARN, "resume it and shut it down, or migrate it live, which keeps it paused")
HALTED = Kind("guest-halted", Severity.WARN)
LIVE_MOVES_KILL = "live-moves-kill"
MOST_DEATHS = 2
"""The most VMs that may die of their live moves in one run. The first death may be the fault of its target."""


def check_guest_condition(move: MoveFacts) -> Iterator[Finding]:
    """Report a VM that waits for a failed migration, or is paused and would be moved offline."""
    if move.guest.condition is Condition.STRANDED:
        yield stranded_finding(move.guest)
    elif move.guest.condition is Condition.PAUSED and not move.live:
        yield PAUSED.found(
            f"{move.guest.label} is paused, and an offline migration loses its memory", status=move.guest.status
        )


def check_halted_vms(scope: Scope) -> Iterator[Finding]:
    """Report VMs that QEMU has halted after an error of a disk. They stay so, also when the cause is gone."""
    for guest in scope.guests():
        if guest.status != IO_ERROR:
            continue
        config = scope.state.config(guest.vmid)
        disks = config.disks if config else ()
        storages = sorted({disk.storage for disk in disks if disk.storage and disk.attached})
        named = f" ({', '.join(storages)})" if storages else ""
        yield HALTED.found(
            f"{guest.label} on {guest.node} is halted, because a disk was full or has failed (io-error)",
            f"see that its storage{named} works and has space, then run on {guest.node}: qm resume {guest.vmid}",
            guest=guest.vmid,
            node=guest.node,
            storages=storages,
        )


def stranded_finding(guest: Guest) -> Finding:
    """Return the finding for a VM that waits for a migration whose source has failed."""
    cancel = "cancel its migration, which hangs, then " if guest.lock == "migrate" else ""
    return STRANDED.found(
        f"{guest.label} on {guest.node} is down: it is waiting for a migration whose source has failed",
        f"{cancel}stop it, and start it again when it has stopped (qm stop {guest.vmid}, qm start {guest.vmid})",
        guest=guest.vmid,
        node=guest.node,
        status=guest.status,
    )


def _unlock_advice(guest: Guest) -> str:
    """Return a sentence on removing the lock of a move first; empty if there is no such lock."""
    if guest.lock not in MOVE_LOCKS:
        return ""
    return f". It is locked, so first {stale_lock_remedy(guest, guest.lock)}"


def left_paused_finding(guest: Guest) -> Finding:
    """Return the warning for a VM that has stayed paused after its move."""
    return warn(
        "guest-left-paused",
        f"{guest.label} stayed paused after its migration to {guest.node}",
        f"resume it there (qm resume {guest.vmid}){_unlock_advice(guest)}",
        guest=guest.vmid,
        node=guest.node,
    )


def maybe_left_paused_finding(guest: Guest) -> Finding:
    """Return the warning for a paused VM that a move from a now offline node may have left so."""
    return replace(
        left_paused_finding(guest),
        message=f"{guest.label} is paused on {guest.node}, perhaps since a migration from a node that is now offline",
        remedy=f"unless it is meant to be paused, {left_paused_finding(guest).remedy}",
    )


def left_off_finding(guest: Guest) -> Finding:
    """Return the warning for a guest that a run has shut down, and that is still off."""
    steps = f"start it there ({start_command(guest)})"
    if guest.lock in MOVE_LOCKS:
        # A copy that is in progress holds the same lock.
        steps = f"first {stale_lock_remedy(guest, guest.lock)}. Then {steps}"
    return warn(
        "guest-left-off",
        f"{guest.label} was shut down by a run, and is still off on {guest.node}",
        f"unless that run is still at work, {steps}",
        guest=guest.vmid,
        node=guest.node,
    )


def failed_after_move_finding(guest: Guest) -> Finding:
    """Return the warning for a guest that is down, or in an unknown state, since its move."""
    if guest.condition is Condition.UNKNOWN:
        state, remedy = "in an unknown state", f"bring {guest.node} back, or recover its guests with recover_node"
    else:
        if guest.status == IO_ERROR:
            verb = "resume"
        elif guest.running:
            verb = "stop and start"
        else:
            verb = "start"
        state = describe_down_state(guest)
        remedy = f"find the cause in the journal of {guest.node}, then {verb} it there ({start_command(guest)})"
        remedy += _unlock_advice(guest)
    return warn(
        "guest-failed",
        f"{guest.label} is {state} on {guest.node} since a task worked on it",
        remedy,
        guest=guest.vmid,
        node=guest.node,
        status=guest.status,
    )


def live_moves_kill_finding(dead: Sequence[str]) -> Finding:
    """Return the finding that stops further live moves, because earlier ones have killed VMs.

    :param dead: the labels of the VMs.
    """
    return block(
        LIVE_MOVES_KILL,
        f"live migrations have killed {format_short_list(dead)}",
        f"find the cause in the journals of their targets, or continue with accept={LIVE_MOVES_KILL}",
    )


def unsure_guest_finding(guest: Guest, *, off: bool, home: str) -> Finding:
    """Return the warning for a guest that was not started or moved back, as it may be another one.

    :param home: the node to which the guest had to move back; empty if it is not away.
    """
    owed, steps = [], []
    if home:
        owed.append(f"migrate back to {home}")
        steps.append(f"ansible-playbook pve.mobility.migrate -e guest={guest.vmid} -e target={home}")
    if off:
        owed.append("start again")
        steps.append(f"{start_command(guest)} on {home or guest.node}")
    return warn(
        "guest-unsure",
        f"{guest.label} may be another guest than the one that earlier work had to {' and '.join(owed)}",
        f"if it is the same, run {', then '.join(steps)}{_unlock_advice(guest)}",
        guest=guest.vmid,
        node=guest.node,
    )
