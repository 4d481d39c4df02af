# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""After a green call of migrate, move_disk or replication_job, everything that worked before still works."""

from dataclasses import replace
from unittest import mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.checks.effects import DISKS_CHANGE_STORAGE
from tests.integration.predictions.afterwards import judge
from tests.integration.predictions.draw_calls import (
    draw_call,
    draw_failover_call,
    draw_protected_call,
    draw_scarce_call,
)

FOUND = (7, 70, 201, 225, 241, 274, 317, 343, 346, 363, 371, 390)
"""The seeds that have found a fault."""
FOUND_BY_FAILOVERS = (265, 482)


def assert_nothing_breaks(seeds, draw=draw_call):
    for seed in seeds:
        call = draw(seed)
        _end, broken = judge(call)
        assert not broken, f"seed {seed}\n{call.text()}"


@pytest.mark.parametrize("first", range(0, 400, 50))
def test_random_calls(first):
    assert_nothing_breaks(range(first, first + 50))


@pytest.mark.always
def test_calls_that_have_found_a_fault():
    assert_nothing_breaks(FOUND)
    assert_nothing_breaks(FOUND_BY_FAILOVERS, draw_failover_call)


def test_a_job_that_breaks_without_a_finding_is_noticed():
    with mock.patch.object(DISKS_CHANGE_STORAGE, "checks", []):
        assert judge(draw_call(70)) == ("changed", {"job 100-0 fails"})


@pytest.mark.parametrize("first", range(0, 150, 50))
def test_random_calls_on_protected_guests(first):
    assert_nothing_breaks(range(first, first + 50), draw_protected_call)


@pytest.mark.parametrize("first", range(0, 60, 30))
def test_random_calls_on_guests_with_a_failover(first):
    assert_nothing_breaks(range(first, first + 30), draw_failover_call)


def test_random_calls_on_guests_that_need_what_only_some_nodes_have():
    assert_nothing_breaks([*range(30), 39, 41, 90], draw_scarce_call)


def test_each_kind_of_loss_is_noticed():
    """With the consent of ``accept``, the calls do what a warning once allowed."""
    own = {"migrate": ["backup-lost"], "move_disk": [], "replication_job": ["last-replica-lost"]}
    found = set()
    for call in map(draw_protected_call, range(100)):
        accept = ["ha-failover-lost", "replica-decrypted", *own[call.module]]
        found |= judge(replace(call, options=call.options | {"accept": accept}))[1]
    assert found >= {f"100 has lost its {what}" for what in ("replica", "failover", "backup", "encryption")}
