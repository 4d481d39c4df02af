# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The step of ``apply`` that makes the placement rules hold, with the planner and the executor of drains."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any

from ...api.errors import Blocked, Conflict
from ...checks.finding import Finding
from ...model.closing import GuestStart
from ...model.cluster import Guest
from ...model.ha import MOVING
from ...model.move import Mode
from ...model.placement import PlacementRule
from ...model.quantity import are, few, joined, several
from ...model.record import paused_guests
from ...model.state import ClusterState
from ...planning.drift.found import PLACEMENT
from ...planning.drift.ha_placement import concerning, described
from ...planning.drift.placement import holds
from ...planning.placement.moves import Movers
from ...planning.placement.plan import Plan
from ...planning.placement.refusal import refusal_of
from ...planning.upgrade.planner import plan_repair, plan_return
from ...work.engine import wait
from ..drain import drain
from ..drain.record import default_journal
from ..drain.request import from_options
from ..locate import read_resources
from ..move.policy import WHOLE, for_cluster
from ..rights import read_rights, require
from ..snapshot.collect import EVERYTHING, SnapshotParts, collect
from .run import MOVES, STOPS, ApplyRun, ApplyStep, impossible


def await_moves(run: ApplyRun) -> bool:
    """Wait for the moves of an interrupted run, whose guests cannot be planned for. Return if there were any."""
    vmids = {vmid for rule in run.seen.placement for vmid in rule.guests}

    def calm() -> bool:
        guests = (guest for guest in read_resources(run.session).guests if guest.vmid in vmids)
        return not any((guest.lock == "migrate" and guest.running) or guest.hastate in MOVING for guest in guests)

    if not vmids or calm():
        return False
    wait(calm, run.session.clock, run.deadline, 5.0, "guests that are moving")
    return True


@dataclass(slots=True)
class PlacementSteps:
    """:ivar targets: the node of each guest that the first step moves, if that is possible."""

    steps: list[ApplyStep] = field(default_factory=list)
    targets: dict[int, str] = field(default_factory=dict)


def placement_steps(
    run: ApplyRun, foresee: Callable[[ClusterState], ClusterState], earlier: Mapping[int, Sequence[ApplyStep]]
) -> PlacementSteps:
    """:param foresee: returns a cluster after the earlier steps. :param earlier: those that each guest waits for."""
    found = run.seen.found
    waiting, broken = [], []
    for rule in run.seen.placement:
        if holds(found, rule):
            continue
        if why := _why_unmovable(run, rule):
            waiting.append(impossible(PLACEMENT, _goal([rule]), why))
        else:
            broken.append(rule)
    if not broken:
        return PlacementSteps(waiting)
    state = foresee(_snapshot(run))
    plan = _plan(run, state, restarts=False)
    if not _repairs(run, state, plan):
        plan = _plan(run, state, restarts=True)
    planned = PlacementSteps()
    if plan.moves:
        step = _step(run, plan).rests_on(other for move in plan.moves for other in earlier.get(move.guest, ()))
        planned = PlacementSteps([step], {} if step.why else _targets(plan))
    if not _repairs(run, state, plan):
        planned.steps.append(impossible(PLACEMENT, _goal(broken), _why_not(run, state, broken)))
    planned.steps += waiting
    return planned


def _goal(broken: Sequence[PlacementRule]) -> str:
    return f"Move guests so that {few([repr(rule.name) for rule in broken])} {are(broken, 'holds', 'hold')}"


def _why_unmovable(run: ApplyRun, rule: PlacementRule) -> str:
    for guest in run.seen.gone:
        if guest.unsure and int(guest.word) in rule.guests:
            return f"{guest.label} may be another guest now. Run pve.mobility.export with update=true."
    return run.seen.found.why_unmovable(rule.guests)


def _why_not(run: ApplyRun, state: ClusterState, broken: Sequence[PlacementRule]) -> str:
    why = "Its guests cannot go to nodes that would fit."
    if found := _obstacle(Movers(state, run.policy.judge), broken):
        why += f" For example, {found.message} ({found.id}); {found.remedy}."
    of_ha = [f"{rule.id} keeps {described(rule)}" for rule in concerning(state, broken)]
    if of_ha:
        why += f" HA rules may be in the way: {several(of_ha)}."
    return f"{why} The playbook pve.mobility.audit shows what else pins them."


def _obstacle(movers: Movers, broken: Sequence[PlacementRule]) -> Finding | None:
    """Return what keeps one of the guests from all other nodes of its rule."""
    for rule in broken:
        allowed = [node for node in movers.state.nodes if not rule.nodes or node.name in rule.nodes]
        for guest in filter(None, map(movers.state.guest, sorted(rule.guests))):
            others = [node for node in allowed if node.name != guest.node]
            for findings in movers.obstacles(guest, others).values():
                return findings[0]
    return None


def _step(run: ApplyRun, plan: Plan) -> ApplyStep:
    moves = []
    for move in sorted(plan.moves, key=lambda move: move.guest):
        stops = " (the container is shut down and started again)" if move.guest in _stopped(plan) else ""
        moves.append(f"{move.label} to {move.target}{stops}")
    routes = {move.label: (move.source, move.target, move.mode) for move in plan.moves}
    step = ApplyStep(
        PLACEMENT,
        f"Move {joined(moves)}",
        partial(_move, run, plan),
        facts=("move guests", routes, run.policy.judge.storage_map),
        needs=frozenset({MOVES, STOPS} if _stopped(plan) else {MOVES}),
        why=refusal_of(plan) if plan.problems else "",
        warnings=[f"Moving {move.label} warns of {joined(move.warnings)}." for move in plan.moves if move.warnings],
        bytes=sum(move.bytes for move in plan.moves),
        seconds=plan.seconds,
    )
    run.rehearse(step, lambda: require(read_rights(run.session), ["drain"], "to move guests", vmid=_targets(plan)))
    return step


def _snapshot(run: ApplyRun) -> ClusterState:
    """A node that was emptied for maintenance takes no guests."""
    state = collect(run.session, SnapshotParts(EVERYTHING | {"history"}))
    resting = run.seen.found.resting
    nodes = (replace(node, cordon=node.cordon or "drain") if node.name in resting else node for node in state.nodes)
    return replace(state, nodes=tuple(nodes))


def _plan(run: ApplyRun, state: ClusterState, *, restarts: bool) -> Plan:
    """Only guests of the rules move. :param restarts: running containers too, which stop for a move."""
    vmids = {vmid for rule in run.seen.placement for vmid in rule.guests}
    vmids -= {vmid for rule in run.seen.placement if _why_unmovable(run, rule) for vmid in rule.guests}
    guests = (guest for guest in state.guests if guest.vmid in vmids)
    movable = {guest.vmid: "" for guest in guests if restarts or guest.type != "lxc" or not guest.running}
    return plan_repair(state, for_cluster(run.policy, state.guests, state.nodes), movable)


def _targets(plan: Plan) -> dict[int, str]:
    return {move.guest: move.target for move in plan.moves}


def _stopped(plan: Plan) -> set[int]:
    return {move.guest for move in plan.moves if move.mode is Mode.RESTART}


def _repairs(run: ApplyRun, state: ClusterState, plan: Plan) -> bool:
    where = {guest.vmid: guest.node for guest in state.guests} | _targets(plan)
    return not any(rule.excess(rule.count(where.get)) for rule in run.seen.placement if not _why_unmovable(run, rule))


def _as_reviewed(run: ApplyRun, reviewed: Plan) -> Plan:
    """Plan the same moves for the cluster as it is now. :raises Conflict: they would do more than was reviewed."""
    state, targets = _snapshot(run), _targets(reviewed)
    for move in reviewed.moves:
        guest = state.guest(move.guest)
        if guest is None or guest.label != move.label:
            raise Conflict(f"{move.label} is gone since the plan was made. Run this again.")
        if move.guest in paused_guests(run.own().record):
            raise Conflict(f"A migration of {move.label} would delete its replica while the old storage ID exists.")
    plan = plan_return(state, targets, for_cluster(run.policy, state.guests, state.nodes))
    if plan.problems:
        raise Blocked(refusal_of(plan))
    where = {guest.vmid: guest.node for guest in state.guests if guest.vmid in targets} | _targets(plan)
    if where != targets:
        raise Conflict("The guests can no longer go to the nodes of the plan. Run this again.")
    if _stopped(plan) - _stopped(reviewed):
        raise Conflict("A container that has to move was started since the plan was made. Run this again.")
    # Another target was not reviewed.
    return replace(plan, moves=tuple(replace(move, others=()) for move in plan.moves))


def _move(run: ApplyRun, reviewed: Plan) -> dict[str, Any]:
    plan = _as_reviewed(run, reviewed)
    if not plan.moves:
        return {}
    options = {name: run.options.get(name) for name in (*WHOLE, "accept", "timeout")}
    request = from_options(options | {"step": 1})
    journal = default_journal(run.session, request).with_name("apply-moves.jsonl")
    # The lease is this run's, and the plan of an interrupted one is out of date.
    request = replace(request, policy=run.policy, plan=plan, journal=journal, take_over=True)
    result = drain.run(run.session, request, run, lease=run.own())
    for row in result["moves"]:
        guest = Guest(row["vmid"], row["type"], row["source"], name=row["name"])
        run.moved[guest.vmid] = GuestStart(guest, ran=row["status"] == "running")
    return {"warnings": [*result["warnings"], *(loss["message"] for loss in result["lost"])]}
