# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Whom the moves of a run wait for: a trial of QEMU, a guest of another home, another run, a replica or a dead node."""

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import PermissionDenied
from ansible_collections.pve.mobility.plugins.module_utils.execution.executor import (
    other_runs,
)
from tests.unit.checks.made import VM
from tests.unit.move.canned import Canned, task


@pytest.mark.parametrize(
    ("tasks", "guests", "own", "awaited", "second"),
    [
        ([task("qmigrate", -5)], [VM], False, {104}, True),
        ([task("qmigrate", -5)], [VM], True, set(), False),
        ([task("qmigrate", -5, -1)], [VM], False, set(), True),
        ([task("qmigrate", -9000, -8000)], [VM], False, set(), False),
        ([task("hamigrate", -9000, -8000)], [replace(VM, hastate="migrate")], False, {104}, True),
    ],
)
def test_the_first_look_finds_who_was_there_before(tasks, guests, own, awaited, second):
    others = other_runs.OtherRuns(Canned(tasks=tasks), ("pve1",))
    others.look([row["upid"] for row in tasks if own], "", frozenset(), lambda: guests)
    assert (others.awaited, others.second) == (awaited, second)


def test_the_tasks_of_all_sources_are_read_but_not_at_each_turn():
    session = Canned(tasks=[task("qmigrate", -5), task("qmigrate", -5, vmid=105, node="pve2")])
    others = other_runs.OtherRuns(session, ("pve1", "pve2"))
    session.clock.sleep(100)
    others.look((), "", frozenset(), tuple)
    del session.tasks[0]
    others.look((), "", frozenset(), tuple)
    assert others.awaited == {104, 105}
    session.clock.sleep(other_runs.LOOK_EVERY)
    others.look((), "", frozenset(), tuple)
    assert others.awaited == {105}


def test_tasks_that_cannot_be_read_change_nothing():
    others = other_runs.OtherRuns(Canned({"/nodes/pve1/tasks": PermissionDenied("no")}), ("pve1",), holding={"a"})
    others.look((), "", frozenset(), tuple)
    assert others.holding == {"a"}


def test_a_run_that_came_second_also_waits_for_an_old_request_that_ha_starts_later():
    session, guests = Canned(tasks=[task("hamigrate", -2, -1)]), [replace(VM, hastate="started")]
    others = other_runs.OtherRuns(session, ("pve1",))
    others.look((), "", frozenset(), lambda: guests)
    assert others.awaited == set()
    session.clock.sleep(other_runs.LOOK_EVERY)
    others.look((), "", frozenset(), lambda: [replace(VM, hastate="migrate")])
    assert others.awaited == {104}
