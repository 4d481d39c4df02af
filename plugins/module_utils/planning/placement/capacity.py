# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What is left of memory and local storage, while guests are placed one after the other."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field

from ...checks.receiving_pool import usable_bytes
from ...common.quantity import format_size
from ...model.cluster.resources import Guest, Node
from ...model.cluster.thresholds import Thresholds
from ...model.guests.guest_config import GuestConfig
from ...model.moves.mapped_devices import free_devices, wanted_device_counts
from ...model.moves.move import MoveFacts
from ...model.moves.volume_transfer import Route
from ...model.state import ClusterState, Load

NO_MEMORY = "no-memory"
NO_STORAGE = "no-storage"
OVERCOMMITS = frozenset({NO_MEMORY, NO_STORAGE})
"""The IDs with which a user accepts that a plan promises more than a node has."""


@dataclass(frozen=True, slots=True)
class ResourceNeed:
    """What a guest takes where it arrives: memory, bytes by storage, and PCI devices by mapping."""

    memory: int = 0
    disks: Mapping[str, int] = field(default_factory=dict)
    devices: Mapping[str, int] = field(default_factory=dict)

    @classmethod
    def total(cls, needs: Iterable[ResourceNeed]) -> ResourceNeed:
        memory = 0
        disks = Counter[str]()
        devices = Counter[str]()
        for need in needs:
            memory += need.memory
            disks.update(need.disks)
            devices.update(need.devices)
        return cls(memory, disks, devices)

    @classmethod
    def to_start(cls, guest: Guest, config: GuestConfig | None) -> ResourceNeed:
        """Return the memory and devices that the guest needs in order to start."""
        return cls(guest.maxmem, devices=wanted_device_counts(config))


def resources_for_move(facts: MoveFacts) -> ResourceNeed:
    """Return what a move needs. A stopped guest needs no memory, and a replica is already there."""
    disks = Counter[str]()
    for volume in facts.volumes:
        if volume.full_copy:
            route = Route(facts.state, facts.guest.node, facts.target.name, live=facts.live)
            disks[volume.to] += route.full_size(volume)
    if not facts.guest.running:
        return ResourceNeed(0, disks)
    return ResourceNeed(facts.guest.maxmem, disks, wanted_device_counts(facts.config))


@dataclass(slots=True)
class Ledger:
    """Track the memory, storage and devices that are left on each node while guests are placed.

    Both copies of a moving guest count: room is taken on the target when the move starts, and given back on the source
    when it ends.

    A node's memory is what its running guests are promised. At first the headroom is kept, and what the node uses
    beyond its guests (caches, Ceph, itself) has to fit too; ``relaxed`` only asks that the promises fit, and leaves the
    rest to the checks. Storage of unknown size has room for anything.

    :ivar accepted: the IDs from :data:`OVERCOMMITS` that the user accepts. While the ledger is ``relaxed``, it leaves
        these limits to the checks altogether.
    """

    sizes: dict[str, int]
    limits: dict[str, int]
    memory: dict[str, int]
    free: dict[tuple[str, str], int]
    relaxed: bool = False
    devices: dict[tuple[str, str], int] = field(default_factory=dict)
    accepted: frozenset[str] = frozenset()

    @classmethod
    def of(cls, state: ClusterState, thresholds: Thresholds, accept: Collection[str] = ()) -> Ledger:
        loads = state.loads
        return cls(
            {node.name: node.maxmem for node in state.nodes},
            {node.name: _assignable_memory(node, loads[node.name], thresholds.memory_headroom) for node in state.nodes},
            {name: load.memory for name, load in loads.items()},
            free={
                (item.storage, item.node): usable_bytes(item.total, item.avail, thresholds.storage_headroom)
                for item in state.storage_status
                if item.active and item.total
            },
            devices=free_devices(state),
            accepted=OVERCOMMITS.intersection(accept),
        )

    def limit(self, node: str) -> int:
        """Return the bytes that may be assigned; 0 if the node's memory is unknown."""
        return (self.sizes if self.relaxed else self.limits).get(node, 0)

    def fits(self, node: str, need: ResourceNeed) -> bool:
        """Return whether the node has enough memory, devices and storage left for ``need``."""
        limit = self.limit(node)
        waived = self.accepted if self.relaxed else ()
        if need.memory and limit and self.memory.get(node, 0) + need.memory > limit and NO_MEMORY not in waived:
            return False
        if need.devices and self.lacking_device(node, need):
            return False
        if NO_STORAGE in waived:
            return True
        return all(self.free.get((storage, node), size) >= size for storage, size in need.disks.items())

    def lacking_device(self, node: str, need: ResourceNeed) -> str:
        """Return a mapping that has too few free devices on the node, or nothing."""
        short = (name for name, number in need.devices.items() if self.devices.get((name, node), number) < number)
        return next(short, "")

    def shortage(self, node: str, need: ResourceNeed) -> str:
        """Return why a guest that is to start does not fit."""
        if mapping := self.lacking_device(node, need):
            return f"the devices of the mapping {mapping} on {node} are taken by other guests"
        left = max(0, self.limit(node) - self.memory.get(node, 0))
        return f"it needs {format_size(need.memory)} of memory, but {node} has only {format_size(left)} left"

    def take(self, node: str, need: ResourceNeed, times: int = 1) -> None:
        """Subtract ``need`` from what the node has left."""
        self.memory[node] = self.memory.get(node, 0) + times * need.memory
        for storage, size in need.disks.items():
            if (storage, node) in self.free:
                self.free[storage, node] -= times * size
        for name, number in need.devices.items():
            if (name, node) in self.devices:
                self.devices[name, node] -= times * number

    def give(self, node: str, need: ResourceNeed) -> None:
        """Add ``need`` back to what the node has left; the reverse of :meth:`take`."""
        self.take(node, need, -1)

    def load(self, node: str, need: ResourceNeed) -> float:
        """Return the share of the node's assignable memory that would be taken with ``need`` added."""
        return (self.memory.get(node, 0) + need.memory) / (self.limits.get(node) or 1)


def _assignable_memory(node: Node, load: Load, headroom: float) -> int:
    """Return the bytes of memory that a node can promise to guests; 0 if its size is unknown.

    :param load: the load of the node's running guests; if their use is unknown, it is inferred from the node's.
    """
    if not node.maxmem:
        return 0
    used_by_guests = load.used or min(node.mem, load.memory)
    used_by_node = max(0, node.mem - used_by_guests)
    without_headroom = int(node.maxmem * (1 - headroom / 100))
    return max(1, min(without_headroom, node.maxmem - used_by_node))
