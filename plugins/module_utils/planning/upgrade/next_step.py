# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decides an upgrade's next step. That follows from its record and the cluster, so any controller decides alike."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from dataclasses import dataclass, fields, replace

from ...common.errors import Invalid
from ...common.propstring import natural_sort_key
from ..placement.plan import Step
from .progress import NodeProgress, NodeStep, UpgradeChoices

_FIXED = {"nodes": "nodes", "goal": "goal", "major": "major", "restart_only": "restart_only", "to": "targets"}
"""Choices that a later run cannot change, with their names in the playbook."""


@dataclass(frozen=True, slots=True)
class NodeSeen:
    """What the cluster shows of a node. ``booted_at``: Unix time, None while the node does not answer."""

    booted_at: int | None = None
    runs_guests: bool = False


def next_step(node: NodeProgress, seen: NodeSeen) -> NodeStep:
    """Return the step with which a node continues. Each step can be repeated without harm.

    An interrupted installation always comes first, because nothing else can be relied on until it is repaired.
    """
    step = node.step
    if step is NodeStep.WAITING:
        return NodeStep.DRAIN
    if step in (NodeStep.RESTART, NodeStep.VERIFY) and node.restarted_at:
        # A node that does not answer is waited for. One that still runs has not received the request.
        restarted = seen.booted_at is None or seen.booted_at > node.restarted_at
        step = NodeStep.VERIFY if restarted else NodeStep.RESTART
    if step in (NodeStep.PREPARE, NodeStep.RESTART) and node.empties and seen.runs_guests:
        return NodeStep.DRAIN
    return step


def next_round(steps: Iterable[Step], waiting: Collection[str], most: int | None = None) -> list[Step]:
    """Return the steps of the first round of a plan that has waiting nodes.

    :param most: how many more nodes may start; None for no limit.
    """
    left = [step for step in steps if step.node in waiting and not step.skipped]
    return [step for step in left if step.round == left[0].round][:most]


def may_be_released(node: NodeProgress) -> bool:
    """Return whether a node can return to service without finishing: it is as it was, or has passed its checks."""
    return not node.modified or node.step in (NodeStep.RELEASE, NodeStep.SETTLE)


def resumed_choices(started: UpgradeChoices, given: UpgradeChoices, explicit: Collection[str] = ()) -> UpgradeChoices:
    """Return the choices of a later run: those it was started with, except what is given now.

    :param explicit: names that count even with their default value, if they can be changed.
    :raises Invalid: a choice that cannot be changed, such as the nodes or the goal, differs.
    """
    defaults = UpgradeChoices()
    new = {}
    for item in fields(given):
        value = getattr(given, item.name)
        differs = value not in (getattr(defaults, item.name), getattr(started, item.name))
        if differs or (item.name in explicit and item.name not in _FIXED):
            new[item.name] = value
    if fixed := [typed for name, typed in _FIXED.items() if name in new]:
        raise Invalid(
            f"The unfinished upgrade of {', '.join(sorted(started.nodes, key=natural_sort_key)) or 'all nodes'}"
            f" was started with other values of {', '.join(fixed)}. To finish it, run this again without them."
        )
    return replace(started, **new)
