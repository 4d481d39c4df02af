# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A canary gets guests while the other nodes wait."""

from __future__ import annotations

import re

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.privileges import FEATURES, needs_of
from tests.helpers.as_user import call, grant
from tests.helpers.upgrade_job import operator_state
from tests.integration.upgrade import steps
from tests.integration.upgrade.steps import VM, assert_finished, job, places

start = steps.start
GUESTS = {
    100: VM | {"name": "web", "ha": True, "memory": "4G"},
    110: VM | {"name": "app", "node": "pve2"},
    111: VM | {"name": "gpu", "node": "pve2", "memory": "512M", "hostpci0": "0000:41:00.0"},
    200: VM | {"name": "dns", "node": "pve2", "type": "ct"},
}


def cluster(start, guests, **defaults):
    return start(
        nodes={"pve1": {}, "pve2": {"pci": ["0000:41:00.0"]}, "pve3": {}},
        node_defaults={"release": "9.1", "boot": "20s", **defaults},
        guests=guests,
        ceph=None,
    )


def run_as_printed(lab, sentence):
    guests, target = re.search(r"pve\.mobility\.migrate -e guests=(\S+) -e target=(\S+)$", sentence).groups()
    auth = grant(lab, {(need.path.partition("/{")[0], need.privilege) for need in needs_of(FEATURES["upgrade"])})
    outcome = call(lab, "migrate", {"guest": guests, "target": target}, auth)
    assert not outcome.failed, outcome.said


@pytest.mark.many_cases
@pytest.mark.parametrize(
    ("release", "warning"),
    [
        ("9.2", "VMs that migrate to pve1 may have to be shut down to go back to pve2, pve3"),
        ("9.3", "Guests that migrate to pve1 cannot go back to pve2, pve3 until they are upgraded"),
    ],
)
def test_the_printed_command_works_and_later_windows_cope(start, release, warning):
    lab = cluster(start, GUESTS, upgrade=release)
    before = operator_state(lab)
    empty, first, command = job(lab, max_nodes=1, order=["pve1", "pve2"]).succeed().report["canary"]
    assert empty == "No VM tests the new versions on pve1 yet."
    assert first.startswith(warning)
    assert command.startswith("To migrate 100 web and 110 app there (live): "), (
        "its own first, and none that cannot move"
    )
    run_as_printed(lab, command)
    assert (places(lab)[100], places(lab)[110]) == ("pve1", "pve1")

    assert job(lab, max_nodes=1, order=[]).succeed().report["canary"] == []
    assert job(lab, homing="end", order=[]).succeed().report["canary"] == []
    assert_finished(lab, before)
    assert places(lab) == {100: "pve1", 110: "pve1", 111: "pve2", 200: "pve2"}


def test_an_update_of_the_kernel_alone_leaves_the_way_back_open(start):
    lab = cluster(start, {200: GUESTS[200]}, updates={"proxmox-kernel-7.0.3-1-pve-signed": "7.0.3-1"})
    _empty, command = job(lab, max_nodes=1).succeed().report["canary"]
    assert command.startswith("To migrate 200 dns there (which restarts it): ")
    run_as_printed(lab, command)


@pytest.mark.many_cases
def test_guests_that_must_be_apart_are_not_offered_together(start):
    lab = cluster(start, {100: GUESTS[100], 110: GUESTS[110] | {"ha": True}}, upgrade="9.2")
    rule = {"rule": "apart", "type": "resource-affinity", "affinity": "negative", "resources": "vm:100,vm:110"}
    lab.post("/cluster/ha/rules", rule)
    lab.advance(30)
    command = job(lab, max_nodes=1).succeed().report["canary"][-1]
    assert command.endswith("-e guests=100 -e target=pve1")


def test_no_guest_is_offered_that_cannot_move(start):
    lab = cluster(start, {111: GUESTS[111]}, upgrade="9.2")
    assert job(lab, max_nodes=1).succeed().report["canary"][-1].endswith("-e guests=111 -e target=pve1 --check")
