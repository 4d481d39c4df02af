# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""When a running guest that HA may have to recover gets its copy between two disk moves."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Sequence
from typing import TypeVar

from ...model.replication.jobs import ReplicationJob

Move = TypeVar("Move")

_LONG_S = 60.0
"""A run starts at a full minute, so it is only worth waiting for if the alternative takes longer."""
_FAST_RATE = 600e6
"""Bytes a second of a fast copy. Without better knowledge, a copy is only long if it is so at this rate."""


def is_long(size: int, rate: float = math.inf) -> bool:
    """Return whether copying so many bytes takes longer than the wait for a run of replication.

    :param rate: the bytes a second to which the copy is known to be limited.
    """
    return size > _LONG_S * min(rate, _FAST_RATE)


def none_has_started(jobs: Iterable[ReplicationJob]) -> bool:
    """Return whether a guest has enabled jobs, and the first run of each is still to come."""
    enabled = [job for job in jobs if not job.disabled]
    return bool(enabled) and all(job.has_never_run_here and not job.running for job in enabled)


def between_copies(moves: Sequence[Move], starts_group: Callable[[Move], bool]) -> list[list[Move]]:
    """Return the moves in groups, each of which is followed by a copy. Only the first move of a group may be long."""
    groups: list[list[Move]] = []
    for move in moves:
        if not groups or starts_group(move):
            groups.append([])
        groups[-1].append(move)
    return groups
