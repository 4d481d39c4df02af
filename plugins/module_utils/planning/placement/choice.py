# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""How targets are ranked, and the words in which the trace says why one was chosen."""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterable, Sequence
from typing import NamedTuple

from ...model.cluster.resources import Node
from .explain import TargetRefusals
from .grade import TargetGrade
from .plan import Move

log = logging.getLogger(__name__)


class Rank(NamedTuple):
    """The sort key of a target. Less is better, and an earlier field outweighs all later ones.

    :ivar older: whether the target runs an older release than the guest's node, which the user has accepted.
    :ivar saturated: whether a busy VM that moves live would be short of processor time on the target.
    :ivar avoided: whether the plan would rather not use the target, for example because it is yet to be upgraded.
    :ivar ha_priority: the priority that HA rules give the target, negated so that a higher one comes first.
    :ivar load: the share of the target's memory that would be taken.
    :ivar arriving: the number of guests that the plan sends to the target already.
    """

    older: bool
    grade: TargetGrade
    saturated: bool
    avoided: bool
    ha_priority: int
    load: float
    arriving: int

    @property
    def worth(self) -> tuple[bool, TargetGrade, bool, bool]:
        """The part of the rank that counts more than the number of warnings."""
        return self.older, self.grade, self.saturated, self.avoided


def explain_choice(target: str, ranked: Sequence[Node], rank: Callable[[Node], Rank], refusals: TargetRefusals) -> str:
    """Return why a target was chosen.

    :param ranked: the nodes that rules and releases allow, best first.
    :param refusals: why nodes cannot take the guest.
    """
    if ranked[0].name != target:
        first = ranked[0].name
        if reasons := refusals.reasons.get(first):
            return f"{first} would be better, but refuses it ({', '.join(reason.id for reason in reasons)})"
        return f"{first} would be as good, but has more warnings or has to make room"
    if len(ranked) == 1:
        return "no other node is allowed"
    return f"compared with {ranked[1].name}, {_describe_advantage(rank(ranked[0]), rank(ranked[1]))}"


def _describe_advantage(best: Rank, second: Rank) -> str:
    """Return a phrase for the first criterion by which ``best`` outranks ``second``."""
    if best.older != second.older:
        return "its release is not older"
    if best.grade.missing_replicas != second.grade.missing_replicas:
        return "it has a replica"
    if best.grade.breaches != second.grade.breaches:
        return "it keeps more placement rules and backups"
    if best.grade.incomplete_replicas != second.grade.incomplete_replicas:
        return "its replica is complete"
    if best.grade.unhealthy_pool != second.grade.unhealthy_pool:
        return "its pool is healthy"
    if best.saturated != second.saturated:
        return "it has spare CPU capacity"
    if best.avoided != second.avoided:
        return "it is not needed or drained later"
    if best.ha_priority != second.ha_priority:
        return "HA rules prefer it"
    if best.load != second.load:
        return f"it would be less full ({best.load:.0%} against {second.load:.0%})"
    return "fewer guests arrive there" if best.arriving != second.arriving else "it is as good, and comes first by name"


def log_choices(moves: Iterable[Move]) -> None:
    """Write to the trace why the moves of a finished plan have their targets."""
    for move in moves:
        if move.reason:
            log.info("%s goes to %s, because %s", move.label, move.target, move.reason)
