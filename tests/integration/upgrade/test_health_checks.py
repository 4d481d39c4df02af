# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Guests that served before a round have to serve after it."""

from __future__ import annotations

import pytest

from tests.helpers.upgrade_job import operator_state, outdated
from tests.integration.upgrade import steps
from tests.integration.upgrade.health_checks import GUESTS, POLICY, set_failing
from tests.integration.upgrade.steps import job

start = steps.start


@pytest.mark.many_cases
def test_what_failed_before_is_reported_and_stops_nothing(start):
    lab = start(guests=GUESTS, ceph=None)
    for vmid in (100, 120):
        set_failing(lab, vmid, "serves")
    done = job(lab, policy=POLICY, nodes=["pve1"]).succeed()
    assert "already failed before the run for 100 web, 120 gpu." in done.text
    assert "100 web, 120 gpu" in done.report["nodes"][0]["notes"][0]


@pytest.mark.many_cases
def test_a_guest_on_any_node_that_stops_serving_stops_the_upgrade(start):
    lab = start(guests=GUESTS, ceph=None)
    before = operator_state(lab)
    failed = job(lab, policy=POLICY, before=lambda _node: set_failing(lab, 110, "serves")).run()
    for error in (failed.error, job(lab, policy=POLICY, drop_safeguards=["before"]).run().error):
        assert "110 app" in error and "health check" in error
    assert (outdated(lab), operator_state(lab)) == (["pve2"], before)
    assert "started with the safeguard proof, which this run lacks" in job(lab, check=True).run().error
    assert "110 app no longer passes" in job(lab, policy=POLICY, accept_checks=["guests"]).succeed().text
