# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Placement rules: guests that are kept apart, together, or on certain nodes."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property

from ...common.grouped import group_by_key
from ..cluster.resources import Guest
from .identity import Sameness
from .known_guests import GoneGuest

APART, TOGETHER, HOME = "apart", "together", "home"
Where = Callable[[int], "str | None"]
"""A function that returns a guest's node; None for a guest that does not count, such as one about to leave."""


@dataclass(frozen=True, slots=True)
class WantedRule:
    """A placement rule as the user has written it.

    :ivar guests: a selector, as ``inputs/guests.py`` parses it.
    :ivar known: the names that the rule's VMIDs had when the rule was written.
    :ivar verdicts: whether each guest that has another name now is still the same one, by VMID, as far as that was
        read.
    :ivar ha: whether the rule is also kept as an HA rule.
    :ivar priorities: the priority of each node in the HA rule; 0 for a node that is left out.
    """

    name: str
    guests: Mapping[str, Sequence[str]]
    keep: str = ""
    nodes: tuple[str, ...] = ()
    strict: bool = False
    known: Mapping[int, str] | None = None
    ha: bool = False
    priorities: Mapping[str, int] = field(default_factory=dict)
    verdicts: Mapping[int, Sameness] = field(default_factory=dict)


@dataclass(frozen=True, slots=True, eq=False)
class PlacementRule:
    """A placement rule, resolved to the VMIDs of its guests.

    A rule that is not ``strict`` gives way if its guests cannot be placed otherwise.

    :ivar nodes: the only nodes that the guests may be on; empty for all.
    :ivar per_node: the most guests that may share a node if the rule keeps them apart.
    :ivar ha: whether the rule is also kept as an HA rule.
    :ivar priorities: the priority of each node in the HA rule; 0 for a node that is left out.
    :ivar implied: whether the rule follows from the option ``max_down``.
    :ivar tagged: whether the rule stands for a tag of ProxLB.
    :ivar relaxed: whether the rule stands for an HA rule that is disabled during the work.
    """

    name: str
    guests: frozenset[int]
    keep: str = ""
    nodes: frozenset[str] = frozenset()
    strict: bool = False
    per_node: int = 1
    ha: bool = False
    priorities: Mapping[str, int] = field(default_factory=dict)
    implied: bool = False
    relaxed: bool = False
    tagged: bool = False

    def count(self, where: Where, without: int | None = None) -> Counter[str]:
        """Return how many of the rule's guests each node has."""
        return Counter(node for vmid in self.guests if vmid != without and (node := where(vmid)) is not None)

    def excess(self, counts: Counter[str]) -> int:
        """Return the least number of guests that have to move for the rule to hold.

        :param counts: the number of the rule's guests on each node, as :meth:`count` returns it.
        """
        allowed = [number for node, number in counts.items() if not self.nodes or node in self.nodes]
        if self.keep == APART:
            return counts.total() - sum(min(number, self.per_node) for number in allowed)
        if self.keep == TOGETHER:
            return counts.total() - max(allowed, default=0)
        return counts.total() - sum(allowed)

    def breach(self, others: Counter[str], node: str) -> int:
        """Return how badly placing one more of the rule's guests on a node breaks it; 0 if not at all."""
        if self.nodes and node not in self.nodes:
            return len(self.guests)
        if self.keep == APART:
            return max(0, others[node] - self.per_node + 1)
        if self.keep == TOGETHER:
            allowed = (number for name, number in others.items() if not self.nodes or name in self.nodes)
            return int(others[node] < max(allowed, default=0))
        return 0


@dataclass(frozen=True)
class Placement:
    """All rules of a cluster, except those of HA, which the snapshot has.

    :ivar gone: pairs of a rule's name and a guest that the rule names but the cluster does not have.
    :ivar home: the guests that return to their node after any work, and that no repair moves.
    """

    rules: tuple[PlacementRule, ...] = field(default=())
    gone: tuple[tuple[str, GoneGuest], ...] = ()
    home: frozenset[int] = frozenset()

    def __bool__(self) -> bool:
        return bool(self.rules)

    @cached_property
    def _by_guest(self) -> dict[int, list[PlacementRule]]:
        return group_by_key((vmid, rule) for rule in self.rules for vmid in rule.guests)

    def of(self, vmid: int) -> Sequence[PlacementRule]:
        """Return the rules that apply to a guest."""
        return self._by_guest.get(vmid, ())

    def partners(self, vmid: int) -> set[int]:
        """Return the guests that are kept together with this one, also through other rules, and itself."""
        found, waiting = {vmid}, [vmid]
        while waiting:
            for rule in self.of(waiting.pop()):
                if rule.keep == TOGETHER:
                    waiting += rule.guests - found
                    found |= rule.guests
        return found

    def broken(self, guests: Iterable[Guest]) -> Iterator[PlacementRule]:
        """Yield the rules that do not hold."""
        nodes = {guest.vmid: guest.node for guest in guests} if self.rules else {}
        return (rule for rule in self.rules if rule.excess(rule.count(nodes.get)))
