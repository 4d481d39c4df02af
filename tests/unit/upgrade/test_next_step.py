# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The decisions of a running upgrade: the next step, the next round, the window, and what its record may hold."""

from __future__ import annotations

from datetime import datetime, timedelta, timezone

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.common.codec import Malformed
from ansible_collections.pve.mobility.plugins.module_utils.common.errors import Invalid
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.plan import Step, StepKind
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.policy import Pinned
from ansible_collections.pve.mobility.plugins.module_utils.planning.upgrade.next_step import (
    NodeSeen,
    may_be_released,
    next_round,
    next_step,
    resumed_choices,
)
from ansible_collections.pve.mobility.plugins.module_utils.planning.upgrade.progress import (
    NodeProgress,
    NodeStep,
    UpgradeChoices,
    UpgradeProgress,
    from_record,
    to_record,
)
from ansible_collections.pve.mobility.plugins.module_utils.planning.upgrade.window import Window, parse_window

STEPS = [
    Step(1, "a", StepKind.UPGRADE, start=0, round=1),
    Step(2, "held", StepKind.UPGRADE, skipped=True),
    Step(3, "b", StepKind.UPGRADE, start=600, round=2),
    Step(4, "c", StepKind.UPGRADE, start=700, round=2),
    Step(5, "d", StepKind.UPGRADE, start=1400, round=3),
    Step(6, "", StepKind.HOME, start=2000),
]
EVENING = datetime(2027, 3, 1, 22, 0, tzinfo=timezone(timedelta(hours=1), "CET"))


@pytest.mark.parametrize(
    ("step", "facts", "seen", "expected"),
    [
        ("waiting", {}, NodeSeen(10, True), "drain"),
        ("drain", {}, NodeSeen(10), "drain"),
        ("prepare", {}, NodeSeen(10), "prepare"),
        ("prepare", {}, NodeSeen(10, True), "drain"),
        ("prepare", {"empties": False}, NodeSeen(10, True), "prepare"),
        ("install", {}, NodeSeen(), "install"),
        ("install", {}, NodeSeen(10, True), "install"),
        ("restart", {}, NodeSeen(10), "restart"),
        ("restart", {}, NodeSeen(10, True), "drain"),
        ("restart", {"restarted_at": 500}, NodeSeen(10), "restart"),
        ("restart", {"restarted_at": 500}, NodeSeen(), "verify"),
        ("restart", {"restarted_at": 500}, NodeSeen(600, True), "verify"),
        ("verify", {"restarted_at": 500}, NodeSeen(10), "restart"),
        ("verify", {"failure": "task_failed"}, NodeSeen(10), "verify"),
        ("release", {"restarted_at": 500}, NodeSeen(600, True), "release"),
        ("done", {}, NodeSeen(), "done"),
    ],
)
def test_the_next_step(step, facts, seen, expected):
    assert next_step(NodeProgress(NodeStep(step), **facts), seen).value == expected


def test_only_an_unchanged_or_verified_node_is_released():
    assert may_be_released(NodeProgress(NodeStep.PREPARE))
    assert [step.value for step in NodeStep if may_be_released(NodeProgress(step, modified=True))] == [
        "release",
        "settle",
    ]


@pytest.mark.parametrize(
    ("waiting", "most", "expected"),
    [("abcd", None, "a"), ("bcd", None, "bc"), ("bcd", 1, "b"), ("cd", None, "c"), ("", None, "")],
)
def test_the_next_round(waiting, most, expected):
    assert [step.node for step in next_round(STEPS, list(waiting), most)] == list(expected)


def test_a_later_run_can_go_back_to_a_default():
    started = UpgradeChoices(goal="9.2", pinned=Pinned.STOP, keep_stopped=True)
    resumed = resumed_choices(started, UpgradeChoices(), {"goal", "pinned"})
    assert resumed == UpgradeChoices(goal="9.2", pinned=Pinned.FAIL, keep_stopped=True)


def test_a_later_run_keeps_the_choices():
    started = UpgradeChoices(major=True, goal="9.2")
    assert resumed_choices(started, UpgradeChoices()) == started
    assert resumed_choices(started, UpgradeChoices(pinned=Pinned.STOP)).pinned is Pinned.STOP
    with pytest.raises(Invalid, match="other values of goal"):
        resumed_choices(started, UpgradeChoices(goal="9.3"))


@pytest.mark.parametrize(
    ("typed", "hours"),
    [("05:30", 7.5), ("5:30", 7.5), ("23:00", 1), ("21:00", -1), ("15:00", 17), ("4h", 4), ("90 min", 1.5),
     ("2027-03-02 05:30", 7.5), ("2027-03-02T05:30Z", 8.5)],
)  # fmt: skip
def test_the_end_of_a_window(typed, hours):
    assert parse_window(0, typed, EVENING).until == EVENING.timestamp() + hours * 3600


@pytest.mark.parametrize("typed", ["1350", "25:00", "5.30", "5:30pm", "dawn", "2027-03-02", "9999999999999d", "-1h"])
def test_an_unclear_end_is_refused(typed):
    with pytest.raises(Invalid, match="start_until is"):
        parse_window(0, typed, EVENING)


@pytest.mark.parametrize(
    ("window", "started", "expected"),
    [
        (Window(), 0, "abcd"),
        (Window(2), 0, "ab"),
        (Window(2), 2, ""),
        (Window(0, 650), 0, "abc"),
        (Window(0, 600), 0, "a"),
    ],
)
def test_how_far_a_window_reaches(window, started, expected):
    assert [step.node for step in window.reachable_steps(STEPS, started, 0)[0]] == list(expected)


def test_the_record_keeps_everything():
    node = NodeProgress(NodeStep.RESTART, kernel="7.0.2-1-pve", noout=("osd.3",), onboot=frozenset({101}))
    progress = UpgradeProgress("a1", {"pve1": node, "pve2": NodeProgress()}, running=(100, 105, 9000), affected=(105,))
    assert from_record(to_record(progress)) == progress


@pytest.mark.parametrize(
    "nodes",
    [[], {"a b": {}}, {"{{ x }}": {}}, {"a": {"step": "dance"}}, {"a": {"noout": ["-h"]}}, {"a": {"onboot": ["x"]}}],
)
def test_an_edited_record_is_refused(nodes):
    with pytest.raises(Malformed):
        from_record({"id": "a1", "nodes": nodes})
