# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The time that a drain has left."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.drain.time_left import TimeLeft
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.progress import DONE, FAILED
from tests.unit.checks.made import CT, VM
from tests.unit.drain.made import entry_of, state_of


def follower(task="t", eta=None):
    return SimpleNamespace(moving=SimpleNamespace(task=task), progress=SimpleNamespace(eta=eta))


@pytest.mark.parametrize(
    ("state", "seconds"),
    [
        (state_of(entry_of(seconds=8), entry_of(CT)), 8),
        (state_of(entry_of()), None),
        (state_of(entry_of(seconds=8), step=2), None),
        (state_of(*(entry_of(replace(VM, vmid=vmid), seconds=5) for vmid in range(4))), 10),
    ],
)
def test_the_time_left_is_that_of_the_plan_at_first(state, seconds):
    assert TimeLeft(state).seconds({}, 0) == seconds


@pytest.mark.parametrize(
    ("stage", "running", "seconds"),
    [
        (DONE, {}, 10),
        (FAILED, {}, 5),
        ("waiting", {1104: follower(eta=10)}, 30),
        ("waiting", {1104: follower(None)}, 10),
    ],
)
def test_the_time_left_follows_the_pace_of_the_moves(stage, running, seconds):
    left = TimeLeft(state_of(entry_of(seconds=5), entry_of(CT, seconds=5)))
    left.seconds({1104: follower()}, 0)
    left.state.entries[1104].stage = stage
    assert left.seconds(running, 10) == seconds


def test_the_pace_counts_from_the_start_of_each_move():
    left = TimeLeft(state_of(*(entry_of(replace(VM, vmid=vmid), seconds=3) for vmid in range(4))))
    left.seconds({1000: follower(), 1001: follower(), 1002: follower(None)}, 100)
    left.state.entries[1000].stage = left.state.entries[1001].stage = DONE
    assert (left.seconds({1002: follower()}, 106), left.seconds({1002: follower()}, 110)) == (10, 7)
