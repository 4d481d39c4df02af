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


@pytest.mark.many_cases
def test_they_run_before_the_first_guest_leaves_and_when_all_run_again(start):
    hooks = Hooks(lab := start(ceph=None))
    running = operator_state(lab)["running"]
    job(lab, **hooks.options).succeed()
    assert hooks.calls == [(ACTIONS, "pve1", running), (ACTIONS, places(lab)[100], running)]


@pytest.mark.many_cases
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
    assert "after_drain is still due for pve1, with the guests 100 web, 101 retired, 120 gpu, 200 dns" in text
    assert "run its tasks yourself" in text


@pytest.mark.many_cases
def test_giving_up_runs_them_for_the_guests_that_run(start):
    cordons = Cordons(lab := start(ceph=None))
    killed(lab, "start_installation", **cordons.options)
    Job(lab, state="abandoned", take_over=True, **cordons.options).succeed()
    assert (cordons.calls[-1], cordons.held) == (("after", "pve1", ACTIONS), set())


@pytest.mark.many_cases
def test_a_node_that_fails_does_not_hold_up_the_guests_that_run_elsewhere(start):
    cordons = Cordons(lab := start(ceph=None))
    failed = job(lab, nodes=["pve1"], after=steps.refuse, **cordons.options).run()
    assert cordons.held == {120}
    assert "after_drain is still due for pve1, with the guests 120 gpu." in failed.report["answer"]
    assert "The upgrade runs it when it continues" in failed.report["answer"]
    done = job(lab, after=lambda _node: None, **cordons.options).succeed()
    assert (cordons.calls[-1], cordons.held) == (("after", "pve1", {120: "shutdown"}), set())
    assert "after_drain" not in done.report["answer"]


@pytest.mark.many_cases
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


@pytest.mark.many_cases
def test_they_run_around_the_moves_for_a_new_qemu(start):
    cordons = Cordons(lab := old_code.cluster(start, old_code.REVISION))
    job(lab, **cordons.options).succeed()
    assert cordons.calls == [
        (hook, node, {vmid: "live"}) for node, vmid in (("pve1", 100), ("pve2", 110)) for hook in ("before", "after")
    ]
    assert old_code.old_vms(lab) == []


@pytest.mark.many_cases
def test_no_vm_moves_for_a_new_qemu_if_the_first_fail(start):
    cordons = Cordons(lab := old_code.cluster(start, old_code.REVISION))
    failed = job(lab, **cordons.options | {"before_drain": lambda node, _guests: steps.refuse(node)}).run()
    assert "the fan is broken" in failed.report["answer"]
    assert (cordons.calls, old_code.old_vms(lab)) == ([("after", "pve1", {100: "live"})], [100, 110])


@pytest.mark.many_cases
@pytest.mark.parametrize("step", ["move", "end_hook"])
def test_a_new_job_catches_up_before_it_moves_more_guests(start, step):
    cordons = Cordons(lab := old_code.cluster(start, old_code.REVISION))
    killed(lab, step, **cordons.options)
    cordons.calls.clear()
    job(lab, take_over=True, **cordons.options).succeed()
    assert cordons.calls[0] == ("after", "pve1", {100: "live"})
    assert (cordons.held, old_code.old_vms(lab)) == (set(), [])


@pytest.mark.many_cases
def test_a_job_without_the_tasks_names_their_guests(start):
    cordons = Cordons(lab := old_code.cluster(start, old_code.REVISION))
    killed(lab, "move", **cordons.options)
    done = job(lab, take_over=True, drop_safeguards=list(cordons.options)).succeed()
    assert "after_drain is still due for pve1, with the guests 100 web." in done.report["answer"]
    assert "run its tasks yourself" in done.report["answer"]


def empty_cluster(start):
    return start(ceph=None, guests={}, nodes=["pve1", "pve2", "pve3"])


def noting(calls, **more):
    """Return hooks that note their names, beside those that are given."""
    hooks = {name: lambda _node, *_guests, name=name: calls.append(name) for name in ("before_drain", "after_drain")}
    return hooks | {"nodes": ["pve1"], "after": lambda _node: calls.append("after")} | more


@pytest.mark.many_cases
def test_they_surround_a_node_without_guests(start):
    calls = []
    done = job(empty_cluster(start), **noting(calls)).succeed()
    assert calls == ["before_drain", "after", "after_drain"] and "reboots into" in done.text
    assert "after_drain" not in done.report["answer"]


@pytest.mark.many_cases
@pytest.mark.parametrize("step", ["start_installation", "release"])
def test_a_new_job_ends_what_the_first_has_begun_for_a_node_without_guests(start, step):
    calls = []
    killed(lab := empty_cluster(start), step, **noting(calls))
    job(lab, take_over=True, **noting(calls)).succeed()
    assert [call for call in calls if call != "after"] == ["before_drain", "after_drain"]


def test_they_surround_a_reboot_that_the_plan_has_not_foreseen(start):
    calls = []
    done = job(empty_cluster(start), **noting(calls))
    ask = done._ask
    done._ask = lambda *about: ask(*about) | {"reboot": False, "restart_for": []}
    assert "without a reboot" in done.succeed().text and "reboots into" in done.text
    assert calls == ["before_drain", "after", "after_drain"]


@pytest.mark.many_cases
def test_what_a_failed_run_has_undone_is_done_again_before_the_reboot(start):
    calls = []
    lab = empty_cluster(start)
    assert job(lab, **noting(calls, install=steps.refuse)).run().error
    job(lab, **noting(calls, drop_safeguards=["install"])).succeed()
    assert calls == ["before_drain", "after_drain", "before_drain", "after", "after_drain"]


@pytest.mark.many_cases
def test_a_guest_that_stays_is_announced_again_after_a_failed_installation(start):
    cordons = Cordons(lab := start(ceph=None))
    options = cordons.options | {"nodes": ["pve1"], "pinned": "auto"}
    assert job(lab, install=steps.refuse, **options).run().error
    assert cordons.held == set()
    cordons.calls.clear()
    job(lab, drop_safeguards=["install"], **options).succeed()
    assert cordons.calls == [(hook, "pve1", {120: "shutdown"}) for hook in ("before", "after")]


@pytest.mark.many_cases
def test_a_failed_hook_is_not_said_to_have_not_run(start):
    failed = job(empty_cluster(start), **noting([], after_drain=lambda node, _guests: steps.refuse(node))).run()
    assert "The hook after_drain is still due for pve1." in failed.report["answer"]


@pytest.mark.many_cases
@pytest.mark.parametrize("between", [False, True])
@pytest.mark.parametrize("way", ["given", "dropped"])
def test_a_later_homing_needs_the_hooks_with_which_the_guests_have_left(start, way, between):
    cordons = Cordons(lab := start(ceph=None, guests={200: CT}, nodes=["pve1", "pve2", "pve3"]))
    job(lab, nodes=["pve1"], **cordons.options).succeed()
    if between:
        job(lab, nodes=[({"pve2", "pve3"} - {places(lab)[200]}).pop()]).succeed()
    cordons.calls.clear()
    for check in (True, False):
        refused = job(lab, nodes=["pve1"], homing="end", check=check).run()
        assert refused.kind == "blocked" and "drop_safeguards=before_drain,after_drain" in refused.error
    assert places(lab)[200] != "pve1"
    options = cordons.options if way == "given" else {"drop_safeguards": list(cordons.options)}
    job(lab, nodes=["pve1"], homing="end", **options).succeed()
    assert (places(lab)[200], len(cordons.calls)) == ("pve1", 2 if way == "given" else 0)


@pytest.mark.many_cases
def test_hooks_that_run_on_a_node_only_see_its_guests_come_home(start):
    guests = {200: CT, 210: CT | {"node": "pve2"}}
    cordons = Cordons(lab := start(ceph=None, guests=guests, nodes=["pve1", "pve2", "pve3"]))
    homes = places(lab)
    job(lab, nodes=["pve1", "pve2"], to=["pve3"], **cordons.options).succeed()
    for vmid, node in homes.items():
        cordons.calls.clear()
        job(lab, nodes=[node], homing="end", hook_node=node, **cordons.options).succeed()
        assert cordons.calls == [(hook, node, {vmid: "restart"}) for hook in ("before", "after")]
    assert places(lab) == homes


def test_giving_up_ends_what_was_begun_for_a_node_without_guests(start):
    calls = []
    killed(lab := empty_cluster(start), "start_installation", **noting(calls))
    Job(lab, state="abandoned", take_over=True, **noting(calls)).succeed()
    assert calls == ["before_drain", "after_drain"]
