# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Judges all steps of a layout before the first, each on the cluster that the earlier ones leave. Nothing is written.

Each step gets the checks of its operation. Only the failover is judged once, between the start and the end.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any

from ...api import read
from ...api.errors import ApiError, Conflict, Invalid, MobilityError, NodeUnreachable, TaskFailed
from ...api.session import Session
from ...checks import backup, disks, ha_recovery, space
from ...checks.afterwards import new_findings
from ...checks.effects import RULE_IS_WRITTEN
from ...checks.failover import FAILOVER_LOST, check_failover_kept, copied_replicas, nodes_with_disks
from ...checks.finding import Finding, Severity
from ...checks.ha_rules import RuleChange
from ...checks.layout import check_only_own_node, check_rule_fits_replicas, looks_like_failover
from ...checks.network import BRIDGE
from ...checks.node_dependencies import HOOKSCRIPT, SNIPPET
from ...checks.replica_loss import check_failed_over
from ...checks.replication import EMPTY
from ...checks.replication_jobs import NO_SPACE, check_first_copy, first_copy_needs
from ...checks.scope import Scope
from ...checks.skipped_disks import SKIPPED, check_no_disk_left_out
from ...common.ignoring import ignoring
from ...common.indexed import Indexed
from ...model.cluster.resources import Guest
from ...model.guests.guest_config import GuestConfig
from ...model.guests.placement import Placement
from ...model.moves.footprint import Footprint, footprint_of
from ...model.moves.state_after import (
    state_after_disk_moves,
    state_after_migration,
    state_of_guest,
    with_guest,
    with_guest_started,
    with_space_taken,
)
from ...model.moves.volume_transfer import Route
from ...model.state import ClusterState
from ...model.storage.disk import DiskKind
from ...model.storage.storages import SeenVolume
from ...model.verdicts.replica import replicated_disks
from ...planning.layout.outlook import (
    JudgedStep,
    describe_settings,
)
from ...planning.layout.relatives import advice_for_partners, partners_in
from ...planning.layout.rule import change_of_rule
from ...planning.layout.steps import LayoutStep, Operation
from ...planning.layout.wish import is_of_user, users_replicas
from ...planning.placement.cost import Cost, expected_cost
from ...planning.replication.ha_rules import HaJudgement, RuleWish, rules_after
from ...planning.replication.replica_set import plan_guest_jobs
from ...planning.replication.risks import wrong_choices_by_rules
from ...work.claims import ReplicaClaim
from ..changes import refuse_blocking
from ..move.prepare import decide_move
from ..move.targets import MoveContext
from ..move.way import check_sync_and_storage_rights
from ..replication.decide import check_jobs
from ..replication.policy import HA_USES
from ..replication.shortfall import describe_failing_job
from ..rights import recent_rights, require_privileges
from ..storage import move_disk
from ..storage.prepare import decide_disks
from .costs import StepCosts
from .read import LayoutPlan
from .request import LayoutRequest
from .snapshot import read_state

_ABOUT_PROTECTION = frozenset(
    kind.id
    for kind in (
        FAILOVER_LOST,
        backup.NO_BACKUP,
        disks.REPLICA_LOST,
        disks.REPLICATION,
        ha_recovery.LOCAL_DISK,
        ha_recovery.NO_REPLICA,
        ha_recovery.STORAGE_MISSING,
        EMPTY,
        SKIPPED,
    )
)
"""What a step that may go ahead says of these only holds until the next one. The end says what lasts."""
_MAY_NOT_FIT = frozenset(kind.id for kind in (disks.SPACE_UNSURE, space.SPACE_UNSURE, NO_SPACE))


@dataclass(slots=True)
class DryRun:
    """The steps of a plan with their costs, and what was found.

    :ivar state: the cluster after the steps that have been judged.
    :ivar placement: returns the placement rules with their guests. Only a migration asks for them.
    :ivar warnings: what the checks of jobs have to say.
    :ivar footprints: what the guest takes at the start, and after each step.
    :ivar new_replicas: the space that its first copies take.
    """

    session: Session
    request: LayoutRequest
    plan: LayoutPlan
    state: ClusterState
    placement: Callable[[], Placement]
    steps: list[JudgedStep] = field(default_factory=list)
    findings: list[Finding] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)
    footprints: list[Footprint] = field(default_factory=list)
    new_replicas: list[ReplicaClaim] = field(default_factory=list)

    @property
    def guest(self) -> Guest:
        return self.state.guest(self.plan.guest.vmid) or self.plan.guest

    @property
    def config(self) -> GuestConfig:
        return self.state.config(self.plan.guest.vmid) or self.plan.config

    @property
    def own_state(self) -> ClusterState:
        """The cluster without its other guests. It is made once for each state."""
        known: dict[int, ClusterState] = self.state.indexes.setdefault(state_of_guest, {})
        vmid = self.plan.guest.vmid
        if vmid not in known:
            known[vmid] = state_of_guest(self.state, self.guest, self.config, self.state.jobs_of(vmid))
        return known[vmid]

    def judge(self) -> None:
        """:raises MobilityError: a step would be refused, or the end costs the guest its failover."""
        self._require_replicas_wanted_and_working()
        self._require_jobs_for_moved_disks()
        self._require_nodes_online()
        # A job that an interrupted run has made for its migration was never part of the guest's failover.
        start = replace(self.own_state, replication_jobs=tuple(filter(is_of_user, self.own_state.replication_jobs)))
        self.footprints.append(footprint_of(self.own_state))
        judges = {
            Operation.MOVE_DISKS: self._move_disks,
            Operation.MIGRATE: self._migrate,
            Operation.REPLICATE: self._change_jobs,
            Operation.REMOVE_REPLICAS: self._change_jobs,
            Operation.SET_RULE: self._set_rule,
        }
        had_failover = _would_survive(start)
        for step in self.plan.steps:
            is_exposed = not _would_survive(self.own_state)
            try:
                judged = judges[step.action](step, is_exposed)
            except MobilityError as error:
                drop_interim_findings(error, self.guest)
                raise
            self.steps.append(judged if had_failover else replace(judged, exposed_s=0.0))
            self.footprints.append(footprint_of(self.own_state))
        self.findings = [found for found in self.findings if found.id not in _ABOUT_PROTECTION]
        self._judge_end(start, self.own_state)

    def _refuse(self, findings: list[Finding]) -> None:
        refuse_blocking(f"{self.guest.label} cannot get this layout", findings, self.request.accept, "enforce")

    def _with_advice_for_partners(self, findings: Iterable[Finding]) -> list[Finding]:
        """A shared rule only gains the nodes that have the disks of all partners, so they are the cause."""
        found = list(findings)
        advice = advice_for_partners(self.state, self.plan.state, self.plan.layout) if found else ""
        return [item.with_other_remedy(advice).unless_accepted() if advice else item for item in found]

    def _require_replicas_wanted_and_working(self) -> None:
        guest, layout, wish = self.plan.guest, self.plan.layout, self.request.wish
        present = users_replicas(self.plan.state, guest)
        if wish.replicas and not layout.replicas:
            losses = list(check_only_own_node(guest, layout.node, self.plan.replicas))
            self._refuse(losses)
            self.findings += [found.in_plan(with_offer=False) for found in losses]
        elif wish.node is None and looks_like_failover(guest.node, wish.replicas or (), present):
            (former,) = present - layout.replicas
            raise Invalid(
                f"replicas names {guest.node}, where {guest.label} is now, so it may have failed over, and would lose"
                f" its replica on {former}. Set node to {former} to take it back, or to {guest.node} to drop that"
                " replica."
            )
        removed = {node for step in self.plan.steps if step.action is Operation.REMOVE_REPLICAS for node in step.nodes}
        if not layout.names_replicas and removed & layout.replicas:
            raise Invalid(
                f"The replicas of {guest.label} have to be made again on its way. Name them in replicas, so that a"
                " later run knows them if this one is interrupted."
            )
        for node, replica in self.plan.replicas.items():
            # A migration runs the job to its target, even if that is disabled.
            is_woken = layout.names_replicas or node == layout.node
            fails = replica.blocking and (is_woken if replica.job.disabled else replica.job.fail_count)
            if fails and node in layout.holders and node not in removed:
                raise TaskFailed(describe_failing_job(guest, replica), guest=guest.vmid, job=replica.job.id)

    def _require_jobs_for_moved_disks(self) -> None:
        """Behind a job that stays disabled, a replica would keep the old disks, and lack the new ones."""
        if self.plan.layout.names_replicas or not any(step.disks for step in self.plan.steps):
            return
        for node, replica in self.plan.replicas.items():
            if replica.job.disabled and node in self.plan.layout.holders:
                raise Invalid(
                    f"Job {replica.job.id} of {self.guest.label} is disabled, so {node} would not get the moved disks."
                    " Name the nodes in replicas: their jobs are then enabled, and the others removed."
                )

    def _require_nodes_online(self) -> None:
        """A replica on an offline node cannot be checked after a migration, and cannot replace another one."""
        needed: set[str] = set()
        for step in self.plan.steps:
            if step.action in (Operation.MOVE_DISKS, Operation.REPLICATE):
                needed.update(step.nodes)
            elif step.action in (Operation.MIGRATE, Operation.REMOVE_REPLICAS):
                needed.update(self.plan.layout.replicas)
        for node in sorted(self.state.offline & needed):
            for found in check_failed_over(self.guest, self.plan.state.replication_jobs, {node}):
                raise NodeUnreachable(f"{found.with_remedy}. Run this again afterwards.", node=node)
            what = f"{self.guest.label} cannot be replicated to {node}, which is offline"
            raise NodeUnreachable(f"{what}. Run this again when it is back, or choose other replicas.", node=node)

    def _refuse_unsure_space(self, findings: Iterable[Finding]) -> None:
        """A copy that runs out of space would leave the guest halfway, so each one has to be sure to fit."""
        unsure = (found for found in findings if found.id in _MAY_NOT_FIT)
        self._refuse([replace(found, severity=Severity.BLOCK).unsure("it may need less") for found in unsure])

    def _refuse_unseen_snapshots(self, findings: Iterable[Finding]) -> None:
        """Nobody has asked for the deletion of a source, so it must be seen to destroy nothing."""
        way = (
            "add the node to the inventory, with SSH as root, or move the disks with move_disk, which keeps the source"
        )
        unseen = (found.with_other_remedy(way) for found in findings if found.id == disks.FOREIGN_SNAPSHOTS_UNKNOWN.id)
        self._refuse([replace(found, severity=Severity.BLOCK).unsure("there may be none") for found in unseen])

    def _refuse_staying_without_files(self, findings: Iterable[Finding]) -> None:
        """A guest may pass through a node that lacks its scripts or networks. On its own, its next start would fail."""
        lacking = (found for found in findings if found.id in (SNIPPET.id, HOOKSCRIPT.id, BRIDGE.id))
        seen = (found for found in lacking if found.evidence.get("certain", not found.evidence.get("unsure")))
        self._refuse([found.unless_accepted() for found in seen])

    def _judge_end(self, start: ClusterState, end: ClusterState) -> None:
        actions = {step.action for step in self.plan.steps}
        lost = self._with_advice_for_partners(check_failover_kept(start, end, migrates=actions == {Operation.MIGRATE}))
        if not lost and self.plan.layout.names_replicas:
            lost = list(check_rule_fits_replicas(end))
            if not _would_survive(start) or any(check_rule_fits_replicas(start)):
                # The cluster has had this weakness before.
                lost = [replace(found.in_plan(with_offer=False), severity=Severity.WARN) for found in lost]
        left_out = list(check_no_disk_left_out(start, end))
        self._refuse(lost + left_out)
        self.findings += [found.in_plan(with_offer=False) for found in (*lost, *left_out)]
        if not lost:
            before, after = (ha_recovery.check_ha_recovery(Scope(state)) for state in (start, end))
            self.findings += new_findings(before, after)

    # ------------------------------------------------ the steps

    def _move_disks(self, step: LayoutStep, is_exposed: bool) -> JudgedStep:
        later = self.plan.layout.holders if self.plan.layout.replicas else frozenset()
        is_off = any(item.step.action is Operation.MOVE_DISKS and item.cost.downtime_s for item in self.steps[-1:])
        request = self.request.for_disks(self.guest.vmid, step)
        request = replace(request, foreseen=self.state, later_replicas=later, shares_shutdown=is_off)
        decision = decide_disks(self.session, request, self.plan.seen)
        work, moves = decision.work, decision.moves
        if work is None:
            return JudgedStep(step, self.guest.node)
        move_disk.check_rights(self.session, work)
        self._refuse_unsure_space(decision.findings)
        self._refuse_unseen_snapshots(decision.findings)
        self.findings += decision.findings
        self.warnings += decision.warnings

        after = state_after_disk_moves(self.own_state, moves)
        self.state = with_guest(self.state, after)
        if work.restarts:
            self.state = with_guest_started(self.state, self.guest.vmid)
        # What a thin pool holds is all that a later migration knows of the data in its volumes.
        size = sum(move.needs.most if move.target.can.filled_by_mirror else move.needs.least for move in moves)
        self.state = with_space_taken(self.state, step.storage, self.guest.node, size)
        jobs = [job for job in after.replication_jobs if job.target in step.nodes]
        judged = StepCosts(self.state, self.guest, self.request.accept).of_moves(
            step, work, jobs, is_exposed=is_exposed
        )
        return replace(
            judged, full_copies=tuple(move.disk.key for move in moves if move.disk.base and not move.renamed)
        )

    def _look_for_moved_cloudinit(self, node: str) -> None:
        """Note an old volume on a node that has the name which the cloud-init drive gets on its new storage."""
        known = {disk.volid for disk in self.plan.config.disks}
        for disk in self.config.disks:
            if disk.kind is DiskKind.CLOUDINIT and disk.storage and disk.volid not in known:
                with ignoring(ApiError):
                    listed = read.volumes(self.session, node, disk.storage, self.guest.vmid)
                    old = [SeenVolume(node, disk.volid) for volume in listed if "-cloudinit" in volume.volid]
                    self.state = self.state.with_same_loads(volumes=(*self.state.volumes, *old))

    def _migrate(self, step: LayoutStep, is_exposed: bool) -> JudgedStep:
        self._look_for_moved_cloudinit(step.nodes[0])
        session, state, guest, seen = self.session, self.state, self.guest, self.plan.seen
        request, policy = self.request.for_migration(guest, step, session.connection)
        is_managed = state.managed(guest)
        if is_managed and step.storage:
            raise Invalid(
                f"{guest.label} is HA-managed, and HA cannot change its storage on the way to {step.nodes[0]}."
                " Move it to a storage that both nodes have first."
            )
        uses = ["migrate", "migrate.ha"] if is_managed else ["migrate"]
        require_privileges(recent_rights(session), uses, f"to migrate {guest.label}", vmid=[guest.vmid])

        judge = replace(policy.judge, placement=self.placement())
        around = MoveContext(state, replace(seen, guests=(guest,)), judge=judge, is_only_move=True, is_foreseen=True)
        decision = decide_move(session, request, around)
        facts, findings = decision.facts, decision.findings
        if facts is None:
            raise Conflict(
                f"Somebody else migrates {guest.label}. Run this again when it has arrived.", guest=guest.vmid
            )
        check_sync_and_storage_rights(session, request, facts)
        self.warnings += self.request.describe_ignored_limit(guest)
        self._refuse_unsure_space(findings)
        self._refuse_staying_without_files(findings)
        self.findings += findings

        self.state = with_guest(state, state_after_migration(facts, self.config))
        route = Route(state, guest.node, facts.target.name, live=facts.live)
        for volume in facts.volumes:
            self.state = with_space_taken(self.state, volume.to, facts.target.name, route.space(volume).least)
        cost = expected_cost(facts)
        return JudgedStep(step, guest.node, cost, exposed_s=cost.seconds if is_exposed else 0.0, network_rate=cost.rate)

    def _change_jobs(self, step: LayoutStep, is_exposed: bool) -> JudgedStep:
        guest, nodes = self.guest, {node.name: node for node in self.state.nodes}
        request = self.request.for_jobs(guest.vmid, guest.node, step, self.plan.layout)
        replicas, remove = (request.nodes or (), ()) if request.present else ((), step.nodes)
        draft = plan_guest_jobs(guest, replicas, self.state.jobs_of(guest.vmid), request.settings, nodes, remove=remove)
        emptied = {*self.plan.replicas, self.plan.guest.node}
        if replicated_disks(self.plan.state, guest.vmid) and any(job.target in emptied for job in draft.created):
            # What that node has of the guest goes with its present job, or with the guest.
            request = replace(request, repair=True)
        todo = check_jobs(self.session, self.plan.seen, request, draft, self.state)
        self.warnings += todo.gaps
        self.findings += [found.in_plan(with_offer=False) for found in todo.allowed]
        for target in todo.first_copies:
            if target not in self.plan.replicas or request.repair:
                self._refuse_unsure_space(check_first_copy(self.state, guest, target, dict(todo.taken)))
            for storage, need in first_copy_needs(self.state, guest, target).items():
                claim = ReplicaClaim(guest.vmid, target, storage, least=need.least_lasting, most=need.lasting)
                self.new_replicas.append(claim)

        first = [todo.after[job.id] for job in todo.wanted if not job.last_sync]
        costs = StepCosts(self.state, guest, self.request.accept, may_lend_rate=request.settings.rate is None)
        judged = costs.of_jobs(step, first, is_exposed=is_exposed)
        now = self.state.collected_at or 1
        jobs = [
            replace(job, last_sync=now, fail_count=0, seen=True) if job.target in todo.targets else job
            for job in todo.after.values()
        ]
        jobs += [replace(job, removing="full") for job in todo.superfluous if todo.missing_for_removal(job, "full")]
        self.state = with_guest(self.state, replace(self.own_state, replication_jobs=tuple(jobs)))
        is_idle = request.present and not todo.changes and not step.retries and all(map(todo.needs_no_run, todo.wanted))
        return replace(judged, changes=not is_idle, settings=describe_settings(todo.changes))

    def _set_rule(self, step: LayoutStep, _is_exposed: bool) -> JudgedStep:
        state, guest = self.state, self.guest
        require_privileges(recent_rights(self.session), HA_USES["create"], f"to write the HA rule of {guest.label}")
        partners = partners_in(state, guest)
        change = change_of_rule(
            guest,
            RuleWish(guest.node, frozenset(step.nodes)),
            state.ha_rules,
            {item.sid: state.jobs_of(item.vmid) for item in partners},
            self.plan.layout.node,
            has_groups=any(rule.group for rule in state.ha_rules),
        )
        rules = tuple(rules_after(change, state.ha_rules).values())
        for proposal in change.proposals:
            self._refuse(RULE_IS_WRITTEN.judge(RuleChange(proposal.as_rule(), rules, len(state.nodes))))
        # Its partners inherit the rule.
        self._refuse(self._with_advice_for_partners(wrong_choices_by_rules(state, partners, rules)))
        self.state = state.with_same_loads(ha_rules=Indexed(rules))
        return JudgedStep(step, guest.node, Cost(), changes=change != HaJudgement())


def run_dry(session: Session, request: LayoutRequest, plan: LayoutPlan, *, starts: bool) -> DryRun:
    """Judge the steps of a plan.

    :param starts: whether the guest is off, and is started before the first step.
    :raises MobilityError: the layout is refused.
    """
    state = read_state(session, [plan])
    if starts:
        state = with_guest_started(state, plan.guest.vmid)
    dry_run = DryRun(session, request, plan, state=state, placement=partial(request.placement_among, plan.seen))
    dry_run.judge()
    return dry_run


def drop_interim_findings(error: MobilityError, guest: Guest) -> None:
    """Take out of a failed step's findings what it has judged as if no step followed, unless that has refused it."""

    def is_interim(found: Mapping[str, Any]) -> bool:
        may_refuse = found["severity"] == Severity.BLOCK.value and found["id"] != FAILOVER_LOST.id
        return found["id"] in _ABOUT_PROTECTION and found.get("guest") == guest.vmid and not may_refuse

    if findings := error.details.get("findings"):
        error.details["findings"] = [found for found in findings if not is_interim(found)]


def _would_survive(state: ClusterState) -> bool:
    """Return whether HA has another node with the disks of the one guest of a state."""
    return bool(state.guests[0].managed and nodes_with_disks(state, copied_replicas(state)))
