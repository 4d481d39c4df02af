# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""When the HA manager begins what it is asked for."""

from __future__ import annotations

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.executor.ha_rounds import HaRounds
from ansible_collections.pve.mobility.plugins.module_utils.model.ha.manager import parse_ha_status


@pytest.mark.parametrize(
    ("written", "seconds"),
    [(997, 6.0), (993, 2.0), (0, 0.0), (900, 0.0), (1100, 0.0)],
    ids=["late", "soon", "no master", "its master is off", "clocks differ"],
)
def test_only_a_recent_round_of_the_master_tells_the_next(written, seconds):
    rounds = HaRounds()
    status = parse_ha_status({"manager_status": {"timestamp": written, "master_node": "pve2"}})
    rounds.update_from_status(status, cluster_time=1000.0, now=500.0)
    assert rounds.seconds_to_next_round(500.0) == seconds
