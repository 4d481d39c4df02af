# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A batch of a play resumes an upgrade that began with other nodes."""

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.planning.upgrade.play_batch import PlayBatch
from tests.helpers.upgrade_job import operator_state
from tests.integration.upgrade import steps

start = steps.start


def batch(lab, *nodes):
    return steps.job(lab, nodes=list(nodes), batch=PlayBatch(nodes=nodes), homing="end")


@pytest.mark.many_cases
def test_a_wider_batch_also_upgrades_its_other_nodes(start):
    lab = start(faults=[steps.DPKG_FAILS])
    before, homes = operator_state(lab), steps.places(lab)
    assert "no luck" in batch(lab, "pve1").run().error
    batch(lab, "pve1", "pve2", "pve3").succeed()
    steps.assert_finished(lab, before)
    assert steps.places(lab) == homes
