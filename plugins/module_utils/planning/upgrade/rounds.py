# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Chooses the nodes of a round: those that may be out of service at the same time."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Mapping, Sequence

from ...common.errors import Invalid
from ...common.propstring import natural_sort_key
from ...model.software.release import Version
from ...model.state import ClusterState
from ...model.verdicts.replica import judge_replica
from ..placement.affinity import Affinity, is_running
from ..placement.capacity import Ledger
from .partition import Partition
from .policy import AUTO, UpgradePolicy

NO_ROOM = "the other nodes could not take all guests"


def parse_parallel_nodes(value: object) -> int:
    """Return the option ``parallel_nodes`` as a number.

    :raises Invalid: the value is neither a number of at least 1 nor ``auto``.
    """
    text = str(value).strip().lower()
    if text == "auto":
        return AUTO
    if not text.isdecimal() or int(text) < 1:
        raise Invalid(f"parallel_nodes is {value!r}: give a number of nodes, at least 1, or auto.")
    return int(text)


def obstacle(state: ClusterState, nodes: Collection[str], policy: UpgradePolicy, *, emptied: bool = True) -> str:
    """Return why the nodes may not be away together; empty if they may. ``cluster_ready`` judges a single node."""
    return RoundRules(state, Affinity.of(state, policy.judge), policy, emptied=emptied).obstacle(nodes)


class RoundRules:
    """Decide which nodes may be out of service at the same time.

    :param emptied: whether the guests have to leave, because the nodes restart.
    """

    def __init__(self, state: ClusterState, affinity: Affinity, policy: UpgradePolicy, *, emptied: bool = True) -> None:
        self.state, self.policy = state, policy
        self.ledger = Ledger.of(state, policy.judge.thresholds) if emptied else None
        self.groups = _groups_that_keep_a_node(state, affinity, policy)

    def obstacle(self, nodes: Collection[str]) -> str:
        """Return why the nodes may not be away together, or an empty string."""
        away = frozenset(nodes)
        if len(away) < 2:
            return ""
        lost = (why for group, why in self.groups.items() if group <= away)
        return self._quorum_or_ceph_obstacle(away) or next(lost, "") or self._memory_obstacle(away)

    def _quorum_or_ceph_obstacle(self, away: frozenset[str]) -> str:
        """Return why quorum or Ceph does not allow the nodes to be away together, or an empty string."""
        state = self.state
        if not state.voting.known:
            return "the votes of the nodes are unknown"
        if state.spare_votes(away) < 1:
            return f"no vote would be left to spare ({state.voting.tally(away | state.offline)})"
        if "ceph" not in state.parts:
            return "the cluster snapshot does not say whether the nodes run Ceph (use subset: all)"
        if state.ceph is not None and (ceph_obstacle := state.ceph.obstacle(away)):
            return ceph_obstacle
        return ""

    def _memory_obstacle(self, away: frozenset[str]) -> str:
        """Return a reason if the other nodes lack the memory for the guests of these, or an empty string.

        Only sums are compared. Whether each guest finds a place is for the planner.
        """
        ledger, to = self.ledger, self.policy.to
        if ledger is None:
            return ""
        others = [node.name for node in self.state.nodes if node.takes_guests and node.name not in away]
        free = sum(max(0, ledger.memory_left(name)) for name in others if to is None or name in to)
        return NO_ROOM if sum(ledger.memory[name] for name in away) > free else ""

    def choose(
        self,
        pending: Sequence[str],
        versions: Mapping[str, Version],
        most: int,
        refused: Mapping[str, str],
        *,
        grows: bool = False,
    ) -> tuple[list[str], str]:
        """Return up to ``most`` nodes, and why the next one is not among them if there are fewer.

        They are chosen so that those that remain fit into few rounds.

        :param refused: nodes that cannot join, with the reason.
        :param grows: whether each node that is finished lets later rounds have one more.
        """
        rank = {name: (self.policy.rank(name), versions[name]) for name in pending}
        conflicts: Counter[str] = Counter()
        for group in self.groups:
            if len(group) > 1 and group.issubset(pending):
                conflicts.update(dict.fromkeys(group, 3 if len(group) == 2 else 1))
        # Nodes that exclude many others come first.
        queue = sorted(pending, key=lambda name: (rank[name], frozenset({name}) in self.groups, -conflicts[name]))
        peers = [name for name in queue if rank[name] == rank[queue[0]] and name not in refused]
        first = self._first_of_fewer_rounds(peers, most, grows=grows)
        chosen: list[str] = []
        passed: dict[str, str] = {}
        for name in dict.fromkeys([*first, *queue]):
            if len(chosen) == most:
                return chosen, ""
            if any(rank[other] < rank[name] for other in passed):
                break
            if why := refused.get(name) or self.obstacle([*chosen, name]):
                passed[name] = why
            else:
                chosen.append(name)
        return chosen, next((f"with {name}, {why}" for name, why in passed.items()), "")

    def _first_of_fewer_rounds(self, queue: Sequence[str], most: int, *, grows: bool) -> list[str]:
        """Return the first round of a division that needs fewer rounds than taking the nodes in order; else nothing."""

        def fit(nodes: list[str]) -> bool:
            """Return whether quorum, Ceph and memory allow the nodes to share a round."""
            return not (self._quorum_or_ceph_obstacle(frozenset(nodes)) or self._memory_obstacle(frozenset(nodes)))

        partition = Partition(queue, self.groups, fit, first_size=most, grows=grows)
        first: list[str] = []
        number = partition.count_greedy_rounds()
        while number > 1 and (rounds := partition.find_rounds(number - 1)):
            first, number = rounds[0], len(rounds)
        return first


def _groups_that_keep_a_node(
    state: ClusterState, affinity: Affinity, policy: UpgradePolicy
) -> dict[frozenset[str], str]:
    """Return the sets of nodes of which one has to stay, each with what would happen otherwise."""
    online = frozenset(node.name for node in state.nodes if node.online)
    groups = {
        online & (policy.api_nodes or {state.local or ""}): "no API host would stay (list more nodes in api_host)"
    }
    for guest in state.guests:
        if replicas := state.replicas_of(guest):
            verdicts = (judge_replica(state, job) for job in state.jobs_of(guest.vmid))
            empty = {replica.node for replica in verdicts if replica.complete is False}
            copies = online & ((replicas - empty or replicas) | {guest.node})
            groups.setdefault(copies, f"all copies of {guest.label} would be away")
        if guest.vmid in affinity.places and is_running(guest):
            wanted = affinity.stable_nodes(guest.vmid, online - {guest.node})
            if wanted:
                names = " or ".join(sorted(wanted, key=natural_sort_key))
                groups.setdefault(
                    wanted | {guest.node}, f"{guest.label} could not go to {names}, as its HA rule demands"
                )
    confining = [rule for rule in policy.judge.placement.rules if rule.strict and rule.nodes]
    for rule in confining:
        for guest in filter(None, map(state.guest, sorted(rule.guests))):
            allowed = (rule.nodes & online & (state.replicas_of(guest) or online)) - {guest.node}
            if allowed and is_running(guest):
                names = " or ".join(sorted(allowed, key=natural_sort_key))
                why = f"{guest.label} could not go to {names}, as the placement rule '{rule.name}' demands"
                groups.setdefault(allowed | {guest.node}, why)
    return {group: why for group, why in groups.items() if group}
