# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Upgrades of several nodes in one round."""

from __future__ import annotations

import itertools

import pytest

from tests.helpers.upgrade_job import operator_state
from tests.integration.upgrade import steps
from tests.integration.upgrade.steps import SEVEN, assert_finished, job, refuse

start = steps.start


@pytest.mark.many_cases
def test_the_nodes_of_a_round_overlap(start):
    lab = start(**SEVEN)
    before, hooked, off, pending = operator_state(lab), [], [], []
    lab.cluster.on_change.append(lambda _node: off.append(sum(not node.up for node in lab.cluster.nodes.values())))

    def count(step, _node):
        if step == "finish_installation":
            # The controller only waits now, so what gets installed was started before.
            lab.advance(300)
            pending.append(sum(bool(node.packages_pending) for node in lab.cluster.nodes.values()))

    job(lab, parallel_nodes="2", after=hooked.append, before_step=count).succeed()
    assert (max(off), pending) == (2, [6, 4, 4, 2, 2, 0, 0])
    assert sorted(hooked) == list(SEVEN["nodes"])
    assert_finished(lab, before)


@pytest.mark.many_cases
def test_after_a_failure_the_round_ends_and_no_other_starts(start):
    lab = start(**SEVEN)
    before, calls = operator_state(lab), itertools.count(1)
    failed = job(lab, parallel_nodes="2", after=lambda node: next(calls) == 2 and refuse(node)).run()
    assert [row["state"] for row in failed.report["nodes"]] == ["done", "failed", "done", *["waiting"] * 4]
    assert operator_state(lab)["maintenance"] == [failed.report["nodes"][1]["name"]]
    job(lab, parallel_nodes="2", after=lambda _node: None).succeed()
    assert_finished(lab, before)


@pytest.mark.many_cases
def test_a_round_is_judged_again(start):
    lab = start(**SEVEN)
    lose = lambda _node: lab.cluster.power_off(lab.cluster.nodes["pve7"])  # noqa: E731
    names = ["pve1", "pve3", "pve4"]
    done = job(lab, parallel_nodes="2", nodes=names, to=["pve2"], accept_checks=["nodes"], after=lose).succeed()
    assert [step.round for step in done.planned.steps] == [1, 2, 2]
    assert "is postponed to a later round: no vote would be left to spare" in done.text
    assert len({row["round"] for row in done.report["nodes"]}) == 3
