# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The message that refuses a plan: the cause, the option that helps, and who undoes its effect."""

from __future__ import annotations

from ...common.quantity import and_more, format_short_list, singular_or_plural
from .causes import CLUSTER_FAULT, is_caused_by_guest
from .plan import Fate, Plan, Stay

_BUSY = frozenset({"guest-locked", "task-running"})
"""Findings with which a guest cannot be shut down either."""


def plan_refusal_message(plan: Plan, *, in_upgrade: bool = False) -> str:
    """Return why a plan with problems must not be carried out, and how it could be.

    :param in_upgrade: whether the plan is the drain of a node whose upgrade has started.
    """
    cause = f"{plan.problems[0].rstrip('.')}{and_more(len(plan.problems) - 1)}."
    held = [stay for stay in plan.stays if stay.fate is Fate.HOLDS and _BUSY.isdisjoint(stay.findings)]
    if plan.relaxable:
        return f"{cause} {_suggest_relax_ha_rules(plan, in_upgrade)}"
    if faulted := [stay for stay in held if CLUSTER_FAULT in stay.findings]:
        guests = format_short_list([stay.label for stay in faulted])
        return f"{_with_remedy(cause, faulted[0])} To shut {guests} down instead, set stay or pinned=stop."
    if not held or plan.pinned != "fail" or not any(stay.why in cause for stay in held):
        return cause
    # The option would shut down all of them, also those that can move once the cluster is in order.
    by_cluster = [stay for stay in held if not is_caused_by_guest(stay.findings)]
    if not by_cluster:
        return f"{cause} {_suggest_pinned_option(plan, held, in_upgrade)}"
    return _with_remedy(cause, by_cluster[0])


def _with_remedy(cause: str, stay: Stay) -> str:
    if stay.why not in cause:
        return f"{cause} {stay.label} cannot leave {stay.node} either: {stay.why}; {stay.remedy}."
    return cause if stay.remedy in cause else f"{cause} To fix that, {stay.remedy}."


def _suggest_relax_ha_rules(plan: Plan, in_upgrade: bool) -> str:
    """Return the advice to set ``relax_ha_rules``, and how the rules are enabled again."""
    rules = singular_or_plural(plan.relaxable, "rule", "rules")
    offer = (
        f"Set relax_ha_rules=true to disable the HA {rules} {format_short_list(plan.relaxable)}, so that guests can"
        " share a node."
    )
    if in_upgrade or plan.kind == "upgrade":
        return f"{offer} The upgrade separates the guests afterwards, and enables the {rules} again."
    return f"{offer} Later, run this with state=returned to migrate the guests back and enable the {rules} again."


def _suggest_pinned_option(plan: Plan, held: list[Stay], in_upgrade: bool) -> str:
    """Return the advice to set ``pinned`` for guests that cannot move, the least downtime first."""
    guests = format_short_list([stay.label for stay in held])
    nodes = format_short_list(sorted({stay.node for stay in held}))
    them = singular_or_plural(held, "it", "them")
    auto = f"Set pinned=auto to migrate {guests} in any way that is safe; what still cannot migrate is shut down"
    stop = f"Or set pinned=stop to shut {them} down"
    skip = f"pinned=skip to leave {them} running"
    offer = f"{auto} while its node reboots. {stop} for all of its upgrade. The upgrade starts {them} again."
    if in_upgrade:
        # It is too late to skip this node.
        return offer
    if plan.kind == "upgrade":
        return f"{offer} Or set {skip}, and skip {nodes}."
    return f"{auto}. {stop}, or {skip} on {nodes}. A later run with state=returned undoes all that."
