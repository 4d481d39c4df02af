# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The step of ``apply`` that makes the placement rules hold, with the planner and the executor of drains."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from typing import Any

from ...model.ha import MOVING
from ...model.move import Mode
from ...model.quantity import few
from ...model.state import ClusterState
from ...planning.drift.found import PLACEMENT
from ...planning.drift.placement import holds
from ...planning.placement.plan import Plan
from ...planning.upgrade.planner import plan_repair
from ...work.engine import wait
from ..drain import drain
from ..drain.record import default_journal
from ..drain.request import from_options
from ..locate import read_resources
from ..move.policy import WHOLE, for_cluster
from ..snapshot.collect import EVERYTHING, SnapshotParts, collect
from .run import MOVES, STOPS, ApplyRun, ApplyStep, impossible


def await_moves(run: ApplyRun) -> None:
    """Wait for the moves of an interrupted run, because a guest that is locked cannot be planned for."""
    vmids = {vmid for rule in run.seen.placement for vmid in rule.guests}

    def calm() -> bool:
        guests = (guest for guest in read_resources(run.session).guests if guest.vmid in vmids)
        return not any((guest.lock == "migrate" and guest.running) or guest.hastate in MOVING for guest in guests)

    if vmids:
        wait(calm, run.session.clock, run.deadline, 5.0, "guests that are moving")


def placement_steps(run: ApplyRun) -> Iterator[ApplyStep]:
    found = run.seen.found
    broken = [rule for rule in run.seen.placement if not holds(found, rule)]
    if not broken:
        return
    goal = f"Move guests so that {few([repr(rule.name) for rule in broken])} holds"
    if found.maintenance:
        why = f"The {found.maintenance[0].title} is not finished. See pve.mobility.status."
        yield impossible(PLACEMENT, goal, why)
        return
    state = collect(run.session, SnapshotParts(EVERYTHING | {"history"}))
    plan = _plan(run, state, restarts=True)
    if STOPS in _needs(plan) - run.allow and _repairs(run, state, gentle := _plan(run, state, restarts=False)):
        plan = gentle
    if plan.moves:
        moves = few([f"{move.label} to {move.target}" for move in plan.moves], 20)
        yield ApplyStep(
            PLACEMENT,
            f"Move {moves}",
            partial(_move, run, plan),
            needs=_needs(plan),
            why=plan.refusal if plan.problems else "",
            bytes=sum(move.bytes for move in plan.moves),
            seconds=plan.seconds,
        )
    if not _repairs(run, state, plan):
        why = "Its guests cannot go to nodes that would fit. The playbook pve.mobility.audit shows what pins them."
        yield impossible(PLACEMENT, goal, why)


def _plan(run: ApplyRun, state: ClusterState, *, restarts: bool) -> Plan:
    """Only guests of the rules move. :param restarts: running containers too, which stop for a move."""
    vmids = {vmid for rule in run.seen.placement for vmid in rule.guests}
    guests = (guest for guest in state.guests if guest.vmid in vmids)
    movable = {guest.vmid: "" for guest in guests if restarts or guest.type != "lxc" or not guest.running}
    return plan_repair(state, for_cluster(run.policy, state.guests, state.nodes), movable)


def _needs(plan: Plan) -> frozenset[str]:
    return frozenset({MOVES, *(STOPS for move in plan.moves if move.mode is Mode.RESTART)})


def _repairs(run: ApplyRun, state: ClusterState, plan: Plan) -> bool:
    where = {guest.vmid: guest.node for guest in state.guests} | {move.guest: move.target for move in plan.moves}
    return not any(rule.excess(rule.count(where.get)) for rule in run.seen.placement)


def _move(run: ApplyRun, plan: Plan) -> dict[str, Any]:
    options = {name: run.options.get(name) for name in (*WHOLE, "accept", "timeout")}
    request = from_options(options | {"step": 1})
    journal = default_journal(run.session, request).with_name("apply-moves.jsonl")
    # The lease is this run's, and the plan of an interrupted one is out of date.
    request = replace(request, policy=run.policy, plan=plan, journal=journal, take_over=True)
    result = drain.run(run.session, request, run, lease=run.own())
    return {"warnings": [*result["warnings"], *(loss["message"] for loss in result["lost"])]}
