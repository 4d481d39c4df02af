# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plans how to empty a node: targets and times of moves, and why guests stay."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace

from ..checks import locks, tasks
from ..checks.capacity import MEMORY
from ..checks.finding import Finding, Severity
from ..checks.lifelines import CONSENTS
from ..checks.nodes import UNREPORTED, drained_nodes
from ..checks.pinned import PINNED, STAY, UNPROVEN, no_target_finding, pinned_finding
from ..checks.restarts import HA_LIMIT
from ..checks.space import SPACE_UNSURE
from ..common.propstring import natural_sort_key
from ..model.cluster.condition import Condition
from ..model.cluster.resources import Guest, Node
from ..model.guests.placement import Placement
from ..model.ha.manager import MAY_START
from ..model.moves.move import MoveFacts
from ..model.records.recovery import dead_node_remedy
from ..model.state import ClusterState
from .placement.affinity import Affinity, is_running
from .placement.bounds import cheapest_moves, seconds_at_least
from .placement.budgets import budget_problems, budgets_of
from .placement.capacity import NO_MEMORY, NO_STORAGE
from .placement.causes import CLUSTER_FAULT
from .placement.choice import log_choices
from .placement.estimate import Rates
from .placement.flooding import within_safe_limit
from .placement.home import Homes, terraform_warnings
from .placement.moves import find_node, judge_cluster_scope
from .placement.placed import HeldGuest
from .placement.plan import Bounds, Fate, How, Move, Plan, Stay, Step, StepKind, fingerprint
from .placement.plan_findings import plan_findings
from .placement.policy import Pinned, Policy
from .placement.proof import verify_plan
from .placement.relaxing import (
    rules_in_the_way,
    with_relaxable_rules,
    with_relaxing_moves,
    with_rules_as_preferences,
    without_rules,
)
from .placement.servers import check_servers_of_plan
from .placement.shutdowns import OF_ANY_SHUTDOWN, judge_shutdowns
from .placement.stayers import choose_stayers
from .placement.steps import TimedMoves, schedule_moves
from .placement.targets import TargetSearch
from .placement.versions import node_versions, nodes_without_return


@dataclass(frozen=True, slots=True)
class JudgedPlan:
    """A plan and what the checks say.

    The plan is ``ok`` exactly when no finding blocks that was not accepted.

    :ivar facts: the facts of each move, by VMID.
    :ivar findings: the findings about the moves, the guests that cannot leave, and the cluster.
    """

    plan: Plan
    facts: Mapping[int, MoveFacts]
    findings: tuple[Finding, ...]


def plan_drain(state: ClusterState, node: str, policy: Policy | None = None) -> Plan:
    """Plan how to empty a node.

    :raises Invalid: the node does not exist.
    """
    return judge_drain(state, node, policy or Policy()).plan


def judge_drain(state: ClusterState, node: str, policy: Policy) -> JudgedPlan:
    """Plan how to empty a node, with all findings.

    :raises Invalid: the node does not exist.
    """
    waits = [found for guest in state.guests_on(node) for found in tasks.check_awaited_task(state, guest)]
    state = tasks.after_temporary_tasks(state)
    judged = _within_safe_limit(state, node, policy)
    plan = judged.plan
    rules = rules_in_the_way(state, plan)
    if rules and policy.relax_ha_rules:
        judged = _within_safe_limit(without_rules(state, rules), node, with_rules_as_preferences(policy, state, rules))
        plan = with_relaxing_moves(judged.plan, state, rules)
    elif rules:
        plan = with_relaxable_rules(plan, rules)
    log_choices(plan.moves)
    of_plan = plan_findings(plan, plan.moves, state, policy)
    return replace(judged, plan=plan, findings=(*judged.findings, *waits, *of_plan))


def _within_safe_limit(state: ClusterState, node: str, policy: Policy) -> JudgedPlan:
    attempts: list[JudgedPlan] = []

    def make(limited: Policy) -> Plan:
        attempts.append(_plan_and_judge(state, node, limited))
        return attempts[-1].plan

    plan = within_safe_limit(make, state, policy)
    return replace(attempts[-1], plan=plan)


def _plan_and_judge(state: ClusterState, node: str, policy: Policy) -> JudgedPlan:
    """Place and schedule the moves that empty a node, and return the plan with its findings."""
    options = policy.judge
    source = find_node(state, node)
    cluster_findings = _judge_source_and_targets(state, node, policy)
    rates = Rates.of(state, options.thresholds, is_limited=bool(options.safe_rates))

    placing = _place_guests(state, node, policy)
    budgets = budgets_of(state.guests, policy.max_down)
    timed = schedule_moves(
        placing.placed.values(),
        rates,
        policy.limits,
        budgets=budgets,
        homes=Homes(options.homes),
        safe_rates=options.safe_rates,
    )
    if not timed.moves:
        # Nothing is sent.
        cluster_findings = [item for item in cluster_findings if not item.id.startswith("network-")]

    problems = findings_as_sentences(options.blocking(cluster_findings))
    if placing.held and not source.online:
        why = UNREPORTED if source.status == "unknown" else dead_node_remedy(node)
        problems.append(f"{node} is {source.status}: {why}.")
    findings = _findings_of_moves(placing, cluster_findings)

    held, causes, holding = _judge_held_guests(placing, source, policy)
    problems += holding
    findings += causes

    held, shutdowns = judge_shutdowns(state, policy, timed.moves, held)
    problems += findings_as_sentences(options.blocking(shutdowns))
    findings += shutdowns
    # The plan has HA's time limits in one line.
    findings = [finding for finding in findings if finding.id != HA_LIMIT.id]

    problems += budget_problems(state.guests, policy, timed.moves, held)
    problems += _exclusion_problems(timed.moves, policy)

    bounds = _lower_bounds(placing, node, timed.moves, rates, policy)
    step = _drain_step(state, node, timed, bounds)
    servers = list(check_servers_of_plan(state, [step], held))
    problems += findings_as_sentences(options.blocking(servers))
    findings += servers

    proof = verify_plan(state, timed.moves, (step,), policy, held, releases_only=True)
    broken = [UNPROVEN.found(sentence.rstrip("."), node=node) for sentence in proof.broken]
    if options.blocking(broken):
        problems += proof.broken
    findings += broken

    plan = Plan(
        "drain",
        fingerprint(state),
        cluster=state.name,
        ca_fingerprint=state.ca_fingerprint,
        made_at=state.collected_at,
        nodes=(node,),
        steps=(step,),
        moves=timed.moves,
        stays=tuple(sorted([*placing.stays(step.number), *held], key=lambda item: item.guest)),
        bounds=bounds,
        proof=proof,
        limits=policy.limits,
        rate=rates.slowest_of(timed.moves),
        observed=rates.observed,
        bytes=step.bytes,
        blind_bytes=timed.blind_bytes,
        seconds=timed.end,
        moving_seconds=timed.end,
        pinned=policy.pinned.value,
        problems=tuple(problems),
    )
    facts = {vmid: item.judged.facts for vmid, item in placing.placed.items()}
    return JudgedPlan(plan, facts, tuple(findings))


def _judge_source_and_targets(state: ClusterState, node: str, policy: Policy) -> list[Finding]:
    """Return the findings about the cluster that concern the node, or a node that may take its guests."""
    targets = [find_node(state, name) for name in policy.to] if policy.to is not None else state.nodes
    concerned = {node, *(item.name for item in targets)}
    return judge_cluster_scope(state, policy.judge, concerned, state.guests_on(node))


def _place_guests(state: ClusterState, node: str, policy: Policy) -> TargetSearch:
    """Choose a target for each guest of the node, or let it stay."""
    # Guests had better go where they can return from, and not to a node that somebody has emptied.
    placing = TargetSearch(
        state,
        node,
        Affinity.of(state, policy.judge),
        policy=policy,
        levels=node_versions(state, releases_only=True),
        worse=nodes_without_return(state, node) | drained_nodes(state),
    )
    placing.place()
    choose_stayers(placing)
    return placing


def _findings_of_moves(placing: TargetSearch, cluster_findings: list[Finding]) -> list[Finding]:
    """Return what is reported about the guests that have a target, and about the cluster."""
    findings = [finding for item in placing.placed.values() for finding in item.judged.findings]
    findings += cluster_findings
    return [finding for finding in findings if finding.id not in CONSENTS]


def _judge_held_guests(
    placing: TargetSearch, source: Node, policy: Policy
) -> tuple[list[Stay], list[Finding], list[str]]:
    """Return what becomes of the guests that cannot leave, the findings that keep them, and the plan's problems."""
    stays = []
    findings = []
    problems = []
    for item in placing.held.values():
        causes = _why_guest_stays(placing, item)
        blocking = policy.judge.blocking(causes)
        cause = item.why.most_common_cause(finding for finding in blocking if finding.id != PINNED.id)
        stay = stay_of(item, 1, policy, cause)
        stays.append(stay)

        if stay.fate is Fate.STAYS and source.online:
            causes = [replace(found, severity=Severity.WARN) if found in blocking else found for found in causes]
        findings += causes

        is_blocked = bool(blocking) or STAY in stay.findings
        if is_blocked and stay.fate is Fate.HOLDS and policy.pinned is not Pinned.SKIP:
            problems.append(stay.problem)
    return stays, findings, problems


def _exclusion_problems(moves: Iterable[Move], policy: Policy) -> list[str]:
    """Return a problem for each excluded guest that would move."""
    return [
        f"{move.label} is excluded, but an HA rule migrates it with its partners; exclude all of them, or none."
        for move in moves
        if move.guest in policy.exclude
    ]


def _lower_bounds(placing: TargetSearch, node: str, moves: Iterable[Move], rates: Rates, policy: Policy) -> Bounds:
    """Return the moves, bytes and time that any plan needs for the guests that leave the node."""
    leaving = sorted(move.guest for move in moves if move.source == node)
    facts = [placing.placed[vmid].judged.facts for vmid in leaving]
    cheapest = cheapest_moves(placing.movers, facts, rates).values()
    least_bytes = sum(item.bytes for item in cheapest)
    return Bounds(len(cheapest), least_bytes, seconds_at_least(cheapest, rates, policy.limits))


def _drain_step(state: ClusterState, node: str, timed: TimedMoves, bounds: Bounds) -> Step:
    """Return the only step of a drain's plan."""
    return Step(
        number=1,
        node=node,
        kind=StepKind.DRAIN,
        moves=tuple(move.id for move in timed.moves),
        seconds=timed.end,
        at_least=bounds.seconds,
        bytes=sum(move.bytes for move in timed.moves),
        maintenance=any(move.how is How.MAINTENANCE for move in timed.moves) or bool(state.ha_resources),
        before=version_of(state, node),
    )


def _why_guest_stays(placing: TargetSearch, held: HeldGuest) -> list[Finding]:
    """Return the findings on the best target; if none of them blocks, why the plan has no place for the guest."""
    if STAY in held.why.ids:
        return []
    if not placing.open_nodes:
        return [no_target_finding(placing.source, placing.other_nodes)]
    reasons = held.why.ranked
    nearest = find_node(placing.state, next(iter(reasons)))
    arriving = placing.arriving.get(nearest.name, frozenset())
    judged = placing.judge(placing.facts_for(held.guest, nearest, arriving), placing.how_to_move(held.why.unit))
    # What its shutdown means is judged when it is known whether it stays.
    judged = replace(judged, findings=tuple(item for item in judged.findings if item.id not in OF_ANY_SHUTDOWN))
    if not judged.blocking:
        return [*judged.findings, pinned_finding(held.guest, reasons, Severity.BLOCK)]
    first = reasons[nearest.name][0]
    # If the plan lacks that room too, to accept the finding would not be enough.
    lacking = {NO_MEMORY: MEMORY.id, NO_STORAGE: SPACE_UNSURE.id}.get(first.id)
    return [item.with_other_remedy(first.remedy) if item.id == lacking else item for item in judged.findings]


def stay_of(held: HeldGuest, step: int, policy: Policy, cause: Finding | None = None) -> Stay:
    """Return what happens to a guest that cannot leave.

    :param cause: a better reason, if known.
    """
    guest = held.guest
    reason = held.why.shortage or cause or held.why.first
    why, remedy = reason.message, held.why.remedy_for(reason)
    ids, fault = held.why.ids, held.why.fault
    if _is_at_rest(guest):
        fate = Fate.STAYS
    elif not policy.pinned.shuts_down and guest.vmid not in policy.staying:
        fate = Fate.HOLDS
    elif guest.condition is Condition.PAUSED:
        fate = Fate.HOLDS
        why = f"{why}, and it is paused: a stop would lose its memory"
        remedy = "resume it"
    elif guest.lock and is_running(guest):
        fate, why = Fate.HOLDS, f"it has a {guest.lock} lock, so it can neither migrate nor be shut down"
        found = (item for reasons in held.why.reasons.values() for item in reasons if item.id == locks.LOCKED.id)
        remedy = next((item.remedy for item in found), locks.lock_remedy(guest, guest.lock))
    elif fault is not None and policy.pinned is Pinned.AUTO and is_running(guest):
        fate, why, remedy = Fate.HOLDS, fault.message, fault.in_plan().remedy
        ids = (*ids, CLUSTER_FAULT)
    else:
        fate = Fate.STOP if is_running(guest) else Fate.STAYS
    return replace(Stay.of(guest, step, why), fate=fate, findings=ids, remedy=remedy)


def _is_at_rest(guest: Guest) -> bool:
    """Return whether a guest is known to be off, and neither HA nor a task is about to start it."""
    return guest.status == "stopped" and guest.hastate not in MAY_START and guest.lock in (None, "suspended")


def findings_as_sentences(findings: Iterable[Finding]) -> list[str]:
    """Return each finding as one sentence with its ID and remedy, sorted and without duplicates."""
    return sorted(
        {f"{item.message[:1].upper()}{item.message[1:].rstrip('.')} ({item.id}); {item.remedy}." for item in findings}
    )


def version_of(state: ClusterState, node: str) -> str | None:
    """Return the Proxmox VE version of a node; None if it is unknown."""
    facts = state.facts(node)
    return facts.version if facts is not None else None


def target_warnings(plan: Plan, step: Step, state: ClusterState, placement: Placement) -> list[str]:
    """Return warnings about targets that were drained or are one-way, and about Terraform.

    From a one-way target, guests cannot return unless the node is upgraded next.
    """
    if step.kind is not StepKind.DRAIN:
        return []
    targets = {move.target for move in plan.moves_of(step)}
    warnings = [
        f"{work.subject} gets guests, although it was drained and not restored: no other node suits them as well."
        for work in state.work
        if work.emptied and work.subject in targets
    ]
    if newer := sorted(targets & nodes_without_return(state, step.node), key=natural_sort_key):
        warnings.append(f"Guests cannot return from {', '.join(newer)} before {step.node} is upgraded.")
    return [*warnings, *terraform_warnings(plan, state, placement)]
