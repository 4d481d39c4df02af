# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Repairs of random placement rules, against a search through all placements."""

import itertools
import random
from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.model.guests.guest_config import parse_guest_config
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.placement import Placement, PlacementRule
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.options import Options
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.policy import Policy
from ansible_collections.pve.mobility.plugins.module_utils.planning.upgrade.planner import plan_repair
from tests.unit.checks.made import VM, cluster

NODES = ("pve1", "pve2", "pve3")
VMIDS = range(100, 106)


def holds(rule, where):
    nodes = [where[vmid] for vmid in rule.guests]
    kept = {"apart": len(set(nodes)) == len(nodes), "together": len(set(nodes)) == 1, "": True}
    return kept[rule.keep] and set(nodes) <= (rule.nodes or set(NODES))


def drawn(dice):
    keep = dice.choice(["apart", "together", ""])
    nodes = frozenset(() if keep else dice.sample(NODES, dice.randint(1, 2)))
    return PlacementRule("rule", frozenset(dice.sample(VMIDS, dice.randint(2, 3))), keep, nodes=nodes)


def fewest_moves(rules, start):
    everywhere = (dict(zip(VMIDS, nodes, strict=True)) for nodes in itertools.product(NODES, repeat=len(VMIDS)))
    right = (where for where in everywhere if all(holds(rule, where) for rule in rules))
    return min((sum(where[vmid] != start[vmid] for vmid in VMIDS) for where in right), default=None)


def repaired(rules, start):
    guests = tuple(replace(VM, vmid=vmid, name=f"vm{vmid}", node=node) for vmid, node in start.items())
    configs = tuple(parse_guest_config(guest.vmid, "qemu", guest.node, {}) for guest in guests)
    policy = Policy(Options(placement=Placement(tuple(rules))))
    return plan_repair(cluster(guests=guests, guest_configs=configs), policy).moves


@pytest.mark.many_cases
def test_rules_that_can_hold_are_repaired_with_the_fewest_moves():
    wrong, tried = [], 0
    for seed in range(300):
        dice = random.Random(seed)
        rules = [drawn(dice) for _rule in range(dice.randint(1, 4))]
        start = {vmid: dice.choice(NODES) for vmid in VMIDS}
        if fewest := fewest_moves(rules, start):
            tried += 1
            moves = repaired(rules, start)
            end = start | {move.guest: move.target for move in moves}
            if len(moves) != fewest or not all(holds(rule, end) for rule in rules):
                wrong.append((seed, fewest, len(moves), all(holds(rule, end) for rule in rules)))
    assert tried > 150
    assert wrong == []
