# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The counts of simultaneous migrations and outages can fail."""

import pytest

from tests.integration.witness.limits import TAG, Outages, exceeded_limits
from tests.integration.witness.scenes import FAILS_BACK, HA_VM, cluster
from tests.integration.witness.world import World


@pytest.mark.parametrize(
    ("limits", "printed", "exceeded"),
    [
        ({"parallel": 1, "parallel_cluster": 2}, "", ["parallel"]),
        (
            {"parallel": 1, "parallel_cluster": 1},
            "and does not obey parallel_cluster (ha-ignores-limits)",
            ["parallel"],
        ),
        ({"parallel": 1}, "and does not obey max_pause and parallel (ha-ignores-limits)", []),
    ],
)
def test_only_a_warning_that_names_the_limit_excuses_it(limits, printed, exceeded):
    world = World(cluster(HA_VM, FAILS_BACK))
    world.type("pve2", "ha-manager crm-command node-maintenance enable pve1")
    world.lab.advance(300)
    assert [harm.subject for harm in exceeded_limits(world.cluster, limits, 0, printed)] == exceeded


@pytest.mark.parametrize(("group", "exceeded"), [({HA_VM, FAILS_BACK}, []), ({HA_VM, 999}, ["parallel"])])
def test_a_group_may_only_exceed_a_limit_alone(group, exceeded):
    world = World(cluster(HA_VM, FAILS_BACK))
    world.type("pve2", "ha-manager crm-command node-maintenance enable pve1")
    world.lab.advance(300)
    assert [harm.subject for harm in exceeded_limits(world.cluster, {"parallel": 1}, 0, "", [group])] == exceeded


@pytest.mark.parametrize(("seconds_between", "exceeded"), [(0, ["max_down"]), (120, [])])
def test_containers_that_migrate_together_exceed_max_down(seconds_between, exceeded):
    world = World(cluster() | {"guests": {vmid: {"type": "ct"} for vmid in (200, 201)}})
    outages = Outages(world.cluster, [200, 201])
    world.migrate(200)
    world.lab.advance(seconds_between)
    world.migrate(201)
    world.lab.advance(120)
    assert [harm.subject for harm in outages.beyond({"max_down": {TAG: 1}}, 0)] == exceeded
