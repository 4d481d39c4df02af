# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``guest_layout`` from start to end: finish earlier work, plan, judge all steps, take them, and look again."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from contextlib import closing
from dataclasses import dataclass, field, replace
from typing import Any

from ...api import read
from ...api.errors import Conflict, MobilityError, TaskFailed
from ...api.session import Session
from ...checks.finding import Finding
from ...checks.layout import check_rule_fits_replicas, describe_unused_replicas
from ...checks.replica_loss import check_failed_over
from ...common.ignoring import ignoring
from ...common.quantity import join_with_and
from ...model.cluster.resources import Guest
from ...model.state import ClusterState
from ...model.verdicts.final_state import GuestStart
from ...planning.layout.outlook import JudgedStep
from ...planning.layout.steps import LayoutStep, Operation
from ...planning.layout.wish import Wish, node_rule_of
from ...planning.replication.ha_rules import propose_rules
from ...planning.replication.replica_set import describe_job
from ...work.claims import Claims
from ...work.report import Report, Row
from ..changes import warnings_of
from ..executor.migrate import ChosenGuests, migrate
from ..guest.closing import add_closing_look_to_error, close_run, failed_guest_error
from ..loans.jobs import give_back_job_loans
from ..locate import find_guest, read_resources
from ..move.in_progress import find_move
from ..move.owed_drops import make_owed_drops
from ..replication import job
from ..replication.ha_rules import read_ha, write_rules
from ..storage import move_disk
from ..storage.shutdown import plan_pending_restart
from .earlier_work import await_moves, find_starting_migration, is_quiet, require_no_unfinished_work
from .read import LayoutPlan, read_plan
from .rehearsal import Rehearsal, drop_interim_findings, rehearse
from .request import LayoutRequest
from .settle import has_failover, step_back_to_rule, wish_for_now

Result = dict[str, Any]


def run(session: Session, request: LayoutRequest, report: Report, *, check: bool = False) -> Result:
    """Give a guest its node, storage and replicas, and return the module's result.

    :raises MobilityError: the layout is refused, and nothing was changed; or a step has failed.
    """
    return _LayoutRun(session, request, report, check=check).result()


@dataclass(slots=True)
class _Progress(Report):
    """Shows the progress of a step. Its findings and its own plan have been shown with those of all steps."""

    report: Report

    def show(self, rows: Iterable[Row]) -> None:
        self.report.show(row for row in rows if row["state"] != "planned")


@dataclass(slots=True)
class _LayoutRun:
    """One call of the module.

    :ivar changed: whether an operation has changed something, or in check mode would.
    """

    session: Session
    request: LayoutRequest
    report: Report
    check: bool
    changed: bool = False
    warnings: list[str] = field(default_factory=list)

    def result(self) -> Result:
        plan = self._read_plan()
        failovers = check_failed_over(plan.guest, plan.state.replication_jobs, plan.state.offline)
        self.session.written.warnings += [f"{found.with_remedy}." for found in failovers]
        if plan.guest.type == "lxc" and plan.replicas and not self.check:
            self.warnings += make_owed_drops(self.session)
        starts = self._is_left_off(plan)
        if plan.steps or starts:
            require_no_unfinished_work(self.session, plan.guest)
            plan = self._finish_earlier_work(plan)
            starts = self._is_left_off(plan)
        elif plan.guest.status != "running" and self.request.wish.node:
            # An interrupted migration may have left it off or paused.
            self._migrate(plan.guest, LayoutStep(Operation.MIGRATE, (plan.guest.node,)))
        self._give_back_jobs(plan)
        if starts:
            self._move_disks(plan.guest, LayoutStep(Operation.MOVE_DISKS, storage=str(plan.layout.storage)))
            plan = plan if self.check else self._read_plan()
        if not plan.steps:
            self.warnings += warnings_of(list(check_rule_fits_replicas(plan.state)))
            return self._values(plan, plan.state, [], [])

        # The list of guests shows a start or a stop only after some seconds.
        ran = not self.check and read.is_running(self.session, plan.guest)
        if self.check:
            return self._show_and_take(plan, rehearse(self.session, self.request, plan, starts=starts), ran=ran)
        with closing(Claims(self.session.clock, (node.name for node in plan.seen.nodes))) as claims:
            with claims.turn():
                rehearsal = rehearse(self.session, self.request, plan, starts=False)
                claims.add_replicas(plan.guest.vmid, rehearsal.new_replicas)
            return self._show_and_take(plan, rehearsal, ran=ran)

    def _show_and_take(self, plan: LayoutPlan, rehearsal: Rehearsal, *, ran: bool) -> Result:
        self.report.findings(found.as_dict() for found in rehearsal.findings)
        for judged in rehearsal.steps:
            if judged.changes:
                self.report.say(f"  {plan.guest.label}  {judged.line}")
        if self.check:
            self.changed |= any(judged.changes for judged in rehearsal.steps)
            self.warnings += rehearsal.warnings
            self._report_on_jobs(plan, rehearsal.steps)
            return self._values(plan, rehearsal.own_state, rehearsal.steps, rehearsal.findings)
        return self._take_all(plan, rehearsal, ran=ran)

    def _give_back_jobs(self, plan: LayoutPlan) -> None:
        """End what a killed task has borrowed of the guest's jobs. The plan sees them as they are afterwards."""
        if plan.state.replication_jobs:
            has_given_back, warnings = give_back_job_loans(self.session, str(plan.guest.vmid), check=self.check)
            self.changed |= has_given_back
            self.warnings += warnings

    def _read_plan(self) -> LayoutPlan:
        """Read the guest and plan its steps, after a migration that is in progress."""
        seen = read_resources(self.session)
        guest, moving = find_move(self.session, find_guest(seen, self.request.guest))
        if moving is not None:
            self._follow(guest, moving.target)
            seen = read_resources(self.session)
        plan = read_plan(self.session, seen, self.request.guest, self.request.wish)
        # What follows a migration in progress cannot be judged before its end.
        return replace(plan, steps=[]) if moving is not None and self.check else plan

    def _finish_earlier_work(self, plan: LayoutPlan) -> LayoutPlan:
        """Return the plan for the guest as the moves leave it that the list of guests does not show yet."""
        migrates = any(step.action is Operation.MIGRATE for step in plan.steps)
        moving = find_starting_migration(self.session, plan.guest) if migrates else None
        if moving is not None:
            self._follow(plan.guest, moving.target)
            return replace(plan, steps=[]) if self.check else self._read_plan()
        timeout = self.request.for_disks(plan.guest.vmid, LayoutStep(Operation.MOVE_DISKS)).timeout
        has_waited = not self.check and await_moves(self.session, plan.guest, timeout)
        return self._read_plan() if has_waited else plan

    def _follow(self, guest: Guest, target: str) -> None:
        """Adopt a migration that is in progress. ``migrate`` refuses one to another node than the wanted one."""
        self._migrate(guest, LayoutStep(Operation.MIGRATE, (self.request.wish.node or target or guest.node,)))

    def _is_left_off(self, plan: LayoutPlan) -> bool:
        """Return whether a run has shut the guest down, has moved its disks, and has not started it."""
        storage = plan.layout.storage
        has_disks_to_move = any(step.storage for step in plan.steps)
        if storage is None or has_disks_to_move or not self.request.options["allow_stop"]:
            return False
        request = self.request.for_disks(plan.guest.vmid, LayoutStep(Operation.MOVE_DISKS, storage=storage))
        return plan_pending_restart(self.session, plan.guest, plan.config, request) is not None

    def _report_on_jobs(self, plan: LayoutPlan, steps: list[JudgedStep]) -> None:
        """In check mode, have ``replication_job`` say what it finds of jobs that need no change."""
        if steps[0].step.action is Operation.REPLICATE and not steps[0].changes:
            self._take(plan, steps[0])

    # ------------------------------------------------ steps

    def _take_all(self, plan: LayoutPlan, rehearsal: Rehearsal, *, ran: bool) -> Result:
        """Take the steps. Those of jobs and rules do not look whether the guest runs, so the end does."""
        start = GuestStart(plan.guest, ran=ran, must_last=True)
        try:
            for number, judged in enumerate(rehearsal.steps):
                self._take_or_explain(plan, judged, rehearsal.steps[number + 1 :])
            state = self._read_end()
        except MobilityError as error:
            self.session.written.warnings += self.warnings
            # A failed move has looked at the guest itself.
            if "status" not in error.details:
                add_closing_look_to_error(self.session, error, replace(start, arrived=False))
            raise

        ends, notes = close_run(self.session, [start])
        end = ends[plan.guest.vmid]
        self.warnings += end.warnings
        result = self._values(plan, state, rehearsal.steps, rehearsal.findings)
        if end.failed:
            raise failed_guest_error(end, {**result, **end.facts}, notes)
        return result

    def _take_or_explain(self, plan: LayoutPlan, judged: JudgedStep, later: list[JudgedStep]) -> None:
        try:
            self._take(plan, judged)
        except MobilityError as error:
            if judged.step.action in (Operation.MOVE_DISKS, Operation.MIGRATE):
                self._protect_what_has_moved(plan)
            error.message += self._describe_lost_failover(plan)
            if later:
                left = "; ".join(item.what for item in later)
                error.message += f" These steps are left for the next run: {left}."
            drop_interim_findings(error, plan.guest)
            raise

    def _protect_what_has_moved(self, start: LayoutPlan) -> None:
        """After a failed move, replicate the disks that have moved, or take the HA rule back if none has."""
        with ignoring(MobilityError):
            now = self._read_as(Wish())
            if now.guest.lock or not is_quiet(self.session, now.guest):
                return
            steps = step_back_to_rule(start, now)
            if wish := wish_for_now(start, now, self.request.wish):
                now = self._read_as(wish)
                steps = [step for step in now.steps if step.action in (Operation.REPLICATE, Operation.SET_RULE)]
            for step in steps:
                self._take(now, JudgedStep(step, now.guest.node))

    def _describe_lost_failover(self, start: LayoutPlan) -> str:
        """Return a sentence, with a blank before it, if HA could recover the guest at the start and cannot now."""
        if not has_failover(start):
            return ""
        verb = "may be unable to"
        with ignoring(MobilityError):
            if has_failover(self._read_as(Wish())):
                return ""
            verb = "cannot"
        return f" HA {verb} recover {start.guest.label} until this task has finished."

    def _read_as(self, wish: Wish) -> LayoutPlan:
        return read_plan(self.session, read_resources(self.session), self.request.guest, wish)

    def _take(self, plan: LayoutPlan, judged: JudgedStep) -> None:
        step, guest = judged.step, plan.guest
        if step.action is Operation.MOVE_DISKS:
            self._move_disks(guest, step)
        elif step.action is Operation.MIGRATE:
            self._migrate(guest, step)
        elif step.action is Operation.SET_RULE:
            self._set_rule(replace(guest, node=judged.node), step)
        else:
            request = self.request.for_jobs(guest.vmid, judged.node, step, plan.layout)
            self._note(job.run(self.session, request, _Progress(self.report), check=self.check))

    def _move_disks(self, guest: Guest, step: LayoutStep) -> None:
        request = self.request.for_disks(guest.vmid, step)
        self._note(move_disk.run(self.session, request, _Progress(self.report), check=self.check))

    def _migrate(self, guest: Guest, step: LayoutStep) -> None:
        request, policy = self.request.for_migration(guest.vmid, step, self.session.connection)
        one = ChosenGuests([request.guest], names_one_guest=True)
        self._note(migrate(self.session, one, request, policy, _Progress(self.report), check=self.check, wait=True))

    def _set_rule(self, guest: Guest, step: LayoutStep) -> None:
        ha = read_ha(self.session)
        wishes = {guest.sid: (guest.node, frozenset(step.nodes))}
        write_rules(self.session, propose_rules(wishes, ha.rules, alone=ha.kind == "rule"), ha)
        self.changed = True

    def _note(self, result: Mapping[str, Any]) -> None:
        self.changed |= result["changed"]
        self.warnings += result["warnings"]
        if result.get("failed"):
            raise TaskFailed(result["msg"], changed=self.changed)

    # ------------------------------------------------ the result

    def _read_end(self) -> ClusterState:
        """Look at the guest once more.

        :raises Conflict: it does not have its layout, because somebody else has changed it too.
        """
        end = self._read_plan()
        # A job that has failed less than three times is a warning, as in replication_job.
        lacking = [name for name in end.layout.replicas if name not in end.replicas or not end.replicas[name].presumed]
        if any(step.action is not Operation.REPLICATE for step in end.steps) or (lacking and end.layout.names_replicas):
            left = join_with_and([JudgedStep(step, end.guest.node).what for step in end.steps])
            raise Conflict(
                f"{end.guest.label} has changed during the task, which would now have to {left}. Run this again.",
                guest=end.guest.vmid,
                changed=self.changed,
            )
        return end.state

    def _values(self, plan: LayoutPlan, end: ClusterState, steps: list[JudgedStep], findings: list[Finding]) -> Result:
        changing = [judged for judged in steps if judged.changes]
        guest = plan.guest
        self.warnings += describe_unused_replicas(end)
        return {
            "changed": self.changed,
            "guest": {"vmid": guest.vmid, "type": guest.type, "name": guest.name},
            **_describe(end),
            "steps": [judged.as_dict() for judged in changing],
            "findings": [found.as_dict() for found in findings],
            "warnings": list(dict.fromkeys(self.warnings)),
            "diff": {
                "before": _describe_with_jobs(plan.state),
                "after": _describe_with_jobs(end),
                "prepared": "\n".join(judged.line for judged in changing),
            },
        }


def _describe(state: ClusterState) -> Result:
    """Return the layout that the one guest of a state has."""
    (guest,), (config,) = state.guests, state.guest_configs
    rule = node_rule_of(state, guest)
    return {
        "node": guest.node,
        "disks": {disk.key: disk.storage for disk in config.disks if disk.attached and disk.storage},
        "replicas": sorted(state.replicas_of(guest)),
        "ha_nodes": sorted(rule.nodes) if rule is not None and rule.positive else [],
    }


def _describe_with_jobs(state: ClusterState) -> Result:
    """Return that layout with the settings of the job for each replica."""
    layout = _describe(state)
    jobs = {job.target: describe_job(job) for job in state.replication_jobs}
    return layout | {"replicas": {node: jobs[node] for node in layout["replicas"]}}
