# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keeps the list of kept datasets and of advised settings current, for ``status`` and the audit."""

from __future__ import annotations

from collections.abc import Collection

from ...api.errors import Conflict
from ...checks.left_behind import enable_failback_command
from ...model.records.left_behind import (
    DATASET,
    FAILBACK,
    LIST_DATASETS,
    MOST_REMINDERS,
    LeftBehind,
    kept_datasets,
    recorded_leftovers,
)
from ...model.records.notes import NoteKind
from ...model.records.record import REMINDER, printable_line
from .context import Recovery


def update_reminders(run: Recovery) -> None:
    """Save the note of the kept datasets and the failback settings that the operator has to tidy up.

    Call this at the end of a run. The nodes are asked, so that nothing is missed after an interruption.
    """
    if run.check or (run.state.quorate is False and not run.result.needs_proof):
        return
    record = run.session.retry(lambda: run.records.find(REMINDER, NoteKind.LEFT_BEHIND.subject()))
    before = recorded_leftovers([record] if record else [])
    after = sorted({*_failback_reminders(run, before), *_dataset_reminders(run, before)}, reverse=True)[:MOST_REMINDERS]
    if set(after) == set(before):
        return
    flags = tuple(item.flag for item in after if item.flag.subject == printable_line(item.flag.subject))
    try:
        with run.records.acquire(
            REMINDER, NoteKind.LEFT_BEHIND.subject(), take_over=run.request.take_over, discard=True
        ) as lease:
            lease.save(step="waiting for the administrator", flags=flags)
    except Conflict as error:
        run.result.warnings.append(f"pve.mobility.status may not name what this run has left: {error.message}")
    else:
        run.result.changed = True


def _failback_reminders(run: Recovery, before: Collection[LeftBehind]) -> list[LeftBehind]:
    """Return the reminders that are still due of those for failback. Releases up to 1.7.0 advised turning it off."""
    found = []
    for item in before:
        if item.kind != FAILBACK:
            continue
        guest = run.state.guest(item.vmid)
        if item.node != run.node or run.request.state == "recovered" or not run.record.settled:
            found.append(item)
        elif guest and run.request.state != "abandoned":
            turn_on = enable_failback_command(run.state, guest)
            if turn_on:
                found.append(item)
                run.result.notes.append(f"Turn the failback of {guest.label} on again: {turn_on}")
    return found


def _dataset_reminders(run: Recovery, before: Collection[LeftBehind]) -> list[LeftBehind]:
    """Return the reminders for kept datasets, read again from the nodes concerned."""
    gone = run.node if run.request.state == "retired" else ""
    found = [item for item in before if item.kind == DATASET and item.node != gone]
    asked = {row["node"] for row in run.result.old_disks if row["kept_as"]}
    if run.request.state in ("returned", "retired"):
        asked = {node.name for node in run.state.nodes if node.online} - {gone}
    for node in sorted(asked):
        (output,) = run.shell.run(node, LIST_DATASETS)
        if not output.rc:
            found = [item for item in found if item.node != node] + kept_datasets(node, output.text.splitlines())
    return found
