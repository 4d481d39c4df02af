# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Some random offsite copies, drills and imports, and the proof that their judges see harm."""

from __future__ import annotations

import pytest

from tests.integration.chaos.copies import RUNS


@pytest.mark.parametrize("seed", [0, 1, 3, 6, 18, 108])
@pytest.mark.parametrize("kind", RUNS)
def test_nothing_is_lost_or_said_wrongly(kind, seed):
    assert RUNS[kind](seed) == []


@pytest.mark.parametrize(
    ("kind", "guard", "broken"),
    [
        ("offsite", "planning.offsite.jobs.names_collide", lambda _disks: False),
        ("drill", "model.guests.boot.FIRMWARE_READS", 1),
        ("import", "execution.imports.existing.parse_import_note", lambda *_arguments: None),
    ],
)
def test_the_judge_sees_the_harm_without_the_guard(monkeypatch, kind, guard, broken):
    monkeypatch.setattr(f"ansible_collections.pve.mobility.plugins.module_utils.{guard}", broken)
    assert any(map(RUNS[kind], range(30)))
