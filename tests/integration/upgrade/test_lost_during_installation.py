# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A node with a guest that stays loses the cluster between its installation and its reboot."""

import copy

import pytest

from tests.helpers.client import Lab
from tests.helpers.upgrade_job import Job
from tests.helpers.wire import connected, scratch
from tests.integration.witness.scenes import HA_STAYS, SOURCE, TARGET, cluster


@pytest.fixture
def lab():
    lab = Lab.from_dict(copy.deepcopy(cluster(HA_STAYS, first=TARGET)))
    lab.advance(240)
    with scratch(), connected(lab):
        yield lab


def upgrade(lab, before_restart=lambda: None):
    def before_step(step, _node):
        if step == "restart":
            before_restart()

    return Job(lab, pinned="auto", nodes=[SOURCE], before_step=before_step).run()


def test_a_node_without_quorum_gets_no_order_to_shut_its_guests_down(lab):
    def stop_corosync():
        lab.cluster.leave(lab.cluster.nodes[SOURCE])
        lab.advance(10)

    stopped = upgrade(lab, stop_corosync)
    assert stopped.error and "is shut down" not in stopped.text


def test_the_report_does_not_say_that_a_guest_has_stayed_which_ha_has_recovered(lab):
    def cut_power():
        lab.cluster.power_off(lab.cluster.nodes[SOURCE])
        lab.advance(400)
        lab.cluster.power_on(lab.cluster.nodes[SOURCE])
        lab.advance(200)

    job = upgrade(lab, cut_power)
    (row,) = job.report["nodes"]
    assert row["left"] == []
    assert any(f"was to stay, but is on {lab.cluster.guest(HA_STAYS).node}" in note for note in row["notes"])
