# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Judges each move of a run again just before it begins, with all moves counted that are in progress then."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field, replace

from ...api import read
from ...api.errors import Blocked, Conflict
from ...checks.finding import Severity
from ...common.quantity import and_more
from ...model.cluster.resources import Guest
from ...model.moves.in_flight import MovesInFlight
from ...model.moves.move import Mode
from ...planning.placement.moves import find_mode
from ...planning.placement.plan import Fate, Move
from ...planning.placement.policy import Pinned
from ...work.claims import Claims
from ..move.admission import (
    MustWait,
    claim_of,
    wait_for_free_links,
    wait_for_partners,
    wait_if_space_is_unsure,
    waiting_if_others_block,
)
from ..move.budgets import find_exceeded_budget, require_budgets
from ..move.handle import MoveHandle
from ..move.in_flight import InFlightReader
from ..move.in_progress import shows_no_move
from ..move.prepare import MoveDecision, decide_move
from ..move.request import MoveRequest
from ..move.same_move import SameMoves
from ..move.targets import MoveContext
from .partner_groups import PartnerGroups
from .state import RunState
from .view import ClusterView

QUIET_S = 30.0
"""Seconds for which the list of tasks is reused while nothing shows a move of others. A VM's lock shows one at once."""


class OverBudget(Exception):
    """A move would exceed a disruption budget now.

    :ivar by_own_moves: whether a move of the same run uses the budget, so that the turn of this move will come.
    """

    def __init__(self, why: str, *, by_own_moves: bool) -> None:
        super().__init__(why)
        self.by_own_moves = by_own_moves


@dataclass(slots=True)
class MoveGate:
    """Admits the moves of one run.

    :ivar exact: whether a guest moves with the requested options or not at all. Otherwise the options that do not suit
        it are left out.
    :ivar read_apart: the guests whose moves are judged by a snapshot of their own, which is read in their turn.
    :ivar follows: whether the run follows its moves. If not, it only waits for what would make them fail.
    """

    state: RunState
    view: ClusterView
    partner_groups: PartnerGroups
    request: MoveRequest
    exact: bool = False
    read_apart: Collection[int] = ()
    follows: bool = True
    claims: Claims = field(init=False)
    _reader: InFlightReader = field(init=False)
    _same_moves: SameMoves = field(init=False)
    _last: MovesInFlight | None = None
    _obstacles: dict[int, MustWait] = field(default_factory=dict)

    def __post_init__(self) -> None:
        self.claims = Claims(self.view.session.clock, (node.name for node in self.view.cached_state().nodes))
        self._reader = InFlightReader(self.view.session)
        self._same_moves = SameMoves(self.view.session)

    def admit(
        self, guest: Guest, targets: tuple[str, ...], going: Collection[MoveHandle], *, alone: bool = False
    ) -> MoveDecision:
        """Check a move in this run's turn, claim it, and return the decision.

        :param going: the moves of this run that are in progress.
        :param alone: whether the move needs the links of its nodes to itself.
        :raises MustWait: moves of others have to end first.
        :raises OverBudget: too many guests of a group would be down.
        :raises MobilityError: the move is refused.
        """
        with self._turn(guest) as others:
            obstacle = self._obstacles.get(guest.vmid)
            if obstacle is not None and obstacle.still_holds(others):
                raise obstacle.with_traceback(None)
            self._obstacles.pop(guest.vmid, None)
            try:
                decision = self._judge(self.view.guest(guest.vmid) or guest, targets, going, others, alone=alone)
            except MustWait as new_obstacle:
                self._obstacles[guest.vmid] = new_obstacle
                raise
            if decision.moving is not None:
                self.claims.add(claim_of(decision.moving))
            return decision

    def awaited_by(self, vmids: Collection[int]) -> set[int]:
        """Return the VMIDs of the guests that others migrate, and for which these guests have to wait."""
        return {other for vmid, obstacle in self._obstacles.items() if vmid in vmids for other in obstacle.awaited}

    def _judge(
        self,
        guest: Guest,
        targets: tuple[str, ...],
        going: Collection[MoveHandle],
        others: MovesInFlight,
        *,
        alone: bool,
    ) -> MoveDecision:
        """Return the decision on a move that nothing is in the way of; see :meth:`admit`."""
        if self.exact and (self.follows or shows_no_move(guest)):
            self._same_moves.wait(guest, targets, self.claims.of_others())
        if guest.node not in targets:
            wait_for_partners(guest, self.view.policy.judge.placement, others)
            if self.exact and self.view.policy.max_down and shows_no_move(guest):
                # The list of guests lags.
                guest = read.refreshed_guest(self.view.session, guest)
                self._require_possible_budgets(guest, others)
            self._require_budgets(guest, going, others)
        with waiting_if_others_block(others, targets):
            decision = self._decide(guest, targets, going, others)
        if decision.start:
            self._same_moves.require_untried(guest)
        wait_if_space_is_unsure(decision.findings, others, decision.target)
        if decision.start and self.follows and others.moves:
            needs_link = guest.vmid in self.read_apart and decision.cost.needs_link
            if alone or needs_link:
                wait_for_free_links(guest, decision.target, others)
        return decision

    def _require_possible_budgets(self, guest: Guest, others: MovesInFlight) -> None:
        """Raise :class:`Blocked` if the move exceeds a budget even when all other moves have ended."""
        ran = {entry.move.guest for entry in self.state.entries.values() if entry.ran or entry.move.leader}
        seen = replace(others, landed=others.landed | ran).corrected(self.view.seen())
        restarting = [move.guest for move in self._partners(guest) if move.mode is Mode.RESTART]
        if find_mode(guest, self.request.mode, guest.running) is Mode.RESTART:
            restarting.append(guest.vmid)
        require_budgets(seen, self.view.policy, guest, restarting)

    def _partners(self, guest: Guest) -> list[Move]:
        """Return the planned moves of the guests that HA takes along."""
        entry = self.state.of_guest(guest.vmid)
        if entry is None:
            return []
        return [partner.move for partner in self.partner_groups.partners(entry)]

    def _require_budgets(self, guest: Guest, going: Collection[MoveHandle], others: MovesInFlight) -> None:
        """Raise :class:`MustWait` or :class:`OverBudget` if the move would exceed a budget now."""
        excess = find_exceeded_budget(
            others.corrected(self.view.seen()).guests,
            self.view.policy,
            guest,
            proofs=self.request.proofs,
            down=others.down | {moving.vmid for moving in going if moving.proof},
            entries=self.state.entries.values(),
        )
        if excess is None:
            return
        if awaited := others.of(excess.members):
            raise MustWait(awaited, excess.why)
        raise OverBudget(excess.why, by_own_moves=any(moving.vmid in excess.members for moving in going))

    def _decide(
        self, guest: Guest, targets: tuple[str, ...], going: Collection[MoveHandle], others: MovesInFlight
    ) -> MoveDecision:
        """Return the decision on a guest's move, with all other moves counted."""
        around = self._context(guest, going, others)
        if self.exact:
            return decide_move(self.view.session, replace(self.request, guest=str(guest.vmid), targets=targets), around)
        request = self._in_planned_way(guest).for_one_of_many(guest, targets)
        try:
            return decide_move(self.view.session, request, around)
        except Conflict as conflict:
            # The guest is on its way to a node that is not among the targets. That node will do as well.
            target = conflict.setback.target
            if target is None or target == guest.node:
                raise
            return decide_move(self.view.session, self.request.for_one_of_many(guest, (str(target),)), around)

    def _context(self, guest: Guest, going: Collection[MoveHandle], others: MovesInFlight) -> MoveContext:
        """Return what the run knows of the cluster and of its other moves."""
        arriving = {moving.vmid: moving.target for moving in going}
        following = {entry.move.guest: entry.move.target for entry in self.state.entries.values() if entry.open}
        if guest.vmid in self.read_apart:
            following.pop(guest.vmid, None)
            return MoveContext(
                None,
                others.corrected(self.view.seen()),
                arriving,
                judge=self.view.policy.judge,
                following=following,
                others=others,
                timed=bool(others.moves) and self.request.may_restart(guest),
                is_only_move=len(self.state.entries) == 1 + len(self._partners(guest)),
            )
        entry = self.state.of_guest(guest.vmid)
        return replace(
            self.view.around(arriving, following, others),
            planned=entry.move if entry else None,
            sources={item.move.guest: item.move.source for item in self.state.entries.values()},
            stopping={stay.guest for stay in self.state.stays if stay.fate is Fate.STOP},
            judges_cluster=self.exact,
        )

    def _in_planned_way(self, guest: Guest) -> MoveRequest:
        """Return the request with the means that the plan has for a guest. No other guest restarts or loses a disc."""
        entry = self.state.of_guest(guest.vmid)
        if entry is None:
            return self.request
        move = entry.move
        return replace(
            self.request,
            mode=Mode.RESTART.value if move.restarts_vm else self.request.mode,
            eject=any(item.discs for item in (move, *self._partners(guest))),
            same_pool=bool(move.storage_map) and self.view.policy.pinned is Pinned.AUTO,
        )

    @contextmanager
    def _turn(self, guest: Guest) -> Iterator[MovesInFlight]:
        """Keep other tasks of this controller from checking moves, and yield the moves of others."""
        with self.claims.turn() as others_were_here:
            if others_were_here or guest.vmid in self._obstacles:
                self.view.forget()
            seen = self.view.seen()
            own = {entry.move.guest for entry in self.state.entries.values() if entry.asked or entry.move.leader}
            own.add(guest.vmid)
            others_move = any(not shows_no_move(other) for other in seen.guests if other.vmid not in own)
            # A container has no lock while it shuts down.
            busy = others_were_here or others_move or self.view.policy.max_down or (self._last and self._last.moves)
            if guest.vmid in self.read_apart:
                busy = True
            ended = len(self._reader.ended)
            others = self._reader.read(seen, self.claims.of_others(), own, fresh=0.0 if busy else QUIET_S)
            if self._last is not None and len(self._reader.ended) > ended:
                # What has landed takes space that the snapshot does not know of.
                self.view.expire(node for move in self._last.moves for node in (move.source, move.target))
            self._last = others
            yield others


def shorten_refusal(refusal: Blocked, guest: Guest, targets: tuple[str, ...], accept: Collection[str]) -> Blocked:
    """Return the refusal with its first cause, and the other losses that the same consent would allow.

    In a large cluster, there are causes for each of many targets.
    """
    findings = refusal.setback.findings
    causes = [item for item in findings if item["severity"] == Severity.BLOCK.value and item["id"] not in accept]
    if len(targets) < 3 or not causes:
        return refusal
    named: dict[tuple[object, ...], str] = {}
    for item in causes:
        if item["id"] == causes[0]["id"]:
            loss = tuple(item["evidence"].get(key) for key in ("sid", "because"))
            named.setdefault(loss, "{message} ({id}); {remedy}".format_map(item))
    why = ". ".join(named.values())
    return Blocked(
        f"{guest.label} cannot migrate to {targets[0]}{and_more(len(targets) - 1)}: {why}.", **refusal.details
    )
