# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The user's own tasks around the drain of a node. Once the first have started, the second are owed."""

from __future__ import annotations

from typing import Any

from ...model.grouped import grouped
from ...planning.drain import plan_drain
from ...planning.fates import fates, guest_rows
from ...planning.placement.plan import Plan, plan_from
from ...planning.upgrade.progress import NodeStep
from ..snapshot.collect import EVERYTHING, SnapshotParts, collect
from .node import HOOK_LEASE_S
from .run import UpgradeRun

BEFORE, AFTER = "before_drain", "after_drain"


def plan_of_round(run: UpgradeRun) -> Plan | None:
    """Return None for a round that was resumed."""
    return plan_from(run.journal["plan"]) if run.journal.get("planned_round") else None


def _foresee(run: UpgradeRun, name: str) -> dict[int, tuple[str, str]]:
    if (plan := plan_of_round(run)) is not None:
        return fates(plan, next(step.number for step in plan.steps if step.node == name))
    state = collect(run.session, SnapshotParts(EVERYTHING))
    return fates(plan_drain(state, name, run.task.policy(run.progress.choices, {})), 1)


def _recorded(run: UpgradeRun, name: str) -> dict[int, tuple[str, str]]:
    return {vmid: (action, "") for action, vmids in run.progress.nodes[name].guests.items() for vmid in vmids}


def remember_guests(run: UpgradeRun, name: str) -> dict[int, tuple[str, str]]:
    """Add the guests of a node that is about to be emptied to those of earlier attempts. Return the former."""
    planned, node = _foresee(run, name), run.progress.nodes[name]
    if AFTER in run.request.hooks:
        by_action = grouped((action, vmid) for vmid, (action, _target) in (planned | _recorded(run, name)).items())
        node.guests = {action: tuple(sorted(vmids)) for action, vmids in by_action.items()}
    return planned


def allow(run: UpgradeRun, name: str, hook: str) -> dict[str, Any]:
    """Return whether the tasks are to run for the node now, and their guests."""
    node = run.progress.nodes[name]
    if hook == BEFORE and node.step is NodeStep.DRAIN and node.empties and not node.failure:
        planned = remember_guests(run, name)
    elif hook == AFTER and node.guests and _guests_run(run, name):
        planned = _recorded(run, name)
    else:
        return {"due": False}
    run.save(lease_s=HOOK_LEASE_S)
    return {"due": True, "guests": guest_rows(run.task.resources().guests, planned)}


def _guests_run(run: UpgradeRun, name: str) -> bool:
    """They also do after a failure, if the node was given back untouched."""
    node = run.progress.nodes[name]
    return node.step is NodeStep.WAITING or (node.step is NodeStep.SETTLE and not node.failure)


def finish(run: UpgradeRun, name: str) -> None:
    run.progress.nodes[name].guests = {}
    run.save()


def still_owed(run: UpgradeRun, name: str) -> list[str]:
    """Return a sentence if the tasks after the drain have not run."""
    vmids = ", ".join(map(str, sorted(_recorded(run, name))))
    return [f"Your tasks for {AFTER} have not run for {name}, with the guests {vmids}."] if vmids else []
