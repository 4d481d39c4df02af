# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Some random recoveries, and the proof that their judge sees each kind of harm."""

from __future__ import annotations

import random

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.recovery import (
    holds,
    other_holds,
    receivers,
    rescue,
    run,
    takeover,
)
from ansible_collections.pve.mobility.plugins.module_utils.planning.recovery import plan, rollback
from tests.helpers.recovery_case import alive, vm
from tests.integration.chaos.operator import ACTIONS, Operator
from tests.integration.chaos.recovery import Night


# The last ones: a new disk with the name of a lost one, a copy of 90 days, a race with onboot, and a locked pool.
@pytest.mark.parametrize("seed", [*range(12), 21, 119, 213, 103, 530])
def test_nothing_runs_twice_and_nothing_is_lost(seed):
    assert Night(seed).play() == {}


@pytest.mark.parametrize(
    ("harm", "first_seed", "guards"),
    [
        pytest.param("twice", 13, [(rescue, "require_off")], marks=pytest.mark.runs_twice),
        ("mixed", 21, [(takeover, "rollback_commands")]),
        ("lost", 21, [(holds, "holds_for"), (other_holds, "hold_jobs")]),
        ("lost", 50, [(receivers, "parse_receivers")]),
        ("untrue", 11, [(rollback.DiskRollback, "obstacle")]),
        ("stale", 9, [(plan, "why_too_old")]),
        ("outage", 7, [(rescue, "require_quorum"), (rescue, "require_fit_to_fence"), (run, "with_trusted_hosts")]),
        ("forgotten", 3, [(run, "update_reminders")]),
    ],
)
def test_the_judge_sees_the_harm_without_the_guard(monkeypatch, harm, first_seed, guards):
    stand_ins = {"with_trusted_hosts": lambda session, *_arguments, **_options: session}
    for module, guard in guards:
        monkeypatch.setattr(module, guard, stand_ins.get(guard, lambda *_arguments: []))
    assert any(harm in Night(seed).play() for seed in range(first_seed, first_seed + 60))


@pytest.mark.parametrize("action", ACTIONS)
def test_the_lab_lets_the_operator_do_each_action(action):
    more = {"start": {"running": False}, "unlock": {"lock": "backup"}}.get(action, {})
    lab = alive({100: vm(**more)})

    def state():
        volumes = lab.cluster.storages.backing("tank", "pve1").volumes.values()
        files = [lab.cluster.fs.read(path) for path in (lab.cluster.guest(100).path, "replication.cfg")]
        return lab.cluster.guest(100).node, files, list(lab.cluster.nodes["pve1"].running), [*map(id, volumes)]

    before = state()
    assert Operator(lab, random.Random(0), "tank").act(action, 100).action == action
    assert state() != before
