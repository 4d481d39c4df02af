# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""When the HA manager begins what it is asked for."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.executor.ha_rounds import HaRounds
from ansible_collections.pve.mobility.plugins.module_utils.execution.executor.move_queue import MoveQueue
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.handle import MoveHandle
from ansible_collections.pve.mobility.plugins.module_utils.model.ha.manager import parse_ha_status
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.plan import ParallelLimits


def status(master: int, pve1: int, *, moving: bool = False) -> HaRounds:
    """The clock shows 500 when it is 1000 in the cluster."""
    service = {"vm:100": {"state": "migrate" if moving else "started", "node": "pve1", "target": "pve2", "uid": "u"}}
    rounds = HaRounds()
    answer = {
        "manager_status": {"timestamp": master, "service_status": service, "master_node": "pve2"},
        "lrm_status": {"pve1": {"timestamp": pve1, "mode": "active", "state": "active", "results": {}}},
    }
    rounds.update_from_status(parse_ha_status(answer), 1000.0, 500.0)
    return rounds


def test_a_move_begins_at_the_first_round_of_its_node_after_one_of_the_master() -> None:
    rounds = status(master=997, pve1=994)
    # The master's next rounds are at 507 and 517, the node's at 504 and 514; a second early, as clocks may differ.
    assert rounds.begins("pve1", 500.0) == 513.0
    assert rounds.begins("pve1", 506.5) == 513.0, "a request may reach the master at once"
    assert rounds.begins("pve1", 507.5) == 523.0
    assert rounds.seconds_to_next_round(500.0) == 6.0


def test_close_rounds_begin_a_move_within_seconds() -> None:
    assert status(master=993, pve1=994).begins("pve1", 501.5) == 503.0


@pytest.mark.parametrize(
    ("master", "pve1"),
    [(0, 994), (900, 994), (997, 0), (997, 900), (1100, 994)],
    ids=["no master", "its master is off", "no agent", "its agent is off", "clocks differ"],
)
def test_what_is_not_known_is_not_foreseen(master: int, pve1: int) -> None:
    rounds = status(master, pve1)
    assert rounds.begins("pve1", 500.0) == 500.0
    assert rounds.begins("pve9", 500.0) == 500.0


def test_an_agent_at_work_does_not_tell_its_rounds_but_a_move_that_began_does() -> None:
    rounds = status(master=997, pve1=994, moving=True)
    assert rounds.begins("pve1", 500.0) == 500.0
    rounds.began("pve1", 499.0)
    assert rounds.begins("pve1", 500.0) == 508.0


def test_a_cluster_that_does_not_answer_just_now_stops_no_drain() -> None:
    class Silent:
        def cluster_time(self, node: str) -> None:
            return None

    queue = MoveQueue(Any, Any, Silent(), ParallelLimits(), rounds=status(master=997, pve1=994), begins={7: 513.0})  # type: ignore[arg-type]
    moving = MoveHandle(100, "qemu", "web", "pve1", "pve2", "online", True, ha=True)
    moving.task = "UPID:pve1:00000BB1:0003C646:000003F2:qmigrate:100:root@pam:"
    queue.started(SimpleNamespace(move=SimpleNamespace(id=7)), moving, 512.0)  # type: ignore[arg-type]
    assert queue.begins == {}, "it has begun"
    assert queue.rounds == status(master=997, pve1=994), "and what was known is known"
