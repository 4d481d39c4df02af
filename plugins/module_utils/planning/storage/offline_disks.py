# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which disks of a running VM only move while it is shut down."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace

from ...checks.judge import judge_disks
from ...model.moves.disk_move import DiskMove
from ..placement.options import Options


def keys_that_need_shutdown(moves: Sequence[DiskMove], accept: frozenset[str]) -> set[str]:
    """Return the disks of a running VM that only a shutdown lets move, such as its TPM state."""

    def is_blocked(move: DiskMove) -> bool:
        return bool(Options(accept).blocking(judge_disks([move])))

    live = (move for move in moves if move.running and not move.renamed)
    return {move.disk.key for move in live if is_blocked(move) and not is_blocked(replace(move, running=False))}


def with_offline_disks(moves: Sequence[DiskMove], keys: Collection[str]) -> list[DiskMove]:
    """Return the moves as they are if the VM is shut down for these disks."""
    return [replace(move, running=False) if move.disk.key in keys else move for move in moves]
