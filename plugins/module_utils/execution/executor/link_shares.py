# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Gives each migration of a run its part of the safe rates, and lets it wait until that part is free."""

from __future__ import annotations

import math
from collections.abc import Mapping
from dataclasses import dataclass, field

from ...api.progress import Phase
from ...checks.corosync_link import ADVISED_SHARE, SafeRates, limit_alone
from ...model.moves.bandwidth import MOST_KIB
from ...model.moves.move import MoveFacts
from ...planning.placement.estimate import configured_limit
from ...planning.placement.plan import Move
from ...planning.placement.progress import DrainMove
from ...planning.placement.shares import LONG_S, LinkLoad, OneWayLink, in_whole_mib, links_of
from ..move.follow import MoveFollower
from .second_attempts import SecondAttempts
from .state import RunState

Going = Mapping[int, MoveFollower]
"""The moves in progress, by move ID."""


@dataclass(slots=True)
class LinkShares:
    """The shares of the plan, as far as the run goes by it.

    :ivar safe_rates: those of the plan; empty if it has none, or if the user has decided on the limit.
    :ivar granted: the KiB/s with which this run has requested each move, by move ID.
    """

    state: RunState
    safe_rates: SafeRates = field(default_factory=dict)
    second_attempts: SecondAttempts = field(default_factory=SecondAttempts)
    granted: dict[int, int] = field(default_factory=dict)

    @property
    def limits_all(self) -> bool:
        """Whether the plan has a limit for each migration that it requests."""
        return bool(self.safe_rates and self.state.plan is not None and self.state.plan.bwlimit)

    def _whole(self, move: Move, target: str) -> int:
        """Return the KiB/s of a move that has its links to itself; 0 if it needs no limit."""
        alone = limit_alone(self.safe_rates, move.source, target)
        has_other_speed = alone != limit_alone(self.safe_rates, move.source, move.target)
        is_long = move.bytes >= LONG_S * alone * 1024 / ADVISED_SHARE
        return alone if self.limits_all or (has_other_speed and is_long) else 0

    def needed(self, entry: DrainMove, target: str) -> int:
        """Return the KiB/s that must be free on its links before a move starts."""
        move = entry.move
        alone = self._whole(move, target)
        if not alone or not move.bytes:
            return 0
        if move.ha:
            return min(move.share, alone)
        is_as_planned = target == move.target or (not move.replica and alone == self._whole(move, move.target))
        if move.share and is_as_planned and not self.second_attempts.includes(entry):
            return move.share
        return alone

    def full_links(self, entry: DrainMove, target: str, going: Going) -> set[OneWayLink]:
        """Return the links on which a move does not fit now. HA's moves do not wait for each other."""
        needed = self.needed(entry, target)
        if not needed:
            return set()
        if entry.move.ha:
            going = {number: follower for number, follower in going.items() if not follower.moving.ha}
        load = self._load(going)
        return {link for link in links_of(entry.move.source, target) if load.held[link] and load.free(link) < needed}

    def grant(self, entry: DrainMove, facts: MoveFacts, going: Going) -> int:
        """Return the KiB/s with which a move is requested; 0 for no limit of ours."""
        source, target = entry.move.source, facts.target.name
        alone = facts.safe_limit or self._whole(entry.move, target)
        kib = self.needed(entry, target) or alone
        if kib < alone and not self._is_followed(entry, target, going):
            free = self._load(going).free(*links_of(source, target))
            kib = in_whole_mib(max(kib, min(free, alone)))
        self.granted[entry.move.id] = kib
        configured = configured_limit(facts).rate / 1024
        if not kib and MOST_KIB < configured < math.inf and any(volume.copied for volume in facts.volumes):
            return MOST_KIB
        # The limit of a request may replace a lower one of the datacenter or of a storage.
        return int(min(kib, configured))

    def watch_ends(self, going: Going) -> None:
        """Have the log of a move read at each poll once its copy may end, if another move waits for its share."""
        for number, follower in going.items():
            entry, kib = self.state.entries[number], self.granted.get(number)
            may_end = kib and entry.move.bytes - follower.progress.carried < follower.log_every * kib * 1024
            if may_end and self._is_followed(entry, follower.moving.target, going):
                follower.log_every = 0.0

    def _is_followed(self, entry: DrainMove, target: str, going: Going) -> bool:
        """Return whether another move has yet to start that needs a part of the same links."""
        for other in self.state.entries.values():
            move = other.move
            is_to_come = other is not entry and other.open and move.id not in going
            if is_to_come and move.share and (move.source == entry.move.source or move.target == target):
                return True
        return False

    def _load(self, going: Going) -> LinkLoad:
        """Return what the moves in progress hold, until they have sent everything.

        One that another run has requested may have all.
        """
        load = LinkLoad(self.safe_rates)
        for number, follower in going.items():
            entry, moving = self.state.entries[number], follower.moving
            kib = self.needed(entry, moving.target)
            if kib and not entry.move.ha:
                kib = self.granted.get(number) or self._whole(entry.move, moving.target)
            if not follower.landed and follower.progress.phase is not Phase.FINISHING:
                load.hold(links_of(moving.source, moving.target), kib)
        return load
