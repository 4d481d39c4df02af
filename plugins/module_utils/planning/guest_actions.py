# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What will happen to each guest of a node that is emptied, for the user's own tasks around that."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from typing import Any

from ..common.grouped import group_by_key
from ..model.cluster.resources import Guest
from .placement.plan import Fate, Plan

ACTIONS = ("stay", "offline", "live", "restart", "shutdown")
"""What can happen to a guest, from the least to the most disruptive."""
Owed = Mapping[str, tuple[int, ...]]
"""IDs of the guests for which the tasks after the drain have yet to run, by their action."""
_BY_MODE = {"online": "live", "restart": "restart", "offline": "offline"}


def guest_actions_of_step(plan: Plan, step: int) -> dict[int, tuple[str, str]]:
    """Return the action and the target of each guest in one step of a plan, by VMID."""
    found = {
        stay.guest: ("shutdown" if stay.fate is Fate.STOP else "stay", "") for stay in plan.stays if stay.step == step
    }
    # The first move of a guest counts. A later one is the HA manager bringing it back.
    moves = (move for move in reversed(plan.moves) if move.step == step)
    return found | {move.guest: (_BY_MODE[move.mode.value], move.target) for move in moves}


def owed_actions(owed: Owed) -> dict[int, tuple[str, str]]:
    """Return the action of each guest whose hooks have yet to run, by VMID, with an empty target."""
    return {vmid: (action, "") for action, vmids in owed.items() for vmid in vmids}


def owed_with(owed: Owed, planned: Mapping[int, tuple[str, str]]) -> Owed:
    """Return the guests whose hooks have yet to run, with the planned ones added.

    Of two actions the more disruptive counts, because the user's tasks may have prepared for it.
    """
    actions = [(vmid, fate[0]) for vmid, fate in (*owed_actions(owed).items(), *planned.items())]
    worst = dict(sorted(actions, key=lambda item: ACTIONS.index(item[1])))
    by_action = group_by_key((action, vmid) for vmid, action in worst.items())
    return {action: tuple(sorted(vmids)) for action, vmids in by_action.items()}


def owed_without(owed: Owed, vmids: Collection[int]) -> Owed:
    """Return the guests whose hooks have yet to run, without these VMIDs."""
    return owed_with({}, {vmid: fate for vmid, fate in owed_actions(owed).items() if vmid not in vmids})


def guest_rows(guests: Iterable[Guest], planned: Mapping[int, tuple[str, str]]) -> list[dict[str, Any]]:
    """Return ``pve_guests`` for the user's tasks. ``node`` is where a guest is now."""
    return [
        {
            "vmid": guest.vmid,
            "name": guest.name,
            "type": guest.type,
            "tags": list(guest.tags),
            "node": guest.node,
            "action": planned[guest.vmid][0],
            "target": planned[guest.vmid][1],
        }
        for guest in guests
        if guest.vmid in planned
    ]
