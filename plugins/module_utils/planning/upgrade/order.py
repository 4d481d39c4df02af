# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Chooses the order of nodes so that few guests have to move twice.

Unless the user says otherwise, older nodes come first, so that guests always find a node that is not older. Among nodes
of the same release those come first whose guests can then go to nodes that are done; the HA master and the API host in
use come last.
"""

from __future__ import annotations

import functools
from collections import Counter
from collections.abc import Container, Mapping, Sequence

from ...common.grouped import group_by_key
from ...common.propstring import natural_sort_key
from ...model.software.release import Version
from ...model.state import ClusterState
from ..placement.affinity import Affinity, is_running
from .policy import UpgradePolicy

Choices = Mapping[tuple[str, frozenset[str]], int]
"""The number of guests for each pair of a node and the nodes to which its guests may go."""

Weights = Mapping[tuple[int, int], int]
"""The number of guests that depend on the order, by the number of their node and the bit mask of their targets."""

Class = tuple[int, Version, int]
"""The sort key of a node that outweighs all else: the user's order, the node's release, and who comes last."""
_PASSES = 3
"""How many times all places in the order are tried for all nodes."""


def count_target_choices(
    state: ClusterState, affinity: Affinity, policy: UpgradePolicy, only: Container[int] | None = None
) -> Choices:
    """Count the guests by their node and the targets that replicas, rules and storages allow them.

    This is quick, and may list too many targets, but never too few.

    :param only: the VMIDs of the only guests to count; None for all.
    """
    everywhere = frozenset(
        node.name for node in state.nodes if node.takes_guests and (policy.to is None or node.name in policy.to)
    )

    @functools.cache
    def nodes_with_storages(names: frozenset[str]) -> frozenset[str]:
        used = [storage for storage in map(state.storage, names) if storage is not None]
        return frozenset(node for node in everywhere if all(storage.on(node) for storage in used))

    counted: Counter[tuple[str, frozenset[str]]] = Counter()
    for guest in state.guests:
        if (policy.stopped or is_running(guest)) and (only is None or guest.vmid in only):
            config = state.config(guest.vmid)
            allowed = nodes_with_storages(config.storages if config is not None else frozenset())
            if replicas := state.replicas_of(guest):
                allowed &= replicas
            allowed &= affinity.stable_nodes(guest.vmid, everywhere)
            counted[guest.node, allowed - {guest.node}] += 1
    return dict(counted)


def _order_weights(names: Sequence[str], found: Choices, safe: frozenset[str]) -> Weights:
    """Count the guests without a safe target, by node number and bit mask of their targets."""
    number = {name: index for index, name in enumerate(names)}
    weights: Counter[tuple[int, int]] = Counter()
    for (node, nodes), count in found.items():
        if node in number and nodes and not nodes & safe:
            weights[number[node], sum(1 << number[name] for name in nodes if name in number)] += count
    return weights


def _count_double_moves(weights: Weights, order: Sequence[int]) -> int:
    """Count the guests that find no finished node when theirs is emptied in this order."""
    done = [0] * len(order)
    before = 0
    for index in order:
        done[index] = before
        before |= 1 << index
    return sum(count for (node, mask), count in weights.items() if not mask & done[node])


def candidate_orders(
    state: ClusterState,
    worked: Sequence[str],
    safe: frozenset[str],
    found: Choices,
    known: Mapping[str, Version],
    policy: UpgradePolicy,
    most: int,
) -> list[tuple[str, ...]]:
    """Return up to ``most`` orders of the nodes, the most promising first.

    :param safe: nodes that will not restart.
    """
    names = sorted(worked, key=natural_sort_key)
    weights = _order_weights(names, found, safe)
    # The work of the HA master and of the API host has to move when they restart.
    master = state.ha.master if state.ha is not None else None
    last = {name: index for index, name in enumerate((master, state.local, *policy.last))}
    classes: dict[int, Class] = {
        index: (policy.rank(name), known[name], last.get(name, -1)) for index, name in enumerate(names)
    }
    guests = {index: len(state.guests_on(name)) for index, name in enumerate(names)}
    memory = {index: _memory_load(state, name) for index, name in enumerate(names)}
    greedy = _greedy_order(weights, classes, guests, memory)
    starts = [_improve_order(weights, classes, greedy), greedy]
    first = min(classes.values(), default=None)
    for index in sorted(classes, key=lambda item: (guests[item], memory[item], item)):
        if classes[index] == first:
            starts.append(_improve_order(weights, classes, _greedy_order(weights, classes, guests, memory, index)))
        if len(starts) > 2 * most:
            break
    unique = list(dict.fromkeys(starts))
    head = unique[0]
    unique.sort(key=lambda order: (_count_double_moves(weights, order), order != head))
    return [tuple(names[index] for index in order) for order in unique[:most]]


def _memory_load(state: ClusterState, name: str) -> float:
    """Return the share of the node's memory that its running guests are promised."""
    node = state.node(name)
    return state.loads[name].memory / node.maxmem if node is not None and node.maxmem else 0.0


def _greedy_order(
    weights: Weights,
    classes: Mapping[int, Class],
    guests: Mapping[int, int],
    memory: Mapping[int, float],
    first: int | None = None,
) -> tuple[int, ...]:
    """Order the nodes by always choosing the one from which the fewest guests would move twice."""
    left = set(classes)
    by_node = group_by_key((node, (mask, count)) for (node, mask), count in weights.items())
    found: list[int] = []
    before = 0
    while left:
        low = min(classes[index] for index in left)
        allowed = [index for index in left if classes[index] == low]
        if first is not None and not found:
            chosen = first
        else:
            chosen = min(
                allowed,
                key=lambda index: (
                    sum(count for mask, count in by_node.get(index, ()) if not mask & before),
                    memory[index],
                    guests[index],
                    index,
                ),
            )
        found.append(chosen)
        left.discard(chosen)
        before |= 1 << chosen
    return tuple(found)


def _improve_order(weights: Weights, classes: Mapping[int, Class], order: Sequence[int]) -> tuple[int, ...]:
    """Return the order with each node moved to where it costs least, among the nodes of its class."""
    best, cost = list(order), _count_double_moves(weights, order)
    # Only these change when a node gets another place.
    affected = {
        index: {(node, mask): count for (node, mask), count in weights.items() if node == index or mask >> index & 1}
        for index in order
    }
    for _pass in range(_PASSES):
        before = cost
        for index in order:
            rest = [item for item in best if item != index]
            fixed = cost - _count_double_moves(affected[index], best)
            first = sum(classes[item] < classes[index] for item in rest)
            same_class = sum(classes[item] == classes[index] for item in rest)
            for place in range(first, first + same_class + 1):
                tried = [*rest[:place], index, *rest[place:]]
                found = fixed + _count_double_moves(affected[index], tried)
                if found < cost:
                    best, cost = tried, found
        if cost == before:
            break
    return tuple(best)
