# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A sample of ``python -m tests.integration.chaos.drift``."""

from __future__ import annotations

import random

import pytest

from tests.helpers.wire import scratch
from tests.integration.chaos import drift_operator, drift_year
from tests.integration.chaos.drift import one


@pytest.mark.parametrize("seed", range(10))
def test_drift_is_found_and_repaired(seed):
    with scratch():
        assert one(seed) is None


@pytest.mark.parametrize("seed", [*range(12), 52, 135, 593, 1148])
def test_a_bad_file_destroys_nothing(seed):
    with scratch():
        assert drift_operator.one(random.Random(seed)) is None


def test_a_month_of_nightly_checks_reports_each_change_and_nothing_else():
    with scratch():
        assert drift_year.live(28, seed=0) > 28
