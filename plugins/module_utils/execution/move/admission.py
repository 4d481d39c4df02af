# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Admits a move of a guest or of disks: checks it in this task's turn, with the moves of others counted, and claims it.

If the moves of others may be what blocks the move, the task waits and checks again.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator
from contextlib import contextmanager
from typing import TypeVar

from ...api.errors import Blocked, TimedOut
from ...api.session import Session
from ...checks import disks, space
from ...checks.capacity import MEMORY
from ...checks.finding import Finding, Severity
from ...checks.placement import STRICT
from ...common.quantity import format_duration
from ...model.cluster.resources import Guest, Resources
from ...model.guests.placement import Placement
from ...model.moves.in_flight import MoveInFlight, MovesInFlight, describe_moves
from ...model.moves.move import Mode
from ...work.claims import Claim, Claims
from ...work.report import Report
from ..locate import read_resources
from .handle import MoveHandle
from .in_flight import InFlightReader
from .no_progress import ProgressWatch

POLL_S = 5.0
Decision = TypeVar("Decision")


class MustWait(Exception):
    """A move cannot start before others have ended. Nothing has been done for it yet."""

    def __init__(self, moves: Collection[MoveInFlight], why: str) -> None:
        super().__init__(why)
        self.awaited = {move.guest.vmid for move in moves}
        self.what = f"{describe_moves(moves)} to end: {why.rstrip('.')}"

    def still_holds(self, others: MovesInFlight) -> bool:
        """Return whether none of the awaited moves has ended, so that another check would be in vain."""
        return len(others.of(self.awaited)) == len(self.awaited)


def admit(
    session: Session,
    claims: Claims,
    guest: Guest,
    check: Callable[[Resources, MovesInFlight], Decision],
    *,
    seen: Resources,
    timeout: float,
    report: Report,
) -> Decision:
    """Check a move in this task's turn, waiting while others block it, and return the decision.

    ``check`` makes the decision, adds the claim itself and may raise :class:`MustWait`.

    :param seen: the list of guests, read after ``claims`` was made.
    :param timeout: seconds to wait, 0 for no limit.
    """
    clock, reader = session.clock, InFlightReader(session)
    began, waiting = clock.monotonic(), None
    watch = ProgressWatch(session, lambda: seen.guests)
    while True:
        with claims.turn() as others_were_here:
            if others_were_here or waiting is not None:
                seen = read_resources(session)
            others = reader.read(seen, claims.of_others(), own={guest.vmid})
            if waiting is None or not waiting.still_holds(others):
                try:
                    return check(others.corrected(seen), others)
                except MustWait as obstacle:
                    if waiting is None:
                        report.say(f"  {guest.label}  waits for {obstacle.what}")
                    waiting = obstacle
        if timeout and clock.monotonic() - began > timeout:
            raise TimedOut(
                f"{guest.label} has waited {format_duration(timeout)} for {waiting.what}. Run this again, or raise"
                " timeout."
            )
        watch.require_progress(waiting.awaited.copy)
        clock.sleep(POLL_S)


@contextmanager
def waiting_if_others_block(others: MovesInFlight, nodes: Collection[str]) -> Iterator[None]:
    """Turn a refusal into :class:`MustWait` if the end of other moves may lift it.

    :param nodes: the target nodes of the move.
    """
    try:
        yield
    except Blocked as refusal:
        for finding in refusal.setback.findings:
            awaited = _moves_causing_finding(finding["id"], others, nodes)
            if awaited and finding["severity"] == Severity.BLOCK.value:
                raise MustWait(awaited, finding["message"]) from None
        raise


def wait_if_space_is_unsure(
    findings: Iterable[Finding], others: MovesInFlight, node: str, shared: bool = False
) -> None:
    """Raise :class:`MustWait` while others write to a pool on which the data may not fit.

    A full pool would stop all of these moves.

    :param shared: whether the storage is shared.
    :raises MustWait: other moves write to a storage whose free space is unsure.
    """
    for finding in findings:
        if finding.id in (space.SPACE_UNSURE.id, disks.SPACE_UNSURE.id):
            storage = finding.storage or ""
            if writers := [move for move in others.moves if move.bytes_for(storage, node, shared=shared)]:
                raise MustWait(writers, finding.message)


def _moves_causing_finding(finding: str, others: MovesInFlight, nodes: Collection[str]) -> list[MoveInFlight]:
    """Return the moves of others whose end may clear a blocking finding."""
    concerning = others.concerning(nodes)
    if finding in (MEMORY.id, space.SPACE.id, space.SPACE_UNSURE.id):
        return concerning
    if finding in (disks.SPACE.id, disks.SPACE_UNSURE.id, disks.HEADROOM.id):
        # The storage may be shared.
        return [move for move in others.moves if move.of_disks or move in concerning]
    if finding == STRICT.id:
        # A guest that is known to arrive there will still be in the way afterwards.
        return [move for move in concerning if move.target not in nodes]
    return []


def wait_for_partners(guest: Guest, placement: Placement, others: MovesInFlight) -> None:
    """Raise :class:`MustWait` while a guest moves that has to share a node with this one.

    Until that move ends, the node that they have to share is unknown.
    """
    partners = [move for move in others.of(placement.partners(guest.vmid)) if not move.of_disks]
    if partners:
        raise MustWait(partners, f"a placement rule keeps {guest.label} on the same node")


def wait_for_free_links(guest: Guest, target: str, others: MovesInFlight) -> None:
    """Raise :class:`MustWait` while others move guests or disks on the nodes of a move."""
    if moves := others.concerning((guest.node, target)):
        raise MustWait(moves, f"{guest.label} needs the link to itself")


def claim_of(moving: MoveHandle) -> Claim:
    """Return the claim of a guest's move. A VM with a proof counts as down until it has passed the proof."""
    return Claim(
        moving.vmid,
        moving.name,
        moving.source,
        target=moving.target,
        ran=moving.was_running,
        stops=moving.was_running and (moving.mode == Mode.RESTART.value or bool(moving.proof)),
        storages=dict(moving.storage_map),
    )
