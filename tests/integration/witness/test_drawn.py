# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""No work goes wrong on a drawn cluster. CI plays a sample, and each run that has ever found a fault."""

import pytest

from tests.integration.witness.found import ALWAYS_COMPARED, DRAWN
from tests.integration.witness.outcome import REFUSED, RIGHT, WRONG
from tests.integration.witness.runs import WORK, play
from tools.sample import sample

pytestmark = [pytest.mark.own_lab, pytest.mark.always]

FOUND = [(seed, work, "root") for seed, work in DRAWN]
FOUND += [(int(name.partition("/")[0]), name.partition("/")[2], None) for name in ALWAYS_COMPARED]
POSSIBLE = [(1, "migrate", None), (2, "migrate", None)]
"""Nothing stands in the way of these, although ``migrate`` is rightly refused on half of the clusters."""
RUNS = list(dict.fromkeys([*FOUND, *POSSIBLE, *((seed, work, None) for seed in range(40) for work in WORK)]))


@pytest.mark.parametrize(("seed", "work", "login"), sample(RUNS, 8, always=FOUND + POSSIBLE))
def test_no_run_is_wrong(seed, work, login):
    outcome = play(f"{seed}/{work}", login=login)
    assert outcome.verdict != WRONG, outcome.why
    if (seed, work, login) in POSSIBLE:
        assert outcome.verdict == RIGHT, outcome.why
    # A guest of a dead node may have no target.
    if outcome.verdict == REFUSED and work != "recovery":
        assert any(cause in outcome.why for cause in causes_of_refusals(work, outcome.traits)), outcome.why


def causes_of_refusals(work, traits):
    if work == "upgrade":
        return
    # Only an upgrade pauses the rebalancing at a start.
    yield "(ha-rebalance)"
    if work == "migrate":
        yield from ("(ha-preferred-node)", "(ha-rule)", "(ha-partner-stuck)", "(passthrough", "(replica-missing)")
    if work in ("drain", "throttled", "revisit"):
        yield "is excluded, but"
    if "token without ha" in traits:
        yield "lacks the feature ha"
    if "no ssh" in traits:
        yield "No API host runs pve-manager 9.2.33"
