# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What 200 placement rules cost the planner of a large upgrade, and how long ``migrate`` of many guests takes."""

from __future__ import annotations

import random
import time
from dataclasses import replace

from ansible_collections.pve.mobility.plugins.module_utils.execution.move.policy import resolve_placement
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.collect import EVERYTHING
from ansible_collections.pve.mobility.plugins.module_utils.inputs.placement import parse_placement
from ansible_collections.pve.mobility.plugins.module_utils.planning.upgrade.planner import plan_upgrade
from pve_lab.cluster_file.generate import generate
from tests.bench import drain
from tests.bench.rounds import POLICY
from tests.helpers.as_user import call
from tests.helpers.client import Lab
from tests.helpers.session import snapshot

MUST_BE_ZERO = ("placement_rules_broken_at_the_end",)


def rules_that_hold(state, number):
    """Three guests apart, two together, or one on half of the nodes. A third of the rules are strict."""
    dice = random.Random(1)
    free = {node.name: [] for node in state.nodes}
    for guest in state.guests:
        if not guest.template and not guest.managed:
            free[guest.node].append(guest.vmid)
    rules = []
    for index in range(number):
        nodes = dice.sample([name for name, vmids in free.items() if len(vmids) > 1], 3)
        if index % 3 == 0:
            rule = {"guests": [free[name].pop() for name in nodes], "keep": "apart"}
        elif index % 3 == 1:
            rule = {"guests": [free[nodes[0]].pop(), free[nodes[0]].pop()], "keep": "together"}
        else:
            rule = {"guests": free[nodes[0]].pop(), "nodes": [nodes[0], *dice.sample(list(free), len(free) // 2)]}
        rules.append(rule | {"strict": index % 2 == 0 and "together" not in rule.values()})
    return parse_placement(rules)


def planned(state, rules):
    began = time.process_time()
    policy = resolve_placement(replace(POLICY, rules=rules), state.guests, state.nodes)
    plan = plan_upgrade(state, policy)
    seconds = time.process_time() - began
    assert len(plan.nodes) == len(state.nodes), plan.problems
    where = {move.guest: move.target for move in plan.moves}
    end = [replace(guest, node=where.get(guest.vmid, guest.node)) for guest in state.guests]
    return seconds, max(step.round for step in plan.steps), len(list(policy.judge.placement.broken(end)))


def migrate_ratio(guests, seed):
    """The clusters and the bound are those of the section ``drain``."""
    description = drain.cluster(guests, seed)
    lab = Lab.from_dict(description)
    lab.advance(30.0)
    began = lab.now
    outcome = call(lab, "migrate", {"guests": "all", "to": description["nodes"][1:]})
    assert not outcome.failed, outcome.result["msg"]
    return (lab.now - began) / drain.at_least(description)


def measure(tiny: bool = False) -> dict[str, float]:
    nodes, guests, number = (7, 60, 3) if tiny else (32, 5000, 200)
    state = snapshot(Lab.from_dict(generate(nodes, guests, seed=1)), "pve1", EVERYTHING | {"ceph"})
    # The first plan also builds the indexes of the snapshot.
    without = min(planned(state, ())[0] for _run in range(2))
    seconds, rounds, broken = planned(state, rules_that_hold(state, number))
    ratios = [migrate_ratio(3, 1)] if tiny else [migrate_ratio(30, seed) for seed in range(1, 9)]
    small = state if tiny else snapshot(Lab.from_dict(generate(nodes, 500, seed=1)), "pve1", EVERYTHING | {"ceph"})
    return {
        "placement_rounds_500_guests": planned(small, rules_that_hold(small, min(number, 60)))[1],
        "placement_plan_cpu_s": round(seconds, 1),
        "placement_plan_cpu_ratio": round(seconds / without, 2),
        "placement_rounds": rounds,
        "placement_rules_broken_at_the_end": broken,
        "migrate_makespan_ratio_30": round(sum(ratios) / len(ratios), 3),
    }
