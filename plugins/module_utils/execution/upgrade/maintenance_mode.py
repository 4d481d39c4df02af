# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Switches HA maintenance mode for an upgrade, and gives the report what HA migrates for it."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from ...api.errors import TaskFailed
from ...checks.condition import LIVE_MOVES_KILL
from ..executor import maintenance
from .request import GUESTS_CHECK
from .run import UpgradeRun


def set_maintenance(run: UpgradeRun, name: str, active: bool, *, wait: bool = True, check: bool = False) -> bool:
    """Switch HA maintenance mode, and return whether that was needed."""
    run.require_lease()
    request = maintenance.MaintenanceRequest(
        name,
        active,
        wait=wait,
        timeout=run.request.maintenance_timeout,
        restart_follows=True,
        drain_precedes=True,
        asked_before=run.progress.nodes[name].maintenance,
        accepts_deaths=LIVE_MOVES_KILL in (run.request.options.get("accept") or ()),
        accepts_failed_guests=GUESTS_CHECK in run.request.accept_checks,
    )
    try:
        result = run.session.retry(lambda: maintenance.run(run.session, request, run.host, check, run.task.report))
    except TaskFailed as error:
        _note_moves(run, name, error.details.get("moves", ()))
        raise
    _note_moves(run, name, result["moves"])
    for text in result["warnings"]:
        run.warn(name, text)
    return bool(result["changed"])


def _note_moves(run: UpgradeRun, name: str, moves: Sequence[Mapping[str, Any]]) -> None:
    """Give the report the guests that HA has moved away from the node, or back to it."""
    if back := [move for move in moves if move["source"] != name]:
        run.note(name, home=back)
    if away := [move for move in moves if move["source"] == name]:
        gone = {move["vmid"] for move in away if move["state"] == "moved"}
        left = [item for item in run.journal["nodes"][name]["left"] if item["vmid"] not in gone]
        run.note(name, moves=away, left=left)


def set_maintenance_together(run: UpgradeRun, names: Sequence[str], active: bool) -> None:
    """Switch HA maintenance mode on all of the nodes at once, then wait for each."""
    for name in names[1:]:
        set_maintenance(run, name, active, wait=False)
    for name in names:
        set_maintenance(run, name, active)
