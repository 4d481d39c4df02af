# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""How many moves go at once: what the HA manager is asked for holds as many places as it has workers."""

from __future__ import annotations

from ansible_collections.pve.mobility.plugins.module_utils.execution.executor.move_queue import MoveRoute, MoveSlots
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.plan import ParallelLimits

PLAIN, HA = ("a", "b", False), ("a", "b", True)


def places(moves: list[tuple[str, str, bool]], workers: int = 2, **limits: int) -> MoveSlots:
    return MoveSlots(
        ParallelLimits(**{"source": 3, "target": 9, **limits}), workers, [MoveRoute(*move) for move in moves]
    )


def test_every_move_holds_a_place() -> None:
    assert places([PLAIN] * 2).has(*PLAIN)
    assert not places([PLAIN] * 3).has(*PLAIN)
    assert places([PLAIN] * 3).has("c", "b", False), "another source has its own"
    assert not places([PLAIN] * 2, target=2).has("c", "b", False)


def test_the_queue_of_the_ha_manager_holds_as_many_as_it_has_workers() -> None:
    assert places([PLAIN, HA]).has(*HA)
    assert not places([PLAIN, PLAIN, HA]).has(*HA), "both of its workers could be at work"
    assert places([PLAIN, HA, HA]).has(*HA), "the third has to wait for one of them"
    assert not places([PLAIN, HA, HA, HA]).has(*PLAIN)
    assert places([HA, HA, HA]).has(*PLAIN)
    assert not places([HA] * 12).has(*HA), "those far ahead are not judged freshly"
    assert places([HA] * 11).has(*HA)


def test_with_fewer_places_than_workers_nothing_queues_up() -> None:
    assert not places([HA], workers=4, source=1).has(*HA)
    assert not places([HA, HA], workers=4, target=2).has(*HA)


def test_all_nodes_together() -> None:
    from_c = ("c", "d", True)
    assert places([PLAIN, from_c], cluster=3).has(*HA)
    assert not places([PLAIN, HA, from_c], cluster=3).has(*HA)
    assert places([PLAIN, from_c, from_c], cluster=3).has(*from_c), "its workers are busy anyway"


def test_partners_need_a_place_each_or_go_alone() -> None:
    assert places([PLAIN], workers=4).has(*HA, partners=1)
    assert not places([PLAIN], workers=4).has(*HA, partners=2)
    assert places([("c", "d", False)], workers=4).has(*HA, partners=3)
    assert not places([("c", "b", False)], workers=4, target=2).has(*HA, partners=1)


def test_a_later_run_only_lowers_the_limits_of_a_plan() -> None:
    assert ParallelLimits(8, 0, 6).lowered_to(ParallelLimits()) == ParallelLimits(8, 0, 6)
    assert ParallelLimits(8, 0, 6).lowered_to(ParallelLimits(1, 2, 3)) == ParallelLimits(1, 2, 3)
    assert ParallelLimits(1, 2, 3).lowered_to(ParallelLimits(8, 0, 6)) == ParallelLimits(1, 2, 3)
