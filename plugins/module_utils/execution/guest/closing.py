# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The closing look: the one reading of the cluster with which a run ends, after success or failure.

A guest can fail minutes after a good move. What could not be read is unknown, and never counts as good.

Requests: 1 for the time and 1 for the list of guests. Its status lags by ten seconds, so 1 more for the VMs and 1 for
the containers of each node that has guests of the run. 1 for each node to which HA has moved VMs live.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass, replace
from typing import Any

from ...api import read
from ...api.errors import ApiError, MobilityError, TaskFailed
from ...api.session import Session
from ...common.grouped import group_by_key
from ...common.ignoring import ignoring
from ...model.cluster.condition import Condition, guest_status
from ...model.cluster.resources import Guest, Resources
from ...model.ha.manager import MAY_START, MOVING
from ...model.verdicts.final_state import (
    HALTED_IN_BACKUP,
    ClosingLook,
    GuestEnd,
    GuestStart,
    describe_failed_guests,
    moved_live_at,
    start_instructions,
)
from ...work.record import Records
from ..locate import read_resources
from .down_note import note_failed_guests
from .halted import halted_by, halted_by_backups, seconds_worked_after_move
from .restarts import find_restarted_vms

_AGAIN_S = 3.0
_ATTEMPTS = 2
"""The most attempts to read a node. Then it is left out, so that waiting for it does not outdate the other answers."""
_SLOW_S = 20.0
"""Seconds after which a reading counts as slow. It is then repeated, because its beginning is out of date."""
_PATIENCE_S = 60.0
"""The most seconds to wait for a reading that is not slow, and for HA to start a guest that it moved or recovered."""


@dataclass(frozen=True, slots=True, kw_only=True)
class _GuestReading:
    """One attempt to read the guests of a run.

    :ivar listed: the list of all guests and nodes.
    :ivar listed_at: the monotonic time at which that list arrived.
    :ivar seen_at: the same moment as Unix time in the cluster; None if no node told it.
    :ivar asked: the nodes that may be asked.
    :ivar current: the guests of the run by VMID, with the status that their nodes report.
    :ivar unread: those of the asked nodes that have left the status of a guest unknown.
    """

    listed: Resources
    listed_at: float
    seen_at: int | None
    asked: set[str]
    current: dict[int, Guest]
    unread: set[str]


def take_closing_look(session: Session, starts: Collection[GuestStart], emptied: Collection[str] = ()) -> ClosingLook:
    """Read where the guests of a run are at its end and whether they run, and return that.

    What cannot be read is unknown.

    :param emptied: nodes whose guests count too.
    """
    clock, silent = session.clock, Counter[str]()
    vmids = {start.guest.vmid for start in starts}
    began = clock.monotonic()
    while True:
        try:
            listed = session.retry(lambda: read_resources(session))
        except ApiError as error:
            return ClosingLook({}, problem=error.message)
        reading = _ask_nodes(session, listed, lambda guest: guest.vmid in vmids or guest.node in emptied, silent)

        starting = any(_will_be_started(start, reading.current.get(start.guest.vmid)) for start in starts)
        is_final = not starting and clock.monotonic() - reading.listed_at < _SLOW_S
        if not reading.unread and (is_final or clock.monotonic() - began > _PATIENCE_S):
            return _look_with_causes(session, starts, reading)

        silent.update(reading.unread)
        clock.sleep(_AGAIN_S)


def _ask_nodes(
    session: Session, listed: Resources, wanted: Callable[[Guest], bool], silent: Counter[str]
) -> _GuestReading:
    """Read the time, and the status of the wanted guests, right after the list of guests has arrived.

    :param silent: how often each node has not answered so far.
    """
    clock = session.clock
    listed_at = clock.monotonic()
    time = read.cluster_time(session, None)
    seen_at = None if time is None else time - round(clock.monotonic() - listed_at)

    asked = {node.name for node in listed.nodes if node.status != "offline" and silent[node.name] < _ATTEMPTS}
    current = _read_statuses_from_nodes(session, listed, wanted, asked)
    unread = asked & {guest.node for guest in current.values() if guest.condition is Condition.UNKNOWN}
    return _GuestReading(
        listed=listed, listed_at=listed_at, seen_at=seen_at, asked=asked, current=current, unread=unread
    )


def _look_with_causes(session: Session, starts: Collection[GuestStart], reading: _GuestReading) -> ClosingLook:
    """Return the closing look from the last reading, with who has halted guests and which VMs were restarted."""
    users, worked = _read_who_halted(session, starts, reading)
    halted = (guest for guest in reading.current.values() if guest.status in HALTED_IN_BACKUP)
    in_backup, maybe_in_backup = halted_by_backups(session, halted, reading.seen_at or 0)

    running = []
    for start in starts:
        guest = reading.current.get(start.guest.vmid)
        if guest and guest.condition is Condition.RUNNING:
            running.append((guest.node, start))
    restarted = find_restarted_vms(session, running)

    guests = {guest.vmid: guest for guest in reading.listed.guests} | reading.current
    return ClosingLook(
        guests,
        users,
        reading.seen_at,
        in_backup=in_backup,
        maybe_in_backup=maybe_in_backup,
        restarted=restarted,
        worked_s=worked,
    )


def _read_who_halted(
    session: Session, starts: Collection[GuestStart], reading: _GuestReading
) -> tuple[dict[int, str], dict[int, int]]:
    """Return by VMID who has halted the guests that no longer run, and else for how long they ran after their move."""
    users, worked = {}, {}
    for start in starts:
        guest = reading.current.get(start.guest.vmid)
        if not guest or guest.condition is Condition.RUNNING or not start.ran:
            continue
        with ignoring(ApiError):
            nodes = reading.asked & {guest.node, start.guest.node}
            users[guest.vmid] = halted_by(session, guest, nodes, doubts_bulk=True)
            if guest.status == "stopped" and not users[guest.vmid] and not (start.move_failed or start.must_last):
                worked[guest.vmid] = seconds_worked_after_move(session, guest, reading.asked & {start.guest.node})
    return users, worked


def close_run(session: Session, starts: Collection[GuestStart]) -> tuple[dict[int, GuestEnd], list[str]]:
    """Take the closing look, note failed guests for ``status``, and return their ends and warnings."""
    if not starts:
        return {}, []
    look = take_closing_look(session, starts)
    ends = {start.guest.vmid: look.end_of(start) for start in starts}
    return ends, note_failed_guests(Records(session), ends.values())


def run_with_closing_look(session: Session, start: GuestStart, work: Callable[[], dict[str, Any]]) -> dict[str, Any]:
    """Do the work on one guest, and return its result as the closing look confirms it.

    :raises MobilityError: the work or the guest has failed.
    """
    try:
        result = work()
    except MobilityError as error:
        touched = bool(session.written.made) or not error.is_refusal
        failed = GuestStart(
            start.guest,
            start.ran and touched,
            arrived=False,
            move_failed=isinstance(error, TaskFailed),
            left_off=error.setback.left_off,
        )
        add_closing_look_to_error(session, error, failed)
        raise
    ends, warnings = close_run(session, [replace(start, moved_live_at=moved_live_at(result))])
    end = ends[start.guest.vmid]
    result = end.added_to(result)
    if end.failed:
        raise failed_guest_error(end, result, warnings)
    return result


def failed_guest_error(end: GuestEnd, result: dict[str, Any], warnings: Sequence[str]) -> TaskFailed:
    """Return the error for work that had succeeded with this result, and whose guest has failed since."""
    message = " ".join([describe_failed_guests([end]), *warnings])
    return TaskFailed(message, **result | {"guest": end.guest.vmid, "leftovers": []})


def add_closing_look_to_error(session: Session, error: MobilityError, start: GuestStart | None = None) -> None:
    """Add to an error where its guest is now, and in which state.

    :param start: the guest as the run found it; None for a refusal, which has not touched the guest.
    """
    if start is None and "status" not in error.details:
        return
    start = start or GuestStart(Guest(error.details["guest"], "", ""), ran=False)
    ends, warnings = close_run(session, [start])
    add_end_to_error(error, start, ends[start.guest.vmid], warnings)


def add_end_to_error(error: MobilityError, start: GuestStart, end: GuestEnd, warnings: Sequence[str]) -> None:
    """Add to an error what the closing look has shown of its guest."""
    if start.ran or not error.is_refusal:
        error.message = " ".join([error.message + end.postscript(error.details) + start_instructions([end]), *warnings])
    error.details.setdefault("guest", start.guest.vmid)
    error.details |= end.facts


def _will_be_started(start: GuestStart, guest: Guest | None) -> bool:
    """Return whether a guest that ran before is off now, and HA is about to start it.

    A move that the run has stopped following is not waited for.
    """
    if guest is None or not start.ran or guest.condition is not Condition.STOPPED:
        return False
    return guest.hastate in MAY_START and (start.arrived or start.move_failed or guest.hastate not in MOVING)


def _read_statuses_from_nodes(
    session: Session, seen: Resources, wanted: Callable[[Guest], bool], asked: Collection[str]
) -> dict[int, Guest]:
    """Return the wanted guests by VMID, with the status that their nodes report, or else unknown."""
    found = {guest.vmid: replace(guest, status="unknown") for guest in seen.guests if wanted(guest)}
    for (node, _kind), there in group_by_key(((guest.node, guest.type), guest) for guest in found.values()).items():
        if node in asked:
            with ignoring(ApiError):
                found |= {guest.vmid: guest for guest in _refresh_from_node(session, there)}
    return found


def _refresh_from_node(session: Session, guests: Sequence[Guest]) -> list[Guest]:
    """Return the guests with the status and lock that their node reports.

    Leave out a guest that has left the node since the list was read.

    :param guests: guests of one node and one type.
    """
    first = guests[0]
    if len(guests) == 1:
        # For its full list, a node asks the monitor of each VM.
        return [read.refreshed_guest(session, first)]
    rows = session.get(f"/nodes/{first.node}/{first.type}", {"full": True} if first.type == "qemu" else None)
    by_vmid = {int(row["vmid"]): row for row in rows or ()}
    return [
        replace(guest, status=guest_status(row), lock=row.get("lock") or None)
        for guest in guests
        if (row := by_vmid.get(guest.vmid))
    ]
