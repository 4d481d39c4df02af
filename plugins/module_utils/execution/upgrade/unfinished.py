# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds an upgrade that is not finished, in its record or in the files of an earlier release, and takes it over."""

from __future__ import annotations

import uuid
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from ...api.errors import Conflict, Invalid
from ...common.ignoring import ignoring
from ...compat.upgrade import (
    ANY_PROOF,
    current_rows,
    guests_away,
    guests_shut_down,
    is_unfinished_state,
    progress_from_state,
    safeguards_of,
)
from ...model.records.record import WorkRecord
from ...planning.placement.plan import parse_plan
from ...planning.upgrade.next_step import resumed_choices
from ...planning.upgrade.progress import NodeProgress, Reboot, UpgradeProgress
from ..executor.journal import Journal
from ..move.repeated import options_to_record
from ..move.safeguards import HOOKS
from ..node.ceph import read_ceph_of
from ..node.noout import CLUSTER
from ..plan_origin import is_for_cluster
from . import interrupted_moves, removed, versions
from .journal import read_journal
from .journal_lock import refuse_locked
from .run import KIND, UpgradeRun, UpgradeTask, progress_of
from .serving import has_proofs

ABANDON = "To give the upgrade up instead, add state=abandoned."


@dataclass(frozen=True, slots=True)
class UnfinishedUpgrade:
    """An upgrade as it was found.

    :ivar record: the upgrade's record; None if an earlier release has started the upgrade, or if it is new.
    :ivar debts: the stopped and moved guests that are not recorded yet, as fields of a record.
    :ivar removed: nodes of the record that the cluster no longer has.
    """

    progress: UpgradeProgress
    record: WorkRecord | None = None
    debts: dict[str, Any] = field(default_factory=dict)
    removed: dict[str, NodeProgress] = field(default_factory=dict)


def find_unfinished(task: UpgradeTask) -> UnfinishedUpgrade | None:
    """Return the unfinished upgrade with the choices of this run, or None. Writes nothing.

    :raises Conflict: another run is at work, or the record is damaged.
    :raises Invalid: this run's options conflict with the choices of the unfinished upgrade.
    """
    request, record = task.request, task.record()
    task.records.require_available(record, take_over=request.take_over or task.owns(record), discard=request.abandon)
    if record is None or not record.data:
        found = _from_files(task)
    else:
        try:
            found = UnfinishedUpgrade(progress_of(record), record)
        except Conflict:
            if not request.abandon:
                raise
            found = None
    if found is None:
        return None
    found = replace(found, removed=removed.drop_removed_nodes(task, found.progress))
    if not request.abandon:
        _apply_choices(task, found.progress)
        if not task.owns(record):
            versions.apply_choice(task, found.progress)
    return found


def _apply_choices(task: UpgradeTask, progress: UpgradeProgress) -> None:
    """Merge the options of this run into the choices of the resumed upgrade."""
    given = removed.without_removed_nodes(task.request.choices, progress)
    if task.request.batch is not None:
        # The other nodes that are waiting get upgrades of their own, in their batches.
        progress.choices = replace(progress.choices, nodes=given.nodes)
    try:
        progress.choices = resumed_choices(progress.choices, given, task.request.explicit)
    except Invalid as problem:
        raise Invalid(f"{problem.message} {ABANDON}") from None
    for name in progress.open:
        if (reboot := task.request.reboot_of(name, progress.choices)) is not Reboot.AUTO:
            progress.nodes[name].reboot = reboot


def noted_safeguards(task: UpgradeTask, record: WorkRecord | None) -> list[str]:
    """Return the record's safeguards that this run has to give again or drop."""
    noted = safeguards_of(record) if record is not None else []
    if record is not None and ANY_PROOF not in record.safeguards and has_proofs(task):
        return [name for name in noted if name != ANY_PROOF]
    return noted


def _from_files(task: UpgradeTask) -> UnfinishedUpgrade | None:
    """Return the unfinished upgrade that an earlier release has left in local files, or None."""
    path = task.journal_path
    try:
        state = read_journal(path)
        if not is_unfinished_state(state):
            return None
        plan = parse_plan(state["plan"])
        progress = progress_from_state(state, task.request.choices)
        journals = [Journal.open(_drain_journal(task, name)) for name in progress.open]
        stopped = tuple(guest for journal in journals for guest in guests_shut_down(journal.events))
        debts = {"stopped": stopped, "away": guests_away(state)}
    except (Invalid, AttributeError, KeyError, TypeError, ValueError) as problem:
        if task.request.abandon:
            return None
        why = problem.message if isinstance(problem, Invalid) else f"The journal {path} is damaged ({problem})."
        raise Invalid(f"{why} It may be from an unfinished upgrade: give that up with state=abandoned.") from None
    if not is_for_cluster(task.session, plan):
        raise Conflict(
            f"{path} is from an unfinished upgrade of another cluster with the same name. Check api_host, or set"
            " rolling_upgrade_folder to another folder for this cluster."
        )
    if not task.request.take_over:
        refuse_locked(path)
    # Those releases set the flag for the whole cluster while a node was away, and did not record it.
    ceph = read_ceph_of(task.session, [node.name for node in task.resources().nodes if node.online])
    for node in progress.nodes.values():
        node.noout = (CLUSTER,) if node.maintenance and ceph is not None and ceph.noout else ()
    return UnfinishedUpgrade(progress, debts=debts)


def _drain_journal(task: UpgradeTask, node: str) -> Path:
    return task.journal_path.with_name(f"drain-{node}.jsonl")


def new_upgrade(task: UpgradeTask) -> UnfinishedUpgrade:
    """Return an upgrade that has no nodes and no record yet."""
    request = task.request
    inherited = request.batch.versions if request.batch else {}
    return UnfinishedUpgrade(
        UpgradeProgress(uuid.uuid4().hex[:12], {}, request.choices, versions={**inherited, **request.versions})
    )


def joining_nodes(task: UpgradeTask, earlier: UpgradeProgress) -> list[str]:
    """Return the nodes of the play's batch that the upgrade which it resumes does not have."""
    batch = task.request.batch
    if not batch:
        return []
    return [name for name in batch.nodes if name not in earlier.nodes]


def acquire(task: UpgradeTask, found: UnfinishedUpgrade) -> UpgradeRun:
    """Take the lease of an unfinished or new upgrade, and return the run that owns it.

    :raises Conflict: another run has worked on the upgrade since it was found.
    """
    # A later run takes max_down over with the other choices.
    options = options_to_record(KIND, {**task.request.options, "max_down": None})
    lease = task.records.acquire(KIND, owner=task.owner, take_over=task.request.take_over, options=options)
    progress, gone = found.progress, found.removed
    if lease.record.data != (found.record.data if found.record is not None else {}):
        if not (progress.open and lease.record.data.get("id") == progress.id):
            lease.release()
            raise Conflict("Another run has worked on the upgrade of this cluster meanwhile. Run this again.")
        progress = replace(progress_of(lease.record), choices=progress.choices)
        gone = removed.drop_removed_nodes(task, progress)
        versions.apply_choice(task, progress)
    for text in lease.warnings:
        task.report.say(text, "yellow")
    run = UpgradeRun(task, lease, progress)
    if not task.owns(found.record):
        run.journal.update(started=[], stopped="", nodes=current_rows(run.journal["nodes"]))
        if found.record is not None:
            run.journal["first_began"] = found.record.since
        interrupted_moves.note_new_run(run, found.record)
    safeguards = task.request.safeguards.added_to(noted_safeguards(task, lease.record))
    progress.hooks = tuple(name for name in safeguards if name in HOOKS)
    if not any(name.startswith(ANY_PROOF) for name in safeguards):
        progress.proven = ()
    for node in progress.nodes.values():
        node.failure = ""
    removed.clean_up_after(run, gone)
    run.save(safeguards=safeguards, **found.debts)
    run.review_debts()
    if gone:
        removed.forget_guests(run)
    if found.debts:
        # The record has its debts now, so a later drain of these nodes must not find them again.
        for name in progress.open:
            with ignoring(Invalid):
                Journal.open(_drain_journal(task, name)).renew()
    return run
