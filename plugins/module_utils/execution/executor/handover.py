# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decides when a drain may end before its HA migrations do, so that maintenance mode starts while they run.

A guest whose HA rule prefers the node only leaves by maintenance mode, which takes two rounds of the HA manager to
start. The manager works off requests in their order, so a migration that was requested first keeps its target. If it
fails, the manager tries again at once, with a target of its own choice (docs/proxmox-ve.md §7.5).
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass, field

from ...checks.media import CLOUDINIT_NAME
from ...model.moves.move import Mode
from ...model.verdicts.local_networks import local_nics
from ...model.verdicts.protection import lost_by_move
from ...planning.placement.affinity import Affinity
from ...planning.placement.moves import MoveBuilder, find_node
from ...planning.placement.plan import Fate, How
from ...planning.placement.progress import MAINTENANCE, MOVING, DrainMove
from ...planning.placement.versions import node_versions
from ..move.request import MoveRequest
from .state import RunState
from .trial import QemuTrial
from .view import ClusterView


@dataclass(slots=True)
class Handover:
    """Finds the migrations that ``node_maintenance`` can follow in place of the drain."""

    state: RunState
    view: ClusterView
    request: MoveRequest
    trial: QemuTrial
    _verdicts: dict[frozenset[int], bool] = field(default_factory=dict)

    @property
    def is_expected(self) -> bool:
        """Whether the open moves can be handed over as soon as they are requested."""
        return self._may_hand_over([entry for entry in self.state.entries.values() if entry.open])

    def due(self) -> list[DrainMove]:
        """Return all open moves if they can be handed over now; otherwise nothing."""
        entries = [entry for entry in self.state.entries.values() if entry.open]
        are_requested = all(entry.stage == MOVING for entry in entries)
        return entries if are_requested and self._may_hand_over(entries) else []

    def _may_hand_over(self, entries: Collection[DrainMove]) -> bool:
        if not entries or not self._is_worthwhile or self._needs_the_drain:
            return False
        if not all(map(self._is_plain, entries)):
            return False
        key = frozenset(entry.move.id for entry in entries)
        if key not in self._verdicts:
            self._verdicts[key] = self._is_any_target_safe(entries)
        return self._verdicts[key]

    @property
    def _is_worthwhile(self) -> bool:
        """Whether maintenance mode has a running guest to move."""
        moves = (entry.move for entry in self.state.entries.values())
        return any(move.how is How.MAINTENANCE and move.mode is not Mode.OFFLINE for move in moves)

    @property
    def _needs_the_drain(self) -> bool:
        """Whether something has gone wrong, or depends on how the migrations end."""
        if any(entry.failed or entry.harm for entry in self.state.entries.values()) or self.state.failed_guests:
            return True
        if any(stay.fate is not Fate.STAYS for stay in self.state.stays):
            return True
        return bool(self.request.max_pause or self.request.proofs.is_given or self.view.policy.max_down)

    def _is_plain(self, entry: DrainMove) -> bool:
        """Return whether HA migrates the VM live, with no disk to copy and nothing to undo."""
        move = entry.move
        is_live_by_ha = move.ha and move.mode is Mode.ONLINE and move.how is How.REQUEST
        has_steps = move.discs or move.relaxes or CLOUDINIT_NAME.id in move.warnings
        return is_live_by_ha and not (move.replica or move.disks or has_steps)

    def _is_any_target_safe(self, entries: Collection[DrainMove]) -> bool:
        """Return whether each guest may go to each node that HA could choose, even if all others go there too."""
        state = self.view.with_current_work(self.view.state())
        movers, affinity = MoveBuilder(state, self.view.policy.judge), Affinity.of(state)
        # HA knows nothing of cordons.
        nodes = {node.name for node in state.nodes if node.online and not node.maintenance} - set(self.state.nodes)
        for entry in entries:
            for name in affinity.stable_nodes(entry.move.guest, nodes):
                partners = map(self.view.guest, affinity.apart.get(entry.move.guest, ()))
                is_avoided = any(partner is not None and partner.node == name for partner in partners)
                if not is_avoided and not self._is_safe(movers, entry, name):
                    return False
        return True

    def _is_safe(self, movers: MoveBuilder, entry: DrainMove, target: str) -> bool:
        """Return whether the options and the checks allow the guest on the node."""
        state, to = movers.state, self.view.policy.to
        guest = state.guest(entry.move.guest)
        if guest is None or guest.node != entry.move.source or (to is not None and target not in to):
            return False
        levels = node_versions(state, releases_only=True)
        if levels[target] < levels[guest.node] or self.trial.untried_version(entry, target):
            return False
        if lost_by_move(state, guest, guest.node, target) or local_nics(state, guest):
            return False
        arriving = self._may_arrive_on(target) - {guest.vmid}
        judged = movers.judge(movers.move(guest, find_node(state, target), arriving=arriving))
        return not (judged.blocking or judged.risky or judged.harmful)

    def _may_arrive_on(self, node: str) -> frozenset[int]:
        """Return the guests that the drain has sent or will send to the node, and those that HA could send there."""
        state = self.view.cached_state()
        there = {guest.vmid for guest in state.guests_on(node)}
        found = set()
        for entry in self.state.entries.values():
            is_up_to_ha = entry.move.ha and (entry.open or entry.stage == MAINTENANCE)
            if is_up_to_ha or node == (entry.target or entry.move.target):
                found.add(entry.move.guest)
        return frozenset(found - there)
