# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Nodes are divided into the fewest rounds, as trying every division shows."""

from __future__ import annotations

import itertools
import random

from ansible_collections.pve.mobility.plugins.module_utils.planning.upgrade.partition import Partition

NODES = list("abcdef")


def is_valid(rounds, groups, size, grows):
    for nodes in rounds:
        if len(nodes) > size or any(group <= set(nodes) for group in groups):
            return False
        size += len(nodes) * grows
    return True


def divisions(number):
    for places in itertools.product(range(number), repeat=len(NODES)):
        yield [[node for node, place in zip(NODES, places, strict=True) if place == index] for index in range(number)]


def test_it_finds_a_division_if_there_is_one():
    saved = 0
    for seed in range(40):
        dice = random.Random(seed)
        groups = [frozenset(dice.sample(NODES, dice.choice((2, 2, 3)))) for _group in range(7)]
        partition = Partition(NODES, groups, lambda _nodes: True, first_size=3, grows=False)
        for number in (2, 3):
            found = partition.find_rounds(number)
            assert bool(found) == any(is_valid(rounds, groups, 3, False) for rounds in divisions(number)), seed
            if found:
                assert is_valid(found, groups, 3, False) and sorted(itertools.chain(*found)) == NODES
                saved += number < partition.count_greedy_rounds()
    assert saved > 3, "taking the nodes in order is often worse"


def test_rounds_grow_only_by_the_nodes_that_are_finished_and_obey_other_limits():
    partition = Partition(NODES, [], lambda _nodes: True, first_size=2, grows=True)
    assert (partition.find_rounds(1), [len(nodes) for nodes in partition.find_rounds(2)]) == (None, [2, 4])
    assert Partition(NODES, [], lambda nodes: len(nodes) < 3, first_size=6, grows=True).find_rounds(2) is None
