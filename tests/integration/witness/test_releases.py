# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The witness finds what earlier releases did wrong."""

from fnmatch import fnmatchcase

import pytest

from tests.integration.witness.found import CASES, DRAWN
from tests.integration.witness.releases import has_history, outcomes_in, witness

pytestmark = pytest.mark.long


@pytest.fixture(autouse=True)
def _history():
    if not has_history():
        pytest.skip("this checkout lacks the history")


def test_the_table_shows_the_faults_of_release_1_6():
    output = witness("1.6.0", *CASES)
    wrong = [line.split(" ", 2)[1:] for line in output.splitlines() if line.startswith("WRONG ")]
    for pattern, kind in CASES.items():
        assert any(fnmatchcase(name, f"{pattern}:") and f"{kind}: " in why for name, why in wrong), output


def test_drawn_clusters_show_the_faults_of_release_1_7():
    for (seed, work), kind in DRAWN.items():
        if kind:
            output = witness("1.7.0", "--drawn=1", "--login=root", f"--seed={seed}", f"--command={work}")
            assert output.startswith("WRONG") and f"{kind}: " in output, output


def test_the_logins_show_the_faults_of_release_1_8():
    outcomes = outcomes_in(witness("1.8.0", "--logins", "9.1/token+*/drain"))
    assert [outcome.verdict for outcome in outcomes.values()] == ["WRONG", "WRONG"]
    assert "stays in maintenance mode" in outcomes["9.1/token+inventory/drain"].why
