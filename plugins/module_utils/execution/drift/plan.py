# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""All steps of a run, before any is taken. The plan is the same whatever ``allow`` says, and so is its ID."""

from __future__ import annotations

import hashlib
import json
from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import replace
from functools import partial

from ...common.codec import serialize
from ...model.ha.ha_config import HaRule
from ...model.records.record import paused_guests
from ...model.state import ClusterState
from ...planning.drift.found import FoundCluster
from ...planning.drift.placement import rule_holds
from ...planning.drift.predicted_state import (
    with_enabled_jobs,
    with_ha_rules,
    with_moves,
    with_storages,
)
from ...planning.drift.replicas import compare_replicas, ha_judgement
from ...planning.drift.storages import future_row
from ...planning.placement.relaxing import without_rules
from ..replication.read import guest_of
from .debts import apply_record_of
from .disks import StorageRemovalSteps
from .failovers import HeldRemovals
from .ha_placement import disabling_step, ha_rule_steps, outdated_rules, refused_rules
from .ha_replicas import RuleSteps
from .placement import placement_steps
from .repairs import RepairSteps
from .replicas import ReplicaSteps
from .resuming import record_steps, resume_steps
from .run import ApplyRun, ApplyStep, impossible_step
from .settings import definition_steps, narrowing_steps, option_steps, unnamed_steps


def make_plan(run: ApplyRun) -> list[ApplyStep]:
    """Return all steps that repair the drift, in their order."""
    planner = _Planner(run)
    planner.add_storages()
    planner.add_replicas(None)
    planner.add_repairs()
    moved = planner.add_moves()
    if moved:
        # A move may take a guest to a node that has no replica.
        planner.add_replicas(moved)
    planner.add_final_steps()
    return planner.steps


def plan_id(state: ClusterState, steps: Sequence[ApplyStep]) -> str:
    """Return a short hash of the cluster's identity and the possible steps.

    It begins with a letter, so that YAML never takes it for a number.
    """
    possible = [(step.facts, step.needs) for step in steps if not step.why]
    text = json.dumps(serialize([state.name, state.ca_fingerprint, possible]), sort_keys=True)
    digest = hashlib.sha256(text.encode()).hexdigest()
    return "abcdef"[int(digest[7:], 16) % 6] + digest[:7]


class _Planner:
    """Collect the steps of ``apply``, each part planned for the cluster as the earlier parts leave it."""

    def __init__(self, run: ApplyRun) -> None:
        self.run = run
        self.steps: list[ApplyStep] = []
        self._found: FoundCluster = run.seen.found
        self._changes: list[Callable[[ClusterState], ClusterState]] = []
        self._defined: dict[str, ApplyStep] = {}
        self._storages: dict[str, ApplyStep] = {}
        """The step that makes each storage available where it is wanted, or takes the disks off it."""
        self._awaited: dict[int, list[ApplyStep]] = {}
        """The steps that the later steps of a guest depend on, by VMID."""
        self._removals: dict[str, list[ApplyStep]] = {}
        """The steps that remove a replica from a node, by node."""
        self._held = HeldRemovals(run)
        self._rule_steps: dict[ApplyStep, HaRule] = {}
        """The possible steps that write HA rules, each with its rule."""

    def _assume_change(self, change: Callable[[ClusterState], ClusterState]) -> None:
        """Apply a planned change to the projected cluster, and remember it for later projections."""
        self._changes.append(change)
        self._found = replace(self._found, state=change(self._found.state))

    def _with_planned_changes(self, state: ClusterState) -> ClusterState:
        """Return the state with all changes that are planned so far."""
        for change in self._changes:
            state = change(state)
        return state

    def _add_prerequisite(self, vmids: Iterable[int], step: ApplyStep) -> None:
        """Make the later steps of these guests wait for this step."""
        for vmid in vmids:
            self._awaited.setdefault(vmid, []).append(step)

    def add_storages(self) -> None:
        """Add the steps that define and empty storages, set options, and finish an interrupted run."""
        run, seen = self.run, self.run.seen
        self._defined = definition_steps(run)
        emptying = StorageRemovalSteps(run, self._defined)
        for source, target in seen.leaving.items():
            emptying.add(source, target)
        resumed = resume_steps(run, emptying.paused, emptying.removals)
        self.steps += [*self._defined.values(), *option_steps(run), *emptying.steps, *record_steps(run), *resumed]

        paused = paused_guests(apply_record_of(seen.found))
        for step, jobs in resumed.items():
            self._add_prerequisite(paused.intersection(map(guest_of, jobs)), step)
            self._assume_change(partial(with_enabled_jobs, ids=jobs))
        self._storages = {name: step for name, step in (self._defined | emptying.removals).items() if not step.why}
        rows = {name: future_row(seen.found, seen.storages, seen.leaving.get(name, name)) for name in self._storages}
        self._assume_change(partial(with_storages, rows={name: row for name, row in rows.items() if row}))

    def add_replicas(self, only: Collection[int] | None) -> None:
        """Add the steps that create, change and remove replication jobs, and their HA rules.

        :param only: the VMIDs of the guests to plan for; None for all.
        """
        run, seen = self.run, self.run.seen
        rule_steps = RuleSteps(run)
        jobs = ReplicaSteps(run, self._found, self._held, rule_steps=rule_steps)
        for item in compare_replicas(self._found, seen.rules, seen.wanted.exact):
            if item.drifted and (only is None or item.guest.vmid in only):
                jobs.add(item, self._awaited.get(item.guest.vmid, ()))
        if only is None:
            jobs.rehearse(self._storages, self._found.state)
        self._assume_change(jobs.foresee)
        for vmid, step in jobs.additions.items():
            if jobs.items[vmid].missing and not step.why:
                self._add_prerequisite([vmid], step)
        for node, steps in jobs.removals_by_node().items():
            self._removals.setdefault(node, []).extend(steps)
        vmids = [vmid for vmid in seen.rules if only is None or vmid in only]
        rules = self._plan_ha_rules(rule_steps, vmids) if seen.wanted.ha else []
        jobs.judge_risks(self._found.state)
        self.steps += [*jobs.steps, *rules]

    def add_repairs(self) -> None:
        """Add the steps that repair lost replicas."""
        repairs = RepairSteps(self.run)
        repairs.add()
        self.steps += repairs.steps.values()

    def _plan_ha_rules(self, rule_steps: RuleSteps, vmids: Sequence[int]) -> list[ApplyStep]:
        judgement = ha_judgement(self._found, vmids)
        steps = rule_steps.plan(judgement, self._awaited)
        made = list(zip(judgement.proposals, steps, strict=False))
        if any(step.why for _proposal, step in made):
            return steps
        self._assume_change(partial(with_ha_rules, judgement=judgement))
        for proposal, step in made:
            self._add_prerequisite((int(sid.partition(":")[2]) for sid in proposal.added), step)
            self._rule_steps[step] = proposal.as_rule()
        return steps

    def add_moves(self) -> Collection[int]:
        """Add the steps that move guests for placement rules, and return the guests that move."""
        outdated = outdated_rules(self.run, self._found)
        without_them = partial(without_rules, rules=outdated)
        planned = placement_steps(
            self.run, lambda state: without_them(self._with_planned_changes(state)), self._awaited
        )
        if not planned.targets:
            self.steps += planned.steps
            return ()
        move = planned.steps[0]
        for rule, why in refused_rules(self.run, self._found.state).items():
            if not rule_holds(self._found, rule):
                move.why = why
        # A rule is only disabled for a move that will be tried.
        disabling = [disabling_step(self.run, rule).depend_on(move.after) for rule in outdated]
        for step in disabling:
            step.needs |= move.needs
            step.why = step.why or move.why
        self.steps += [*disabling, *planned.steps]
        if move.depend_on(disabling).why:
            return ()
        self._assume_change(without_them)
        self._assume_change(partial(with_moves, targets=planned.targets))
        self._add_prerequisite(planned.targets, move)
        return planned.targets

    def add_final_steps(self) -> None:
        """Add the steps that write HA rules, remove what those free, narrow storages, or ask to correct the file."""
        run = self.run
        placing = ha_rule_steps(run, self._found, self._awaited)
        self._rule_steps |= {step: rule for step, rule in placing.items() if not step.why}
        rules = {rule.id: rule for rule in self._found.state.ha_rules}
        rules |= {rule.id: rule for step, rule in placing.items() if not step.why}
        self.steps += [*placing, *self._held.release(rules.values(), self._rule_steps)]
        self.steps += [*narrowing_steps(run, self._defined, self._removals), *unnamed_steps(run)]
        for item in run.seen.stale:
            why = f"{item.found[0].upper()}{item.found[1:].rstrip('.')}. Run pve.mobility.export with update=true."
            self.steps.append(impossible_step(item.area, f"Correct {item.subject} in the file", why))
