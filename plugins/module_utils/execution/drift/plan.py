# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""All steps of a run, before any is taken. The plan is the same whatever ``allow`` says, and so is its ID."""

from __future__ import annotations

import hashlib
import json
from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import replace
from functools import partial

from ...model.codec import plain
from ...model.record import paused_guests
from ...model.state import ClusterState
from ...planning.drift.foreseen import with_disabled_rules, with_enabled_jobs, with_ha_rules, with_moves, with_storages
from ...planning.drift.found import FoundCluster
from ...planning.drift.placement import holds
from ...planning.drift.replicas import ha_judgement, replicas
from ...planning.drift.storages import future_row
from .debts import guest_of, record_in
from .disks import Emptying
from .ha_placement import disabling_step, ha_rule_steps, outdated_rules, refused_rules
from .placement import placement_steps
from .repairs import RepairSteps
from .replicas import ReplicaSteps, ha_steps
from .resuming import record_steps, resume_steps
from .run import ApplyRun, ApplyStep, impossible
from .settings import definition_steps, narrowing_steps, option_steps, unnamed_steps


def make_plan(run: ApplyRun) -> list[ApplyStep]:
    planner = _Planner(run)
    planner.add_storages()
    planner.add_replicas(None)
    planner.add_repairs()
    moved = planner.add_moves()
    if moved:
        # A move may take a guest to a node that has no replica.
        planner.add_replicas(moved)
    planner.add_rest()
    return planner.steps


def plan_id(state: ClusterState, steps: Sequence[ApplyStep]) -> str:
    """It begins with a letter, so that YAML never takes it for a number."""
    possible = [(step.facts, step.needs) for step in steps if not step.why]
    text = json.dumps(plain([state.name, state.ca_fingerprint, possible]), sort_keys=True)
    digest = hashlib.sha256(text.encode()).hexdigest()
    return "abcdef"[int(digest[7:], 16) % 6] + digest[:7]


class _Planner:
    """Each part is planned for the cluster as the earlier parts will leave it."""

    def __init__(self, run: ApplyRun) -> None:
        self.run = run
        self.steps: list[ApplyStep] = []
        self._found: FoundCluster = run.seen.found
        self._changes: list[Callable[[ClusterState], ClusterState]] = []
        self._defined: dict[str, ApplyStep] = {}
        self._storages: dict[str, ApplyStep] = {}
        """The step that makes each storage available where it is wanted, or takes the disks off it."""
        self._awaited: dict[int, list[ApplyStep]] = {}
        """By VMID: the steps that later ones of this guest rest on."""
        self._removals: dict[str, list[ApplyStep]] = {}
        """By node: the steps that remove a replica there."""

    def _will(self, change: Callable[[ClusterState], ClusterState]) -> None:
        self._changes.append(change)
        self._found = replace(self._found, state=change(self._found.state))

    def _foresee(self, state: ClusterState) -> ClusterState:
        for change in self._changes:
            state = change(state)
        return state

    def _await(self, vmids: Iterable[int], step: ApplyStep) -> None:
        for vmid in vmids:
            self._awaited.setdefault(vmid, []).append(step)

    def add_storages(self) -> None:
        run, seen = self.run, self.run.seen
        self._defined = definition_steps(run)
        emptying = Emptying(run, self._defined)
        for source, target in seen.leaving.items():
            emptying.add(source, target)
        resumed = resume_steps(run, emptying.paused, emptying.removals)
        self.steps += [*self._defined.values(), *option_steps(run), *emptying.steps, *record_steps(run), *resumed]

        paused = paused_guests(record_in(seen.found))
        for step, jobs in resumed.items():
            self._await(paused.intersection(map(guest_of, jobs)), step)
            self._will(partial(with_enabled_jobs, ids=jobs))
        self._storages = {name: step for name, step in (self._defined | emptying.removals).items() if not step.why}
        rows = {name: future_row(seen.found, seen.storages, seen.leaving.get(name, name)) for name in self._storages}
        self._will(partial(with_storages, rows={name: row for name, row in rows.items() if row}))

    def add_replicas(self, only: Collection[int] | None) -> None:
        """:param only: VMIDs; None for all."""
        run, seen = self.run, self.run.seen
        jobs = ReplicaSteps(run, self._found)
        for item in replicas(self._found, seen.rules, seen.wanted.exact):
            if item.drifted and (only is None or item.guest.vmid in only):
                jobs.add(item, self._awaited.get(item.guest.vmid, ()))
        if only is None:
            jobs.rehearse(self._storages, self._found.state)
        self.steps += jobs.steps
        self._will(jobs.foresee)
        for vmid, step in jobs.additions.items():
            if jobs.items[vmid].missing and not step.why:
                self._await([vmid], step)
        for node, steps in jobs.removals_by_node().items():
            self._removals.setdefault(node, []).extend(steps)
        if seen.wanted.ha:
            self._add_ha_rules([vmid for vmid in seen.rules if only is None or vmid in only])

    def add_repairs(self) -> None:
        repairs = RepairSteps(self.run)
        repairs.add()
        self.steps += repairs.steps.values()

    def _add_ha_rules(self, vmids: Sequence[int]) -> None:
        judgement = ha_judgement(self._found, vmids)
        steps = ha_steps(self.run, judgement, self._awaited)
        self.steps += steps
        made = list(zip(judgement.proposals, steps, strict=False))
        if any(step.why for _proposal, step in made):
            return
        self._will(partial(with_ha_rules, judgement=judgement))
        for proposal, step in made:
            self._await((int(sid.partition(":")[2]) for sid in proposal.added), step)

    def add_moves(self) -> Collection[int]:
        """Return the guests that move."""
        outdated = outdated_rules(self.run, self._found)
        without_them = partial(with_disabled_rules, ids=[rule.id for rule in outdated])
        planned = placement_steps(self.run, lambda state: without_them(self._foresee(state)), self._awaited)
        if not planned.targets:
            self.steps += planned.steps
            return ()
        move = planned.steps[0]
        for rule, why in refused_rules(self.run, self._found.state).items():
            if not holds(self._found, rule):
                move.why = why
        # A rule is only disabled for a move that will be tried.
        disabling = [disabling_step(self.run, rule).rests_on(move.after) for rule in outdated]
        for step in disabling:
            step.needs |= move.needs
            step.why = step.why or move.why
        self.steps += [*disabling, *planned.steps]
        if move.rests_on(disabling).why:
            return ()
        self._will(without_them)
        self._will(partial(with_moves, targets=planned.targets))
        self._await(planned.targets, move)
        return planned.targets

    def add_rest(self) -> None:
        run = self.run
        self.steps += ha_rule_steps(run, self._found, self._awaited)
        self.steps += [*narrowing_steps(run, self._defined, self._removals), *unnamed_steps(run)]
        for item in run.seen.stale:
            why = f"{item.found[0].upper()}{item.found[1:].rstrip('.')}. Run pve.mobility.export with update=true."
            self.steps.append(impossible(item.area, f"Correct {item.subject} in the file", why))
