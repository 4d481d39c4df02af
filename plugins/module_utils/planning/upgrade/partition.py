# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Divides nodes into few rounds. Filling each round as far as it goes leaves nodes over that all exclude each other."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from functools import cache

PATIENCE = 2000
"""How often the search places a node, for each number of rounds. It is exact if it ends earlier."""


class Partition:
    """Divide nodes into rounds by graph colouring.

    It always continues with the node that has the fewest rounds left (Brélaz, DSATUR). Sets of nodes are bits, in the
    order of ``nodes``.

    :param groups: nodes that may not all be in one round.
    :param fit: the function that returns whether nothing else keeps some nodes from sharing a round.
    :param first_size: the most nodes of the first round. It limits the later rounds too, unless ``grows`` raises their
        limit by one for each finished node.
    """

    def __init__(
        self,
        nodes: Sequence[str],
        groups: Iterable[frozenset[str]],
        fit: Callable[[list[str]], bool],
        *,
        first_size: int,
        grows: bool,
    ) -> None:
        self._nodes = nodes
        self._fit = fit
        self._first_size = first_size
        self._grows = grows
        bits = {name: 1 << number for number, name in enumerate(nodes)}
        masks = [sum(bits[name] for name in group) for group in groups if group <= bits.keys()]
        self._groups_of = {bit: [mask for mask in masks if mask & bit] for bit in bits.values()}
        self._may_join = cache(self._is_allowed)
        self._steps_left = 0

    def count_greedy_rounds(self) -> int:
        """Return how many rounds it takes to fill one after the other, with the first nodes that fit."""
        waiting = list(self._groups_of)
        size = self._first_size
        number = 0
        while waiting:
            members = 0
            for node in waiting:
                if members.bit_count() < size and self._may_join(node, members):
                    members |= node
            waiting = [node for node in waiting if not node & members]
            if self._grows:
                size += members.bit_count()
            number += 1
        return number

    def find_rounds(self, number: int) -> list[list[str]] | None:
        """Return a division into at most ``number`` rounds, in their order; None if none was found."""
        sizes = [self._first_size] * number
        if self._grows:
            # At best, each round is twice as large as the one before.
            sizes = [min(self._first_size * 2**index, len(self._nodes)) for index in range(number)]
        if sum(sizes) < len(self._nodes):
            return None
        self._steps_left = PATIENCE
        rounds = [0] * len(sizes)
        if not self._assign_rounds(list(self._groups_of), rounds, sizes):
            return None
        found = [self._names(members) for members in rounds if members]
        return found if self._sizes_are_allowed(found) else None

    def _sizes_are_allowed(self, rounds: Sequence[Sequence[str]]) -> bool:
        """Return whether no round is larger than the rounds before it allow."""
        size = self._first_size
        for nodes in rounds:
            if len(nodes) > size:
                return False
            if self._grows:
                size += len(nodes)
        return True

    def _names(self, members: int) -> list[str]:
        """Return the names of the nodes in a bit mask."""
        return [name for number, name in enumerate(self._nodes) if members >> number & 1]

    def _is_allowed(self, node: int, members: int) -> bool:
        """Return whether the node may join a round with these members."""
        if not members:
            return True
        together = members | node
        if any(group & together == group for group in self._groups_of[node]):
            return False
        return self._fit(self._names(together))

    def _assign_rounds(self, waiting: list[int], rounds: list[int], sizes: Sequence[int]) -> bool:
        """Assign the waiting nodes to ``rounds`` by backtracking. Return whether all have found one."""
        if not waiting:
            return True
        self._steps_left -= 1
        if self._steps_left < 0:
            return False
        # Rounds that are alike need only be tried once.
        alike = {(members, size): number for number, (members, size) in enumerate(zip(rounds, sizes, strict=True))}
        with_room = [number for (members, size), number in alike.items() if members.bit_count() < size]
        places = {node: [number for number in with_room if self._may_join(node, rounds[number])] for node in waiting}
        node = min(waiting, key=lambda node: (len(places[node]), -len(self._groups_of[node])))
        others = [other for other in waiting if other != node]
        for number in sorted(places[node], key=lambda number: (not rounds[number], -number)):
            rounds[number] |= node
            if self._assign_rounds(others, rounds, sizes):
                return True
            rounds[number] ^= node
        return False
