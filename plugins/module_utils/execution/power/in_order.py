# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Starts groups of guests one after the other, as a node does when it boots."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import TypeVar

from ...api.clock import Clock
from ...work.engine import wait
from .reading import POLL

_Group = TypeVar("_Group")


def start_in_turn(
    clock: Clock,
    groups: Iterable[_Group],
    start: Callable[[_Group], float],
    meanwhile: Callable[[], None] = lambda: None,
) -> None:
    """Start each group once the one before has booted or failed, and its startup delays are over.

    :param start: a function that starts a group, waits for its boot, and returns when its delays end (monotonic).
    :param meanwhile: a function that is called during a delay, such as one that renews a lease.
    """
    delayed_until = 0.0
    for group in groups:
        if clock.monotonic() < delayed_until:
            wait(meanwhile, clock, delayed_until, POLL, "the startup delay of the guests before")
        delayed_until = start(group)
