# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A guest that a run has shut down may be locked because that run still copies its disk."""

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.checks.condition import left_off_finding
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.resources import Guest


@pytest.mark.parametrize("lock", ["disk", "migrate"])
def test_the_condition_of_the_advice_covers_the_unlock(lock):
    remedy = left_off_finding(Guest(200, "lxc", "pve1", status="stopped", lock=lock)).remedy
    assert remedy.startswith("unless that run is still at work, first ")
    assert remedy.index("pct unlock 200") < remedy.index("pct start 200")
