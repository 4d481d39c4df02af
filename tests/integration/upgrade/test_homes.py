# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The advice to move guests back is safe: no home is forgotten, and no placement rule is broken without a word."""

from __future__ import annotations

import pytest

from tests.helpers.upgrade_job import Job
from tests.integration.upgrade import steps
from tests.integration.upgrade.steps import VM, places

start = steps.start
POLICY = {"placement": [{"name": "control", "guests": {"tags": ["cp"]}, "keep": "apart"}]}


def cluster(start, *homes):
    guests = {101 + number: VM | {"node": node, "tags": "cp"} for number, node in enumerate(homes)}
    return start(nodes=["pve1", "pve2", "pve3"], guests=guests, ceph=None, ha=None)


@pytest.mark.many_cases
def test_a_guest_that_moved_for_a_rule_keeps_its_home(start):
    lab = cluster(start, "pve1", "pve2", "pve3")
    homes = places(lab)
    done = Job(lab, policy=POLICY).succeed()
    assert "so that the placement rules hold again" in done.text and "-e homing=end" in done.report["balance"][-1]
    assert len(set(places(lab).values())) == 3
    assert "drop_safeguards=placement" in Job(lab, homing="end").run().error
    Job(lab, homing="end", drop_safeguards=["placement"]).succeed()
    assert places(lab) == homes


def test_a_guest_stays_away_if_another_of_its_rule_has_come_to_its_home(start):
    lab = cluster(start, "pve1", "pve3")
    Job(lab, policy=POLICY, nodes=["pve1"]).succeed()
    lab.post("/nodes/pve3/qemu/102/migrate", {"target": "pve1", "online": 1})
    lab.advance(60)
    # pve2 stays older than pve1, so nothing else keeps 101 from returning.
    assert places(lab) == {101: "pve2", 102: "pve1"}
    done = Job(lab, policy=POLICY, nodes=["pve1"], homing="end").succeed()
    assert places(lab) == {101: "pve2", 102: "pve1"}
    assert "on pve1, it would break the placement rule 'control'" in done.text


def test_guests_that_shared_a_node_before_return_with_a_warning(start):
    lab = cluster(start, "pve1", "pve1")
    done = Job(lab, policy=POLICY, nodes=["pve1"], homing="end").succeed()
    assert places(lab) == {101: "pve1", 102: "pve1"}
    assert "The placement rule 'control' does not hold" in done.text
