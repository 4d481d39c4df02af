# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Faults of storages and bridges for which a migration would be refused. The audit finds them by the same checks."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from ..model.cluster.resources import Guest, Node
from ..model.guests.precondition import Precondition
from ..model.moves.move import Mode, MoveFacts
from ..model.state import ClusterState
from . import network, shared_flag, storage
from .finding import Finding, Severity
from .scope import Scope

_CHECKS = (storage.check_move_storages, shared_flag.check_really_shared, network.check_network_devices)
_FAULTS = frozenset(kind.id for kind in (storage.INACTIVE, storage.CONTENT, shared_flag.NOT_SHARED))


def check_cluster_faults(scope: Scope) -> Iterator[Finding]:
    """Report each fault once, with one of the guests that it would hit. A move is only checked for its own target."""
    if scope.only_guests is not None:
        return
    reported = set()
    for guest in _sample_guests(scope.state):
        for node in scope.nodes():
            for found in faults_on(scope.state, guest, node):
                # A content type is missing on all nodes alike.
                place = found.evidence.get("needed") or found.node
                key = found.id, place, found.storage, found.evidence.get("bridge")
                if key not in reported:
                    reported.add(key)
                    yield found


def faults_on(state: ClusterState, guest: Guest, node: Node) -> Iterator[Finding]:
    """Yield as warnings the faults that keep a guest from starting on a node, which may be its own."""
    if not node.online:
        return
    move = MoveFacts(guest=guest, target=node, mode=Mode.RESTART, precondition=Precondition(False), state=state)
    for check in _CHECKS:
        for found in check(move):
            is_fault = found.id in _FAULTS or found.evidence.get("inactive")
            if not is_fault or found.node != node.name:
                continue
            remedy = found.remedy
            if found.id == storage.INACTIVE.id:
                # A migration also offers to accept the risk.
                remedy = storage.remedy_for_inactive(state, str(found.storage), node.name)
            yield replace(found, severity=Severity.WARN, remedy=remedy)


def _sample_guests(state: ClusterState) -> Iterator[Guest]:
    """Yield a guest for each bridge, and for each way in which a storage is used."""
    covered: set[tuple[str, str | None]] = set()
    for guest in state.guests:
        config = state.config(guest.vmid)
        if config is None:
            continue
        uses = {("bridge", nic.bridge) for nic in config.after_restart.nics}
        for disk in config.after_restart.disks:
            uses.add((f"{guest.type} {disk.kind.value}", disk.storage))
        if not uses <= covered:
            covered |= uses
            yield guest
