# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""How copies divide the safe rate of a link.

A migration keeps the limit with which it was requested, also when the others have ended. So a long copy runs alone if
it can use the whole rate, and so does a live one on a slow link. Copies that share get parts by their size,
and so end together.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from ...checks.corosync_link import SafeRates

LONG_S = 60.0
"""Seconds of copying from which a move counts. HA fences a node that has lost corosync for about that long."""
MOST_SHARING = 4
"""The most copies that share a link."""
_LEAST = 0.5
"""The smallest part of what a copy would use alone. With less, a busy VM needs many rounds, or does not converge."""
_BUSY_KIB = 45e6 / 1024
"""What a busy VM writes in a second, to its memory or its disks. Nothing shows before a move which VM does."""
_BRIEF_S = 22.0
"""Seconds up to which a copy is so short that it has to share, because the link would idle while each move starts."""
_NEARLY_ALL = 0.85
_IN_TIME = 1.1


class OneWayLink(NamedTuple):
    """One direction of a node's link."""

    node: str
    is_outgoing: bool


def links_of(source: str, target: str) -> tuple[OneWayLink, OneWayLink]:
    """Return the links that a copy crosses."""
    return OneWayLink(source, is_outgoing=True), OneWayLink(target, is_outgoing=False)


@dataclass(slots=True)
class LinkLoad:
    """The KiB/s that the copies in progress hold of each link."""

    safe_rates: SafeRates
    held: Counter[OneWayLink] = field(default_factory=Counter)

    def hold(self, links: Iterable[OneWayLink], kib: int) -> None:
        for link in links:
            self.held[link] += kib

    def free(self, *links: OneWayLink) -> float:
        """Return the KiB/s that are left on all of these links."""
        return min(self.safe_rates.get(link.node, math.inf) - self.held[link] for link in links)


@dataclass(frozen=True, slots=True)
class Demand:
    """What a copy asks of its links.

    :ivar kib: the KiB that it sends.
    :ivar alone: its limit in KiB/s if no other copy shares its links.
    :ivar useful: the KiB/s of that which it can use. One encrypted connection does not fill a fast link.
    :ivar may_share: whether it may start with less than ``useful``.
    """

    kib: float
    alone: int
    useful: float
    may_share: bool


def may_be_outrun(kib: float, useful: float) -> bool:
    """Return whether a live copy has to run alone, because a busy VM would write about as fast as a part sends."""
    return _LEAST * useful < 2 * _BUSY_KIB and kib > _BRIEF_S * useful


def choose_share(demand: Demand, free: float, peers: Sequence[Demand], busy_s: float) -> int:
    """Return the KiB/s with which a copy starts now; 0 if it had better wait for more.

    :param free: the KiB/s that are left on its links.
    :param peers: the copies that are to start with it.
    :param busy_s: the seconds for which its link has work, this copy included; infinite if nothing holds any of it.
    """
    least = _LEAST * demand.useful
    share = min(free, demand.alone)
    if peers:
        by_size = free * demand.kib / (demand.kib + sum(peer.kib for peer in peers))
        for_peers = sum(_LEAST * peer.useful for peer in peers)
        if_peers_are_full = free - sum(peer.useful for peer in peers)
        share = min(share, demand.useful, max(least, if_peers_are_full, min(by_size, free - for_peers)))
    if share < least:
        return 0
    is_slowed = share < _NEARLY_ALL * demand.useful
    if is_slowed and (not demand.may_share or demand.kib / share > _IN_TIME * busy_s):
        return 0
    return in_whole_mib(share)


def in_whole_mib(kib: float) -> int:
    """Return a limit in KiB/s, rounded down to MiB/s unless it is less than one."""
    return int(kib // 1024 * 1024) or math.ceil(kib)
