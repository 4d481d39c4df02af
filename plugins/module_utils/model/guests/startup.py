# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The order in which a node starts and stops its guests: the option ``startup`` (docs/proxmox-ve.md §7.6)."""

from __future__ import annotations

import math
from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import dataclass

from ...common.grouped import group_by_key
from ...common.propstring import parse_properties
from ..cluster.resources import Guest

STOP_TIMEOUT_S = 180
"""Seconds that a guest has to shut down unless something says otherwise, as when its node reboots."""
HA_ORDER = -1
"""The place of HA-managed guests in a reboot: they shut down last, and start behind no other."""
HA_LIMIT_S = 60
"""Seconds that HA gives a guest if the request has no time limit."""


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


def shutdown_limit_s(startup: Startup, stop_timeout: float, restart_timeout: float | None = None) -> int:
    """Return the seconds that a guest may take to shut down. Its own setting can only give it more.

    :param restart_timeout: the limit that the user has given for restart migrations, if this is one.
    """
    return int(restart_timeout or max(stop_timeout, startup.down_s))


def chosen_limit_s(startup: Startup, stop_timeout: float, restart_timeout: float | None = None) -> int:
    """Return the seconds that the user or the guest's own setting gives a shutdown; 0 for the usual time."""
    limit_s = shutdown_limit_s(startup, stop_timeout, restart_timeout)
    return 0 if limit_s == STOP_TIMEOUT_S and startup.down_s <= HA_LIMIT_S else limit_s


def start_groups(
    guests: Iterable[Guest], startup_of: Callable[[Guest], Startup], servers: Mapping[int, Collection[int]]
) -> list[list[Guest]]:
    """Return the groups of guests that start together, the first group first. They stop in the reverse order.

    :param servers: by VMID, the guests that serve the disks of a guest. It comes after them, whatever its order.
    """
    guests = list(guests)
    places = {guest.vmid: (startup_of(guest).order, 0) for guest in guests}
    clients = sorted(places.keys() & servers.keys())
    # A server can be the client of another. A circle of them ends with the last pass.
    for _pass in clients:
        for vmid in clients:
            for order, depth in (places[server] for server in servers[vmid] if server in places):
                places[vmid] = max(places[vmid], (order, depth + 1))
    by_place = group_by_key((places[guest.vmid], guest) for guest in guests)
    return [list(by_place[place]) for place in sorted(by_place)]
