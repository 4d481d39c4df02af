# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lets an upgrade continue without the nodes that were removed from the cluster since it began."""

from __future__ import annotations

from dataclasses import replace

from ...api.errors import Invalid
from ...common.quantity import join_with_and, singular_or_plural
from ...model.records.record import BOOT_OPTIONS, FROM_HA, NOOUT
from ...planning.upgrade.progress import NodeProgress, NodeStep, UpgradeChoices, UpgradeProgress
from ..loans.note import hand_over
from . import loans, service
from .run import UpgradeRun, UpgradeTask


def drop_removed_nodes(task: UpgradeTask, progress: UpgradeProgress) -> dict[str, NodeProgress]:
    """Take the nodes out of the progress that the cluster no longer has, and return them. Writes nothing.

    A node that is only off is still a member.

    :raises Invalid: all nodes to which guests may move (``targets``) were removed.
    """
    choices = progress.choices
    named = {*progress.nodes, *progress.renew, *choices.nodes, *choices.to, *choices.order, *choices.last}
    gone = named - {node.name for node in task.resources().nodes}
    removed = {name: progress.nodes.pop(name) for name in sorted(gone & progress.nodes.keys())}
    if choices.to and choices.to <= gone and not (progress.all_done or task.request.abandon):
        raise Invalid(
            f"The upgrade may only migrate guests to {join_with_and(sorted(choices.to))} (targets), and"
            f" {singular_or_plural(sorted(choices.to), 'that node was', 'those nodes were')} removed from the cluster."
            " Give the upgrade up with state=abandoned, and start a new one."
        )
    progress.removed = tuple(sorted({*progress.removed, *gone}))
    progress.choices = without_removed_nodes(choices, progress)
    progress.renew = tuple(name for name in progress.renew if name not in gone)
    progress.returning = {name: vms for name, vms in progress.returning.items() if name not in gone}
    return removed


def without_removed_nodes(choices: UpgradeChoices, progress: UpgradeProgress) -> UpgradeChoices:
    """Return the choices without the removed nodes, so that the command of the first run still works."""
    gone = frozenset(progress.removed)
    return replace(
        choices,
        nodes=choices.nodes - gone,
        to=choices.to - gone,
        order=tuple(name for name in choices.order if name not in gone),
        last=tuple(name for name in choices.last if name not in gone),
    )


def describe(name: str) -> str:
    """Return the sentence that a node was removed from the cluster and is left out."""
    return f"{name} was removed from the cluster, so the upgrade leaves it out."


def clean_up_after(run: UpgradeRun, removed: dict[str, NodeProgress]) -> None:
    """Undo what the upgrade has changed in the cluster for these nodes, and keep the rest for the report."""
    for name, node in removed.items():
        sentences = _undo(run, name, node)
        for text in sentences:
            run.task.report.say(text, "yellow")
        run.journal["removed"] = [*run.journal.get("removed", ()), describe(name), *sentences]
        if node.step is not NodeStep.DONE:
            run.journal["nodes"].pop(name, None)


def _undo(run: UpgradeRun, name: str, node: NodeProgress) -> list[str]:
    """Restore HA states and onboot, and clear noout for a removed node; return what is left to the administrator."""
    # The HA manager forgets a node that is no member.
    node.maintenance = False
    seen = run.task.resources()
    node.onboot = frozenset(vmid for vmid in node.onboot if (guest := seen.guest(vmid)) and seen.node(guest.node))
    run.progress.nodes[name] = node
    returns = loans.give_back(run, [FROM_HA, BOOT_OPTIONS, NOOUT], released=[name], tolerant=True)
    sentences = [error.message for error in returns.errors.values()]
    for what, command in service.pending_undo_commands(run, name).items():
        sentences.append(f"From the upgrade of {name}, {what}. Where that still applies, run: {command}")
    sentences += hand_over(run.task.records, [loan for loan in returns.kept if loan.node == name])
    del run.progress.nodes[name]
    return sentences


def forget_guests(run: UpgradeRun) -> None:
    """Drop the guests of removed nodes from the record.

    Guests cannot return to a removed node, and those that it has taken with it are not expected to run.
    """
    progress, record = run.progress, run.lease.record
    lost = {guest.vmid for guest in record.stopped if guest.node in progress.removed}
    lost |= {guest.vmid for guest in run.task.resources().guests if guest.node in progress.removed}
    progress.running = tuple(vmid for vmid in progress.running if vmid not in lost)
    progress.proven = tuple(vmid for vmid in progress.proven if vmid not in lost)
    run.save(
        away=tuple(guest for guest in record.away if guest.node not in progress.removed),
        stopped=tuple(guest for guest in record.stopped if guest.node not in progress.removed),
    )
