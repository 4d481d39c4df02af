# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Past migrations, shutdowns and boots, by which plans estimate their time and their downtime."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from statistics import median

from ...common.grouped import group_by_key
from ...common.names import NodeName, TaskId


@dataclass(frozen=True, slots=True)
class ObservedMove:
    """A past migration that succeeded.

    Times are in seconds.

    :ivar bytes: the bytes that were copied according to the log; 0 if the log does not say.
    :ivar rate: the bytes a second during the copy, according to the log; None if the copy took less than a second or
        two.
    :ivar downtime_ms: pause of a live migration; None for all others.
    :ivar shutdown_s: the part of ``seconds`` in which a container shut down; None if the task did not shut it down.
    """

    upid: TaskId
    vmid: int
    type: str
    source: NodeName
    target: NodeName | None
    start: int
    seconds: int
    bytes: int = 0
    downtime_ms: int | None = None
    rate: float | None = None
    shutdown_s: int | None = None


@dataclass(frozen=True, slots=True)
class GuestTimes:
    """The seconds that a guest has needed to shut down, and from its start until it served; None if not seen."""

    vmid: int
    shutdown_s: float | None = None
    boot_s: float | None = None


def median_of_known(values: Iterable[float | None]) -> float | None:
    """Return the median of rates or downtimes, so that one unusual move does not count; None if none is known."""
    known = [value for value in values if value is not None]
    return float(median(known)) if known else None


def peak_rates(moves: Iterable[ObservedMove]) -> tuple[float, float]:
    """Return the highest observed rate of one move, and of one node's concurrent moves together.

    Both are in bytes a second, and 0 if unknown.
    """
    alone = together = 0.0
    for of_node in group_by_key((move.source, move) for move in moves if move.rate).values():
        for move in of_node:
            middle = move.start + move.seconds / 2
            concurrent = [other.rate or 0.0 for other in of_node if other.start <= middle < other.start + other.seconds]
            alone = max(alone, move.rate or 0.0)
            together = max(together, sum(concurrent))
    return alone, together
