# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""How a cluster is upgraded node by node: the order of nodes, and every move."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import replace
from functools import partial

from ...checks.finding import Finding
from ...checks.lifelines import with_all_consents
from ...checks.tasks import after_temporary_tasks
from ...common.grouped import group_by_key
from ...common.quantity import format_short_list
from ...model.cluster.resources import Node
from ...model.ha.ha_config import HaRule
from ...model.records.record import WorkRecord
from ...model.software.release import Version, parse_typed_version
from ...model.state import ClusterState
from ...model.verdicts.pending_undo import deferred_returns
from ..drain import findings_as_sentences, version_of
from ..placement.affinity import Affinity
from ..placement.bounds import seconds_at_least, unavoidable_extra_moves
from ..placement.budgets import budget_problems
from ..placement.capacity import NO_MEMORY
from ..placement.choice import log_choices
from ..placement.flooding import within_safe_limit
from ..placement.moves import find_node, judge_cluster_scope
from ..placement.plan import Bounds, Fate, How, Plan, SkippedNode, Stay, StepKind, fingerprint, rounds_of
from ..placement.policy import Pinned, Policy
from ..placement.proof import verify_plan
from ..placement.relaxing import (
    rules_in_the_way,
    targets_to_separate,
    with_relaxable_rules,
    with_relaxing_moves,
    with_rules_as_preferences,
    without_rules,
)
from ..placement.repair import Repair
from ..placement.servers import check_servers_of_plan
from ..placement.versions import node_versions, version_above_all
from .homebound import down_for_too_long, left_away, stopped_elsewhere
from .onboot import with_onboot
from .order import candidate_orders, count_target_choices
from .policy import Homing, NodeNeeds, UpgradePolicy
from .simulation import UpgradeSimulation

TRIES = 12
"""How many orders of nodes are planned to the end in a small cluster, before the best one is taken."""
ENOUGH_WORK = 2400
"""The number of guests, summed over all orders of nodes, after which no further order is tried."""

_FEW = 4
_SAME_DOWNTIME_S = 10.0
"""Seconds by which the downtimes of two plans may differ, and still count as the same."""


def plan_upgrade(
    state: ClusterState, policy: UpgradePolicy | None = None, homes: Mapping[int, str] | None = None
) -> Plan:
    """Plan the upgrade of all nodes that need it.

    :param homes: the node from which an earlier run has moved each guest, by VMID.
    :raises Invalid: a named node does not exist.
    """
    policy = replace(policy or UpgradePolicy(stopped=False), upgrading=True)
    # Nodes that an interrupted upgrade has left open take guests again in later steps.
    nodes = tuple(replace(node, cordon="") if node.cordon == "upgrade" else node for node in state.nodes)
    state = after_temporary_tasks(replace(state, nodes=nodes))
    plan = within_safe_limit(partial(_best_plan, state, homes=homes or {}), state, policy)
    rules = rules_in_the_way(state, plan)
    if rules and policy.relax_ha_rules:
        relaxed = partial(_best_plan, without_rules(state, rules), homes=homes or {})
        plan = within_safe_limit(relaxed, state, with_rules_as_preferences(policy, state, rules))
        plan = with_relaxing_moves(plan, state, rules)
    else:
        plan = with_relaxable_rules(plan, rules)
    log_choices(plan.moves)
    return plan


def _best_plan(state: ClusterState, policy: UpgradePolicy, homes: Mapping[int, str]) -> Plan:
    """Simulate several orders of the nodes, and return the plan of the cheapest."""
    for name in (*(policy.only or ()), *policy.order, *policy.last, *(policy.to or ()), *policy.needs):
        find_node(state, name)
    known = node_versions(state)
    goal = _goal_version(policy, known)
    restarts, installs, left = _classify_nodes(state, policy, known, goal)
    safe = frozenset(node.name for node in state.nodes if node.online) - set(restarts)
    affinity = Affinity.of(state, policy.judge)
    found = count_target_choices(state, affinity, policy)
    tries = max(1, min(TRIES, ENOUGH_WORK // max(1, len(state.guests))))

    def simulate(order: tuple[str, ...], policy: UpgradePolicy) -> UpgradeSimulation:
        simulation = UpgradeSimulation(state, policy, dict(known), goal=goal, safe=set(safe), homes=dict(homes))
        simulation.run(order, installs)
        return simulation

    simulations: list[UpgradeSimulation] = []
    for order in candidate_orders(state, restarts, safe, found, known, policy, tries):
        simulations += _until_none_is_worse_off(state, policy, partial(simulate, order))
    best = min(simulations, key=partial(_cost, state))
    return with_onboot(_build_plan(state, policy, best, tuple(left), safe), state)


def _until_none_is_worse_off(
    state: ClusterState, policy: UpgradePolicy, simulate: Callable[[UpgradePolicy], UpgradeSimulation]
) -> Iterator[UpgradeSimulation]:
    """Yield simulations, each of which keeps the guests at home that were worse off for leaving in the one before."""
    while True:
        simulation = simulate(policy)
        yield simulation
        worse_off = down_for_too_long(state, simulation) | stopped_elsewhere(state, simulation)
        if policy.staying.issuperset(worse_off) and policy.pinned.shuts_down:
            worse_off = _next_to_keep(left_away(state, simulation), policy)
        if policy.staying.issuperset(worse_off):
            return
        policy = replace(policy, staying=policy.staying.union(worse_off), homebound={**worse_off, **policy.homebound})


def _next_to_keep(away: Mapping[int, Finding], policy: UpgradePolicy) -> dict[int, Finding]:
    """Return which of the guests that do not get home stay next. Of a few, one may be enough to let the others pass."""
    vmids = sorted(away.keys() - policy.staying)
    return {vmid: away[vmid] for vmid in (vmids[:1] if len(vmids) <= _FEW else vmids)}


def plan_return(
    state: ClusterState, homes: Mapping[int, str], policy: Policy, other_work: Iterable[WorkRecord] = ()
) -> Plan:
    """Plan the return of guests to where they were.

    :param homes: the node to which each guest returns, by VMID.
    """
    later = deferred_returns(state, homes, other_work)
    due = {vmid: node for vmid, node in homes.items() if vmid not in later}
    plan = _plan_moves_only(state, UpgradePolicy.of(policy), lambda simulation: simulation.go_home(due))
    waiting = [Stay.of(guest, 1, later[guest.vmid]) for guest in state.guests if guest.vmid in later]
    return replace(plan, stays=(*plan.stays, *waiting))


def plan_homing(state: ClusterState, homes: Mapping[int, str], policy: Policy) -> Plan:
    """Plan the return of guests, except those that would break a placement rule at home. It may take several steps."""
    return _plan_moves_only(state, UpgradePolicy.of(policy), lambda simulation: simulation.go_home_within_rules(homes))


def plan_required_returns(state: ClusterState, homes: Mapping[int, str], policy: Policy) -> Plan:
    """Plan the return of guests that have to be at home when an upgrade ends. It may take several steps."""
    return _plan_moves_only(state, UpgradePolicy.of(policy), lambda simulation: simulation.go_home_with_detours(homes))


def plan_renewal(state: ClusterState, policy: UpgradePolicy, returning: Mapping[int, str]) -> Plan:
    """Plan only the moves of the VMs that ``policy.needs`` lists as running an older QEMU.

    :param returning: the node with the newest QEMU to which an interrupted run was to bring each VM back, by VMID.
    """

    def renew(simulation: UpgradeSimulation) -> None:
        for node, vms in group_by_key((node, vmid) for vmid, node in returning.items()).items():
            simulation.go_home(dict.fromkeys(vms, node))
        simulation.renew()

    return _plan_moves_only(state, policy, renew)


def _plan_moves_only(state: ClusterState, policy: UpgradePolicy, move: Callable[[UpgradeSimulation], object]) -> Plan:
    """Return the plan of a simulation in which guests move, and no node is upgraded."""
    known = node_versions(state, releases_only=True)

    def make(limited: UpgradePolicy) -> Plan:
        calm, homes = after_temporary_tasks(state), dict(limited.judge.homes)
        simulation = UpgradeSimulation(calm, limited, known, goal=version_above_all(known), homes=homes)
        move(simulation)
        return _build_plan(state, limited, simulation, (), frozenset(), releases_only=True)

    return within_safe_limit(make, state, policy)


def plan_repair(state: ClusterState, policy: Policy, movable: Mapping[int, str] | None = None) -> Plan:
    """Plan few moves that make the placement rules hold.

    :param movable: the only guests that may move, each with its preferred node; None for all.
    """
    repair = Repair(state, policy, node_versions(state, releases_only=True), movable=movable)
    return plan_return(state, repair.targets(), policy)


def plan_separation(state: ClusterState, policy: Policy, rules: Iterable[HaRule], homes: Mapping[int, str]) -> Plan:
    """Plan the moves after which disabled HA rules can be enabled again.

    :param homes: the node that each guest came from, by VMID.
    """
    policy = with_rules_as_preferences(policy, state, rules)
    state = after_temporary_tasks(state)
    targets = targets_to_separate(state, policy, node_versions(state, releases_only=True), homes)
    return plan_return(state, targets, policy)


def _goal_version(policy: UpgradePolicy, known: dict[str, Version]) -> Version:
    """Return the version to upgrade to: the given one, or else one above those of all nodes."""
    if policy.goal is None:
        return version_above_all(known)
    return parse_typed_version(policy.goal)


def _classify_nodes(
    state: ClusterState, policy: UpgradePolicy, known: dict[str, Version], goal: Version
) -> tuple[list[str], tuple[str, ...], list[SkippedNode]]:
    """Return the nodes that restart, those that are upgraded in place, and those that are left alone."""
    newest = max(known.values(), default=())
    mixed = len(set(known.values())) > 1
    restarts: list[str] = []
    installs: list[str] = []
    left: list[SkippedNode] = []
    for node in state.nodes:
        needs = policy.needs.get(node.name)
        version = version_of(state, node.name) or "an unknown version"
        if why := _reason_to_skip(node, policy, needs):
            left.append(SkippedNode(node.name, why))
        elif needs is not None and not needs.reboot:
            installs.append(node.name)
        elif needs is None and policy.goal is not None and known[node.name] >= goal:
            left.append(SkippedNode(node.name, f"it already runs {version}"))
        elif needs is None and policy.goal is None and policy.only is None and mixed and known[node.name] == newest:
            left.append(SkippedNode(node.name, f"it runs {version}, the newest of all nodes"))
        else:
            restarts.append(node.name)
    return restarts, tuple(installs), left


def _reason_to_skip(node: Node, policy: UpgradePolicy, needs: NodeNeeds | None) -> str:
    """Return why the node is left alone: offline, not selected or up to date; empty if it is not."""
    if not node.online:
        return f"it is {node.status}"
    if policy.only is not None and node.name not in policy.only:
        return "it is not one of the selected nodes"
    if needs is not None and not needs.upgrade and not needs.reboot:
        waits = f"; it needs a reboot for {format_short_list(needs.restart_for)}" if needs.restart_for else ""
        return (needs.why or "there is nothing to upgrade") + waits
    return ""


def _cost(before: ClusterState, simulation: UpgradeSimulation) -> tuple[float, ...]:
    """Return what makes a plan worse, the worst first.

    That is skipped nodes, refused shutdowns, broken budgets, guests that are worse off than in a plain reboot or do not
    get home, HA-managed guests that find no room, and with ``pinned=auto`` the downtime. Then come rounds, moves, bytes
    and time.
    """
    state, stays = simulation.state, simulation.stays
    downtime = sum(move.downtime for move in simulation.moves) + sum(stay.downtime for stay in stays)
    crowded_out = (stay.guest for stay in stays if stay.fate is Fate.STOP and NO_MEMORY in stay.findings)
    rounds = max((step.round for step in simulation.steps), default=0)
    return (
        len(simulation.left),
        len(stopped_elsewhere(before, simulation)),
        bool(simulation.policy.judge.blocking(simulation.findings)),
        len(_budget_problems(state, simulation)),
        len(left_away(before, simulation)),
        len(down_for_too_long(before, simulation)),
        sum(map(state.managed, filter(None, map(state.guest, crowded_out)))),
        round(downtime / _SAME_DOWNTIME_S) if simulation.policy.pinned is Pinned.AUTO else 0,
        rounds,
        len(simulation.moves),
        sum(move.bytes for move in simulation.moves),
        simulation.time,
    )


def _budget_problems(state: ClusterState, simulation: UpgradeSimulation) -> list[str]:
    """Return a sentence for each way in which a round breaks a disruption budget."""
    if not simulation.policy.max_down:
        return []
    problems: list[str] = []
    for group in rounds_of(simulation.steps):
        numbers = {step.number for step in group}
        moves = [move for move in simulation.moves if move.step in numbers]
        stays = [stay for stay in simulation.stays if stay.step in numbers]
        problems += sorted(set(budget_problems(state.guests, simulation.policy, moves, stays)) - set(problems))
    return problems


def _build_plan(
    state: ClusterState,
    policy: UpgradePolicy,
    simulation: UpgradeSimulation,
    left: tuple[SkippedNode, ...],
    safe: frozenset[str],
    releases_only: bool = False,
) -> Plan:
    """Turn a finished simulation into a verified plan, with its problems and lower bounds."""
    worked = tuple(
        step.node for step in simulation.steps if step.kind in (StepKind.UPGRADE, StepKind.INSTALL) and not step.skipped
    )
    cluster_findings = judge_cluster_scope(state, policy.judge, {node.name for node in state.nodes}, None)
    cluster_findings += check_servers_of_plan(state, simulation.steps, simulation.stays)
    cluster_findings += with_all_consents(simulation.findings)
    problems = findings_as_sentences(policy.judge.blocking(cluster_findings))
    problems += _budget_problems(state, simulation)
    renewed = {step.renews for step in simulation.steps if step.moves}
    upgraded = policy.versions_after(node_versions(state, releases_only))
    proof = verify_plan(
        state,
        simulation.moves,
        simulation.steps,
        policy.with_debts(simulation.homes, simulation.changes),
        simulation.stays,
        releases_only,
        upgraded=upgraded,
        api_nodes=policy.api_nodes,
    )
    return Plan(
        "upgrade",
        fingerprint(state),
        cluster=state.name,
        ca_fingerprint=state.ca_fingerprint,
        made_at=state.collected_at,
        nodes=worked,
        steps=tuple(simulation.steps),
        moves=tuple(simulation.moves),
        stays=tuple(simulation.stays),
        left=(*(item for item in left if item.node not in renewed), *simulation.left),
        bounds=_lower_bounds(state, simulation, safe, policy),
        proof=proof,
        limits=policy.limits,
        rate=simulation.rates.slowest_of(simulation.moves),
        observed=simulation.rates.observed,
        bytes=sum(move.bytes for move in simulation.moves),
        blind_bytes=simulation.blind_bytes,
        seconds=simulation.time,
        moving_seconds=sum(_moving_seconds_by_round(simulation)),
        pinned=policy.pinned.value,
        homing=policy.homing.value,
        goal=policy.goal,
        problems=(*problems, *simulation.problems, *proof.broken),
    )


def _moving_seconds_by_round(simulation: UpgradeSimulation) -> Iterable[float]:
    """Return the seconds of each round in which guests move, including those that return."""
    ends: dict[int, float] = {}
    for move in simulation.moves:
        if move.how is How.FAILBACK:
            ends[move.step] = max(ends.get(move.step, 0.0), move.end)
    for group in rounds_of(simulation.steps):
        step = group[0]
        last_return = max(ends.get(item.number, 0.0) for item in group)
        yield step.seconds + max(0.0, last_return - step.start - step.seconds - step.work)


def _lower_bounds(
    state: ClusterState, simulation: UpgradeSimulation, safe: frozenset[str], policy: UpgradePolicy
) -> Bounds:
    """Return lower bounds of the moves, bytes and seconds of the upgrade.

    Each guest leaves its node at least once, some twice in any order.
    """
    restarted = [step.node for step in simulation.steps if step.kind is StepKind.UPGRADE and not step.skipped]
    skipped = {step.node for step in simulation.steps if step.skipped}
    by_home = group_by_key((simulation.homes[vmid], least) for vmid, least in simulation.least.items())
    # In any order, a guest moves twice if the HA manager brings it back, or if it has to be at home in the end.
    back = {move.guest for move in simulation.moves if move.how is How.FAILBACK}
    if policy.homing is not Homing.NEVER:
        ends = {move.guest: move.target for move in simulation.moves}
        back |= {vmid for vmid in simulation.least if ends[vmid] == simulation.homes[vmid]}
    moves = len(simulation.least) + len(back)
    extra = 0
    if policy.homing is Homing.NEVER:
        found = count_target_choices(state, simulation.affinity, policy, simulation.least.keys() - back)
        extra = unavoidable_extra_moves(found, restarted, safe | skipped)
    seconds = [seconds_at_least(least, simulation.rates, policy.limits) for least in by_home.values()]
    widest = max(map(len, rounds_of(simulation.steps)), default=1)
    return Bounds(
        moves + extra,
        sum(least.bytes for least in simulation.least.values()),
        max([sum(seconds) / widest, *seconds]),
    )
