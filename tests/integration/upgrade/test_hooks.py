# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The user's own tasks around the drain, and a new job after each of the steps that they add."""

from __future__ import annotations

import pytest

from tests.helpers.upgrade_job import Job, operator_state, records
from tests.integration.upgrade import old_code, steps
from tests.integration.upgrade.steps import job, killed, places

start = steps.start
ACTIONS = {100: "live", 101: "stay", 120: "shutdown", 200: "restart"}
CT = steps.CLUSTER["guests"][200]


class Hooks:
    def __init__(self, lab):
        self.lab, self.calls = lab, []
        self.options = {"before_drain": self.call, "after_drain": self.call, "nodes": ["pve1"]}

    def call(self, _node, guests):
        actions = {guest["vmid"]: guest["action"] for guest in guests}
        self.calls.append((actions, places(self.lab)[100], operator_state(self.lab)["running"]))


class Cordons:
    """Hooks that hold guests as ``kubectl cordon`` does, and that only release those that run."""

    def __init__(self, lab):
        self.lab, self.calls, self.held = lab, [], set()
        self.options = {"before_drain": self.before, "after_drain": self.after}

    def before(self, node, guests):
        self.calls.append(("before", node, {guest["vmid"]: guest["action"] for guest in guests}))
        self.held |= {guest["vmid"] for guest in guests}

    def after(self, node, guests):
        self.calls.append(("after", node, {guest["vmid"]: guest["action"] for guest in guests}))
        self.held -= {guest["vmid"] for guest in guests}
        assert {guest["vmid"] for guest in guests if guest["action"] != "stay"} <= set(
            operator_state(self.lab)["running"]
        )


def test_they_run_before_the_first_guest_leaves_and_when_all_run_again(start):
    hooks = Hooks(lab := start(ceph=None))
    running = operator_state(lab)["running"]
    job(lab, **hooks.options).succeed()
    assert hooks.calls == [(ACTIONS, "pve1", running), (ACTIONS, places(lab)[100], running)]


@pytest.mark.parametrize("step", ["empty", "release", "end_hook"])
def test_a_new_job_still_runs_the_tasks_after_the_drain(start, step):
    hooks = Hooks(lab := start(ceph=None))
    before = operator_state(lab)
    killed(lab, step, **hooks.options)
    hooks.calls.clear()
    job(lab, take_over=True, **hooks.options).succeed()
    assert hooks.calls[-1] == (ACTIONS, places(lab)[100], before["running"])
    assert (operator_state(lab), records(lab)) == (before, {})


def test_if_the_first_fail_no_guest_moves_and_the_second_undo_them(start):
    hooks = Hooks(lab := start(ceph=None))
    homes = places(lab)
    failed = job(lab, **hooks.options | {"before_drain": lambda node, _guests: steps.refuse(node)}).run()
    assert failed.kind == "task_failed"
    assert (places(lab), [actions for actions, *_rest in hooks.calls]) == (homes, [ACTIONS])


def test_giving_up_names_the_tasks_that_are_owed(start):
    hooks = Hooks(lab := start(ceph=None))
    killed(lab, "release", **hooks.options)
    text = Job(lab, state="abandoned", take_over=True).succeed().text
    assert "after_drain has not run for pve1, with the guests 100 web, 101 retired, 120 gpu, 200 dns" in text
    assert "run its tasks yourself" in text


def test_giving_up_runs_them_for_the_guests_that_run(start):
    cordons = Cordons(lab := start(ceph=None))
    killed(lab, "start_installation", **cordons.options)
    Job(lab, state="abandoned", take_over=True, **cordons.options).succeed()
    assert (cordons.calls[-1], cordons.held) == (("after", "pve1", ACTIONS), set())


def test_a_node_that_fails_does_not_hold_up_the_guests_that_run_elsewhere(start):
    cordons = Cordons(lab := start(ceph=None))
    failed = job(lab, nodes=["pve1"], after=steps.refuse, **cordons.options).run()
    assert cordons.held == {120}
    assert "after_drain has not run for pve1, with the guests 120 gpu." in failed.report["answer"]
    assert "You need not act" in failed.report["answer"]
    done = job(lab, after=lambda _node: None, **cordons.options).succeed()
    assert (cordons.calls[-1], cordons.held) == (("after", "pve1", {120: "shutdown"}), set())
    assert "after_drain" not in done.report["answer"]


@pytest.mark.parametrize("homing", ["each", "end"])
def test_they_run_around_the_moves_home_for_one_node_at_a_time(start, homing):
    guests = {200: CT, 210: CT | {"node": "pve2"}}
    cordons = Cordons(lab := start(ceph=None, guests=guests, nodes=["pve1", "pve2", "pve3"]))
    homes = places(lab)
    done = job(lab, homing=homing, **cordons.options).succeed()
    announced = [vmid for hook, _node, actions in cordons.calls if hook == "before" for vmid in actions]
    assert len(announced) == done.report["totals"]["moves"]
    assert (places(lab), cordons.held) == (homes, set())
    for node, vmid in (("pve1", 200), ("pve2", 210)):
        assert cordons.calls.count(("after", node, {vmid: "restart"})) >= 1
    assert [hook for hook, *_rest in cordons.calls] == ["before", "after"] * (len(cordons.calls) // 2)


def test_they_run_around_the_moves_for_a_new_qemu(start):
    cordons = Cordons(lab := old_code.cluster(start, old_code.REVISION))
    job(lab, **cordons.options).succeed()
    assert cordons.calls == [
        (hook, node, {vmid: "live"}) for node, vmid in (("pve1", 100), ("pve2", 110)) for hook in ("before", "after")
    ]
    assert old_code.old_vms(lab) == []


def test_no_vm_moves_for_a_new_qemu_if_the_first_fail(start):
    cordons = Cordons(lab := old_code.cluster(start, old_code.REVISION))
    failed = job(lab, **cordons.options | {"before_drain": lambda node, _guests: steps.refuse(node)}).run()
    assert "the fan is broken" in failed.report["answer"]
    assert (cordons.calls, old_code.old_vms(lab)) == ([("after", "pve1", {100: "live"})], [100, 110])


@pytest.mark.parametrize("step", ["move", "end_hook"])
def test_a_new_job_catches_up_before_it_moves_more_guests(start, step):
    cordons = Cordons(lab := old_code.cluster(start, old_code.REVISION))
    killed(lab, step, **cordons.options)
    cordons.calls.clear()
    job(lab, take_over=True, **cordons.options).succeed()
    assert cordons.calls[0] == ("after", "pve1", {100: "live"})
    assert (cordons.held, old_code.old_vms(lab)) == (set(), [])


def test_a_job_without_the_tasks_names_their_guests(start):
    cordons = Cordons(lab := old_code.cluster(start, old_code.REVISION))
    killed(lab, "move", **cordons.options)
    done = job(lab, take_over=True, drop_safeguards=list(cordons.options)).succeed()
    assert "after_drain has not run for pve1, with the guests 100 web." in done.report["answer"]
    assert "run its tasks yourself" in done.report["answer"]
