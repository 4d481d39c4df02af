# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plans and states of a drain of pve1."""

from dataclasses import replace

from ansible_collections.pve.mobility.plugins.module_utils.execution.executor.journal import UnsavedJournal
from ansible_collections.pve.mobility.plugins.module_utils.execution.executor.state import RunState
from ansible_collections.pve.mobility.plugins.module_utils.model.moves.move import Mode
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.plan import Move, Plan, Step, StepKind
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.progress import DrainMove
from tests.unit.checks.made import VM


def drain_plan(*moves, node="pve1", **more):
    step = Step(1, node, StepKind.DRAIN, moves=tuple(move.id for move in moves), seconds=10)
    return Plan("drain", "f1", steps=(step,), moves=moves, **more)


def state_of(*entries, nodes=("pve1",), **more):
    """Return the state of a run with these moves."""
    plan = drain_plan(*(entry.move for entry in entries))
    journal = UnsavedJournal()
    journal.events.append({"event": "begin"})
    return RunState(
        journal,
        **{"plan": plan, "nodes": nodes, "entries": {entry.move.id: replace(entry) for entry in entries}} | more,
    )


def entry_of(guest=VM, stage="waiting", **move):
    planned = Move(guest.vmid + 1000, 1, guest.vmid, guest.name, guest.type, guest.node, "pve2", Mode.ONLINE, **move)
    return DrainMove(planned, stage)
