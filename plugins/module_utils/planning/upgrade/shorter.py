# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plans a long upgrade again, with ``stay`` for the guests whose copies take most of its time."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Mapping
from dataclasses import replace
from itertools import groupby

from ...common.quantity import format_count, format_duration
from ...model.moves.move import Mode
from ...model.state import ClusterState
from ..placement.budgets import budgets_of
from ..placement.plan import Fate, Plan
from .planner import plan_upgrade
from .policy import UpgradePolicy

WORTH_A_REBOOT_S = 900.0
"""Seconds that a plan has to save before it suggests that guests go down."""
FEW_GUESTS = 5
_ATTEMPTS = 3


def heaviest_guests(sent: Counter[int], total_bytes: int) -> dict[int, int]:
    """Return the few guests that send far more bytes than the others, with their bytes."""
    largest = sent.most_common(FEW_GUESTS + 1)
    # Among guests that are all alike, none is the cause.
    rest = largest[-1][1] if len(largest) > FEW_GUESTS else 0
    return {vmid: count for vmid, count in largest if count > max(2 * rest, total_bytes / (4 * FEW_GUESTS))}


def suggest_stay(state: ClusterState, policy: UpgradePolicy, plan: Plan, homes: Mapping[int, str]) -> str:
    """Return a ``stay`` that at least halves the plan, with its time and downtime; empty if there is none."""
    least_saving = max(WORTH_A_REBOOT_S, plan.seconds / 2)
    if plan.problems or not plan.nodes or plan.moving_seconds < least_saving:
        return ""
    sent = _bytes_by_guest(plan)
    heaviest = set(heaviest_guests(sent, plan.bytes))
    for vmids in (heaviest, heaviest | _with_copied_disks(plan)):
        if plan.moving_seconds * sum(sent[vmid] for vmid in vmids) < least_saving * plan.bytes or not vmids:
            continue
        staying, shorter = _plan_with_stay(state, policy, plan, homes, vmids)
        if plan.seconds - shorter.seconds >= least_saving:
            return _describe(",".join([*policy.stay, *_as_ranges(staying)]), shorter)
    return ""


def _bytes_by_guest(plan: Plan) -> Counter[int]:
    sent = Counter[int]()
    for move in plan.moves:
        if move.mode is not Mode.OFFLINE:
            sent[move.guest] += move.bytes
    return sent


def _with_copied_disks(plan: Plan) -> set[int]:
    return {move.guest for move in plan.moves if move.disks and move.mode is not Mode.OFFLINE}


def _plan_with_stay(
    state: ClusterState, policy: UpgradePolicy, plan: Plan, homes: Mapping[int, str], vmids: set[int]
) -> tuple[set[int], Plan]:
    """Return the guests that stay, and their plan. That is the given plan if no other upgrades the same nodes."""
    best: tuple[set[int], Plan] = (set(), plan)
    # A guest only goes down with its own node.
    refused = {guest.vmid for guest in state.guests if homes.get(guest.vmid, guest.node) != guest.node}
    # Guests that go down for lack of memory would otherwise be copied to the room that the others leave.
    down = {stay.guest for stay in plan.stays if stay.fate is Fate.STOP}
    refused |= _beyond_max_down(state, policy, plan, vmids - refused - down, down)
    vmids = vmids - refused
    for _attempt in range(_ATTEMPTS):
        words = (*policy.stay, *_as_ranges(vmids))
        tried = plan_upgrade(state, replace(policy, stay=words, staying=policy.staying.union(vmids)), homes)
        if tried.ok and set(tried.nodes) == set(plan.nodes):
            best = (vmids, tried)
        refused |= {stay.guest for stay in tried.stays if stay.fate is Fate.HOLDS}
        following = (vmids | (down & _with_copied_disks(tried))) - refused
        if following == vmids:
            break
        vmids = following
    return best


def _beyond_max_down(
    state: ClusterState, policy: UpgradePolicy, plan: Plan, vmids: set[int], down: set[int]
) -> set[int]:
    """Return the guests that ``max_down`` does not let go down with their node. Those that copy most go first."""
    sent = _bytes_by_guest(plan)
    budgets = budgets_of(state.guests, policy.max_down)
    refused = set()
    for node in plan.nodes:
        here = {guest.vmid for guest in state.guests_on(node)}
        staying = here & down
        for vmid in sorted(here & vmids, key=lambda vmid: (-sent[vmid], vmid)):
            if any(budget.excess([vmid], staying) for budget in budgets):
                refused.add(vmid)
            else:
                staying.add(vmid)
    return refused


def _as_ranges(vmids: Collection[int]) -> list[str]:
    """Return ``101-103`` and ``107`` for these four guests."""
    words = []
    for _offset, pairs in groupby(enumerate(sorted(vmids)), key=lambda pair: pair[1] - pair[0]):
        run = [str(vmid) for _index, vmid in pairs]
        words += [f"{run[0]}-{run[-1]}"] if len(run) > 2 else run
    return words


def _describe(stay: str, shorter: Plan) -> str:
    downtimes = [(move.guest, move.downtime) for move in shorter.moves if move.downtime]
    downtimes += [(item.guest, item.downtime) for item in shorter.stays if item.fate is Fate.STOP]
    guests = format_count(len(dict(downtimes)), "guest")
    total = format_duration(sum(seconds for _vmid, seconds in downtimes))
    return (
        f"Copies take most of the time. With stay={stay} the upgrade takes about {format_duration(shorter.seconds)},"
        f" because these guests go down with their nodes. Downtime then: {guests}, about {total} in total."
    )
