# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""When a running guest that HA may have to recover gets its copy between two disk moves."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TypeVar

from ..placement.cost import cost_of_copy
from ..placement.rate_limit import RateLimit

Move = TypeVar("Move")

_LONG_S = 60.0
"""A run starts at a full minute, so a copy before a shorter move would prolong the time without a failover."""


def is_long_move(size: int, limit: RateLimit) -> bool:
    """Return whether moving so many bytes takes longer than the wait for a run of replication."""
    return cost_of_copy(size, None, limit).seconds > _LONG_S


def between_copies(moves: Sequence[Move], is_long: Callable[[Move], bool]) -> list[list[Move]]:
    """Return the moves in groups, each of which is followed by a copy. Only the first move of a group may be long."""
    groups: list[list[Move]] = []
    for move in moves:
        if not groups or is_long(move):
            groups.append([])
        groups[-1].append(move)
    return groups
