# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Whether a guest could start on another node after its own has failed."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from functools import cached_property

from ...checks.cluster_faults import check_cluster_faults, faults_on
from ...checks.finding import Finding
from ...checks.ha import silent_lrm_finding
from ...checks.judge import judge_start
from ...checks.scope import Scope
from ...model.cluster.mapping import MAPPING_KINDS
from ...model.cluster.resources import Guest, Node
from ...model.guests.guest_config import GuestConfig
from ...model.moves.move import Mode
from ...model.state import ClusterState
from ...model.verdicts.replica import Replica
from ..placement.moves import MoveBuilder
from ..placement.options import Options

PARTS = frozenset({"nodes", "guests", "guest_configs", "node_facts", "storages", "network", "mappings", "ha"})
"""The parts of a snapshot that are needed to judge a start."""


@dataclass(frozen=True, slots=True)
class Start:
    """Whether a guest can start on a node.

    :ivar replica: the copy from which it would start; None if it needs none.
    :ivar hindrances: what prevents the start, other than missing disks.
    :ivar unknown: a sentence for each thing that the check needs to know, and does not.
    """

    replica: Replica | None = None
    hindrances: tuple[str, ...] = ()
    unknown: tuple[str, ...] = ()

    @property
    def missing(self) -> tuple[str, ...]:
        """The keys of the disks that the copy lacks."""
        return tuple(disk.key for disk in self.replica.missing) if self.replica is not None else ()

    @property
    def lacks_disks(self) -> bool:
        """Whether the copy lacks its boot disk, or a disk that its job should have copied."""
        return self.replica is not None and (bool(self.replica.missing) or self.replica.skips_boot_disk)

    @property
    def unsure(self) -> bool:
        """Whether the copy may lack a disk."""
        return self.replica is not None and bool(self.replica.unsure)

    @property
    def problems(self) -> tuple[str, ...]:
        """All reasons why the guest cannot start there, or may not."""
        about_disks = self.replica.disk_problems if self.replica is not None else ()
        return (*about_disks, *self.hindrances, *self.unknown)


class Starts:
    """Judges whether guests can start on other nodes, by one snapshot of the cluster."""

    def __init__(self, state: ClusterState, movers: MoveBuilder | None = None) -> None:
        """Prepare the snapshot, with the pending changes of guests applied.

        :param movers: a builder for the same snapshot, whose cached preconditions are reused.
        """
        self._pending = {config.vmid for config in state.guest_configs if config.next_start}
        if self._pending:
            state = state.at_next_start()
            movers = None
        self._state = state
        self._movers = MoveBuilder(state, Options(), movers.foreseen if movers is not None else {})

    def on(self, guest: Guest, name: str, replica: Replica | None = None) -> Start:
        """Return whether a guest could start on the named node, and what prevents it.

        :param replica: the guest's replica on that node.
        """
        config, node = self._state.config(guest.vmid), self._state.node(name)
        if node is None:
            return Start(hindrances=(f"{name} has left the cluster",))
        if config is None:
            return Start(unknown=(f"{guest.node} does not report which disks and devices {guest.label} has",))
        move = self._movers.move(replace(guest, status="stopped"), node, Mode.RESTART)
        # Nothing is moved, so what the HA manager would do with a move does not matter; its rules do.
        hindrances = [item.message for item in judge_start(replace(move, ha=None))]
        if guest.vmid in self._pending:
            hindrances = [f"{text} (with its pending changes)" for text in hindrances]
        if node.maintenance and move.managed:
            hindrances.append(f"{name} is in maintenance mode, so the HA manager starts nothing there")
        if move.managed and (silent := self.without_lrm(name)):
            hindrances.append(silent.message)
        if replica is not None and replica.key_problem:
            hindrances.append(replica.key_problem)
        return Start(replica, hindrances=tuple(hindrances), unknown=tuple(self._unread_parts(config, name)))

    def faults(self, guest: Guest) -> Iterator[Finding]:
        """Yield the faults of the cluster that keep a guest from starting on one of the other nodes."""
        for node in self._faulty_nodes:
            if node.name != guest.node:
                yield from faults_on(self._state, guest, node)

    @cached_property
    def _faulty_nodes(self) -> list[Node]:
        names = {found.node for found in check_cluster_faults(Scope(self._state))}
        return [node for node in self._state.nodes if node.name in names]

    def without_lrm(self, node: str) -> Finding | None:
        """Return a finding if HA can start no guest on a node, although it still recovers guests to it."""
        if self._state.ha is None or node not in self._state.ha.silent:
            return None
        return silent_lrm_finding(node, "HA starts nothing there")

    def _unread_parts(self, config: GuestConfig, node: str) -> Iterator[str]:
        """Yield a sentence for each part of the snapshot that the check needs, but that was not read."""
        kinds = (MAPPING_KINDS.get(item.kind) for item in config.devices if item.mapping)
        mapped = {f"mappings.{kind}" for kind in kinds if kind}
        bridged = {"node_facts.interfaces"} if config.nics else set()
        for part in sorted({"storages", "ha"} | mapped | bridged):
            if not self._state.knows(part, node):
                yield f"{part} of {node} could not be read"
