# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The engine: what ends work, and what does not."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import MobilityError, NodeUnreachable, TaskFailed
from ansible_collections.pve.mobility.plugins.module_utils.work.engine import OUTAGE, WorkGroup, poll_until_over
from ansible_collections.pve.mobility.plugins.module_utils.work.report import SILENT, Row
from tests.unit.waiting import Time


class Until:
    """Work that is over after some polls."""

    def __init__(self, polls: int, trouble: Callable[[int], MobilityError | None] = lambda _poll: None) -> None:
        self.polls, self.left, self.trouble = 0, polls, trouble

    @property
    def over(self) -> bool:
        return self.polls >= self.left

    def poll(self) -> None:
        error = self.trouble(self.polls)
        self.polls += error is None
        if error is not None:
            raise error

    def pause(self) -> float:
        return 10.0

    def rows(self) -> list[Row]:
        return []


def silence(_poll: int) -> MobilityError:
    return NodeUnreachable("No API host answers.")


def test_work_is_polled_until_it_is_over() -> None:
    time, work = Time(1000.0), Until(4)
    assert poll_until_over(work, time, None, SILENT)
    assert (work.polls, time.now) == (4, 1030.0)


def test_work_that_is_not_over_in_time_is_left_running() -> None:
    time, work = Time(1000.0), Until(100)
    assert not poll_until_over(work, time, 1025.0, SILENT)
    assert time.now == 1025.0


def test_an_outage_is_borne_and_a_long_one_is_not() -> None:
    time = Time(1000.0)
    short = Until(3, lambda _poll: silence(0) if 1005 < time.now < 1000 + OUTAGE * 0.9 else None)
    assert poll_until_over(short, time, None, SILENT)
    began = time.now
    with pytest.raises(NodeUnreachable):
        poll_until_over(Until(1, silence), time, None, SILENT)
    assert OUTAGE <= time.now - began <= OUTAGE + 10


def test_one_poll_without_an_answer_ends_nothing_however_long_it_took() -> None:
    """Three API hosts that time out one after the other can take minutes, while the move goes on."""
    time = Time(1000.0)

    def slow(poll: int) -> MobilityError | None:
        if poll != 1 or time.now >= 1000 + 2 * OUTAGE:
            return None
        time.now += 2 * OUTAGE
        return silence(poll)

    assert poll_until_over(Until(3, slow), time, None, SILENT)
    group = WorkGroup(time, {"move": Until(1, lambda poll: slow(1))})
    time.now = 1000.0
    while group.items:
        assert [error for _name, _work, error in group.poll() if error is not None] == []
        time.sleep(group.pause(1.0))


def test_nobody_is_asked_without_a_break_during_an_outage() -> None:
    time, asked = Time(1000.0), []

    class Eager(Until):
        def pause(self) -> float:
            return 0.0

    with pytest.raises(NodeUnreachable):
        poll_until_over(Eager(1, lambda _poll: asked.append(time.now) or silence(0)), time, None, SILENT)
    assert len(asked) <= OUTAGE


def test_one_that_fails_or_is_silent_does_not_stop_the_others() -> None:
    time = Time(1000.0)
    group = WorkGroup(
        time, {"good": Until(5), "bad": Until(5, lambda _poll: TaskFailed("no")), "silent": Until(5, silence)}
    )
    ended: dict[str, tuple[float, str]] = {}
    while group.items:
        for name, _work, error in group.poll():
            ended[name] = time.now - 1000, error.kind if error is not None else ""
        time.sleep(group.pause(1.0))
    assert ended == {"bad": (0.0, "task_failed"), "good": (40.0, ""), "silent": (OUTAGE, "node_unreachable")}


def test_an_end_that_could_not_be_dealt_with_is_told_again() -> None:
    group = WorkGroup(Time(1000.0), {1: Until(1)})
    with pytest.raises(NodeUnreachable):
        for _ended in group.poll():
            raise silence(0)
    assert [number for number, _work, _error in group.poll()] == [1]
    assert not group.items
