# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""HA rules as a plan needs them: who moves together, who must stay apart, and where the HA manager leaves a guest."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

from ...checks.placement import STRICT
from ...model.cluster.resources import Guest
from ...model.guests.placement import APART
from ...model.ha.ha_config import NODES, HaRule, allowed_nodes, partner_groups
from ...model.state import ClusterState
from .options import Options


@dataclass(frozen=True, slots=True)
class Affinity:
    """An index of the HA rules: which guests move together, stay apart, or prefer certain nodes.

    Rules do not change while a plan is carried out, so this is built once.

    :ivar together: for each VMID, all guests that share a positive resource affinity with it, itself included, the
        lowest first.
    :ivar apart: for each VMID, the guests that must not be on the same node.
    :ivar places: the node affinity rules of each guest, by VMID.
    :ivar failback: vmids that the HA manager brings back to the nodes that a rule prefers.
    """

    together: Mapping[int, tuple[int, ...]] = field(default_factory=dict)
    apart: Mapping[int, frozenset[int]] = field(default_factory=dict)
    places: Mapping[int, tuple[HaRule, ...]] = field(default_factory=dict)
    failback: frozenset[int] = frozenset()

    @classmethod
    def of(cls, state: ClusterState, options: Options | None = None) -> Affinity:
        """Build the index from the active HA rules of the cluster.

        :param options: the options of the checks, whose strict placement rules keep guests apart too, also for the
            moment of a move.
        """
        managed = {guest.sid: guest.vmid for guest in state.guests if state.managed(guest)}
        together = _partners_by_vmid(state, managed)
        places, apart = _places_and_rivals(state, managed)

        if options is not None and STRICT.id not in options.accept:
            _add_rivals_by_placement(apart, options)

        return cls(
            together,
            {vmid: frozenset(others) for vmid, others in apart.items() if others},
            {vmid: tuple(rules) for vmid, rules in places.items()},
            failback=frozenset(item.vmid for item in state.ha_resources if state.fails_back(item.sid)),
        )

    def partner_group(self, vmid: int) -> tuple[int, ...]:
        """Return a guest with the partners that HA keeps together with it."""
        return self.together.get(vmid, (vmid,))

    def stable_nodes(self, vmid: int, nodes: Iterable[str], *, is_steered: bool = False) -> frozenset[str]:
        """Return those of ``nodes`` on which the HA manager would leave the guest.

        :param is_steered: whether its failback is turned off.
        """
        return allowed_nodes(self.places.get(vmid, ()), nodes, failback=vmid in self.failback and not is_steered)

    def priority(self, vmid: int, node: str) -> int:
        """Return the priority that rules give a node for a guest; -1 if no rule names the node."""
        return max((rule.nodes.get(node, -1) for rule in self.places.get(vmid, ()) if rule.positive), default=-1)


def _partners_by_vmid(state: ClusterState, managed: Mapping[str, int]) -> dict[int, tuple[int, ...]]:
    """Return the sorted group of each HA-managed guest that has partners.

    :param managed: the VMIDs of the HA-managed guests, by HA resource.
    """
    together = {}
    for sid, partner_group in partner_groups(state.ha_rules).items():
        if sid not in managed:
            continue
        vmids = {managed[member] for member in partner_group if member in managed}
        if len(vmids) > 1:
            together[managed[sid]] = tuple(sorted(vmids))
    return together


def _places_and_rivals(
    state: ClusterState, managed: Mapping[str, int]
) -> tuple[dict[int, list[HaRule]], dict[int, set[int]]]:
    """Return by VMID the active node affinity rules, and the guests that active negative affinity rules keep away."""
    places: dict[int, list[HaRule]] = {}
    apart: dict[int, set[int]] = {}
    for sid, vmid in managed.items():
        for rule in state.rules_of(sid):
            if not rule.active:
                continue
            if rule.type == NODES:
                places.setdefault(vmid, []).append(rule)
            elif not rule.positive:
                rivals = {managed[other] for other in rule.sids if other in managed}
                apart.setdefault(vmid, set()).update(rivals - {vmid})
    return places, apart


def _add_rivals_by_placement(apart: dict[int, set[int]], options: Options) -> None:
    """Add to ``apart`` the guests that strict placement rules keep apart."""
    for rule in options.placement.rules:
        if rule.strict and rule.keep == APART:
            for vmid in rule.guests:
                apart.setdefault(vmid, set()).update(rule.guests - {vmid})


def is_running(guest: Guest) -> bool:
    """Return whether the guest runs. Templates never do."""
    return guest.running and not guest.template
