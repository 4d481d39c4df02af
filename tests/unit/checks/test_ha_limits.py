# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The limits that do not hold where HA migrates guests by itself."""

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.move.policy import parse_move_policy
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.options import ClusterOptions
from ansible_collections.pve.mobility.plugins.module_utils.model.moves.move import Mode
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.ha_limits import ignored_limit_findings
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.plan import How, Move
from ansible_collections.pve.mobility.plugins.module_utils.planning.preflight import PreflightVerdict

from .fixtures import Fixture
from .made import scope

BY_MODE = (How.MAINTENANCE, How.MAINTENANCE)


def judged(ways, max_workers=4, **options):
    state = replace(scope().state, options=ClusterOptions(max_workers=max_workers))
    usual = {
        "step": 1,
        "name": "",
        "type": "qemu",
        "source": "pve1",
        "target": "pve2",
        "bytes": 0,
        "seconds": 1,
        "start": 0,
    }
    moves = [
        Move(id=vmid, guest=vmid, mode=Mode.ONLINE, how=how, along=100 if how is How.AS_PARTNER else None, **usual)
        for vmid, how in enumerate(ways, 100)
    ]
    return PreflightVerdict("", tuple(ignored_limit_findings(moves, state, parse_move_policy(options))))


FIXTURES = [Fixture("ha-ignores-limits", lambda: judged(BY_MODE, parallel=1), lambda: judged(BY_MODE, parallel=2))]


@pytest.mark.parametrize(
    ("ways", "options", "ignored"),
    [
        (BY_MODE, {"parallel": 1, "max_pause": 1}, ["max_pause", "parallel"]),
        (BY_MODE, {"parallel": 1, "max_workers": 1}, []),
        (BY_MODE, {"parallel": 1, "accept": ["ha-ignores-limits"]}, []),
        ((How.MAINTENANCE, How.FAILBACK), {"parallel_cluster": 1}, []),
        ((How.REQUEST, How.REQUEST), {"parallel": 1, "max_pause": 1}, []),
        ((How.REQUEST, How.AS_PARTNER), {"parallel_target": 1}, ["parallel_target"]),
    ],
)
def test_the_warning_names_the_limits(ways, options, ignored):
    assert [name for found in judged(ways, **options).findings for name in found.evidence["options"]] == ignored
