# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ceph does not copy the data of a node that reboots, and gets its time to recover afterwards."""

from __future__ import annotations

import pytest

from tests.helpers.upgrade_job import operator_state, outdated
from tests.integration.upgrade.steps import VM, assert_finished, job, places, start

__all__ = ["start"]

RECOVERY_S = 500


def slowly_recovering(start):
    lab = start(ceph={"recovery": RECOVERY_S}, guests={100: VM})
    lab.advance(RECOVERY_S)
    return lab


def booted_s_ago(lab, node):
    return lab.cluster.engine.now - lab.cluster.nodes[node].boot_time


@pytest.mark.many_cases
def test_the_next_node_waits_for_a_recovery_that_ends_within_settle_timeout(start):
    lab = slowly_recovering(start)
    before = operator_state(lab)
    job(lab, settle_timeout="10m").succeed()
    assert_finished(lab, before)
    assert booted_s_ago(lab, "pve1") - booted_s_ago(lab, "pve2") > RECOVERY_S


@pytest.mark.many_cases
def test_the_upgrade_stops_when_settle_timeout_is_over(start):
    lab = slowly_recovering(start)
    assert "Ceph" in job(lab, settle_timeout="5m").run().error
    assert booted_s_ago(lab, "pve1") == pytest.approx(300, abs=90)
    assert outdated(lab) == ["pve2"]


@pytest.mark.many_cases
def test_a_node_on_which_an_ha_managed_guest_stays_has_noout_during_its_reboot(start):
    lab = start(guests={120: VM | {"hostpci0": "0000:41:00.0", "ha": True}})
    before, while_rebooting = operator_state(lab), {}

    def look(step, _node):
        if step == "wait":
            while_rebooting.update(operator_state(lab))

    job(lab, nodes=["pve1"], pinned="auto", keep_stopped=False, before_step=look).succeed()
    assert (while_rebooting["maintenance"], while_rebooting["flags"]) == ([], ([], {"osd.0": ["noout"]}))
    assert (operator_state(lab), places(lab)) == (before, {120: "pve1"})
