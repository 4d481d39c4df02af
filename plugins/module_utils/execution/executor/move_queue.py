# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Chooses the next move to start, if the limits allow one.

What the user wants first comes first, then the order of the plan, with exceptions that keep the links busy.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from ...checks.corosync_link import SafeRates
from ...common.grouped import group_by_key
from ...model.moves.move import Mode
from ...planning.placement.plan import ParallelLimits
from ...planning.placement.progress import DrainMove
from ...planning.placement.shares import OneWayLink, links_of
from ..move.follow import MoveFollower
from .link_shares import LinkShares
from .partner_groups import PartnerGroups
from .second_attempts import SecondAttempts
from .state import RunState
from .view import ClusterView

HA_WORKERS = 4
"""Moves of a node that the HA manager carries out at once, where no option says how many."""

BUSY = 12.0
"""Seconds of copying, by the rate of the plan, that moves in progress should still have ahead of them."""

QUEUE = 6
"""How many moves are requested from the HA manager in advance, for each of its workers.

Moves further ahead could not be judged on fresh facts. With fewer, the workers would look after guests that stay,
one by one, before they begin the next move.
"""

Chosen = tuple[DrainMove, tuple[str, ...]]
"""A move, and the targets that have a free slot for it, best first."""


class MoveRoute(NamedTuple):
    """The two nodes of a move, and whether the HA manager carries it out."""

    source: str
    target: str
    ha: bool


@dataclass(frozen=True, slots=True)
class MoveSlots:
    """Limits for simultaneous moves: from a node, to a node, and in the cluster.

    The HA manager begins a move 6 to 15 s after the request, and runs at most ``workers`` moves of a node at once.
    So HA moves hold no more slots than it has workers, and further ones queue up behind them: the delay is paid once,
    and the limits are still kept.

    :ivar moves: the moves that are requested or running.
    :ivar queue: how many moves are requested from the HA manager in advance, for each of its workers.
    """

    limits: ParallelLimits
    workers: int
    moves: Sequence[MoveRoute]
    queue: int = QUEUE

    def has(self, source: str, target: str, ha: bool, partners: int = 0) -> bool:
        """Return whether one more move from ``source`` to ``target`` would keep the limits.

        :param partners: how many guests HA takes along. A group that is larger than a limit goes alone.
        """
        if ha:
            requested = [move for move in self.moves if move.ha and move.source == source]
            if len(requested) >= self.queue * self.workers:
                return False
        group = [MoveRoute(source, target, ha)] * (1 + partners)
        shared = (
            (self.limits.source, [move for move in self.moves if move.source == source]),
            (self.limits.target, [move for move in self.moves if move.target == target]),
            (self.limits.cluster, self.moves),
        )
        return all(self._within_limit(limit, [*others, *group]) for limit, others in shared if others)

    def _within_limit(self, limit: int, moves: Sequence[MoveRoute]) -> bool:
        """Whether no more of these moves go at once than the limit says."""
        asked = Counter(move.source for move in moves if move.ha)
        at_once = len(moves) - asked.total() + sum(min(self.workers, count) for count in asked.values())
        return not limit or at_once <= limit


@dataclass(slots=True)
class MoveQueue:
    """Chooses which waiting move starts next.

    :ivar joins_maintenance: whether maintenance mode starts beside the HA moves, so that all are queued at once.
    :ivar safe_rates: see :class:`LinkShares`.
    """

    state: RunState
    view: ClusterView
    partner_groups: PartnerGroups
    limits: ParallelLimits
    order: tuple[int, ...] = ()
    joins_maintenance: Callable[[], bool] = bool
    second_attempts: SecondAttempts = field(default_factory=SecondAttempts)
    safe_rates: SafeRates = field(default_factory=dict)
    shares: LinkShares = field(init=False)

    def __post_init__(self) -> None:
        self.shares = LinkShares(self.state, self.safe_rates, self.second_attempts)

    def targets(self, entry: DrainMove) -> tuple[str, ...]:
        """Return the targets left for a move, best first.

        These are the planned ones, then any with room if the node must be emptied.
        """
        move = entry.move
        # A request for any other node would take the partners along once more.
        wanted = dict.fromkeys([*self.partner_groups.nodes_of_arrived(entry), move.target, *move.others])
        left = [name for name in wanted if name not in entry.failed]
        if not left and self.state.node:
            left = [name for name in self.view.targets_by_free_memory(move.source) if name not in entry.failed]
        return tuple(left)

    def next(self, going: Mapping[int, MoveFollower], tried: Collection[int], now: float) -> Chosen | None:
        """Return the move to start now, None if none can start.

        :param going: the running moves, by move ID.
        :param tried: the IDs of the moves that are not to be chosen again.
        """
        passed_over = self.partner_groups.held_back().union(tried)
        waiting = [
            entry
            for entry in self._waiting_in_order(going)
            if entry.move.id not in passed_over and entry.not_before <= now and self._predecessors_ended(entry)
        ]
        if not waiting:
            return None
        places = self._slots_used_by(going.values())
        awaited: set[OneWayLink] = set()
        for entry in waiting:
            free = self._free_targets(entry, len(self.partner_groups.partners(entry)), places, going)
            if not free:
                continue
            if awaited.intersection(links_of(entry.move.source, free[0])) and self.shares.needed(entry, free[0]):
                # It would take the part that an earlier move waits for.
                continue
            if full := self.shares.full_links(entry, free[0], going):
                awaited |= full
                continue
            return entry, tuple(name for name in free if not self.shares.full_links(entry, name, going))
        return None

    def _waiting_in_order(self, going: Mapping[int, MoveFollower]) -> list[DrainMove]:
        """Return the waiting moves, sorted by the order that the user has given, then by the plan.

        Moves to replicas copy little, and the HA manager takes its time. Where little is left to copy, others come
        before them, so that the link is not idle, unless the plan has divided the links for its own order.
        A partner that is overdue comes first: it may still be migrating.
        """
        rank = {vmid: number for number, vmid in enumerate(self.order)}
        left = Counter[str]()
        for number, follower in going.items():
            if follower.moving.task is not None and not follower.landed:
                move = self.state.entries[number].move
                left[move.source] += max(0, move.bytes - follower.progress.carried)
        enough = BUSY * self.state.plan.rate if self.state.plan is not None and not self.shares.limits_all else 0.0

        def place(entry: DrainMove) -> tuple[bool, int, bool]:
            move = entry.move
            leaves_link_idle = left[move.source] < enough and (move.replica or move.ha)
            return move.leader is None, rank.get(move.guest, len(rank)), leaves_link_idle

        return sorted(self.state.waiting, key=place)

    def _predecessors_ended(self, entry: DrainMove) -> bool:
        """Return whether all moves that this one has to wait for have ended."""
        others = (self.state.entries.get(number) for number in entry.move.after)
        return not any(other is not None and other.open for other in others)

    def needs_link(self, entry: DrainMove) -> bool:
        """Return whether a move gets the link to itself: its guest is off for a long copy, or it did not converge."""
        return entry.move.alone or self.second_attempts.includes(entry)

    def _is_link_taken(self, entry: DrainMove, target: str, going: Mapping[int, MoveFollower]) -> bool:
        """Return whether the move would share a link with a running one, although one of them needs it to itself."""
        for number, follower in going.items():
            shares_link = entry.move.source == follower.moving.source or target == follower.moving.target
            if shares_link and not follower.landed and any(map(self.needs_link, (entry, self.state.entries[number]))):
                return True
        return False

    def _free_targets(
        self, entry: DrainMove, partners: int, places: MoveSlots, going: Mapping[int, MoveFollower]
    ) -> tuple[str, ...]:
        """Return the targets that have a free slot now, best first; none unless the best one has."""
        wanted = self.targets(entry)
        with_slot = (name for name in wanted if places.has(entry.move.source, name, entry.move.ha, partners))
        free = tuple(name for name in with_slot if not self._is_link_taken(entry, name, going))
        return free if free and free[0] == wanted[0] else ()

    def _slots_used_by(self, going: Iterable[MoveFollower]) -> MoveSlots:
        """Return the slots with these moves in them, and with a short HA queue until moves are known to work.

        A move holds its slot from its request until it has landed: HA may begin at once, and a busy VM can take much
        longer than its log suggests. A guest that has yet to start on its target keeps its slot, so that no other
        follows one that cannot.
        """
        options = self.view.cached_state().options
        workers = options.max_workers if options is not None else HA_WORKERS
        holding = (item.moving for item in going if not item.landed or item.holds_guest_off)
        moves = [MoveRoute(moving.source, moving.target, moving.ha) for moving in holding]
        moves += [MoveRoute(source, target, ha=True) for source, target in self.partner_groups.unfollowed()]
        queue = QUEUE if self._moves_work or self.joins_maintenance() else 1
        return MoveSlots(self.limits, max(1, workers), moves, queue=queue)

    @property
    def _moves_work(self) -> bool:
        """Whether no move has done harm, and a live one has succeeded, or else a restart, if any is planned.

        A request to the HA manager cannot be withdrawn.
        """
        modes = group_by_key((entry.move.mode, entry) for entry in self.state.entries.values())
        risky = modes.get(Mode.ONLINE) or modes.get(Mode.RESTART, [])
        if any(entry.harm for entry in risky):
            return False
        return not risky or any(entry.arrived for entry in risky)
