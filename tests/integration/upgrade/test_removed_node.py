# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""An upgrade can be finished after one of its nodes was removed from the cluster."""

from __future__ import annotations

import pytest

from tests.helpers.upgrade_job import outdated, records
from tests.integration.node_shell import type_on
from tests.integration.upgrade import steps
from tests.integration.upgrade.steps import DPKG_FAILS, VM, job, places

start = steps.start
NODES = {"pve1": {}, "pve2": {}, "pve3": {}, "pve4": {"pci": ["0000:41:00.0"]}}
GUESTS = {100: VM, 140: VM | {"node": "pve4"}}
LEFT_OUT = "pve4 was removed from the cluster, so the upgrade leaves it out."


def remove(lab, name):
    lab.cluster.power_off(lab.cluster.nodes[name])
    lab.advance(30)
    type_on(lab, "pve1", f"pvecm delnode {name}")
    lab.advance(30)


@pytest.mark.many_cases
@pytest.mark.parametrize(
    ("guests", "first"),
    [
        ({100: VM}, {"max_nodes": 3, "order": [], "last": ["pve4"]}),
        ({100: VM}, {"max_nodes": 1, "nodes": ["pve1", "pve4"], "to": ["pve2", "pve4"]}),
        (GUESTS, {"max_nodes": 1, "order": ["pve4"]}),
    ],
    ids=["the last that waits", "one of those that were named", "one that is done"],
)
def test_the_same_command_finishes_the_upgrade(start, guests, first):
    lab = start(nodes=NODES, guests=guests, ceph=None, ha=None)
    job(lab, **first).succeed()
    if places(lab)[100] == "pve4":
        lab.wait_task(lab.post("/nodes/pve4/qemu/100/migrate", {"target": "pve2", "online": 1}))
    remove(lab, "pve4")
    again = first | {"max_nodes": 0, "homing": "end"}
    assert LEFT_OUT in job(lab, check=True, **again).succeed().text
    done = job(lab, **again).succeed()
    assert done.report["finished"] and LEFT_OUT in done.report["answer"]
    assert (records(lab), places(lab)[100]) == ({}, "pve1")
    assert outdated(lab) == (["pve2", "pve3"] if "nodes" in first else [])


@pytest.mark.many_cases
@pytest.mark.parametrize("state", ["upgraded", "abandoned"])
@pytest.mark.plain_cluster("versions")
def test_what_was_held_for_a_node_that_failed_is_released_or_named(start, state):
    gpu = VM | {"name": "gpu", "node": "pve4", "hostpci0": "0000:41:00.0"}
    lab = start(nodes=NODES, guests=GUESTS | {141: gpu}, ha=None, ceph={"nodes": list(NODES)})
    lab.cluster.faults.add(DPKG_FAILS)
    assert "noout is set" in job(lab, order=["pve4"]).run().error
    remove(lab, "pve4")
    done = job(lab, order=[], state=state, accept_checks=["ceph"]).succeed()
    assert "From the upgrade of pve4, 141 gpu is shut down. Where that still applies, run: qm start 141" in done.text
    assert (records(lab), lab.cluster.file["ceph"]["osd_flags"]) == ({}, {})
    assert bool(outdated(lab)) == (state == "abandoned")


def test_two_nodes_that_are_left_need_not_be_able_to_spare_one(start):
    lab = start(nodes=["pve1", "pve2", "pve3"], guests={100: VM}, ceph=None, ha=None)
    job(lab, max_nodes=2, last=["pve3"], homing="each").succeed()
    remove(lab, "pve3")
    assert job(lab).succeed().report["finished"]
    assert records(lab) == {}


@pytest.mark.many_cases
def test_a_node_that_is_only_off_is_not_left_out(start):
    lab = start(nodes=NODES, guests={100: VM}, ceph=None, ha=None)
    job(lab, max_nodes=3, last=["pve4"]).succeed()
    lab.cluster.power_off(lab.cluster.nodes["pve4"])
    lab.advance(60)
    refused = job(lab).run()
    assert "pve4" in refused.error and "removed" not in refused.text


def test_targets_are_not_widened(start):
    lab = start(nodes=NODES, guests={100: VM | {"node": "pve2"}}, ceph=None, ha=None)
    job(lab, max_nodes=1, nodes=["pve1", "pve2"], to=["pve4"]).succeed()
    remove(lab, "pve4")
    assert "pve4" in job(lab).run().error and lab.cluster.guest(100).node == "pve2"
    job(lab, state="abandoned").succeed()
    assert records(lab) == {}
