# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Some random recoveries, and the proof that their judge sees each kind of harm."""

from __future__ import annotations

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.recovery import holds, recover
from tests.chaos.recovery import Night


# In the last two, the node returns and starts a guest by onboot that is being taken without a start.
@pytest.mark.parametrize("seed", [*range(15), 521, 583])
def test_nothing_runs_twice_and_nothing_is_lost(seed):
    assert Night(seed).play() == {}


@pytest.mark.parametrize(
    ("harm", "module", "guard"),
    [("twice", recover, "require_off"), ("mixed", recover, "align_commands"), ("lost", holds, "holds_for")],
)
def test_the_judge_sees_the_harm_without_the_guard(monkeypatch, harm, module, guard):
    monkeypatch.setattr(module, guard, lambda *_arguments: [])
    monkeypatch.setattr(holds, "holds_for_others", lambda _run: [])
    assert any(harm in Night(seed).play() for seed in range(40))
