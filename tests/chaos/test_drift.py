# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A sample of ``python -m tests.chaos.drift``."""

from __future__ import annotations

import pytest

from tests.chaos.drift import one
from tests.chaos.wire import scratch


@pytest.mark.parametrize("seed", range(10))
def test_drift_is_found_and_repaired(seed):
    with scratch():
        assert one(seed) is None
