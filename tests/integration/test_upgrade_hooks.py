# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The user's own tasks around the drain, and a new job after each of the steps that they add."""

from __future__ import annotations

import pytest

from tests.integration import test_upgrade_steps as steps
from tests.integration.test_upgrade_steps import job, killed, places
from tests.integration.upgrade_job import Job, operator_state, records

start = steps.start
ACTIONS = {100: "live", 101: "stay", 120: "shutdown", 200: "restart"}


class Hooks:
    def __init__(self, lab):
        self.lab, self.calls = lab, []
        self.options = {"before_drain": self.call, "after_drain": self.call, "nodes": ["pve1"]}

    def call(self, _node, guests):
        actions = {guest["vmid"]: guest["action"] for guest in guests}
        self.calls.append((actions, places(self.lab)[100], operator_state(self.lab)["running"]))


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
    assert "your tasks for 'before_drain' failed" in failed.error
    assert (places(lab), [actions for actions, *_rest in hooks.calls]) == (homes, [ACTIONS])


def test_giving_up_names_the_tasks_that_are_owed(start):
    hooks = Hooks(lab := start(ceph=None))
    killed(lab, "release", **hooks.options)
    text = Job(lab, state="abandoned", take_over=True).succeed().text
    assert "after_drain have not run for pve1, with the guests 100, 101, 120, 200" in text
