# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Orders moves to given nodes, so that each guest arrives after those that are in its way have left."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from ...checks.finding import Finding
from ...model.cluster.resources import Guest
from ...model.guests.placement import APART
from ...model.moves.move import Mode
from ...model.software.release import Version
from ...model.state import ClusterState
from ..placement.affinity import Affinity
from ..placement.capacity import Ledger, ResourceNeed, resources_for_move
from ..placement.moves import MoveBuilder, find_node
from ..placement.placed import PlacedGuest
from ..placement.plan import How
from ..placement.policy import Pinned, Policy
from ..placement.projection import after_moves
from ..placement.targets import SPARE
from ..placement.versions import describe_unread_release

Group = tuple[Guest, ...]
"""Guests that go to one node together, or not at all."""


@dataclass(slots=True)
class ReturnOrder:
    """Places guests on given nodes, in waves. A guest waits for those that earlier waves take off its target.

    :ivar state: the cluster before the present wave.
    :ivar levels: the version of each node.
    :ivar placed: the guests of all waves, by VMID.
    :ivar refused: why each other guest cannot go, by VMID.
    """

    state: ClusterState
    affinity: Affinity
    policy: Policy
    levels: Mapping[str, Version]
    placed: dict[int, PlacedGuest] = field(default_factory=dict)
    refused: dict[int, str] = field(default_factory=dict)
    ledger: Ledger = field(init=False)
    _movers: MoveBuilder = field(init=False)
    _arriving: dict[str, frozenset[int]] = field(default_factory=lambda: defaultdict(frozenset))
    _departed: dict[str, tuple[int, ...]] = field(default_factory=lambda: defaultdict(tuple))

    def __post_init__(self) -> None:
        options = self.policy.judge
        self.ledger = Ledger.of(self.state, options.thresholds, options.accept, SPARE)
        self._movers = MoveBuilder(self.state, options)

    def place_all(self, wanted: Mapping[int, str]) -> None:
        """Place as many guests as possible, and note why the others stay.

        :param wanted: the target of each guest, by VMID. No guest is there yet.
        """
        waiting = self._place_in_waves(list(self._groups(wanted)), wanted)
        # A preferred rule yields. A strict one blocks each part that would leave the others behind.
        partner_groups = [part for group in waiting for part in self._partner_groups(group)]
        if len(partner_groups) > len(waiting):
            waiting = self._place_in_waves(partner_groups, wanted)
        for partner_group in waiting:
            self._explain(partner_group, wanted[partner_group[0].vmid])

    def try_target(self, group: Group, target: str) -> list[PlacedGuest]:
        """Return the guests as placed on the node in the present wave, without taking room; nothing if refused."""
        if not self.ledger.fits(target, ResourceNeed.memory_of(group)):
            return []
        if any(self._objection(guest, group, target) or self.rivals(guest, target) for guest in group):
            return []
        items = [self._judge(guest, group, target) for guest in group]
        if any(item.judged.blocking for item in items):
            return []
        return items if self.ledger.fits(target, ResourceNeed.total(item.need for item in items)) else []

    def add(self, items: Sequence[PlacedGuest]) -> None:
        """Add guests to the present wave, and take their room on the target."""
        for item in items:
            self.placed[item.guest.vmid] = item
            self.ledger.take(item.target, item.need)
            self._arriving[item.target] |= {item.guest.vmid}

    def end_wave(self) -> set[str]:
        """Go on with the cluster as it is after the present wave. Return the nodes that guests have left."""
        wave = [self.placed[vmid] for vmids in self._arriving.values() for vmid in sorted(vmids)]
        for item in wave:
            self.ledger.give(item.guest.node, item.need)
            self._departed[item.guest.node] += (item.guest.vmid,)
        self._arriving.clear()
        self.state = after_moves(self.state, {item.guest.vmid: item.target for item in wave})
        self._movers = MoveBuilder(self.state, self.policy.judge)
        return {item.guest.node for item in wave}

    def rivals(self, guest: Guest, target: str) -> list[Guest]:
        """Return the guests on the node, or on their way to it, that must not be beside this one."""
        others = filter(None, map(self.state.guest, sorted(self.affinity.apart.get(guest.vmid, ()))))
        return [other for other in others if other.node == target or other.vmid in self._arriving[target]]

    def is_occupied(self, group: Group, target: str) -> bool:
        """Return whether guests are in the way of the group: by a rule, or by the room that they take."""
        if any(self.rivals(guest, target) for guest in group):
            return True
        need = ResourceNeed.total(self._judge(guest, group, target).need for guest in group)
        return not self.ledger.fits(target, need)

    def _groups(self, wanted: Mapping[int, str]) -> Iterator[Group]:
        """Yield the guests in groups: those with one target that HA rules or placement rules keep together."""
        left = dict(sorted(wanted.items()))
        for first, target in sorted(wanted.items()):
            members, unseen = [], [first]
            while unseen:
                vmid = unseen.pop()
                if left.get(vmid) == target:
                    del left[vmid]
                    members.append(vmid)
                    unseen += [*self.affinity.partner_group(vmid), *self.policy.judge.placement.partners(vmid)]
            if members:
                yield tuple(filter(None, map(self.state.guest, sorted(members))))

    def _partner_groups(self, group: Group) -> list[Group]:
        """Split a group into the parts that HA moves together."""
        partner_groups = sorted({self.affinity.partner_group(guest.vmid) for guest in group})
        return [tuple(guest for guest in group if guest.vmid in partner_group) for partner_group in partner_groups]

    def _place_in_waves(self, waiting: list[Group], wanted: Mapping[int, str]) -> list[Group]:
        """Place groups until none can go any more, and return the rest.

        The headroom of nodes and preferred rules only yield when nobody can go otherwise.
        """
        freed = set(wanted.values())
        while waiting:
            is_last_resort = not freed
            self.ledger.relaxed = is_last_resort
            if is_last_resort:
                self._waive_spare_memory(wanted)
            for group in waiting:
                target = wanted[group[0].vmid]
                if is_last_resort or (target in freed and not self._had_better_wait(group, target, wanted)):
                    self.add(self.try_target(group, target))
            waiting = [group for group in waiting if group[0].vmid not in self.placed]
            freed = self.end_wave() if waiting else set()
            if is_last_resort and not freed:
                break
        return waiting

    def _waive_spare_memory(self, wanted: Mapping[int, str]) -> None:
        """Let a node that only gets and has its own guests become as full as it was before the work."""
        homes = self.policy.judge.homes
        with_visitors = {guest.node for guest in self.state.guests if guest.running and self.policy.is_visitor(guest)}
        with_visitors |= {target for vmid, target in wanted.items() if homes.get(vmid, target) != target}
        whole = Ledger.of(self.state, self.policy.judge.thresholds).sizes
        self.ledger.sizes = self.ledger.sizes | {node: whole[node] for node in whole.keys() - with_visitors}

    def _had_better_wait(self, group: Group, target: str, wanted: Mapping[int, str]) -> bool:
        """Return whether a placement rule keeps the group apart from a guest that has yet to leave the target."""
        rules = [rule for guest in group for rule in self.policy.judge.placement.of(guest.vmid) if rule.keep == APART]
        bound_elsewhere = {vmid for rule in rules for vmid in rule.guests if wanted.get(vmid, target) != target}
        return any(other.node == target for other in filter(None, map(self.state.guest, bound_elsewhere)))

    def _moved_with(self, guest: Guest, group: Group, target: str) -> tuple[int, ...]:
        """Return the guest and the partners that HA takes along. Running guests can rejoin a stopped partner."""
        partner_group = self.affinity.partner_group(guest.vmid)
        if len(partner_group) == 1 or not any(other.running for other in group):
            return partner_group
        partners = filter(None, map(self.state.guest, partner_group))
        return tuple(other.vmid for other in partners if other.running or other.node != target)

    def _objection(self, guest: Guest, group: Group, target: str) -> str:
        """Return why the guest cannot go to the node, whoever leaves it; empty if it may."""
        moved = self._moved_with(guest, group, target)
        if not {other.vmid for other in group}.issuperset(moved):
            if excluded := self.policy.exclude.intersection(moved):
                return f"HA would take {min(excluded)} along, which is excluded"
            return "guests that belong together were on different nodes before"
        if not (node := find_node(self.state, target)).online:
            return f"{target} is {node.status}"
        if self.levels[guest.node] and not self.levels[target]:
            return f"{describe_unread_release(target)}; run this again when it answers"
        if self.levels[target] < self.levels[guest.node]:
            return f"{target} runs an older release than {guest.node}; upgrade {target} first"
        if guest.vmid in self.affinity.places:
            online = [node.name for node in self.state.nodes if node.online]
            if target not in self.affinity.stable_nodes(guest.vmid, online):
                return f"an HA rule keeps it away from {target}"
        return ""

    def _judge(self, guest: Guest, group: Group, target: str) -> PlacedGuest:
        """Return the guest's move with its findings. The rest of the wave counts as arrived, and not as gone."""
        movers = self._movers
        arriving = self._arriving[target].union(other.vmid for other in group if other is not guest)
        same_pool = self.policy.pinned is Pinned.AUTO
        judged = movers.judge(movers.move(guest, find_node(self.state, target), arriving=arriving, same_pool=same_pool))
        not_live: tuple[Finding, ...] = ()
        if judged.blocking and judged.facts.live and movers.options.changes_to_undo(guest.vmid, target).restarted:
            # A VM comes home in the way in which it has left.
            not_live = judged.blocking
            judged = movers.judge(replace(judged.facts, mode=Mode.RESTART))
        leader = self._moved_with(guest, group, target)[0]
        is_partner = leader != guest.vmid
        return PlacedGuest(
            judged,
            resources_for_move(judged.facts),
            how=How.AS_PARTNER if is_partner else How.REQUEST,
            leader=leader if is_partner else None,
            after=self._departed[target],
            not_live=not_live,
        )

    def _explain(self, partner_group: Group, target: str) -> None:
        """Note for each guest of a partner group why it cannot go."""
        causes = {guest.vmid: self._cause(guest, partner_group, target) for guest in partner_group}
        otherwise = f"there is no room for it on {target}"
        if any(causes.values()):
            otherwise = "a guest that belongs with it cannot return"
        for vmid, cause in causes.items():
            self.refused[vmid] = cause or otherwise

    def _cause(self, guest: Guest, partner_group: Group, target: str) -> str:
        """Return the rule or finding that keeps the guest from the node; empty if there is none."""
        if objection := self._objection(guest, partner_group, target):
            return objection
        if blocking := self._judge(guest, partner_group, target).judged.blocking:
            return blocking[0].in_plan().with_remedy
        if rivals := self.rivals(guest, target):
            return f"a negative affinity rule separates it from {rivals[0].label}, which stays on {target}"
        return ""
