# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""No work goes wrong on a drawn cluster. CI plays a sample, and each run that has ever found a fault."""

import pytest

from tests.integration.witness.drawn import draw
from tests.integration.witness.found import DRAWN
from tests.integration.witness.journeys import WORK, Journey
from tools.sample import sample

pytestmark = [pytest.mark.own_lab, pytest.mark.always]

RUNS = list(dict.fromkeys([*DRAWN, *((seed, work) for seed in range(40) for work in WORK)]))


@pytest.mark.parametrize(("seed", "work"), sample(RUNS, 16, always=list(DRAWN)))
def test_no_run_is_wrong(seed, work):
    journey = Journey(draw(seed), seed)
    assert journey.play(work) == []
    # A guest may have no target, and only an upgrade pauses the rebalancing at a start.
    assert work == "migrate" or not journey.refusal or (work == "drain" and "(ha-rebalance)" in journey.refusal)
