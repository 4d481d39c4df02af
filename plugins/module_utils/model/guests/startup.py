# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The order in which a node starts and stops its guests: the option ``startup`` (docs/proxmox-ve.md §7.6)."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable
from dataclasses import dataclass

from ...common.grouped import group_by_key
from ...common.propstring import parse_properties
from ..cluster.resources import Guest

STOP_TIMEOUT_S = 180
"""Seconds that a shutdown may take, unless ``stop_timeout`` says otherwise."""


@dataclass(frozen=True, slots=True)
class Startup:
    """A guest's place in the order.

    :ivar order: lower numbers start earlier, and stop later. Guests without one start last.
    :ivar up_s: seconds after its start for which the next guests wait.
    :ivar down_s: seconds that its shutdown may take; 0 for the usual time.
    """

    order: float = math.inf
    up_s: int = 0
    down_s: int = 0


def parse_startup(value: str | None) -> Startup:
    """Read a value such as ``order=1,up=120,down=60``."""
    numbers = {name: int(text) for name, text in parse_properties(value or "", "order").items() if text.isdecimal()}
    return Startup(numbers.get("order", math.inf), up_s=numbers.get("up", 0), down_s=numbers.get("down", 0))


def shutdown_limit_s(startup: Startup, stop_timeout: int, restart_timeout: int | None = None) -> int:
    """Return the seconds that a guest may take to shut down. Its own setting can only give it more.

    :param restart_timeout: the limit that the user has set for restart migrations, if this is one.
    """
    return restart_timeout or max(stop_timeout, startup.down_s)


def start_groups(guests: Iterable[Guest], startup_of: Callable[[Guest], Startup]) -> list[list[Guest]]:
    """Return the groups of guests that start together, the first group first. They stop in the reverse order."""
    by_order = group_by_key((startup_of(guest).order, guest) for guest in guests)
    return [list(by_order[order]) for order in sorted(by_order)]
