# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds guests that step aside to a third node, where guests are on each other's home and neither can go first."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

from ...model.cluster.resources import Guest
from ...model.moves.move import Mode
from ...model.software.release import Version
from ...model.state import ClusterState
from ..placement.affinity import Affinity, is_running
from ..placement.capacity import ResourceNeed
from ..placement.placed import PlacedGuest
from ..placement.policy import Policy
from .returns import Group, ReturnOrder

TRIES = 12
"""For how many of the waiting guests a detour is tried, the smallest first."""
MOST_ASIDE = 12
"""How many guests may step aside for one other."""


@dataclass(frozen=True, slots=True)
class Detour:
    """Guests that step aside, and go home afterwards.

    :ivar homes: the home of each of these guests, by VMID.
    """

    aside: Sequence[PlacedGuest]
    homes: Mapping[int, str]

    @property
    def cost(self) -> tuple[int, int]:
        """The number of guests that restart for it, and the bytes of memory and disks that step aside."""
        restarts = sum(item.judged.facts.mode is Mode.RESTART for item in self.aside)
        return restarts, sum(item.need.memory + sum(item.need.disks.values()) for item in self.aside)


@dataclass(frozen=True, slots=True)
class DetourSearch:
    """Looks for the cheapest detour after which more guests are at home than before.

    :ivar levels: the version of each node.
    :ivar homes: the home of each guest that cannot return as things are, by VMID.
    """

    state: ClusterState
    affinity: Affinity
    policy: Policy
    levels: Mapping[str, Version]
    homes: Mapping[int, str]

    def best(self) -> Detour | None:
        """Return the detour, or None. Guests that are at home only step aside if nothing else helps."""
        away = list(filter(None, map(self.state.guest, self.homes)))
        occupied = {guest.node for guest in away}
        blocked = [guest for guest in away if self.homes[guest.vmid] in occupied]
        blocked.sort(key=lambda guest: (guest.maxmem, guest.vmid))
        partner_groups = list(dict.fromkeys(self.affinity.partner_group(guest.vmid) for guest in blocked))[:TRIES]
        for with_residents in (False, True):
            detours = [self._detour_for(vmids, with_residents=with_residents) for vmids in partner_groups]
            for detour in sorted(filter(None, detours), key=lambda detour: detour.cost):
                if self._ends_at_home(detour):
                    return detour
        return None

    def _new_order(self) -> ReturnOrder:
        order = ReturnOrder(self.state, self.affinity, self.policy, levels=self.levels)
        order.ledger.relaxed = True
        return order

    def _guests(self, vmids: Sequence[int]) -> Group:
        return tuple(filter(None, map(self.state.guest, vmids)))

    def _detour_for(self, vmids: Sequence[int], *, with_residents: bool) -> Detour | None:
        """Return the moves that clear the home of a partner group for it; None if there are none."""
        if not self.homes.keys() >= set(vmids):
            return None
        partner_group, home = self._guests(vmids), self.homes[vmids[0]]
        order = self._new_order()
        if not order.is_occupied(partner_group, home):
            return None
        aside: list[PlacedGuest] = []
        for group in self._candidates(order, partner_group, with_residents=with_residents):
            items = self._step_aside(order, group)
            if not items:
                continue
            aside += items
            if len(aside) > MOST_ASIDE:
                return None
            order.add(items)
            order.end_wave()
            if not order.is_occupied(partner_group, home):
                return Detour(aside, {item.guest.vmid: self.homes.get(item.guest.vmid, home) for item in aside})
        return None

    def _candidates(self, order: ReturnOrder, partner_group: Group, *, with_residents: bool) -> list[Group]:
        """Return the partner groups that may leave the home of ``partner_group`` for a while, the best first.

        Rivals come first, then VMs, which keep running: the smallest that makes enough room, or else the largest.
        """
        home = self.homes[partner_group[0].vmid]
        rivals = {rival.vmid for guest in partner_group for rival in order.rivals(guest, home)}
        lack = order.ledger.memory_taken_by(ResourceNeed.memory_of(partner_group)) - order.ledger.memory_left(home)

        def rank(guest: Guest) -> tuple[bool, bool, bool, bool, int, int]:
            is_enough = guest.memory_in_use >= lack
            size = guest.memory_in_use if is_enough else -guest.memory_in_use
            is_resident = guest.vmid not in self.homes
            return guest.vmid not in rivals, guest.type != "qemu", is_resident, not is_enough, size, guest.vmid

        in_the_way = [guest for guest in self.state.guests_on(home) if guest.running or guest.vmid in rivals]
        movable = [
            guest for guest in in_the_way if guest.vmid in self.homes or (with_residents and self._may_disturb(guest))
        ]
        partner_groups = dict.fromkeys(self.affinity.partner_group(guest.vmid) for guest in sorted(movable, key=rank))
        return list(map(self._guests, partner_groups))

    def _may_disturb(self, guest: Guest) -> bool:
        """Return whether a guest that is not waiting to return may step aside: a VM that nothing ties to its node."""
        options = self.policy.judge
        if not is_running(guest) or guest.type != "qemu" or guest.vmid in self.policy.exclude:
            return False
        if len(self.affinity.partner_group(guest.vmid)) > 1 or guest.vmid in options.placement.home:
            return False
        # It gets its ISO back as soon as it is at home.
        return guest.vmid not in options.changes

    def _step_aside(self, order: ReturnOrder, group: Group) -> list[PlacedGuest]:
        """Return the group as placed on the emptiest node that takes it as it is; nothing if there is none."""
        need = ResourceNeed.memory_of(group)
        for name in sorted(self._spare_nodes(group), key=lambda name: (order.ledger.load(name, need), name)):
            items = order.try_target(group, name)
            if items and not any(item.judged.risky or item.judged.facts.changes for item in items):
                return items
        return []

    def _spare_nodes(self, group: Group) -> Iterator[str]:
        """Yield the nodes on which the guests may wait, and from which they can go home."""
        first = group[0]
        home = self.homes.get(first.vmid, first.node)
        replicas = [nodes for nodes in map(self.state.replicas_of, group) if nodes]
        for node in self.state.nodes:
            name = node.name
            is_allowed = node.takes_guests and (self.policy.to is None or name in self.policy.to)
            is_on_the_way = name not in (first.node, home) and self.levels[name] <= self.levels[home]
            if is_allowed and is_on_the_way and all(name in nodes for nodes in replicas):
                yield name

    def _ends_at_home(self, detour: Detour) -> bool:
        """Return whether all guests that step aside get home afterwards, and another one does too."""
        aside = self._new_order()
        aside.add(detour.aside)
        aside.end_wave()
        back = ReturnOrder(aside.state, self.affinity, self.policy, levels=self.levels)
        back.place_all({**self.homes, **detour.homes})
        return back.placed.keys() > detour.homes.keys()
