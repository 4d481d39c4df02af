# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``migrate`` in the round between the end of HA's restart migration and its start of the guest."""

import pytest

from tests.helpers.by_token import sh, succeeds
from tests.helpers.client import Lab
from tests.helpers.ha_rules import places
from tests.helpers.wire import scratch

ONE_ATTEMPT = {"max_restart": 0, "max_relocate": 0}


@pytest.fixture
def lab():
    container = {"type": "ct", "name": "web", "node": "pve1", "disk": "shared:1G", "ha": ONE_ATTEMPT}
    lab = Lab.from_dict({"nodes": ["pve1", "pve2", "pve3"], "guests": {200: container}, "ha": {"master": "pve3"}})
    lab.advance(120)
    sh(lab, "pve1", "ha-manager relocate ct:200 pve2")
    with scratch():
        yield lab


def advance_to_arrival(lab):
    for _ in range(400):
        (row,) = [row for row in lab.get("/cluster/resources") if row.get("vmid")]
        if (row["node"], row["status"], row["hastate"]) == ("pve2", "stopped", "started"):
            return
        lab.advance(0.5)
    pytest.fail("The container never waited for its start.")


@pytest.mark.parametrize("guest", ["200", "web", "WEB"])
def test_the_task_ends_when_the_guest_runs(lab, guest):
    advance_to_arrival(lab)
    result = succeeds(lab, "migrate", guest=guest, target="pve2")
    assert (result["changed"], result["status"], result["warnings"]) == (False, "running", [])
    assert places(lab) == {200: "pve2"}


def test_a_start_that_fails_is_named(lab):
    lab.cluster.faults.add({"task": "vzstart", "effect": "fail", "count": 99})
    advance_to_arrival(lab)
    result = succeeds(lab, "migrate", guest="web", target="pve2")
    assert result["warnings"] == ["HA was to start 200 web, but its status on pve2 is stopped. See ha-manager status."]


def test_the_wait_for_a_dead_target_obeys_the_timeout(lab):
    advance_to_arrival(lab)
    lab.cluster.power_off(lab.cluster.nodes["pve2"])
    began = lab.now
    result = succeeds(lab, "migrate", guest="web", target="pve2", timeout="5")
    assert lab.now - began < 15
    assert "HA was to start 200 web" in result["warnings"][0]
