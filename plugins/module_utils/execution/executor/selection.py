# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The plan for the guests that ``migrate`` or ``preflight`` names, and what is refused before the first one moves."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import partial

from ...api.errors import Invalid, MobilityError, PermissionDenied, Unsupported
from ...api.session import Session
from ...checks.finding import Finding
from ...common.ignoring import log_ignored
from ...model.cluster.resources import Guest, Resources
from ...model.moves.move import Mode
from ...model.state import ClusterState
from ...planning.placement.flooding import limit_finding, within_safe_limit
from ...planning.placement.ha_limits import ignored_limit_findings
from ...planning.placement.partners import Partners
from ...planning.placement.plan import Move, Plan
from ...planning.placement.plan_findings import plan_findings
from ...planning.placement.policy import Policy
from ...planning.placement.spread import plan_spread
from ..move.prepare import decide_move
from ..move.request import MoveRequest
from ..move.targets import MoveContext, choose_mode, fit_request
from ..move.way import check_sync_and_storage_rights, may_lack_rights, require_rights_for_way


@dataclass(slots=True)
class SelectedMoves:
    """The guests of one call that are not on a target yet, with their plan.

    :ivar has_one_guest: whether the call has one guest. That one is read in its turn, and not judged by ``state``.
    :ivar arriving: the targets of the moves that have passed their checks so far, by VMID.
    """

    state: ClusterState
    guests: Sequence[Guest]
    request: MoveRequest
    policy: Policy
    has_one_guest: bool
    partners: Partners
    plan: Plan = field(init=False)
    arriving: dict[int, str] = field(default_factory=dict)

    def __post_init__(self) -> None:
        restart = self.request.mode == Mode.RESTART.value
        guests, leaders = [*self.guests, *self.partners.unnamed.values()], self.partners.leaders
        make = partial(plan_spread, self.state, guests, leaders=leaders, restart=restart, in_order=self.has_one_guest)
        self.plan = make(self.policy) if self.has_one_guest else within_safe_limit(make, self.state, self.policy)

    def findings(self) -> list[Finding]:
        """Return the findings about the plan as a whole. A single move has those about its copy among its own."""
        if self.has_one_guest:
            return ignored_limit_findings(self.plan.moves, self.state, self.policy)
        limited = [limit_finding(self.plan.bwlimit, self.plan.bwlimit_alone)] if self.plan.bwlimit else []
        return [*limited, *plan_findings(self.plan, self.plan.moves, self.state, self.policy)]

    def in_turn(self, seen: Resources) -> Iterator[tuple[Move, MoveRequest, MoveContext]]:
        """Yield each move with what judges it as if those in ``arriving`` had been made.

        A partner that the task does not name is judged with the guest that takes it along.
        """
        following = {move.guest: move.target for move in self.plan.moves}
        around = MoveContext(self.state, seen, self.arriving, judge=self.policy.judge, following=following)
        if self.has_one_guest:
            around = MoveContext(None, seen, judge=self.policy.judge, timed=True, is_only_move=True)
        for move in self.plan.moves:
            if move.leader and move.guest in self.partners.unnamed:
                continue
            yield move, replace(self.request, guest=str(move.guest), targets=(move.target, *move.others)), around

    def option_refusal(self, guest: Guest) -> MobilityError | None:
        """Return why the options do not work for a guest, by the snapshot."""
        shared = None if self.has_one_guest else self.state
        try:
            choose_mode(guest, self.request.mode, guest.running)
            fit_request(self.request, guest, shared, managed=self.state.managed(guest))
        except (Invalid, Unsupported) as refusal:
            return refusal
        return None

    def read_option_refusals(self, session: Session, seen: Resources) -> dict[int, MobilityError]:
        """Return by VMID why the options do not work. The list of guests lags, so each suspect is asked."""
        around = MoveContext(self.state, seen, judge=self.policy.judge)
        refusals: dict[int, MobilityError] = {}
        for guest in self.guests:
            is_suspect = self.option_refusal(guest) is not None or self.request.with_conntrack_state
            if not is_suspect and not may_lack_rights(session, self.request, guest):
                continue
            try:
                facts = decide_move(session, replace(self.request, guest=str(guest.vmid)), around).facts
                if facts is not None:
                    require_rights_for_way(session, facts)
                    check_sync_and_storage_rights(session, self.request, facts)
            except (Invalid, PermissionDenied, Unsupported) as refusal:
                refusals[guest.vmid] = refusal
            except MobilityError as error:
                # That is about this guest alone, and may have passed when its turn comes.
                log_ignored(error)
        return refusals
