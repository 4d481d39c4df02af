# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What an upgrade checks once more before it goes on, because the cluster may have changed since its plan."""

import pytest

from tests.helpers.inprocess import Killed
from tests.helpers.upgrade_job import Job, outdated, records
from tests.integration.upgrade import steps
from tests.integration.upgrade.health_checks import POLICY, set_failing
from tests.integration.upgrade.steps import VM, places

start = steps.start
NODES = {"pve1": {}, "pve2": {"release": "9.2"}, "pve3": {"release": "9.2"}}
SMALL = {"nodes": NODES, "guests": {100: VM}, "ceph": None, "ha": None}


def at(step, action):
    def before_step(name, _node):
        if name == step:
            action()

    return before_step


def die(*_given):
    raise Killed


def power_off(lab, node):
    lab.cluster.power_off(lab.cluster.nodes[node])
    lab.advance(30)


def test_it_is_not_done_while_an_upgraded_node_is_gone_again(start):
    lab = start(**SMALL)
    ended = Job(lab, before_step=at("complete", lambda: power_off(lab, "pve1"))).run()
    assert "pve1 was upgraded, but is offline now" in ended.error
    lab.first_node = "pve2"
    assert records(lab)


def test_a_node_does_not_reboot_into_a_kernel_without_its_modules(start):
    lab = start(**SMALL | {"nodes": NODES | {"pve1": {"dkms": ["nvidia"], "down": ["dkms:nvidia"]}}})
    booted = lab.cluster.nodes["pve1"].boot_time
    assert "lacks the DKMS module nvidia" in Job(lab).run().error
    assert "lacks the DKMS module nvidia" in Job(lab).run().error
    assert lab.cluster.nodes["pve1"].boot_time == booted


def test_a_resumed_run_drains_no_node_while_the_cluster_needs_it(start):
    lab = start(**SMALL)
    with pytest.raises(Killed):
        Job(lab, before_drain=die).run()
    power_off(lab, "pve3")
    assert "pve3" in Job(lab, take_over=True, before_drain=lambda *_given: None).run().error
    assert places(lab)[100] == "pve1" and outdated(lab) == ["pve1"]


def test_no_node_starts_during_a_backup_on_another_one(start):
    lab = start(**SMALL | {"nodes": NODES | {"pve1": {"release": "9.2"}, "pve2": {}}})
    steps.back_up(lab, 100)
    assert "accept_checks=backups" in Job(lab, backup_timeout="1m").run().error
    assert "pve2" in outdated(lab)


def test_a_container_that_fails_its_command_after_the_move_stops_the_upgrade(start):
    lab = start(**SMALL | {"guests": {200: VM | {"type": "ct"}}})
    stopped = Job(lab, **POLICY, before_drain=lambda *_given: set_failing(lab, 200, "serves")).run()
    assert "200 ct200 passed the health check before and does not now" in stopped.error and records(lab)


@pytest.mark.many_cases
def test_a_hook_before_the_drain_needs_none_after_it(start):
    lab, seen = start(**SMALL), []
    Job(lab, homing="end", before_drain=lambda _node, _guests: seen.append(places(lab)[100])).succeed()
    assert seen[0] == "pve1" and len(seen) == 2 and seen[1] != "pve1"


@pytest.mark.many_cases
def test_giving_up_before_the_installation_starts_the_guests_that_stayed(start):
    pinned = {120: VM | {"hostpci0": "0000:41:00.0"}}
    lab = start(**SMALL | {"nodes": NODES | {"pve1": {"pci": ["0000:41:00.0"]}}, "guests": pinned})
    with pytest.raises(Killed):
        Job(lab, pinned="stop", before_step=at("start_installation", die)).run()
    Job(lab, state="abandoned", take_over=True).run()
    lab.advance(300)
    assert 120 in lab.cluster.nodes["pve1"].running and not records(lab)
