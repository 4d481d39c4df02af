# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""No work goes wrong on a drawn cluster. CI plays a sample, and each run that has ever found a fault."""

import pytest

from tests.integration.witness.additions import draw
from tests.integration.witness.found import DRAWN
from tests.integration.witness.journeys import Journey
from tests.integration.witness.runs import WORK
from tools.sample import sample

pytestmark = [pytest.mark.own_lab, pytest.mark.always]

FOUND = [(seed, work, "root") for seed, work in DRAWN]
RUNS = [*FOUND, *((seed, work, None) for seed in range(40) for work in WORK)]


@pytest.mark.parametrize(("seed", "work", "login"), sample(RUNS, 8, always=FOUND))
def test_no_run_is_wrong(seed, work, login):
    journey = Journey(draw(seed), seed, login=login)
    assert journey.play(work) == []
    # A guest may have no target.
    if journey.refusal and work not in ("migrate", "recovery"):
        assert work != "upgrade" and any(cause in journey.refusal for cause in causes_of_refusals(journey.login))


def causes_of_refusals(login):
    # Only an upgrade pauses the rebalancing at a start.
    yield "(ha-rebalance)"
    if login.features and "ha" not in login.features:
        yield "lacks the feature ha"
    if not login.has_ssh:
        yield "No API host runs pve-manager 9.2.33"
