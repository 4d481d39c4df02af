# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Unfinished upgrades of earlier releases, whose state was a file on the controller: ``rolling-upgrade.json``."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from ..model.records.record import RecordedGuest, WorkRecord
from ..planning.upgrade.progress import UpgradeChoices, UpgradeProgress, from_record

ANY_PROOF = "proof"
"""The safeguard of a record before format 3, which does not say whether ``proof`` or ``proof_by_tag`` was set."""


def is_unfinished_state(journal: Mapping[str, Any]) -> bool:
    """Return whether the file is the state of an unfinished upgrade. From version 2 on it only serves the report."""
    return journal.get("version", 1) == 1 and not journal.get("finished", True)


def progress_from_state(state: Mapping[str, Any], given: UpgradeChoices) -> UpgradeProgress:
    """Convert the state file of an earlier release into the progress of an upgrade.

    Those releases may have returned a node to service after a failure at any step, so an open node starts again.

    :param given: the choices of this run, which replace those that the first release did not store.
    """
    plan = state["plan"]
    nodes = {}
    for step in plan["steps"]:
        if step["skipped"] or not step["node"]:
            continue
        row = state["nodes"].get(step["node"], {})
        empties = step["kind"] != "install"
        node = {"before": step["before"] or "", "empties": empties}
        if row.get("state") == "done":
            node |= {"step": "done", "after": row.get("after", ""), "restarted_at": int(row.get("restarted_at", 0))}
        elif "before" in row:
            node |= {"step": "drain", "modified": True, "maintenance": empties}
        nodes[step["node"]] = node
    names = {"nodes": "only", "to": "targets"} | {name: name for name in ("goal", "major", "homing", "pinned")}
    choices = {} if "only" in plan else {"nodes": given.nodes, "to": given.to}
    choices |= {name: plan[old] for name, old in names.items() if plan.get(old)}
    return from_record({"id": str(state["id"]), "nodes": nodes, "choices": choices, "marked": True})


def safeguards_of(record: WorkRecord) -> list[str]:
    """Return the names of the safeguards that a record needs, whatever its format.

    Before format 3, an upgrade noted its hooks and the guests with a proof.
    """
    found = list(record.safeguards)
    if record.kind != "upgrade":
        return found
    hooks = record.data.get("hooks")
    if isinstance(hooks, list):
        found += [str(name) for name in hooks if name not in found]
    if record.data.get("proven") and not any(name.startswith("proof") for name in found):
        found.append(ANY_PROOF)
    return found


def current_rows(rows: Mapping[str, Any]) -> dict[str, Any]:
    """Return the rows of a report with the names of their steps in today's form.

    The first release called the steps that bring guests home ``home 4``.
    """
    names = {name: name.replace("home ", "homing ") for name in rows}
    return {new: {**rows[old], "name": new} for old, new in names.items()}


def guests_away(state: Mapping[str, Any]) -> tuple[RecordedGuest, ...]:
    """Return the guests that the steps started so far were to move, each with the node that it left first."""
    started = {step["number"] for step in state["plan"]["steps"] if step["node"] in state["nodes"]}
    homes = {move["guest"]: move["source"] for move in reversed(state["plan"]["moves"]) if move["step"] in started}
    return tuple(RecordedGuest(vmid, node) for vmid, node in sorted(homes.items()))


def guests_shut_down(events: Iterable[Mapping[str, Any]]) -> list[RecordedGuest]:
    """Return the guests that the journal of a node's drain has yet to start."""
    off = {}
    for event in events:
        if event["event"] in ("stopping", "stopped"):
            off[event["row"]["vmid"]] = event["row"]["node"]
        elif event["event"] == "started":
            off.pop(event["vmid"], None)
    return [RecordedGuest(vmid, node) for vmid, node in off.items()]
