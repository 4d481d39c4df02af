# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""How a cluster is upgraded node by node: the order of nodes, and every move."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import replace

from ...model.cluster import Node
from ...model.errors import Invalid
from ...model.grouped import grouped
from ...model.release import Version, parse_version
from ...model.state import ClusterState
from ..drain import sentences, version_of
from ..placement.affinity import Affinity
from ..placement.bounds import forced_extra, seconds_at_least
from ..placement.budgets import budget_problems
from ..placement.estimate import Rates
from ..placement.moves import find_node, judge_around
from ..placement.plan import Bounds, How, Left, Plan, StepKind, fingerprint
from ..placement.policy import Homing, NodeNeeds, Policy
from ..placement.proof import prove
from ..placement.versions import beyond, levels
from .order import choices, orders
from .simulation import Course

TRIES = 12
"""Orders of nodes that are planned to the end in a small cluster, before the best one is taken."""
ENOUGH_WORK = 2400
"""Guests, all orders together, after which no further order is tried."""


def plan_upgrade(state: ClusterState, policy: Policy | None = None) -> Plan:
    """Plan the upgrade of all nodes that need it. :raises Invalid: a named node does not exist."""
    policy = policy or Policy(stopped=False)
    # Nodes that an interrupted upgrade has left open take guests again in later steps.
    nodes = tuple(replace(node, cordon="") if node.cordon == "upgrade" else node for node in state.nodes)
    state = replace(state, nodes=nodes)
    for name in (*(policy.only or ()), *policy.order, *policy.last, *(policy.to or ()), *policy.needs):
        find_node(state, name)
    known = levels(state)
    goal = _goal(policy, known)
    restarts, installs, left = _sorted_out(state, policy, known, goal)
    safe = frozenset(node.name for node in state.nodes if node.online) - set(restarts)
    affinity = Affinity.of(state)
    found = choices(state, affinity, policy)
    tries = max(1, min(TRIES, ENOUGH_WORK // max(1, len(state.guests))))
    courses = []
    for order in orders(state, restarts, safe, found, known, policy, tries):
        course = Course(
            state=state,
            affinity=affinity,
            policy=policy,
            rates=Rates.of(state, policy.judge.thresholds),
            known=dict(known),
            goal=goal,
            safe=set(safe),
        )
        course.run(order, installs)
        courses.append(course)
    return _plan(state, policy, min(courses, key=_price), tuple(left), safe)


def plan_return(state: ClusterState, homes: Mapping[int, str], policy: Policy) -> Plan:
    """Plan the return of guests to where they were. :param homes: vmid → that node."""
    known = levels(state, releases_only=True)
    course = Course(
        state=state,
        affinity=Affinity.of(state),
        policy=policy,
        rates=Rates.of(state, policy.judge.thresholds),
        known=known,
        goal=beyond(known),
        safe=set(),
    )
    course.go_home(homes)
    return _plan(state, policy, course, (), frozenset(), releases_only=True)


def _goal(policy: Policy, known: dict[str, Version]) -> Version:
    if policy.goal is None:
        return beyond(known)
    goal = parse_version(policy.goal)
    if not goal:
        raise Invalid(f"{policy.goal} is not a version: write it as pve-manager reports it, such as 9.2.11.")
    return goal


def _sorted_out(
    state: ClusterState, policy: Policy, known: dict[str, Version], goal: Version
) -> tuple[list[str], tuple[str, ...], list[Left]]:
    """Nodes that restart, nodes that are upgraded in place, and nodes that are left alone."""
    newest = max(known.values(), default=())
    mixed = len(set(known.values())) > 1
    restarts: list[str] = []
    installs: list[str] = []
    left: list[Left] = []
    for node in state.nodes:
        needs = policy.needs.get(node.name)
        version = version_of(state, node.name) or "an unknown version"
        if why := _idle(state, node, policy, needs):
            left.append(Left(node.name, why))
        elif needs is not None and not needs.reboot:
            installs.append(node.name)
        elif needs is None and policy.goal is not None and known[node.name] >= goal:
            left.append(Left(node.name, f"it already runs {version}"))
        elif needs is None and policy.goal is None and policy.only is None and mixed and known[node.name] == newest:
            left.append(Left(node.name, f"it runs {version}, the newest of all nodes"))
        else:
            restarts.append(node.name)
    return restarts, tuple(installs), left


def _idle(state: ClusterState, node: Node, policy: Policy, needs: NodeNeeds | None) -> str:
    if not node.online:
        return f"it is {node.status}"
    if policy.only is not None and node.name not in policy.only:
        return "it is not one of the selected nodes"
    if needs is not None and not needs.upgrade and not needs.reboot:
        return needs.why or "there is nothing to upgrade"
    return ""


def _price(course: Course) -> tuple[int, int, int, float]:
    """Return what makes a plan worse: skipped nodes, then moves, bytes and time."""
    return (len(course.left), len(course.moves), sum(move.bytes for move in course.moves), course.time)


def _plan(
    state: ClusterState,
    policy: Policy,
    course: Course,
    left: tuple[Left, ...],
    safe: frozenset[str],
    releases_only: bool = False,
) -> Plan:
    worked = tuple(
        step.node for step in course.steps if step.kind in (StepKind.UPGRADE, StepKind.INSTALL) and not step.skipped
    )
    around = judge_around(state, policy.judge, {node.name for node in state.nodes}, None)
    problems = sentences(policy.judge.blocking(around))
    for step in course.steps if policy.max_down else ():
        moves = [move for move in course.moves if move.step == step.number]
        stays = [stay for stay in course.stays if stay.step == step.number]
        problems += sorted(set(budget_problems(state.guests, policy.max_down, moves, stays)) - set(problems))
    proof = prove(state, course.moves, course.steps, policy, course.stays, releases_only)
    return Plan(
        "upgrade",
        fingerprint(state),
        cluster=state.name,
        ca_fingerprint=state.ca_fingerprint,
        made_at=state.collected_at,
        nodes=worked,
        steps=tuple(course.steps),
        moves=tuple(course.moves),
        stays=tuple(course.stays),
        left=(*left, *course.left),
        bounds=_bounds(state, course, safe, policy),
        proof=proof,
        limits=policy.limits,
        rate=course.rates.rate,
        observed=course.rates.observed,
        bytes=sum(move.bytes for move in course.moves),
        blind_bytes=course.blind_bytes,
        seconds=course.time,
        moving_seconds=sum(_moving(course)),
        pinned=policy.pinned.value,
        homing=policy.homing.value,
        goal=policy.goal,
        problems=(*problems, *course.problems, *proof.broken),
    )


def _moving(course: Course) -> Iterable[float]:
    """Return the seconds of each step in which guests move, including those that return."""
    ends: dict[int, float] = {}
    for move in course.moves:
        if move.how is How.FAILBACK:
            ends[move.step] = max(ends.get(move.step, 0.0), move.end)
    for step in course.steps:
        back = ends.get(step.number, 0.0)
        yield step.seconds + max(0.0, back - step.start - step.seconds - step.work)


def _bounds(state: ClusterState, course: Course, safe: frozenset[str], policy: Policy) -> Bounds:
    """Return the lower bounds. Each guest leaves its node at least once, some twice in any order."""
    restarted = [step.node for step in course.steps if step.kind is StepKind.UPGRADE and not step.skipped]
    skipped = {step.node for step in course.steps if step.skipped}
    by_home = grouped((course.homes[vmid], least) for vmid, least in course.least.items())
    # Whom the HA manager brings back moves twice in whatever order; so does everybody who is to be at home in the end.
    back = {move.guest for move in course.moves if move.how is How.FAILBACK}
    if policy.homing is not Homing.NEVER:
        ends = {move.guest: move.target for move in course.moves}
        back |= {vmid for vmid in course.least if ends[vmid] == course.homes[vmid]}
    moves = len(course.least) + len(back)
    extra = 0
    if policy.homing is Homing.NEVER:
        found = choices(state, course.affinity, policy, course.least.keys() - back)
        extra = forced_extra(found, restarted, safe | skipped)
    return Bounds(
        moves + extra,
        sum(least.bytes for least in course.least.values()),
        sum(seconds_at_least(least, course.rates, policy.limits) for least in by_home.values()),
    )
