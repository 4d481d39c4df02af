# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Choosing guests: by number, name, tag, pool, node."""

from __future__ import annotations

import fnmatch
from collections.abc import Collection
from dataclasses import dataclass
from typing import Any

from ..api.errors import Invalid
from ..common.spelling import match_ignoring_case
from ..inputs.guests import GuestIndex, matching_names, parse_guests, selector_values_of
from ..model.cluster.resources import Guest


@dataclass(frozen=True, slots=True)
class Selector:
    """Guests that match one of each kind that is given; names may have ``*`` and ``?``. Empty: every guest.

    A guest whose name is unknown, because its node is off, may be one of those that are named: it matches.
    ``listed`` are IDs, ranges and names that have to exist; see :meth:`resolved`.
    """

    vmids: frozenset[int] = frozenset()
    names: tuple[str, ...] = ()
    tags: frozenset[str] = frozenset()
    pools: frozenset[str] = frozenset()
    nodes: frozenset[str] = frozenset()
    listed: tuple[str, ...] = ()

    @classmethod
    def from_options(cls, options: Any) -> Selector:
        """Build a selector from the module's option ``guests``.

        :raises Invalid: a list is empty, or ``vmids`` has something that is not a VMID.
        """
        given = parse_guests(options)
        if wrong := [number for number in given.get("vmids", ()) if not str(number).isdecimal()]:
            raise Invalid(f"vmids: {wrong[0]} is not a VMID.")
        return cls(
            frozenset(int(number) for number in given.get("vmids", ())),
            tuple(given.get("names", ())),
            frozenset(given.get("tags", ())),
            pools=frozenset(given.get("pools", ())),
            nodes=frozenset(given.get("nodes", ())),
            listed=tuple(given.get("listed", ())),
        )

    def __bool__(self) -> bool:
        return bool(self.vmids or self.names or self.tags or self.pools or self.nodes or self.listed)

    def matches(self, guest: Guest) -> bool:
        if self.vmids and guest.vmid not in self.vmids:
            return False
        if self.names and guest.name and not any(fnmatch.fnmatchcase(guest.name, name) for name in self.names):
            return False
        if self.tags and self.tags.isdisjoint(guest.tags):
            return False
        if self.pools and guest.pool not in self.pools:
            return False
        return not self.nodes or guest.node in self.nodes

    def resolved(self, guests: Collection[Guest], index: GuestIndex | None = None) -> Selector:
        """Return the selector in the cluster's letter case, and with IDs for ``listed``.

        :param index: an index of the same guests, to save work if there are many selectors.
        :raises Invalid: an entry of ``listed`` matches no guest.
        """

        def known(key: str) -> set[str]:
            return {word for guest in guests for word in selector_values_of(guest, key)}

        def respelled(key: str) -> frozenset[str]:
            words = known(key) if getattr(self, key) else set()
            return frozenset(match_ignoring_case(value, words) for value in getattr(self, key))

        names = known("names") if self.names else set()
        listed = (index or GuestIndex(guests)).select({"listed": self.listed}) if self.listed else ()
        both = [guest.vmid for guest in listed if not self.vmids or guest.vmid in self.vmids]
        return Selector(
            # No guest has the number 0; an empty set would choose all.
            vmids=frozenset(both or [0]) if self.listed else self.vmids,
            names=tuple(name for pattern in self.names for name in _respelled_pattern(pattern, names)),
            tags=respelled("tags"),
            pools=respelled("pools"),
            nodes=respelled("nodes"),
        )

    def chosen(self, guests: Collection[Guest]) -> tuple[Guest, ...]:
        """Return the guests that the selector matches."""
        return tuple(filter(self.resolved(guests).matches, guests))


def _respelled_pattern(pattern: str, names: Collection[str]) -> list[str]:
    """Return the pattern, or the names that match it in another letter case if it matches none itself."""
    if pattern in names or fnmatch.filter(names, pattern):
        return [pattern]
    return matching_names(pattern, names) or [pattern]
