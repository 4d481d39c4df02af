# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which guests can test a node that was upgraded first, and whether they could leave it again."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence

from ...common.quantity import format_short_list, singular_or_plural
from ...model.cluster.resources import Guest
from ...model.software.old_code import QEMU_PACKAGE
from ...model.software.version import is_older_version
from ...model.state import ClusterState
from ..placement.affinity import is_running
from ..placement.policy import Policy
from ..placement.versions import nodes_without_return
from .planner import plan_homing

OFFERED = 3
TRIED = 12
_MIGRATING = (QEMU_PACKAGE, "qemu-server")


def candidates(guests: Iterable[Guest], canary: str, homes: Mapping[int, str]) -> list[Guest]:
    """Return running guests of other nodes, the best first: VMs, those that were on the canary, small ones."""
    found = [guest for guest in guests if is_running(guest) and guest.node != canary and not guest.lock]
    found.sort(key=lambda guest: (guest.type != "qemu", homes.get(guest.vmid) != canary, guest.maxmem, guest.vmid))
    return found[:TRIED]


def choose_test_guests(state: ClusterState, guests: Sequence[Guest], canary: str, policy: Policy) -> list[Guest]:
    """Return the first few guests that can move to the canary together without a warning.

    Containers are chosen only if no VM can.
    """
    chosen: list[Guest] = []
    for guest in guests:
        if len(chosen) == OFFERED or (chosen and guest.type != chosen[0].type):
            break
        targets = {item.vmid: canary for item in (*chosen, guest)}
        plan = plan_homing(state, targets, policy)
        if plan.ok and {move.guest for move in plan.moves if not move.warnings} == targets.keys():
            chosen.append(guest)
    return chosen


def warning_about_return(state: ClusterState, canary: str, others: Sequence[str]) -> str:
    """Return a warning if guests could not return from the canary to the other nodes; otherwise nothing."""
    if canary not in state.outdated and (refusing := [name for name in others if name in state.outdated]):
        return (
            f"Guests that migrate to {canary} cannot go back to {format_short_list(refusing)} until"
            f" {singular_or_plural(refusing, 'it is', 'they are')} upgraded: Proxmox VE refuses that migration."
        )
    behind = [
        name for name in others if canary in nodes_without_return(state, name) or _has_older_qemu(state, name, canary)
    ]
    if behind:
        return (
            f"VMs that migrate to {canary} may have to be shut down to go back to {format_short_list(behind)}: a live"
            " migration to an older version is not supported."
        )
    return ""


def _has_older_qemu(state: ClusterState, node: str, canary: str) -> bool:
    here, there = state.facts(node), state.facts(canary)
    if here is None or there is None:
        return False
    known = [name for name in _MIGRATING if name in here.packages and name in there.packages]
    return any(is_older_version(here.packages[name], there.packages[name]) for name in known)
