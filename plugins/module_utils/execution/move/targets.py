# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Judges the requested migration of one guest, and chooses its target. Nothing is read here.

``preflight``, check mode and the run all get their answer from these functions.
"""

from __future__ import annotations

import logging
from collections.abc import Collection, Container, Mapping, Sequence
from dataclasses import dataclass, field, replace

from ...api.errors import (
    Blocked,
    Invalid,
)
from ...checks.capacity import MEMORY
from ...checks.finding import Finding, Severity
from ...checks.judge import RISKS, judge_move
from ...checks.refusal import describe_causes, format_refusal
from ...common.grouped import group_by_key
from ...common.quantity import and_more, format_short_list
from ...model.cluster.condition import Condition
from ...model.cluster.resources import Guest, Resources
from ...model.guests.precondition import Precondition
from ...model.ha.ha_config import HaRule
from ...model.ha.manager import HaStatus
from ...model.moves.in_flight import MovesInFlight
from ...model.moves.move import Mode, MoveFacts
from ...model.replication.jobs import ReplicationJob
from ...model.state import ClusterState
from ...model.verdicts.local_networks import Whereabouts
from ...planning.placement.flooding import limit_only_move
from ...planning.placement.grade import TargetGrade, grade_by_findings, nodes_with_worse_copy
from ...planning.placement.moves import check_storages, find_mode, judge_cluster_scope
from ...planning.placement.options import Options
from ...planning.placement.plan import Move
from ..locate import find_node
from .request import MoveRequest

_BEST = False, False, TargetGrade()
MOST_TARGETS = 3
"""The targets whose causes a refusal spells out. Its findings are about all of them."""

log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class MoveContext:
    """What a caller that moves many guests already knows about the cluster and its other moves.

    :ivar state: a snapshot to judge by; None to read what concerns the move.
    :ivar seen: the resources, read a moment ago.
    :ivar arriving: the target of each guest that the caller is moving now, by VMID.
    :ivar following: the target of each guest that the caller will move later, by VMID.
    :ivar others: the moves in progress that the caller has not started itself.
    :ivar planned: the move as the caller's plan has it.
    :ivar sources: the node on which each guest of the caller's plan was, by VMID.
    :ivar stopping: the guests that the caller shuts down.
    :ivar timed: whether the caller needs the cost of the move.
    :ivar judges_cluster: whether findings about the cluster count too, because no plan has weighed them.
    :ivar is_only_move: whether the call has no other move, so that this one gets the findings of a whole plan.
    :ivar is_foreseen: whether ``state`` and ``seen`` are predictions, so that nothing is read of the guest.
    """

    state: ClusterState | None
    seen: Resources
    arriving: Mapping[int, str] = field(default_factory=dict)
    judge: Options = field(default_factory=Options)
    following: Mapping[int, str] = field(default_factory=dict)
    others: MovesInFlight = field(default_factory=MovesInFlight)
    planned: Move | None = None
    sources: Mapping[int, str] = field(default_factory=dict)
    stopping: Collection[int] = ()
    timed: bool = False
    judges_cluster: bool = True
    is_only_move: bool = False
    is_foreseen: bool = False

    @property
    def whereabouts(self) -> Whereabouts:
        return Whereabouts({**self.sources, **self.judge.homes}, {**self.following, **self.arriving}, self.stopping)


@dataclass(frozen=True, slots=True)
class GuestEvidence:
    """What a run reads about a guest just before its migration, and what ``preflight`` takes from a snapshot.

    :ivar ha: the status of the HA manager; None if it does not handle the guest.
    """

    guest: Guest
    precondition: Precondition
    ha: HaStatus | None
    jobs: tuple[ReplicationJob, ...]
    rules: tuple[HaRule, ...]


@dataclass(frozen=True, slots=True)
class TargetChoice:
    """The targets that were judged for a guest, each with its findings."""

    request: MoveRequest
    judged: list[tuple[MoveFacts, list[Finding]]]

    @property
    def best(self) -> tuple[MoveFacts, list[Finding]]:
        return min(self.judged, key=lambda item: _rank_target(self.request, *item))

    @property
    def is_blocked(self) -> bool:
        is_blocked, _is_risky, _grade = _rank_target(self.request, *self.best)
        return is_blocked

    @property
    def findings(self) -> list[Finding]:
        """The findings about the chosen target, or about all targets if each is blocked."""
        judged = self.judged if self.is_blocked else [self.best]
        return [item for _facts, findings in judged for item in findings]

    def refusal(self) -> Blocked:
        """Return the error for a guest whose targets are all blocked, with the causes of the nearest ones."""
        blocking = Options(self.request.accept).blocking
        causes = {facts.target.name: describe_causes(blocking(findings)) for facts, findings in self.judged}
        nearest = sorted(causes, key=lambda name: len(causes[name]))[:MOST_TARGETS]
        targets_by_cause = group_by_key((cause, name) for name in nearest for cause in causes[name])
        first = self.judged[0][0]
        where = " nor to ".join(name for name in causes if name in nearest) + and_more(len(causes) - len(nearest))
        what = f"{first.guest.label} cannot migrate from {first.guest.node} to {where}"
        if first.live:
            what += " while it runs"
        lines = list(targets_by_cause)
        if len(causes) > 1:
            lines = [f"{format_short_list(names)}: {cause}" for cause, names in targets_by_cause.items()]
        message = format_refusal(what, lines)
        if offer := _offer(self.request, self.judged):
            message += f"\n{offer}" if len(lines) > 1 else f" {offer}"
        return Blocked(message, findings=[item.as_dict() for item in self.findings], node=first.guest.node)


def choose_mode(guest: Guest, wanted: str, running: bool) -> Mode:
    """Return the migration mode for the guest and the mode that was asked for.

    :raises Invalid: the mode does not fit the guest.
    """
    mode = find_mode(guest, wanted, running)
    if mode is Mode.OFFLINE and running:
        state, remedy = "is running", "shut it down first"
        if guest.condition is Condition.PAUSED:
            state, remedy = "is paused", "resume it and shut it down first"
        other_mode = "online" if guest.type == "qemu" else "restart"
        raise Invalid(
            f"{guest.label} {state} on {guest.node}, and mode is offline: {remedy}, or use mode {other_mode}."
        )
    return mode


def fit_request(
    request: MoveRequest, guest: Guest, shared: ClusterState | None, *, managed: bool, passed_on: Container[str] = ()
) -> MoveRequest:
    """Return the request as it applies to a guest.

    :param shared: the snapshot by which several guests are judged; None for a single one.
    :param passed_on: the options that the HA manager of this cluster is new enough to pass on.
    :raises Unsupported: an option does not work for the guest.
    """
    if not managed:
        request.require_fitting_type(guest)
        return request
    if _is_storage_map_for_others(shared, guest, request.storage_map):
        request = replace(request, storage_map={})
    request.require_nothing_ignored_by_ha(guest, passed_on)
    return request


def judge_targets(
    request: MoveRequest, around: MoveContext, state: ClusterState, evidence: GuestEvidence, mode: Mode
) -> TargetChoice:
    """Judge the requested targets in their order, until one has no drawback."""
    guest, ha = evidence.guest, evidence.ha
    check_storages(state, request.storage_map)
    state = around.others.counted_in(state)
    judged: list[tuple[MoveFacts, list[Finding]]] = []
    placement = around.judge.placement
    for name in request.targets:
        target = find_node(around.seen, name)
        storage_map = request.storage_map
        if ha is None:
            options = replace(around.judge, storage_map=storage_map)
            storage_map = options.storage_map_of(state, guest.vmid, name, same_pool=request.same_pool)
        facts = MoveFacts(
            guest=guest,
            target=replace(target, cordon=(state.node(name) or target).cordon),
            mode=mode,
            precondition=evidence.precondition,
            ha=ha,
            replication=evidence.jobs,
            with_local_disks=request.with_local_disks,
            storage_map=storage_map,
            eject=request.eject,
            rules=evidence.rules,
            state=state,
            thresholds=around.judge.thresholds,
            arriving=(_guests_going_to(name, around.arriving) | around.others.arriving_on(name)) - {guest.vmid},
            placement=placement,
            following=_guests_going_to(name, around.following) & placement.partners(guest.vmid),
            homeward=around.judge.homes.get(guest.vmid) == name,
            terms=around.judge.terms,
            max_pause=request.max_pause,
            bwlimit=around.judge.bwlimit,
            whereabouts=around.whereabouts,
            must_stay=request.stands_alone,
            sent_before=_guests_going_to(name, around.arriving) if request.stands_alone else frozenset(),
        )
        findings = [] if request.preflight == "skip" else list(judge_move(facts))
        if around.judges_cluster and request.preflight != "skip":
            findings += judge_cluster_scope(state, around.judge, {guest.node, name}, [guest])
            if around.is_only_move:
                facts, about_link = limit_only_move(facts, around.judge)
                findings += about_link
        judged.append((facts, findings))
        if _is_as_planned(request, around.planned, facts, findings):
            # On another target, the guest might take the room that the plan has for others.
            judged = judged[-1:]
            break
        if _rank_target(request, facts, findings) == _BEST:
            break
    choice = TargetChoice(request, judged)
    if len(request.targets) > 1 and not choice.is_blocked:
        log.info("%s goes to %s, because %s", guest.label, choice.best[0].target.name, _explain_choice(request, judged))
    return choice


def _is_storage_map_for_others(state: ClusterState | None, guest: Guest, storage_map: Mapping[str, str]) -> bool:
    """Return whether the guest is one of several, and has no local storage that their storage map concerns."""
    config = state.config(guest.vmid) if state is not None else None
    if state is None or config is None:
        return False
    local = config.storages - {storage.id for storage in state.storages if storage.shared}
    return not local or ("" not in storage_map and local.isdisjoint(storage_map))


def _explain_choice(request: MoveRequest, judged: Sequence[tuple[MoveFacts, Sequence[Finding]]]) -> str:
    """Return for the trace the drawbacks of each target that was judged."""
    notes = []
    for facts, findings in judged:
        is_blocked, is_risky, grade = _rank_target(request, facts, findings)
        drawbacks = {"blocked": is_blocked, "risky": is_risky, **grade._asdict()}
        found = [name.replace("_", " ") for name, value in drawbacks.items() if value]
        ids = [finding.id for finding in findings if finding.severity is not Severity.INFO]
        notes.append(f"{facts.target.name}: {', '.join([*found, *ids]) or 'no drawback'}")
    return f"it is the first of the best in the given order ({'; '.join(notes)})"


def _guests_going_to(node: str, targets: Mapping[int, str]) -> frozenset[int]:
    return frozenset(vmid for vmid, target in targets.items() if target == node)


def _is_as_planned(request: MoveRequest, planned: Move | None, facts: MoveFacts, findings: Sequence[Finding]) -> bool:
    """Return whether a move has no drawback that its plan has not weighed.

    Which guest gets the warning about assigned memory depends on the order of the arrivals.
    """
    if planned is None or planned.target != facts.target.name:
        return False
    weighed = {*planned.warnings, MEMORY.id}
    new = [found for found in findings if found.severity is Severity.BLOCK or found.id not in weighed]
    return _rank_target(request, facts, new) == _BEST


def _rank_target(request: MoveRequest, facts: MoveFacts, findings: Sequence[Finding]) -> tuple[bool, bool, TargetGrade]:
    """Return whether a target is blocked, whether it may do harm, and its grade."""
    if request.preflight != "enforce":
        return _BEST
    blocked = bool(Options(request.accept).blocking(findings))
    counted = [finding for finding in findings if finding.id not in request.accept]
    replicas = {job.target for job in facts.replication if job.removing is None and job.target in request.targets}
    jobs = [job for job in facts.replication if job.target in replicas]
    grade = grade_by_findings(facts.target.name, replicas, counted, nodes_with_worse_copy(facts.state, jobs))
    return blocked, any(finding.id in RISKS for finding in counted), grade


def _offer(request: MoveRequest, judged: list[tuple[MoveFacts, list[Finding]]]) -> str:
    """Return a sentence with the options that would let a VM move; empty if there are none."""
    blocking = Options(request.accept).blocking
    for facts, _findings in judged:
        without_discs = replace(facts, eject=True)
        eject = ["eject=true"] if without_discs.discs and not facts.eject else []
        ways = [(eject, without_discs)] if eject else []
        if facts.live:
            ways.append(([*eject, "mode=restart"], replace(without_discs, mode=Mode.RESTART)))
        for options, changed in ways:
            if not blocking(judge_move(changed)):
                return f"Or migrate it with {' and '.join(options)}."
    return ""
