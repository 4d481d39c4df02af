# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the result of a drain says, and its last line."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.drain import result
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.progress import (
    DONE,
    FAILED,
    SYNCING,
)
from tests.unit.checks.made import CT, VM
from tests.unit.drain.made import entry_of, state_of

MOVED, NOT_MOVED = {"state": "moved", "bytes": 5}, {"state": FAILED, "bytes": 7}


def verdict(*moves, left=()):
    kept = [SimpleNamespace(guest=guest, as_dict=dict) for guest in left]
    return SimpleNamespace(moves=moves, left=kept, warnings=["Verdict."], lost=(), empty=True, in_the_way=(), ends=[])


@pytest.mark.parametrize(
    ("moves", "state", "changed"),
    [
        ([MOVED], state_of(), True),
        ([NOT_MOVED], state_of(entry_of()), False),
        ([], state_of(stopped={104: {"vmid": 104, "state": "stopped"}}), True),
        ([], state_of(entry_of(CT), replace(entry_of(), started=True)), True),
    ],
)
def test_a_drain_has_changed_something_once_a_move_or_shutdown_began(moves, state, changed):
    assert result.drain_result(verdict(*moves), state, 0)["changed"] is changed


RESULT = {
    "node": "pve1",
    "summary": {"moved": 1},
    "duration_s": 5,
    "left": [{"vmid": 104, "name": "db"}, {"vmid": 200, "name": "dns"}],
    "running": [],
    "maintenance": [],
    "empty": False,
    "stopped": [],
}
TOOK = "1 guest migrated in 5 s"


@pytest.mark.parametrize(
    ("more", "line"),
    [
        ({"node": ""}, "1 guest migrated back in 5 s"),
        ({"empty": True, "stopped": [1]}, f"pve1 is empty: {TOOK}, 1 shut down"),
        ({}, f"pve1 is not empty: {TOOK}"),
        ({"empty": None}, f"pve1 may still run guests that this account cannot see: {TOOK}"),
        ({"running": [104], "maintenance": [200]}, f"pve1 still runs 104 db: {TOOK}"),
        ({"running": [104], "maintenance": [104]}, f"pve1: {TOOK}, and 1 guest left to HA maintenance mode"),
        ({"maintenance": [104], "summary": {"moved": 0}}, "pve1: HA maintenance mode is to migrate 1 guest"),
    ],
)
def test_the_last_line(more, line):
    assert result.closing_line(RESULT | more) == line


def test_the_total_counts_each_stage():
    stages = (DONE, DONE, FAILED, SYNCING, "moving", "moving", FAILED, SYNCING)
    state = state_of(*(entry_of(replace(VM, vmid=number), stage, bytes=10) for number, stage in enumerate(stages)))
    followers = {
        number: SimpleNamespace(progress=SimpleNamespace(carried=sent)) for number, sent in ((1004, 3), (1005, 99))
    }
    row = result.total_progress_row(
        state, SimpleNamespace(followers=followers, other_runs=SimpleNamespace(holding=[])), 5
    )
    assert [row[key] for key in ("guests", "done", "failed", "moving", "syncing", "bytes", "sent")] == [
        8,
        2,
        2,
        2,
        2,
        60,
        33,
    ]
