# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keeps guests of different homes from being down together, boots included.

People put a name server on each node, and write no rule. Rebooting one node after the other never stops both.
"""

from __future__ import annotations

from dataclasses import dataclass, field

from ...model.moves.move import Mode
from ...planning.placement.home import Homes
from ...planning.placement.progress import AS_PARTNER, FAILED, MOVING, DrainMove
from .partner_groups import PartnerGroups
from .state import RunState
from .view import ClusterView


@dataclass(slots=True)
class HomeTurns:
    """Knows which guests are down for the restart migrations of one step."""

    state: RunState
    view: ClusterView
    partner_groups: PartnerGroups
    _booted_at: dict[int, float] = field(default_factory=dict)

    def note_start(self, entry: DrainMove) -> None:
        """Count a guest as down for its expected boot time from now, because nothing shows the end of its boot."""
        self._booted_at[entry.move.id] = self.view.session.clock.monotonic() + entry.move.boot

    def awaited_by(self, entry: DrainMove) -> DrainMove | None:
        """Return the move of a guest of another home that is down, if this move would take a guest down too."""
        if not self.partner_groups.restarting(entry):
            return None
        restarts = (item for item in self.state.entries.values() if item.move.mode is Mode.RESTART)
        others = (item for item in restarts if self._home_of(item) != self._home_of(entry))
        return next(filter(self._is_down, others), None)

    @property
    def visitors_boot(self) -> bool:
        """Whether a guest still boots whose home is not among the nodes that are emptied."""
        entries = filter(self._is_booting, self.state.entries.values())
        return any(self._home_of(entry) not in self.state.nodes for entry in entries)

    def _home_of(self, entry: DrainMove) -> str:
        homes = Homes(self.view.policy.judge.homes, self.state.nodes)
        return homes.of(entry.move.leader or entry.move.guest, entry.move.source)

    def _is_booting(self, entry: DrainMove) -> bool:
        return self._booted_at.get(entry.move.id, 0.0) > self.view.session.clock.monotonic()

    def _is_down(self, entry: DrainMove) -> bool:
        if self._is_booting(entry):
            return True
        if entry.stage == AS_PARTNER:
            return any(member.stage == MOVING for member in self.partner_groups.partners(entry))
        if entry.stage == FAILED and entry.started:
            guest = self.view.guest(entry.move.guest)
            fails_proof = entry.error is not None and bool(entry.error.setback.proof)
            return fails_proof or (guest is not None and not guest.running)
        return entry.stage == MOVING
