# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""From a request to a decision: nothing to do, adopt a running move, or start one after the checks.

Requests: 1 for the resources (a no-op needs no more, or 2 while the HA manager is busy with the guest), then the
guest's newest tasks, the precondition, the HA manager's status for HA guests, and the guest's replication jobs: at most
5. Judging a single move adds a snapshot of its guests and nodes; a caller that moves many brings its own snapshot.
"""

from __future__ import annotations

import logging
import math
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace

from ...api import read, tasks
from ...api.errors import (
    Blocked,
    Conflict,
    Invalid,
    Locked,
    MobilityError,
    NodeUnreachable,
    NotImplementedByRelease,
)
from ...api.session import Session
from ...checks.capacity import MEMORY
from ...checks.condition import stranded_finding
from ...checks.finding import Finding, Severity
from ...checks.judge import RISKS, judge_move
from ...common.ignoring import ignoring
from ...common.quantity import and_more
from ...model.cluster.condition import Condition
from ...model.cluster.resources import Guest, Resources, memory_by_vmid, with_least_memory
from ...model.guests.precondition import Precondition, parse_precondition
from ...model.guests.startup import parse_startup
from ...model.ha.ha_config import rules_applied_to
from ...model.moves.in_flight import MovesInFlight
from ...model.moves.mapped_devices import wanted_device_counts
from ...model.moves.move import Mode, MoveFacts
from ...model.records.recovery import dead_node_remedy
from ...model.replication.jobs import ReplicationJob
from ...model.state import ClusterState
from ...model.verdicts.local_networks import Whereabouts, local_nics
from ...planning.placement.cost import Cost, cost_of_migration
from ...planning.placement.estimate import Rates, estimate_move
from ...planning.placement.grade import TargetGrade, grade_by_findings, nodes_with_worse_copy
from ...planning.placement.moves import check_storages, find_mode, judge_cluster_scope
from ...planning.placement.options import Options
from ...planning.placement.plan import Move
from ..locate import find_guest, find_node, read_resources
from ..selector import Selector
from ..snapshot.collect import EVERYTHING, SnapshotParts, collect_snapshot
from ..snapshot.link_speeds import with_link_speeds
from ..volume_gate import with_other_volume_users
from . import conntrack
from .handle import MoveHandle
from .in_progress import (
    await_target,
    find_ha_move,
    find_move,
    find_move_in_tasks,
    locked_error,
    move_tasks_on_other_nodes,
)
from .request import MoveRequest

_BEST = False, False, TargetGrade()

log = logging.getLogger(__name__)


@dataclass(slots=True)
class MoveDecision:
    """The decision about one guest: do nothing, adopt a running move, or start a new one.

    :ivar moving: the move to follow; None when nothing is to be done.
    :ivar facts: the facts that the checks have judged; None unless the move has yet to be started.
    :ivar known: the UPIDs of the guest's newest tasks before the move, by which the task of the move is told from older
        ones.
    """

    guest: Guest
    target: str
    mode: str
    moving: MoveHandle | None = None
    facts: MoveFacts | None = None
    findings: list[Finding] = field(default_factory=list)
    known: frozenset[str] = frozenset()

    @property
    def start(self) -> bool:
        """Whether the move has yet to be started."""
        return self.facts is not None

    @property
    def cost(self) -> Cost:
        """Return what a move that has yet to be started is expected to cost; nothing if its guest was not read."""
        if self.facts is None or self.facts.config is None:
            return Cost()
        return cost_of_migration(
            self.facts, estimate_move(self.facts, Rates.of(self.facts.state, self.facts.thresholds))
        )

    @property
    def partners(self) -> tuple[str, ...]:
        """The IDs in HA of the guests that HA takes along."""
        return tuple(self.facts.precondition.dependents) if self.facts is not None and self.facts.managed else ()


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

    @property
    def whereabouts(self) -> Whereabouts:
        return Whereabouts({**self.sources, **self.judge.homes}, {**self.following, **self.arriving}, self.stopping)


def decide_move(session: Session, request: MoveRequest, around: MoveContext | None = None) -> MoveDecision:
    """Decide whether to start a move, adopt a running one or do nothing. Send no write.

    :raises MobilityError: the move cannot or must not happen. The error has what is known of the guest.
    """
    around = around or MoveContext(None, read_resources(session))
    guest = find_guest(around.seen, request.guest)
    for name in request.targets:
        find_node(around.seen, name)
    try:
        decision = _decide(session, request, around, guest)
    except MobilityError as error:
        add_unmoved_guest_details(error, guest)
        raise
    if decision.moving is not None:
        decision.moving.max_pause_ms = math.ceil(round(request.max_pause * 1000, 3))
        if decision.moving.ran:
            request.proofs.require_possible([guest])
            decision.moving.proof, decision.moving.proof_s = request.proofs.of(guest), request.proofs.timeout
            decision.moving.in_budget = request.proofs.is_in_budget(guest)
    return decision


def _snapshot_with_dependents(
    session: Session, around: MoveContext, guest: Guest, targets: Sequence[str], before: Precondition
) -> ClusterState:
    """Read the cluster state for the guest, its HA dependents and its possible linked clones."""
    vmids = {guest.vmid, *(int(sid.rpartition(":")[2]) for sid in before.dependents)}
    if guest.template and before.local_disks:
        # Only their configurations show which guests are its linked clones.
        vmids |= {item.vmid for item in around.seen.guests if item.node == guest.node}
    return snapshot_for_moves(session, around.seen, vmids, targets, timed=around.timed)


def snapshot_for_moves(
    session: Session, seen: Resources, vmids: Collection[int], targets: Sequence[str], *, timed: bool
) -> ClusterState:
    """Read the cluster state that checks of some moves need, asking only about their guests and nodes.

    The guests on a target are only read if its memory cannot hold all at their maximum: then their minimum decides.

    :param timed: whether to read also what estimates need: earlier moves, and the speed of the links.
    """
    moving = [item for item in seen.guests if item.vmid in vmids]
    chosen = list(moving)
    for node in (find_node(seen, name) for name in targets):
        there = [item for item in seen.guests if item.running and item.node == node.name]
        if sum(item.maxmem for item in (*there, *moving)) > node.maxmem:
            chosen += there
    nodes = frozenset({*targets, *(item.node for item in chosen)})

    def read_of(guests: Sequence[Guest]) -> ClusterState:
        selector = Selector(frozenset(item.vmid for item in guests))
        parts = SnapshotParts(EVERYTHING | {"history"} if timed else EVERYTHING, selector, nodes=nodes)
        found = collect_snapshot(session, parts, seen)
        return replace(found, guests=with_least_memory(seen.guests, memory_by_vmid(found.guests)))

    state = read_of(chosen)
    # The guests beside it may share a network that ends at their node.
    in_full = {item.node for item in moving if local_nics(state, item)}
    if any(wanted_device_counts(state.config(item.vmid)) for item in moving):
        # The VMs on a target may hold its mapped devices.
        in_full.update(targets)
    if in_full:
        state = read_of([*chosen, *(item for item in seen.guests if item.running and item.node in in_full)])
    if timed:
        state = with_link_speeds(session, state)
    return with_other_volume_users(session, state, moving)


def add_unmoved_guest_details(error: MobilityError, guest: Guest) -> None:
    """Add to the error where the guest is, which has not moved. If its node does not answer, its state is unknown."""
    silent = isinstance(error, NodeUnreachable) and error.setback.node in (None, guest.node)
    facts = {"guest": guest.vmid, "status": "unknown" if silent else guest.status, "lock": guest.lock}
    error.details = facts | error.details | {"node": guest.node}


def _require_arrival_finished(session: Session, guest: Guest) -> None:
    """Raise :class:`Locked` while the task that brought the guest to its node is still running.

    A container that has just arrived is unlocked before it is started. Moved on then, it would stay off.
    """
    for task in move_tasks_on_other_nodes(session, guest):
        if tasks.status(session, task).running:
            raise Locked(
                f"{guest.label} is still arriving on {guest.node}: wait until its migration from {task.node} has ended."
            )


def _decide(session: Session, request: MoveRequest, around: MoveContext, guest: Guest) -> MoveDecision:
    """Return the decision for one guest, refusing one that is stranded, locked or on an offline node."""
    if guest.condition is Condition.STRANDED:
        # The list of resources lags by ten seconds, so it may have been repaired.
        guest = read.refreshed_guest(session, guest)
    if guest.condition is Condition.STRANDED:
        found = stranded_finding(guest)
        raise Blocked(f"{found.with_remedy}.", findings=[found.as_dict()])
    guest, moving = find_move(session, guest)
    if moving is not None:
        return _adopt(session, request, guest, moving)
    if guest.node in request.targets:
        # Whatever the lock is, the guest is where it should be and does not move.
        return MoveDecision(guest, guest.node, _choose_mode(guest, request.mode, guest.running).value)
    home = around.seen.node(guest.node)
    if home is not None and home.status == "offline":
        raise NodeUnreachable(
            f"{guest.label} is on {guest.node}, which is offline, so it cannot be migrated:"
            f" {dead_node_remedy(guest.node)}.",
            node=guest.node,
        )
    if guest.lock is not None:
        raise locked_error(session, guest, guest.lock)
    # The HA manager's own status shows what it has started, and its time distinguishes new tasks from old ones.
    known: frozenset[str] = frozenset()
    if not guest.managed:
        known, moving = find_move_in_tasks(session, guest)
    if moving is not None:
        return _adopt(session, request, guest, moving)
    decision = _choose_target(session, request, around, guest)
    if guest.type == "lxc" and decision.mode == Mode.OFFLINE.value:
        _require_arrival_finished(session, guest)
    return replace(decision, known=known)


def _adopt(session: Session, request: MoveRequest, guest: Guest, moving: MoveHandle) -> MoveDecision:
    """Return the decision to follow a move that is already in progress.

    :raises Conflict: the running move goes to another node, or its target is unknown.
    """
    await_target(session, moving)
    # A container, and a VM that HA relocates, are off for a part of the move. The list of guests shows that too late.
    status = "unknown" if guest.type == "lxc" or moving.ha else guest.status
    if not moving.target:
        raise Conflict(
            f"{guest.label} is already being migrated, and the target is unknown. Run this again when the migration has"
            " finished.",
            task=moving.task,
            status=status,
        )
    if moving.target not in request.targets:
        balancer = " If HA's balancer keeps migrating it, turn off ha-auto-rebalance." if moving.ha else ""
        raise Conflict(
            f"{guest.label} is already migrating from {moving.source} to {moving.target}, not to"
            f" {' or '.join(request.targets)}: wait until that migration has finished.{balancer}",
            source=moving.source,
            target=moving.target,
            task=moving.task,
            status=status,
        )
    return MoveDecision(guest, target=moving.target, mode=moving.mode, moving=moving)


# ---------------------------------------------------------------- a new move


def _choose_target(session: Session, request: MoveRequest, around: MoveContext, guest: Guest) -> MoveDecision:
    """Check each requested target, and return the decision to move to the best one."""
    before = _read_precondition(session, guest)
    ha = read.ha_manager(session) if guest.managed else None
    if ha is not None and ha.disarm_mode == "ignore":
        ha = None
    mode = _choose_mode(guest, request.mode, before.running)
    if ha is not None:
        if _is_storage_map_for_others(around.state, guest, request.storage_map):
            request = replace(request, storage_map={})
        request.require_nothing_ignored_by_ha(guest, conntrack.options_that_ha_passes_on(session, request, guest))
        queued = find_ha_move(session, guest, ha)
        if queued is not None:
            return _adopt(session, request, guest, queued)
    else:
        request.require_fitting_type(guest)
        conntrack.require_support(session, request, guest, before)
    jobs = _read_replication_jobs(session, guest, before)
    rules = rules_applied_to(guest.sid, read.ha_rules(session)) if ha is not None else ()
    state = around.state
    if state is None and request.preflight == "skip" and not request.eject:
        state = ClusterState()
    elif state is None:
        state = _snapshot_with_dependents(session, around, guest, request.targets, before)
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
            precondition=before,
            ha=ha,
            replication=jobs,
            with_local_disks=request.with_local_disks,
            storage_map=storage_map,
            eject=request.eject,
            rules=rules,
            state=state,
            thresholds=around.judge.thresholds,
            arriving=(_guests_going_to(name, around.arriving) | around.others.arriving_on(name)) - {guest.vmid},
            placement=placement,
            following=_guests_going_to(name, around.following) & placement.partners(guest.vmid),
            homeward=around.judge.homes.get(guest.vmid) == name,
            terms=around.judge.terms,
            max_pause=request.max_pause,
            whereabouts=around.whereabouts,
        )
        findings = [] if request.preflight == "skip" else list(judge_move(facts))
        if around.judges_cluster and request.preflight != "skip":
            findings += judge_cluster_scope(state, around.judge, {guest.node, name}, [guest])
        judged.append((facts, findings))
        if _is_as_planned(request, around.planned, facts, findings):
            # On another target, the guest might take the room that the plan has for others.
            judged = judged[-1:]
            break
        if _rank_target(request, facts, findings) == _BEST:
            break
    facts, findings = min(judged, key=lambda item: _rank_target(request, *item))
    is_blocked, _is_risky, _grade = _rank_target(request, facts, findings)
    if is_blocked:
        raise _blocked_error(guest, request, judged)
    if len(request.targets) > 1:
        log.info("%s goes to %s, because %s", guest.label, facts.target.name, _explain_choice(request, judged))
    moving = MoveHandle.of(guest, facts.target.name, mode=mode, was_running=before.running, ha=facts.managed)
    moving.since = ha.timestamp if ha is not None else 0
    moving.storage_map = facts.needed_storage_map
    moving.copied_from = sorted({volume.disk.storage or "" for volume in facts.volumes if volume.copied})
    moving.discs = dict(facts.discs)
    if facts.config is not None:
        moving.stop_timeout = parse_startup(facts.config.startup).down_s
    moving.conntrack = conntrack.should_move_conntrack(session, request, facts)
    moving.ha_direct = conntrack.needs_direct_ha_request(request, facts)
    return MoveDecision(
        guest=guest, target=moving.target, mode=mode.value, moving=moving, facts=facts, findings=findings
    )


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


def _read_precondition(session: Session, guest: Guest) -> Precondition:
    with ignoring(NotImplementedByRelease):
        return parse_precondition(session.get(f"{guest.path}/migrate"))
    # Containers on 8.4 have no such call.
    return Precondition(read.is_running(session, guest))


def _choose_mode(guest: Guest, wanted: str, running: bool) -> Mode:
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


def _read_replication_jobs(session: Session, guest: Guest, before: Precondition) -> tuple[ReplicationJob, ...]:
    """Return the replication jobs of the guest.

    Replication needs local volumes; a VM without any costs no request.
    """
    if guest.type == "qemu" and not any(not disk.cdrom for disk in before.local_disks):
        return ()
    return read.replication_jobs(session, guest)


def _blocked_error(guest: Guest, request: MoveRequest, judged: list[tuple[MoveFacts, list[Finding]]]) -> Blocked:
    """Return the error that names the first blocking finding of each target."""
    parts = []
    everything: list[Finding] = []
    for facts, findings in judged:
        everything += findings
        first, *more = Options(request.accept).blocking(findings)
        parts.append(f"{facts.target.name}: {first.message} ({first.id}){and_more(len(more))}; {first.remedy}")
    where = " nor to ".join(facts.target.name for facts, _findings in judged)
    how = " while it runs" if judged[0][0].live else ""
    return Blocked(
        f"{guest.label} cannot migrate from {guest.node} to {where}{how}. {'. '.join(parts)}.{_offer(request, judged)}",
        findings=[item.as_dict() for item in everything],
        node=guest.node,
    )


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
                return f" Or migrate it with {' and '.join(options)}."
    return ""
