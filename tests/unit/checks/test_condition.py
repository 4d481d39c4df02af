# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""VMs that are called running and do nothing."""

from __future__ import annotations

from dataclasses import replace

from ansible_collections.pve.mobility.plugins.module_utils.model.moves.move import Mode

from .fixtures import Fixture, ids, judged
from .made import VM, move

HUNG, PAUSED = replace(VM, status="inmigrate"), replace(VM, status="paused")
FIXTURES = [
    Fixture("guest-stranded", lambda: move(HUNG), move),
    Fixture("guest-paused", lambda: move(PAUSED, mode=Mode.OFFLINE), lambda: move(PAUSED)),
]


def test_a_hanging_migration_has_to_be_cancelled_first() -> None:
    found = next(item for item in judged(move(replace(HUNG, lock="migrate"))) if item.id == "guest-stranded")
    assert "cancel" in found.remedy and "cancel" not in judged(move(HUNG))[0].remedy


def test_a_paused_vm_moves_live() -> None:
    assert move(PAUSED).live and not ids(move(PAUSED))
