# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Chooses the fewest moves that make the placement rules hold again.

Rules that share guests are searched together, with one more move in each round. Where they cannot all hold, or the
search takes too long, each step takes the move that gains most, strict rules first.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

from ...common.grouped import group_by_key
from ...model.cluster.resources import Guest
from ...model.guests.placement import APART, Placement, PlacementRule
from ...model.software.release import Version
from ...model.state import ClusterState
from .affinity import Affinity
from .capacity import Ledger, ResourceNeed, resources_for_move
from .moves import MoveBuilder
from .policy import Policy

Shift = dict[int, str]
"""Guests that move, each with its target."""
Excess = tuple[int, int]
"""Moves that strict rules, and preferred ones, still need."""
_EVEN: Excess = (0, 0)
_PATIENCE = 20_000
"""How many moves the search tries for one group of rules."""


class Repair:
    """Search for the fewest moves that make the placement rules hold.

    :param movable: the only guests that may move, each with its preferred node; None for all.
    :param levels: the version of each node; guests only go to nodes of the same version or a newer one.
    """

    def __init__(
        self, state: ClusterState, policy: Policy, levels: Mapping[str, Version], movable: Mapping[int, str] | None
    ) -> None:
        self.state, self.policy, self.levels, self.movable = state, policy, levels, movable
        self.placement = policy.judge.placement
        self.affinity = Affinity.of(state)
        # The rules are judged here, for all moves together.
        self.movers = MoveBuilder(state, replace(policy.judge, placement=Placement()))
        self.ledger = Ledger.of(state, policy.judge.thresholds)
        self.where = {guest.vmid: guest.node for guest in state.guests}
        self.counts = {rule: rule.count(self.where.get) for rule in self.placement.rules}
        self.nodes = [
            node.name for node in state.nodes if node.takes_guests and (not policy.to or node.name in policy.to)
        ]
        self.moves: Shift = {}
        self._tries = 0
        self._needs: dict[tuple[int, str], ResourceNeed | None] = {}

    def targets(self) -> Shift:
        """Return the target of each guest to move. Rules that no move can repair stay as they are."""
        for rules in self._connected_rule_groups():
            self._commit(self._fewest_moves(rules))
        while True:
            before = len(self.moves)
            for rule in sorted(self.placement.rules, key=lambda rule: not rule.strict):
                while rule.excess(self.counts[rule]) and (shift := self._best_shift(rule)):
                    self._commit(shift)
            if len(self.moves) == before:
                return self.moves

    def _connected_rule_groups(self) -> Iterator[list[PlacementRule]]:
        """Yield each broken rule with all that share guests with it, also through others."""
        seen: set[PlacementRule] = set()
        for first in self.placement.rules:
            if first not in seen and first.excess(self.counts[first]):
                group = [first]
                seen.add(first)
                for rule in group:
                    guests = (other for vmid in rule.guests for other in self.affinity.partner_group(vmid))
                    new = [other for other in self._rules_of(guests) if other not in seen]
                    seen.update(new)
                    group += new
                yield group

    def _fewest_moves(self, rules: Sequence[PlacementRule]) -> Shift:
        """Return the smallest set of moves after which all of the rules hold; empty if none was found."""
        self._tries = 0
        movable = {other for rule in rules for vmid in rule.guests for other in self.affinity.partner_group(vmid)}
        most_moves = sum(map(self._may_move, movable))
        for limit in range(1, most_moves + 1):
            if found := self._search(rules, {}, limit):
                return found
        return {}

    def _search(self, rules: Sequence[PlacementRule], done: Shift, limit: int) -> Shift:
        """Extend ``done`` depth-first to at most ``limit`` moves that satisfy the rules; empty on failure."""
        if self._tries > _PATIENCE:
            return {}
        worst = max(rules, key=lambda rule: self._moves_still_needed(rule, done))
        needed = self._moves_still_needed(worst, done)
        if len(done) + needed > limit:
            return {}
        if not needed:
            return done
        groups = dict.fromkeys(
            self.affinity.partner_group(vmid) for vmid in self._culprits(worst, done) if vmid not in done
        )
        shifts = [done | shift for vmids in groups for shift in self._shifts_to_each_node(vmids)]
        self._tries += len(shifts)
        shifts.sort(key=lambda shift: (self._change_in_excess(shift), self._cost(shift)))
        hopeful = (shift for shift in shifts if len(shift) + self._moves_still_needed(worst, shift) <= limit)
        found = (self._search(rules, shift, limit) for shift in hopeful if self._is_possible(shift))
        return next(filter(None, found), {})

    def _culprits(self, rule: PlacementRule, done: Shift) -> list[int]:
        """Return guests of a broken rule of which at least one has to move."""
        by_node = group_by_key((done.get(vmid, self.where[vmid]), vmid) for vmid in sorted(rule.guests))
        if outside := [vmids[0] for node, vmids in by_node.items() if rule.nodes and node not in rule.nodes]:
            return outside[:1]
        if rule.keep == APART:
            return max(by_node.values(), key=len)
        return [vmids[0] for vmids in by_node.values()]

    def _best_shift(self, rule: PlacementRule) -> Shift:
        """Return the possible moves that repair the rule most per guest moved; empty if none helps."""
        gaining = [
            (change, shift)
            for shift in self._candidate_shifts(rule)
            if (change := self._change_in_excess(shift)) < _EVEN
        ]
        gaining.sort(key=lambda item: ([part / len(item[1]) for part in item[0]], self._cost(item[1])))
        return next((shift for _change, shift in gaining if self._is_possible(shift)), {})

    def _candidate_shifts(self, rule: PlacementRule) -> Iterator[Shift]:
        """Yield a move of each guest of the rule to each node, alone and with its partners."""
        groups = {self.affinity.partner_group(vmid) for vmid in rule.guests}
        for vmid in rule.guests:
            partners = self.placement.partners(vmid)
            groups.add(tuple(sorted({other for partner in partners for other in self.affinity.partner_group(partner)})))
        for vmids in sorted(groups):
            yield from self._shifts_to_each_node(vmids)

    def _shifts_to_each_node(self, vmids: Collection[int]) -> Iterator[Shift]:
        """Yield for each node the moves that gather the guests there, if all of them may move."""
        for node in self.nodes:
            shift = {vmid: node for vmid in vmids if self.where[vmid] != node}
            if shift and all(map(self._may_move, shift)):
                yield shift

    def _may_move(self, vmid: int) -> bool:
        """Return whether a guest has not moved yet, is not excluded or kept at home, and is among the movable ones."""
        return (
            vmid not in self.moves
            and vmid not in self.policy.exclude
            and vmid not in self.placement.home
            and (self.movable is None or vmid in self.movable)
        )

    def _rules_of(self, guests: Iterable[int]) -> Collection[PlacementRule]:
        return dict.fromkeys(rule for vmid in guests for rule in self.placement.of(vmid))

    def _counts_after(self, rule: PlacementRule, shift: Shift) -> Counter[str]:
        """Return how many guests of the rule each node has after the moves."""
        counts = self.counts[rule].copy()
        for vmid in shift.keys() & rule.guests:
            counts[self.where[vmid]] -= 1
            counts[shift[vmid]] += 1
        return counts

    def _moves_still_needed(self, rule: PlacementRule, shift: Shift) -> int:
        """Return how many more moves the rule needs after these."""
        return rule.excess(self._counts_after(rule, shift))

    def _change_in_excess(self, shift: Shift) -> Excess:
        """Return how the moves change the number that strict rules, and preferred ones, still need."""
        change = Counter[bool]()
        for rule in self._rules_of(shift):
            change[rule.strict] += self._moves_still_needed(rule, shift) - rule.excess(self.counts[rule])
        return change[True], change[False]

    def _cost(self, shift: Shift) -> tuple[int, int, int, int, float]:
        """Return the tie-breaker between sets of moves: bad pools, restarts, not going home, memory, load."""
        guests = self._guests(shift)
        memory = sum(guest.maxmem for guest in guests if guest.running)
        targets = ((guest, self.state.node(shift[guest.vmid])) for guest in guests)
        unhealthy = sum(self.movers.uses_unhealthy_pool([guest], node) for guest, node in targets if node is not None)
        restarts = sum(guest.type == "lxc" and guest.running for guest in guests)
        homes = self.movable or {}
        away_from_home = sum(node != homes.get(vmid) for vmid, node in shift.items())
        highest_load = max(self.ledger.load(node, ResourceNeed(memory)) for node in shift.values())
        return unhealthy, restarts, away_from_home, memory, highest_load

    def _guests(self, shift: Shift) -> list[Guest]:
        return [guest for guest in map(self.state.guest, shift) if guest is not None]

    def _is_possible(self, shift: Shift) -> bool:
        """Return whether all of the moves pass their checks and fit on their targets."""
        needs: dict[str, list[ResourceNeed]] = {}
        for guest in self._guests(shift):
            if (need := self._need(guest, shift[guest.vmid])) is None:
                return False
            needs.setdefault(shift[guest.vmid], []).append(need)
        return all(self.ledger.fits(node, ResourceNeed.total(some)) for node, some in needs.items())

    def _need(self, guest: Guest, name: str) -> ResourceNeed | None:
        """Return what the guest takes on the node; None if it cannot go there, or only at a risk."""
        if (guest.vmid, name) not in self._needs:
            need, node = None, self.state.node(name)
            lasts = name in self.affinity.stable_nodes(guest.vmid, [*self.nodes, guest.node])
            if node is not None and lasts and self.levels[name] >= self.levels[guest.node]:
                judged = self.movers.judge(self.movers.move(guest, node))
                need = None if judged.blocking or judged.harmful else resources_for_move(judged.facts)
            self._needs[guest.vmid, name] = need
        return self._needs[guest.vmid, name]

    def _commit(self, shift: Shift) -> None:
        """Add the moves to the result, and update the counts, the ledger and the guests' locations."""
        self.counts |= {rule: self._counts_after(rule, shift) for rule in self._rules_of(shift)}
        for guest in self._guests(shift):
            self.ledger.take(shift[guest.vmid], self._need(guest, shift[guest.vmid]) or ResourceNeed())
        self.where |= shift
        self.moves |= shift
