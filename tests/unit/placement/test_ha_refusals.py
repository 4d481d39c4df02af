# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plans never ask HA for a move against node affinity, so they are the same whether HA would refuse that or not."""

import random
from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.planning.drain import judge_drain
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.policy import Pinned
from ansible_collections.pve.mobility.plugins.module_utils.planning.upgrade.planner import plan_upgrade
from tests.unit.checks.made import GIB
from tests.unit.placement.small import apart, ct, hops, names, prefers, together, vm, wish, world


def crowded(seed, version):
    """Three nodes with little free memory, where most guests prefer their node."""
    dice = random.Random(seed)
    kinds = dice.choices([vm, ct], weights=[4, 1], k=9)
    guests = [kind(100 + at, at % 3 + 1, dice.choice([8, 16, 20])) for at, kind in enumerate(kinds)]
    rules = [dice.choice([together, apart])(*(guest.sid for guest in dice.sample(guests, 2)))]
    for guest in dice.sample(guests, 6):
        others = dict.fromkeys(names(dice.choice(["", 123])), 1)
        rules.append(replace(prefers("", guest.sid), id=f"home{guest.vmid}", nodes=others | {guest.node: 2}))
    used = {at: {"mem": GIB + sum(guest.maxmem for guest in guests if guest.node == f"pve{at}")} for at in (1, 2, 3)}
    return world(*guests, rules=rules, versions=[version] * 3, node=used)


def outline(plan):
    return hops(plan), [(stay.guest, stay.fate, stay.findings, stay.why, stay.remedy) for stay in plan.stays]


@pytest.mark.parametrize("seed", range(12))
@pytest.mark.parametrize("steers", [True, False])
@pytest.mark.many_cases
def test_plans_and_their_reasons_are_the_same_on_9_1_and_9_2(seed, steers):
    old, new = crowded(seed, "9.1.4"), crowded(seed, "9.2.11")
    policy = wish(steers=steers, pinned=Pinned.AUTO)
    assert outline(judge_drain(new, "pve1", policy).plan) == outline(judge_drain(old, "pve1", policy).plan)
    policy = replace(policy, upgrading=True)
    assert outline(plan_upgrade(new, policy)) == outline(plan_upgrade(old, policy))
