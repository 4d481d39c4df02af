# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The count of simultaneous migrations, and the comparison with a release, can fail."""

import pytest

from tests.integration.witness.limits import exceeded_limits
from tests.integration.witness.releases import REFUSED, RIGHT, Outcome, outcomes_in, setbacks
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


@pytest.mark.parametrize(
    ("ours", "theirs", "is_listed"),
    [
        ((REFUSED, False, []), (RIGHT, True, [100]), True),
        ((RIGHT, True, [100, 101]), (RIGHT, True, [100]), True),
        ((RIGHT, True, [100]), (RIGHT, True, [100]), False),
        ((RIGHT, True, [100]), (REFUSED, False, []), False),
        ((RIGHT, True, [100]), None, True),
    ],
)
def test_a_run_that_a_release_does_better_is_listed(ours, theirs, is_listed):
    printed = str(Outcome("1/drain", *theirs)) if theirs else ""
    assert any(setbacks([Outcome("1/drain", *ours)], outcomes_in(printed))) is is_listed
