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

_CHECKS = (
    storage.check_move_storages,
    shared_flag.check_really_shared,
    network.check_network_devices,
    network.check_bridges_lead_to_same_lan,
)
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
            if found.node == node.name and _is_fault(state, found):
                yield replace(found.in_plan(with_offer=False), severity=Severity.WARN)


def _is_fault(state: ClusterState, found: Finding) -> bool:
    """Return whether something is broken. A storage or a bridge that a node lacks may be so by design."""
    if found.id == storage.NOT_ON_SOURCE.id:
        # One that is only inactive has that finding too.
        definition = state.storage(found.storage or "")
        return definition is not None and not definition.on(str(found.node))
    return found.id in _FAULTS or bool(found.evidence.get("inactive") or found.evidence.get("other_lan"))


def _sample_guests(state: ClusterState) -> Iterator[Guest]:
    """Yield a guest for each bridge, and for each way in which a storage is used."""
    covered: set[tuple[str, str | None]] = set()
    for guest in state.guests:
        config = state.config(guest.vmid)
        if config is None:
            continue
        uses = {("VLAN" if nic.tag else "bridge", nic.bridge) for nic in config.after_restart.nics}
        for disk in config.after_restart.disks:
            uses.add((f"{guest.type} {disk.kind.value}", disk.storage))
        if not uses <= covered:
            covered |= uses
            yield guest
