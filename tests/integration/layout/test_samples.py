# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Seeded samples of the long runs. Each has seeds that have found a fault, and some others."""

import pytest

from tests.integration.layout import crowds, draw_crowds, losses, past, ways, wishes

FOUND_LOSSES = (
    9,
    20,
    40,
    48,
    60,
    65,
    67,
    83,
    84,
    169,
    315,
    362,
    391,
    392,
    463,
    483,
    498,
    510,
    572,
    586,
    2590,
    3981,
    4693,
)
FOUND_WAYS = (3, 19, 46, 73, 76)
FOUND_SCARCE = (3, 33, 56, 109, 118, 149)


def assert_all_are_right(seeds, draw, judge):
    for seed in seeds:
        _end, wrong = judge(case := draw(seed))
        assert not wrong, f"seed {seed}\n{case.text()}"


@pytest.mark.parametrize("seeds", [FOUND_LOSSES, range(100, 150), range(200, 250)], ids=["found", "100", "200"])
def test_no_task_loses_data_whatever_has_happened_before(seeds):
    assert_all_are_right(seeds, past.draw, losses.judge)


def test_the_three_ways_agree():
    assert_all_are_right([*FOUND_WAYS, *range(100, 105)], ways.draw, ways.judge)


def test_a_layout_only_counts_on_nodes_where_the_guest_can_start():
    assert_all_are_right([*FOUND_SCARCE, *range(10, 15)], wishes.draw_scarce, wishes.judge)


def test_one_task_for_many_guests_costs_none_of_them_anything():
    assert_all_are_right(range(4), draw_crowds.draw, crowds.judge)
