# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Tracks the guests that the moves of a run have harmed, and decides which moves may still be made.

A fault of QEMU or of a processor hits one VM after the other. So the first guest that fails closes its target, and the
second VM that dies ends all live moves. Both follow from the journal, and so hold for a run that resumes.
"""

from __future__ import annotations

from collections import ChainMap
from dataclasses import dataclass, field

from ...api.errors import MobilityError, TaskFailed
from ...checks.condition import MOST_DEATHS, live_moves_kill_finding
from ...checks.finding import Finding
from ...common.failures import GIVEN_UP, keeps_failing
from ...model.cluster.condition import Condition
from ...model.moves.move import Mode
from ...model.verdicts.final_state import End
from ...planning.placement.progress import FAILED, DrainMove
from ..guest.closing import take_closing_look
from ..guest.restarts import find_restarted_vms
from ..locate import LIST_LAG_S
from ..move.in_progress import shows_no_move
from .state import RunState
from .view import ClusterView

RESTARTS_EVERY_S = 30.0
"""Seconds between checks of the targets for VMs that HA has restarted."""


@dataclass(slots=True)
class Casualties:
    """Tracks the guests that have failed because of a run's moves.

    :ivar accepts_deaths: whether live moves go on to the other targets, however many VMs die.
    """

    state: RunState
    view: ClusterView
    accepts_deaths: bool = False
    _due: dict[int, float] = field(default_factory=dict)
    _restarts_due: float = 0.0
    _failures: dict[str, dict[int, str]] = field(default_factory=dict)

    def note_failure(self, entry: DrainMove, error: MobilityError) -> None:
        """Count an attempt that has disturbed its guest. A run that resumes counts from zero."""
        # Deaths have their own limit, and one busy VM says nothing about the next.
        # A group counts once.
        if (
            not entry.move.leader
            and isinstance(error, TaskFailed)
            and error.setback.converged
            and not error.setback.died
        ):
            self._failures.setdefault(entry.target, {})[entry.move.id] = error.message

    @property
    def gives_up(self) -> bool:
        """Whether so many moves have failed for good with the same cause that no other one starts."""
        failures = ChainMap(*self._failures.values())
        return keeps_failing(why for number, why in failures.items() if self.state.entries[number].stage == FAILED)

    @property
    def closed(self) -> dict[str, str]:
        """Return the nodes that get no more guests, each with the sentence about what has failed there."""
        entries = reversed(self.state.entries.values())
        failing = {node: f"{GIVEN_UP} there" for node, found in self._failures.items() if keeps_failing(found.values())}
        return failing | {entry.target: why for entry in entries if (why := entry.harm or entry.no_start)}

    @property
    def end_of_live_moves(self) -> Finding | None:
        """Return why no VM may move live any more; None while they may."""
        entries = self.state.entries.values()
        dead = [entry.move.label for entry in entries if entry.harm and entry.move.mode is Mode.ONLINE]
        if len(dead) < MOST_DEATHS or self.accepts_deaths:
            return None
        return live_moves_kill_finding(dead)

    @property
    def unseen(self) -> list[DrainMove]:
        """Return the live moves that have ended while nobody answered. Their VMs may have died."""
        lost = [entry for entry in self.state.waiting if entry.handle and entry.move.mode is Mode.ONLINE]
        guests = ((entry, self.view.guest(entry.move.guest)) for entry in lost)
        return [entry for entry, guest in guests if guest and guest.node == entry.target and shows_no_move(guest)]

    def look(self, *, now: bool = False) -> list[DrainMove]:
        """Note the guests that have failed after their arrival, and return their moves.

        Requests are only sent for a guest that is listed as down, and for a node to which HA has brought VMs.

        :param now: whether to ask for restarts even if that was done a moment ago.
        """
        time = self.view.session.clock.monotonic()
        arrived = [entry for entry in self.state.arrived if entry.start.ran and not entry.harm]
        suspects = [entry for entry in arrived if self._is_listed_as_down(entry, time)]
        if arrived and (now or time >= self._restarts_due):
            self._restarts_due = time + RESTARTS_EVERY_S
            others = [entry for entry in arrived if entry not in suspects]
            restarted = find_restarted_vms(self.view.session, ((entry.target, entry.start) for entry in others))
            suspects += [entry for entry in others if entry.move.guest in restarted]
        return self.examine(suspects)

    def examine(self, entries: list[DrainMove]) -> list[DrainMove]:
        """Ask the nodes of these arrived guests. Note those that have failed, and return their moves."""
        harmed = []
        for entry in entries:
            end = take_closing_look(self.view.session, [entry.start]).end_of(entry.start)
            if end.end in (End.DOWN, End.RESTARTED):
                self.state.change(entry, row=entry.row | {"harm": end.sentence}, target=end.guest.node)
                harmed.append(entry)
        return harmed

    def _is_listed_as_down(self, entry: DrainMove, time: float) -> bool:
        """Return whether the list shows an arrived guest as down, allowing for the lag of the list."""
        vmid = entry.move.guest
        if time < self._due.setdefault(vmid, time + LIST_LAG_S):
            return False
        guest = self.view.guest(vmid)
        if guest is None or guest.condition in (Condition.RUNNING, Condition.UNKNOWN):
            return False
        self._due[vmid] = time + 5 * LIST_LAG_S
        return True
