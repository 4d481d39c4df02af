# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the planner of an upgrade has to see."""

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.upgrade import policy as options
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.unknown import Unknown
from tests.unit.checks.made import cluster
from tests.unit.move.canned import raised


@pytest.mark.parametrize(
    ("unknown", "details"),
    [
        (Unknown("guests", ""), None),
        (Unknown("backup.pools", "", privileges=("A",)), None),
        (Unknown("guests", "", privileges=("A",)), {"path": "/", "privileges": ["A"]}),
        (Unknown("guests", "", path="/vms", privileges=("A",)), {"path": "/vms", "privileges": ["A"]}),
    ],
)
def test_a_plan_needs_the_privileges_to_see_all_that_matters(unknown, details):
    error = raised(options.require_complete_snapshot, cluster(unknown=(unknown,)))
    assert (error and {key: error.details[key] for key in ("path", "privileges")}) == details
