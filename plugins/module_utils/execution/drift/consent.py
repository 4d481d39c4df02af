# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What has to be agreed before the first step."""

from __future__ import annotations

from collections.abc import Collection, Sequence

from ...api.errors import Blocked, Invalid
from ...planning.drift.narrowing import cut_off_replicas
from .resolve import Comparison
from .run import IMPOSSIBLE, NOT_ALLOWED, PLANNED, REMOVALS, STOPS, ApplyStep

MANY_REPLICAS = 5
"""The number of replicas that a run may remove without the ID of its plan, unless a third of all is more."""


def judge_steps(steps: Sequence[ApplyStep], allow: Collection[str]) -> None:
    """Mark the steps that cannot or may not be taken."""
    for step in steps:
        if step.why:
            step.state = IMPOSSIBLE
        elif not step.needs.issubset(allow):
            step.state = NOT_ALLOWED


def refuse_empty_rules(seen: Comparison) -> None:
    """Refuse an empty ``replication_rules`` that would remove every replica.

    :raises Invalid: the rules were probably lost in an edit or a merge.
    """
    wanted = seen.wanted
    if wanted.exact and "replication_rules" in wanted.blank and _count_replicas(seen):
        raise Invalid(
            "replication_rules is empty, so with pve_exact every replica would be removed. Restore the rules, or remove"
            " the replicas with the module replication_job."
        )


def refuse_contradictions(seen: Comparison) -> None:
    """Refuse a file that wants a replica on a node from which it takes the storage.

    :raises Invalid: the file wants such a replica; the message names the first.
    """
    for contradiction in cut_off_replicas(seen.found, seen.storages, seen.rules):
        raise Invalid(contradiction)


def _count_replicas(seen: Comparison) -> int:
    return sum(job.removing is None for job in seen.found.state.replication_jobs)


def why_id_is_needed(seen: Comparison, steps: Sequence[ApplyStep]) -> str:
    """Return why the steps remove so many replicas that they need the plan's ID; empty if they do not."""
    removed, existing = sum(step.replicas for step in steps), _count_replicas(seen)
    if removed and not seen.wanted.rules:
        return "The file has no replication_rules, so this removes every replica"
    if removed > MANY_REPLICAS and 3 * removed > existing:
        return f"This removes {removed} of {existing} replicas"
    return ""


def require_reviewed(seen: Comparison, steps: Sequence[ApplyStep], plan: str, reviewed: str) -> None:
    """Check that the user has reviewed this plan, if an ID was given or is needed.

    :param plan: the ID of the steps.
    :param reviewed: the ID that the user has given, if any.
    :raises Blocked: the steps are not those that were reviewed, or have to be reviewed.
    """
    planned = [step for step in steps if step.state == PLANNED]
    if not planned or reviewed == plan:
        return
    if reviewed:
        raise Blocked(
            f"The plan is {plan} now, not {reviewed}: the cluster or the file has changed. Review it with --check, and"
            " run this with its ID."
        )
    if why := why_id_is_needed(seen, planned):
        raise Blocked(f"{why}. Review the steps with --check, and run this with plan={plan}.")


def has_destructive_step(steps: Sequence[ApplyStep]) -> bool:
    """Whether a planned step shuts a guest down or removes something."""
    return any(step.state == PLANNED and step.needs & {STOPS, REMOVALS} for step in steps)
