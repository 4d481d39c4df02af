# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Everyday work succeeds with each login. CI plays a sample, and the rows that have found a fault."""

import pytest

from tests.integration.witness.outcome import REFUSED, RIGHT
from tests.integration.witness.ways_in import ROWS, play_row
from tools.sample import sample

pytestmark = [pytest.mark.own_lab, pytest.mark.always]

NEED_SSH = {"9.1/token/drain", "9.1/token/plan", "9.3/token/plan"}


@pytest.mark.parametrize("row", sample(ROWS, 4, always=["9.1/token+ssh/drain"]))
def test_the_login_works(row):
    outcome = play_row(row)
    assert (outcome.verdict, outcome.shutdowns) == (REFUSED if row in NEED_SSH else RIGHT, []), outcome.why
