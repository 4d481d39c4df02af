# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Selects the guests, and recognises those that have moved, are moving, or have left remains in the target."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from functools import cache

from ...api import tasks
from ...api.errors import Conflict, Invalid
from ...api.task_list import (
    MIGRATIONS,
    ListedTask,
    guest_history,
    search_tasks,
)
from ...api.upid import Upid
from ...common.ignoring import ignoring, log_ignored
from ...inputs.guests import parse_guests, select_guests
from ...model.cluster.resources import Guest
from ...model.cluster.thresholds import Thresholds
from ...model.moves.remote import Transfer
from ...planning.placement.capacity import Ledger
from ...planning.remote.rebuild import Rebuild
from .attempt import Attempt, newest_attempt, read_reception
from .survey import Survey


def select(survey: Survey, thorough: bool) -> tuple[list[Guest], dict[Guest, Guest]]:
    """Return the selected guests of the source, and the moved ones without a source with their copies.

    :param thorough: whether to look for moved guests without a source even if all that was typed selects guests of the
        source.
    """
    request, here, there = survey.request, survey.here.state, survey.there.state

    def apply_selection(guests: list[Guest]) -> list[Guest]:
        """Return those of the guests that ``guests`` and ``exclude`` select, and check their new IDs."""
        excluded = set(select_guests(request.exclude, guests, "exclude"))
        found = [guest for guest in select_guests(request.guests, guests) if guest not in excluded]
        if not found:
            raise Invalid("exclude leaves none of the selected guests.")
        if len({request.vmid_for(guest.vmid) for guest in found}) < len(found):
            raise Invalid("target_vmid gives several guests the same ID. Map each one, such as 100:1100,101:1101.")
        return found

    # A kept source has left its pool, but is still meant by it.
    pools = {guest.name: guest.pool for guest in there.guests}
    known = [
        replace(guest, pool=guest.pool or pools.get(guest.name)) if guest.lock == "migrate" else guest
        for guest in here.guests
    ]
    with ignoring(Invalid):
        if not thorough:
            return [here.guest(guest.vmid) or guest for guest in apply_selection(known)], {}
    left = _last_moves(survey)
    became = {vmid: guest for vmid in left if (guest := there.guest(request.vmid_for(vmid))) is not None}
    proven = cache(lambda vmid: _was_created_by(survey, Attempt(tasks.TaskLog(left[vmid])), became[vmid]))
    while True:
        former = [replace(guest, vmid=vmid, node=left[vmid].node) for vmid, guest in became.items()]
        try:
            selected = apply_selection([*known, *former])
        except Invalid as error:
            log_ignored(error)
            selected = _select_including_target(survey, apply_selection, [*known, *former])
        unproven = {guest.vmid for guest in selected if guest.vmid in became and not proven(guest.vmid)}
        if not unproven:
            break
        became = {vmid: guest for vmid, guest in became.items() if vmid not in unproven}
    gone = {guest: new for guest in selected if (new := became.get(guest.vmid) or there.guest(-guest.vmid))}
    return [here.guest(guest.vmid) or guest for guest in selected if guest not in gone], gone


def _select_including_target(
    survey: Survey, chosen: Callable[[list[Guest]], list[Guest]], known: list[Guest]
) -> list[Guest]:
    """Select among the guests of the target too: task logs expire, and a deleted source leaves no other trace.

    They get negative IDs, so that only names, tags and pools select them. Nothing is ever done to them.
    """
    here, there = survey.here, survey.there
    names = {guest.name for guest in known}
    if here.state.offline or not here.may("/vms", "VM.Audit"):
        # The guest that is meant may be in the source, unseen.
        return chosen(known)
    typed = parse_guests(survey.request.guests)
    words = [*typed.get("listed", ()), *typed.get("vmids", ())]
    numbers = {guest.vmid for guest in known}
    for vmid in [int(word) for word in words if word.isdecimal()]:
        if vmid not in numbers and (new := there.state.guest(survey.request.vmid_for(vmid))) is not None:
            raise Conflict(
                f"Guest {vmid} is not in cluster {here.name}, and no task proves that {new.label} in cluster"
                f" {there.name} is the same guest. Correct target_vmid, or select it by its name."
            )
    residents = (guest for guest in there.state.guests if guest.name not in names and guest.lock != "migrate")
    return chosen([*known, *(replace(guest, vmid=-guest.vmid, node="") for guest in residents)])


def _last_moves(survey: Survey) -> dict[int, Upid]:
    """Return the newest migration of each guest that the source no longer has."""
    state = survey.here.state
    moves: list[ListedTask] = []
    for node in state.nodes:
        if node.online:
            for task_type in MIGRATIONS:
                moves += search_tasks(survey.source.get, node.name, task_type=task_type)
    oldest_first = sorted(moves, key=lambda move: move.start)
    return {int(move.id): move.parsed_upid for move in oldest_first if not state.guest(int(move.id))}


def _was_created_by(survey: Survey, attempt: Attempt, new: Guest) -> bool:
    """Return whether this task created the guest, and no other guest has taken its number since."""
    attempt.log.read_on(survey.source.session)
    received = read_reception(survey.target.session, attempt.tunnel)
    if received is None or not attempt.switched or received.upid.id != str(new.vmid):
        return False
    later = list(received.later)
    if new.node != received.upid.node:
        history = guest_history(survey.target.session, new.vmid, new.node)
        later += [task.type for task in history.after(received.upid.start)]
    return not any(kind.endswith(("create", "destroy", "tunnel")) for kind in later)


def earlier_move(survey: Survey, guest: Guest) -> Transfer | None:
    """Return a move to this target that is not in the record: it was finished, or started by somebody else."""
    session, there = survey.source.session, survey.there.state
    slot, locked = there.guest(survey.request.vmid_for(guest.vmid)), guest.lock == "migrate"
    if not (locked or survey.here.state.tasks_of(guest.vmid) or (slot is not None and slot.lock)):
        return None
    copy, attempt = survey.copy(guest), newest_attempt(session, guest)
    if attempt is not None:
        attempt.read_on(session)
    tunnel = attempt.tunnel if attempt is not None else None
    if attempt is not None and tunnel is not None:
        handed_over = locked and attempt.switched
        if not handed_over:
            received = read_reception(survey.target.session, tunnel)
            if received is None or received.later or attempt.switched:
                return None
        node, vmid = tunnel.node, int(tunnel.id)
        running = attempt.exitstatus is None
        ran = attempt.shut_down or (copy.guest.running and copy.guest.status != "paused")
        status = "running" if ran and (running or (locked and not handed_over)) else ""
    elif locked and (twin := next(survey.twins(copy), None)) is not None:
        node, vmid = twin.guest.node, twin.guest.vmid
        status = ""
        running = False
    else:
        return None
    had = survey.belongings(guest)
    if not running and not (locked and (had.pool or had.backups)):
        return Transfer(
            guest.vmid,
            guest.type,
            guest.name,
            source=guest.node,
            target=node,
            target_vmid=vmid,
            identity=copy.marks,
            status=status,
        )
    rebuild = Rebuild(
        departure=survey.departure(guest, vmid),
        node=node,
        source=survey.here,
        target=survey.there,
        ledger=Ledger.of(there, Thresholds()),
        arrivals={},
        backup_job=survey.request.backup_job,
    )
    return replace(rebuild.transfer(), status=status)
