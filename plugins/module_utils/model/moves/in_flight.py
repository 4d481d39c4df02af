# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Moves of guests and disks that others have in progress, and what they add to the state of the cluster.

Each move counts at its worst. So a refusal that it may have caused is not final, and is judged again after its end.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace

from ...common.quantity import format_short_list
from ..cluster.node_facts import NodeFacts
from ..cluster.resources import Guest, Resources
from ..state import ClusterState

UNKNOWN_PLACE = ""
"""Stands for a node or storage that a move has not named yet. It counts as every node or storage."""


@dataclass(frozen=True, slots=True)
class MoveInFlight:
    """A move of a guest or of its disks that is in progress.

    :ivar target: the node that the guest moves to; for a move of disks, the node that the guest is on.
    :ivar ran: whether the guest will run after the move.
    :ivar stops: whether the guest is out of service during the move.
    :ivar brings: the most bytes that the move writes, by storage.
    """

    guest: Guest
    source: str
    target: str
    ran: bool = False
    stops: bool = False
    brings: Mapping[str, int] = field(default_factory=dict)

    @property
    def of_disks(self) -> bool:
        """Whether only disks move, and the guest stays on its node."""
        return self.target == self.source

    def may_arrive_on(self, node: str) -> bool:
        """Return whether the guest is not listed on the node yet, and may be on its way there."""
        if self.of_disks or self.guest.node != self.source or node == self.source:
            return False
        return self.target in (node, UNKNOWN_PLACE)

    def bytes_for(self, storage: str, node: str, *, shared: bool) -> int:
        """Return how many bytes the move may still write to a storage of a node."""
        if self.of_disks and (shared or node == self.source):
            return self.brings.get(storage, 0) + self.brings.get(UNKNOWN_PLACE, 0)
        if self.may_arrive_on(node) and not shared:
            return self.brings.get(storage, 0)
        return 0


@dataclass(frozen=True, slots=True)
class MovesInFlight:
    """All moves that are in progress at one moment.

    :ivar landed: guests whose move has just ended, and that run although the list of guests does not say so yet.
    """

    moves: tuple[MoveInFlight, ...] = ()
    landed: frozenset[int] = frozenset()

    @property
    def down(self) -> set[int]:
        """The VMIDs that are out of service for their move, and count against a disruption budget."""
        return {move.guest.vmid for move in self.moves if move.stops}

    def arriving_on(self, node: str) -> frozenset[int]:
        """Return the VMIDs that may be on their way to the node."""
        return frozenset(move.guest.vmid for move in self.moves if move.may_arrive_on(node))

    def corrected(self, seen: Resources) -> Resources:
        """Return the resources with guests marked as running that are only off for their move.

        This makes their memory count.
        """
        return replace(seen, guests=self._marked_as_running(seen.guests))

    def counted_in(self, state: ClusterState) -> ClusterState:
        """Return the state with the memory and storage space that the moves may take counted as used."""
        if not self.moves and not self.landed:
            return state
        shared = {storage.id for storage in state.storages if storage.shared}
        status = []
        for item in state.storage_status:
            taken = self.bytes_for(item.storage, item.node, shared=item.storage in shared)
            status.append(replace(item, avail=max(0, item.avail - taken)) if taken else item)
        return replace(
            state,
            guests=self._marked_as_running(state.guests),
            storage_status=tuple(status),
            node_facts=tuple(map(self._with_memory_not_freed, state.node_facts)),
        )

    def _with_memory_not_freed(self, facts: NodeFacts) -> NodeFacts:
        """Count the VMs that are listed on their target already. Their source frees the memory when the task ends."""
        held = 0
        for move in self.moves:
            if move.source == facts.name != move.guest.node and move.ran and not move.stops:
                held += move.guest.memory_in_use
        if not held:
            return facts
        return replace(facts, memory_own=(facts.memory_own or 0) + held)

    def bytes_for(self, storage: str, node: str, *, shared: bool) -> int:
        """Return how many bytes all moves may still write to a storage of a node."""
        return sum(move.bytes_for(storage, node, shared=shared) for move in self.moves)

    def concerning(self, nodes: Collection[str]) -> list[MoveInFlight]:
        """Return the moves that start on one of these nodes, or may arrive on one."""
        return [move for move in self.moves if move.source in nodes or any(map(move.may_arrive_on, nodes))]

    def of(self, vmids: Collection[int]) -> list[MoveInFlight]:
        """Return the moves of these guests."""
        return [move for move in self.moves if move.guest.vmid in vmids]

    def _marked_as_running(self, guests: tuple[Guest, ...]) -> tuple[Guest, ...]:
        """Return the guests, with those that will run after their move marked as running at full memory."""
        will_run = self.landed | {move.guest.vmid for move in self.moves if move.ran}
        if not will_run:
            return guests
        return tuple(
            replace(guest, status="running", mem=guest.maxmem)
            if guest.vmid in will_run and not guest.running
            else guest
            for guest in guests
        )


def describe_moves(moves: Collection[MoveInFlight]) -> str:
    """Return ``the migration of 200 dns1``, or ``the migrations of …``."""
    noun = "migrations" if len(moves) > 1 else "migration"
    labels = [move.guest.label for move in moves]
    return f"the {noun} of {format_short_list(labels)}"
