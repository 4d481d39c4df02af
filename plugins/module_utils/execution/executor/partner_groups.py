# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""HA migrates a partner group on one request. This is the one owner of such groups; a lone guest is a group of one.

Only one member is requested. Each other member is followed like any migration once HA has started it, so it holds a
slot, and has only arrived when it is in the state that it had.
"""

from __future__ import annotations

import math
from collections.abc import Iterator
from dataclasses import dataclass, field, replace

from ...api import read
from ...api.errors import ApiError, MobilityError, TaskFailed
from ...common.ignoring import ignoring
from ...model.cluster.resources import Guest
from ...model.moves.move import Mode
from ...planning.placement.progress import AS_PARTNER, DONE, FAILED, MAINTENANCE, MOVING, WAITING, DrainMove
from ..move.follow import MoveFollower
from ..move.handle import MoveHandle
from ..move.in_progress import adopted_move, shows_no_move
from .state import RunState
from .view import ClusterView

PARTNER_WAIT_S = 180.0
"""Seconds for which a partner may still follow a member that has arrived. Then it is requested like any other guest."""
LINGERS = 900.0
"""The most seconds for which a migration that was given up, but goes on, holds its slot and keeps its group back."""


@dataclass(frozen=True, slots=True)
class _Expected:
    """The migration that a request will cause for a partner.

    :ivar requested: the member whose migration was requested, with the handle ``request``.
    """

    moving: MoveHandle
    requested: DrainMove
    request: MoveHandle


@dataclass(slots=True)
class PartnerGroups:
    """The partner groups of one run.

    :ivar first_failures: the error of each member's first attempt that is to be repeated, by move ID.
    """

    state: RunState
    view: ClusterView
    _members: dict[int, list[DrainMove]] = field(default_factory=dict)
    _expected: dict[int, _Expected] = field(default_factory=dict)
    _failed_at: dict[int, float] = field(default_factory=dict)
    _alone_since: dict[int, float] = field(default_factory=dict)
    first_failures: dict[int, MobilityError] = field(default_factory=dict)

    def members(self, entry: DrainMove) -> list[DrainMove]:
        """Return the moves that HA makes together with this one, itself included."""
        if entry.move.id not in self._members:
            self._index()
        return self._members[entry.move.id]

    def partners(self, entry: DrainMove) -> list[DrainMove]:
        return [member for member in self.members(entry) if member is not entry]

    def restarting(self, entry: DrainMove) -> list[DrainMove]:
        """Return the members that are shut down for the group's migration."""
        return [member for member in self.members(entry) if member.move.mode is Mode.RESTART]

    def _index(self) -> None:
        """Give each partner the group of its leader's latest move before it. A guest can migrate more than once."""
        entries = self.state.entries.values()
        latest = {entry.move.guest: entry for entry in reversed(entries)}
        self._members = {entry.move.id: [entry] for entry in entries}
        for entry in entries:
            latest[entry.move.guest] = entry
            if leader := latest.get(entry.move.leader or 0):
                self._members[entry.move.id] = self._members[leader.move.id]
                self._members[leader.move.id].append(entry)

    # ------------------------------------------------------------ following

    def note_request(self, entry: DrainMove, request: MoveHandle) -> None:
        """Expect the partners of a member that is now followed. A second attempt takes those along that had ended."""
        if not request.ha:
            return
        for partner in self.partners(entry):
            guest = self.view.guest(partner.move.guest)
            if guest is not None and _is_taken_along(partner, guest, request):
                self._expect(partner, guest, entry, request)

    def _expect(self, partner: DrainMove, guest: Guest, requested: DrainMove, request: MoveHandle) -> None:
        source = guest.node
        if source == request.target:
            # HA was faster than our look at the guests.
            source = partner.move.source
        moving = adopted_move(self.view.session, guest, source, request.target, ha=True)
        if request.restarts_vm and moving.was_running:
            # HA moves all partners in the way in which it was asked to move the first.
            moving.mode = Mode.RESTART.value
        self._expected[partner.move.id] = _Expected(moving, requested, request)
        self._alone_since.pop(partner.move.id, None)
        if partner.stage != AS_PARTNER:
            self.state.change(partner, stage=AS_PARTNER)

    def note_failure(self, entry: DrainMove) -> None:
        """Note that a member is no longer followed, although HA may still migrate it."""
        if self.partners(entry):
            self._failed_at[entry.move.id] = self.view.session.clock.monotonic()

    def await_repetition(self, entry: DrainMove, follower: MoveFollower, error: MobilityError) -> bool:
        """Return whether a failed migration gets a second attempt to keep its group together, and wait for that if so.

        Only a member's first failure is waited out, and only if the guest is unharmed on its source.
        """
        moving, setback = follower.moving, error.setback
        if not moving.ha or entry.move.id in self.first_failures:
            return False
        if not isinstance(error, TaskFailed) or not setback.retry or setback.halted or setback.leftovers:
            return False
        # HA also takes a guest back that has arrived, and does not start.
        if setback.node != moving.source or follower.verdict.taken_to:
            return False
        if not moving.adopted and moving.restarts_vm:
            # The run has shut the group down, and has started it again on its source.
            return False
        if not entry.move.leader and not any(partner.open or partner.arrived for partner in self.partners(entry)):
            return False
        self.first_failures[entry.move.id] = error
        self.state.change(entry, stage=AS_PARTNER, handle=None)
        if not self._has_failback(entry):
            # HA then leaves the guest where it is, so there is nothing to wait for.
            self._alone_since[entry.move.id] = -math.inf
        return True

    def _has_failback(self, entry: DrainMove) -> bool:
        with ignoring(ApiError):
            return any(item.failback for item in read.ha_resources(self.view.session) if item.vmid == entry.move.guest)
        return True

    def take_started(self) -> Iterator[tuple[DrainMove, MoveHandle]]:
        """Yield each partner that HA has taken along by now, with its migration."""
        for number, expected in list(self._expected.items()):
            moving, request = expected.moving, expected.request
            is_requested = expected.requested.stage == MOVING
            if is_requested and request.restarted_by_us:
                # The partner arrives stopped, and is started with the member that was requested.
                continue
            guest = self.view.guest(moving.vmid)
            has_started = guest is not None and (guest.node != moving.source or not shows_no_move(guest))
            if has_started or not is_requested:
                del self._expected[number]
            if has_started:
                yield self.state.entries[number], replace(moving, since=request.since)

    def unexpected(self) -> list[DrainMove]:
        """Return the partners that no request of this run takes along at present."""
        partners = (entry for entry in self.state.entries.values() if entry.stage == AS_PARTNER)
        return [entry for entry in partners if entry.move.id not in self._expected]

    def is_led(self, entry: DrainMove) -> bool:
        """Return whether another member has yet to migrate, and so will take this partner along."""
        open_moves = (member for member in self.partners(entry) if member.open)
        return any(member.stage != AS_PARTNER or member.move.id in self._expected for member in open_moves)

    def nodes_of_arrived(self, entry: DrainMove) -> list[str]:
        """Return the nodes to which the partners of this member have migrated."""
        return [partner.target for partner in self.partners(entry) if partner.arrived]

    def failed_partner(self, entry: DrainMove) -> DrainMove | None:
        return next((member for member in self.partners(entry) if member.stage == FAILED), None)

    def is_overdue(self, entry: DrainMove) -> bool:
        """Return whether HA should have brought this partner to the others by now."""
        now = self.view.session.clock.monotonic()
        return now - self._alone_since.setdefault(entry.move.id, now) > PARTNER_WAIT_S

    # ------------------------------------------------------------ slots and turns

    def unfollowed(self) -> list[tuple[str, str]]:
        """Return the source and the target of each migration of a member that holds a slot, but has no follower."""
        routes = [(item.moving.source, item.moving.target) for item in self._expected.values()]
        return routes + [(entry.move.source, entry.target) for entry in self._lingering()]

    def held_back(self) -> set[int]:
        """Return the IDs of the moves that wait for a member of their group, or for the first restart migration."""
        busy = [entry for entry in self.state.entries.values() if entry.stage == MOVING]
        held = {member.move.id for entry in (*busy, *self._lingering()) for member in self.members(entry)}
        return held | self._behind_first_restart()

    def _lingering(self) -> Iterator[DrainMove]:
        """Yield the members whose migration has failed for this run, and that the cluster still shows as migrating."""
        now = self.view.session.clock.monotonic()
        for number, failed_at in self._failed_at.items():
            entry = self.state.entries[number]
            if entry.stage in (WAITING, AS_PARTNER, FAILED) and now - failed_at < LINGERS:
                guest = self.view.guest(entry.move.guest)
                if guest is not None and not shows_no_move(guest):
                    yield entry

    def _behind_first_restart(self) -> set[int]:
        """Return the IDs of the moves that wait for the first restart. A VM proves nothing for containers."""
        restarts = [entry for entry in self.state.entries.values() if entry.move.mode is Mode.RESTART]
        proven = {
            entry.move.type for entry in restarts if entry.stage == DONE and entry.row.get("ran") and not entry.harm
        }
        unproven = (entry for entry in restarts if entry.open and entry.move.type not in proven)
        members = [member for entry in unproven for member in self.members(entry)]
        if all(member.handle is None for member in members):
            return set()
        return {member.move.id for member in members if member.handle is None}


def _is_taken_along(partner: DrainMove, guest: Guest, request: MoveHandle) -> bool:
    """Return whether the request for another member gives this partner a migration that has to be followed."""
    if partner.harm:
        # Its result has to keep naming the harm, whatever HA does next.
        return False
    if partner.stage in (MOVING, MAINTENANCE):
        # It would be followed twice.
        return False
    if partner.stage == AS_PARTNER:
        return True
    if request.adopted:
        # HA may only be repeating that one migration, and we would wait for this one in vain.
        return False
    # HA gives no command to a partner that is on the target.
    return guest.node != request.target
