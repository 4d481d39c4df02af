# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Refuses a plan before its first move if one of its live migrations cannot keep ``max_pause``."""

from __future__ import annotations

from collections.abc import Iterable

from ...checks.finding import Finding
from ...checks.pause import check_allowed_pause
from ...model.moves.move import Mode
from ...model.state import ClusterState
from ...planning.placement.plan import Move
from ..changes import refuse_blocking


def require_pauses_within_limit(
    state: ClusterState, moves: Iterable[Move], max_pause: float, accept: frozenset[str]
) -> None:
    """Check ``migrate_downtime`` of each VM that a plan migrates live.

    :param max_pause: the limit in seconds; 0 for none.
    :raises Blocked: a VM may be paused for longer, and that is not accepted.
    """
    findings: list[Finding] = []
    for vmid in sorted({move.guest for move in moves if move.mode is Mode.ONLINE}):
        if (guest := state.guest(vmid)) is not None:
            findings += check_allowed_pause(guest, state.config(vmid), max_pause)
    refuse_blocking("The plan cannot be carried out", findings, accept, "enforce")
