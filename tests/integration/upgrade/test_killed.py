# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""An upgrade is killed after each change to the cluster or its record, and a new job finishes it."""

from __future__ import annotations

import itertools
import re

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.work.record import Records
from tests.helpers.inprocess import Killed
from tests.helpers.upgrade_job import operator_state, outdated, records
from tests.integration.upgrade import steps
from tests.integration.upgrade.health_checks import POLICY, set_failing
from tests.integration.upgrade.old_code import REVISION, cluster, old_vms, restarted
from tests.integration.upgrade.steps import VM, job, places

start = steps.start
ONE = {100: VM | {"name": "web", "agent": 1}}
TWO = ONE | {101: VM | {"name": "db", "ha": True}}
RESTART_PVE1 = {"nodes": ["pve1"], "restart_only": True}


def is_change(request):
    """A record is saved with five writes, of which the first counts. ``test_steps.py`` kills after the others."""
    if request.path != "/pools":
        return request.write
    return request.method == "POST" and re.fullmatch(r"pve-mobility/\S+-r\d+", request.params["poolid"]) is not None


class Killer:
    """Kills a job after a number of changes, which are counted from the step ``first`` on."""

    def __init__(self, first, changes):
        self.first, self.changes_left = first, changes
        self.lab, self.counted = None, None

    def before_step(self, step, _node):
        if self.counted is None and step == self.first:
            self.counted = self.lab.gateway.log.requests

    def on_request(self):
        if self.counted is None or not self.changes_left:
            return
        log = self.lab.gateway.log
        self.changes_left -= sum(map(is_change, log.since(self.counted)))
        self.counted = log.requests
        if not self.changes_left:
            raise Killed


def interrupted(make_lab, first, **variables):
    """Yield a lab for each change after which the job is killed. ``make_lab`` gets the function for requests."""
    for changes in itertools.count(1):
        killer = Killer(first, changes)
        killer.lab = lab = make_lab(killer.on_request)
        before = operator_state(lab)
        try:
            job(lab, before_step=killer.before_step, **variables).succeed()
            break
        except Killed:
            pass
        yield lab
        assert (operator_state(lab), records(lab)) == (before, {}), changes
    assert changes > 3


def recorded(lab):
    """Return the progress in the record; empty if the upgrade has not begun, or has ended."""
    record = Records(job(lab).session()).find("upgrade")
    return record.data if record else {}


def moves(lab, vmid):
    tasks = (task for name in lab.cluster.nodes for task in lab.cluster.tasks.of_node(name))
    return sum(task.type == "qmigrate" and task.id == str(vmid) for task in tasks)


@pytest.mark.many_cases
def test_while_vms_move_for_a_new_qemu(start):
    for lab in interrupted(lambda kill: cluster(start, REVISION, TWO, kill), "complete"):
        done = job(lab, take_over=True).succeed()
        assert (old_vms(lab), outdated(lab), restarted(lab)) == ([], [], [])
        assert (moves(lab, 100), moves(lab, 101)) == (1, 1)
        assert "older QEMU than" not in (done.report or {}).get("answer", "")


@pytest.mark.long
def test_while_a_vm_returns_to_the_only_node_with_the_new_qemu(start):
    updates = {"pve-qemu-kvm": "11.0.9-1"}
    for lab in interrupted(lambda kill: cluster(start, None, ONE, kill, updates=updates), "complete"):
        job(lab, take_over=True).succeed()
        assert (places(lab), moves(lab, 100)) == ({100: "pve1"}, 2)
        assert lab.cluster.nodes["pve1"].running[100].qemu == "11.0.9"


@pytest.mark.many_cases
def test_while_a_node_restarts_without_installing(start):
    for lab in interrupted(lambda kill: cluster(start, REVISION, None, kill), "plan", **RESTART_PVE1):
        if recorded(lab):
            # The record alone has to keep the new job from installing.
            job(lab, take_over=True).succeed()
        elif restarted(lab):
            job(lab, start_until="2001-01-01T00:00").succeed()
        else:
            job(lab, take_over=True, **RESTART_PVE1).succeed()
        assert [node.daemon_starts for node in lab.cluster.nodes.values()] == [2, 1, 1]
        assert all(node.packages_pending == REVISION for node in lab.cluster.nodes.values())


@pytest.mark.many_cases
def test_a_guest_that_has_stopped_serving_is_not_excused_by_a_new_job(start):
    """The node is upgraded in place, so the proof of the round is the only one."""

    def make_lab(kill):
        return cluster(start, None, ONE, kill, updates={"libfoo": "2"})

    refused = 0
    for lab in interrupted(make_lab, "start_installation", policy=POLICY):
        if recorded(lab).get("round_began"):
            set_failing(lab, 100, "serves")
            error = job(lab, policy=POLICY, take_over=True).run().error
            assert "100 web" in error and "health check" in error
            set_failing(lab, 100)
            refused += 1
        job(lab, policy=POLICY, take_over=True).succeed()
        assert outdated(lab) == []
    assert refused > 3


@pytest.mark.many_cases
@pytest.mark.parametrize(
    "earlier", [pytest.param({"max_nodes": 1}, marks=pytest.mark.long), {}], ids=["after a canary", "after the upgrade"]
)
@pytest.mark.plain_cluster("versions")
def test_while_guests_move_home(start, earlier):
    def make_lab(kill):
        lab = cluster(start, None, ONE, kill)
        job(lab, restart_only=True, nodes=["pve1", "pve2"] if earlier else ["pve1"], **earlier).succeed()
        return lab

    for lab in interrupted(make_lab, "complete" if earlier else "plan", homing="end"):
        job(lab, homing="end", take_over=True).succeed()
        assert places(lab) == {100: "pve1"}


@pytest.mark.many_cases
def test_noout_is_cleared_although_the_job_was_killed_as_soon_as_it_was_set(start):
    armed = []

    def kill():
        if armed and lab.cluster.file["ceph"].get("osd_flags"):
            raise Killed

    lab = start(kill, guests=ONE)
    before = operator_state(lab)
    armed.append(True)
    with pytest.raises(Killed):
        job(lab, nodes=["pve1"]).run()
    armed.clear()
    job(lab, take_over=True).succeed()
    assert (operator_state(lab), records(lab)) == (before, {})
