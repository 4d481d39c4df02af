# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Chooses the nodes of a round: those that may be out of service at the same time."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Mapping, Sequence

from ...model.errors import Invalid
from ...model.propstring import natural
from ...model.release import Version
from ...model.state import ClusterState
from ..placement.affinity import Affinity, is_running
from ..placement.capacity import Ledger
from .policy import AUTO, UpgradePolicy

NO_ROOM = "the other nodes could not take all guests"


def parse_parallel_nodes(value: object) -> int:
    """Return the option ``parallel_nodes`` as a number. :raises Invalid: it is neither a number nor auto."""
    text = str(value).strip().lower()
    if text == "auto":
        return AUTO
    if not text.isdecimal() or int(text) < 1:
        raise Invalid(f"parallel_nodes is {value!r}: give a number of nodes, at least 1, or auto.")
    return int(text)


def obstacle(state: ClusterState, nodes: Collection[str], policy: UpgradePolicy, *, emptied: bool = True) -> str:
    """Return why the nodes may not be away together, or an empty string. A single node is for ``cluster_ready``."""
    return RoundRules(state, Affinity.of(state, policy.judge), policy, emptied=emptied).obstacle(nodes)


class RoundRules:
    """:param emptied: the guests have to leave, because the nodes restart."""

    def __init__(self, state: ClusterState, affinity: Affinity, policy: UpgradePolicy, *, emptied: bool = True) -> None:
        self.state, self.policy = state, policy
        self.ledger = Ledger.of(state, policy.judge.thresholds) if emptied else None
        self.groups = _groups(state, affinity, policy)

    def obstacle(self, nodes: Collection[str]) -> str:
        """Return why the nodes may not be away together, or an empty string."""
        away, state = frozenset(nodes), self.state
        if len(away) < 2:
            return ""
        if not state.voting.known:
            return "the votes of the nodes are unknown"
        if state.spare_votes(away) < 1:
            return f"no vote would be left to spare ({state.voting.tally(away | state.offline)})"
        if "ceph" not in state.parts:
            return "the snapshot does not say whether the nodes run Ceph (use subset: all)"
        if state.ceph is not None and (ceph_obstacle := state.ceph.obstacle(away)):
            return ceph_obstacle
        return next((why for group, why in self.groups.items() if group <= away), "") or self._memory(away)

    def _memory(self, away: frozenset[str]) -> str:
        """Compare sums only. Whether each guest finds a place is for the planner."""
        ledger, to = self.ledger, self.policy.to
        if ledger is None:
            return ""
        others = [node.name for node in self.state.nodes if node.takes_guests and node.name not in away]
        free = sum(max(0, ledger.limit(name) - ledger.memory[name]) for name in others if to is None or name in to)
        return NO_ROOM if sum(ledger.memory[name] for name in away) > free else ""

    def choose(
        self, pending: Sequence[str], versions: Mapping[str, Version], most: int, refused: Mapping[str, str]
    ) -> tuple[list[str], str]:
        """Return up to ``most`` nodes, and why the next one is not among them if there are fewer.

        Nodes that exclude many others come first, so that those that remain fit into few rounds.

        :param refused: nodes that cannot join, with the reason.
        """
        order, last = self.policy.order, self.policy.last
        rank = {
            name: (order.index(name) if name in order else len(order), versions[name], name in last) for name in pending
        }
        conflicts: Counter[str] = Counter()
        for group in self.groups:
            if len(group) > 1 and group.issubset(pending):
                conflicts.update(dict.fromkeys(group, 3 if len(group) == 2 else 1))
        chosen: list[str] = []
        passed: dict[str, str] = {}
        for name in sorted(pending, key=lambda name: (rank[name], frozenset({name}) in self.groups, -conflicts[name])):
            if len(chosen) == most:
                return chosen, ""
            if any(rank[other] < rank[name] for other in passed):
                break
            if why := refused.get(name) or self.obstacle([*chosen, name]):
                passed[name] = why
            else:
                chosen.append(name)
        return chosen, next((f"with {name}, {why}" for name, why in passed.items()), "")


def _groups(state: ClusterState, affinity: Affinity, policy: UpgradePolicy) -> dict[frozenset[str], str]:
    """Return the sets of nodes of which one has to stay, each with what would happen otherwise."""
    online = frozenset(node.name for node in state.nodes if node.online)
    groups = {
        online & (policy.api_nodes or {state.local or ""}): "no API host would stay (list more nodes in api_host)"
    }
    for guest in state.guests:
        if replicas := state.replicas_of(guest):
            # A replica that was never completed is no copy.
            empty = {job.target for job in state.jobs_of(guest.vmid) if job.seen and not job.last_sync}
            copies = online & ((replicas - empty or replicas) | {guest.node})
            groups.setdefault(copies, f"all copies of {guest.label} would be away")
        if guest.vmid in affinity.places and is_running(guest):
            wanted = affinity.lasting(guest.vmid, online - {guest.node})
            if wanted:
                names = " or ".join(sorted(wanted, key=natural))
                groups.setdefault(
                    wanted | {guest.node}, f"{guest.label} could not go to {names}, as its HA rule demands"
                )
    return {group: why for group, why in groups.items() if group}
