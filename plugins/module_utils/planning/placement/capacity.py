# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What is left of memory and local storage, while guests are placed one after the other."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field, replace

from ...checks.capacity import MEMORY
from ...checks.receiving_pool import usable_bytes
from ...common.quantity import format_size
from ...model.cluster.memory import NodeMemory
from ...model.cluster.resources import Guest
from ...model.cluster.thresholds import Thresholds
from ...model.guests.guest_config import GuestConfig
from ...model.moves.mapped_devices import free_devices, wanted_device_counts
from ...model.moves.move import MoveFacts
from ...model.moves.volume_transfer import Route
from ...model.state import ClusterState
from ...model.storage.disk import DiskKind
from ...model.verdicts.huge_pages import covered_by_reserve

NO_MEMORY = "no-memory"
NO_STORAGE = "no-storage"
OVERCOMMITS = frozenset({MEMORY.id, NO_MEMORY, NO_STORAGE})
"""The IDs with which a user accepts that a plan promises more than a node has.

``no-memory`` only allows to assign more than there is, which needs no consent any more.
"""


@dataclass(frozen=True, slots=True)
class ResourceNeed:
    """What a guest takes where it arrives: memory, bytes by storage, and PCI devices by mapping.

    :ivar unused: the part of the assigned ``memory`` that it does not use.
    :ivar huge: the part that is in huge pages; None if that is unknown, and left to the checks.
    :ivar detached: the part of ``disks`` that is for unused disks.
    """

    memory: int = 0
    disks: Mapping[str, int] = field(default_factory=dict)
    devices: Mapping[str, int] = field(default_factory=dict)
    unused: int = 0
    huge: int | None = None
    detached: Mapping[str, int] = field(default_factory=dict)

    @property
    def of_storage(self) -> ResourceNeed:
        """The need without memory and devices."""
        return ResourceNeed(0, self.disks, detached=self.detached)

    @classmethod
    def memory_of(cls, guests: Iterable[Guest]) -> ResourceNeed:
        """Return the memory of those of the guests that run."""
        memory = used = 0
        for guest in guests:
            if guest.running:
                memory += guest.maxmem
                used += guest.memory_in_use
        return cls(memory, unused=memory - used)

    @classmethod
    def total(cls, needs: Iterable[ResourceNeed]) -> ResourceNeed:
        memory = unused = huge = 0
        disks = Counter[str]()
        detached = Counter[str]()
        devices = Counter[str]()
        for need in needs:
            memory += need.memory
            unused += need.unused
            huge += need.huge or 0
            disks.update(need.disks)
            detached.update(need.detached)
            devices.update(need.devices)
        return cls(memory, disks, devices=devices, unused=unused, huge=huge, detached=detached)

    @classmethod
    def to_start(cls, guest: Guest, config: GuestConfig | None) -> ResourceNeed:
        """Return the memory and devices that the guest needs in order to start."""
        huge = guest.maxmem if config is not None and config.hugepages else 0
        unused = guest.maxmem - guest.memory_in_use
        return cls(guest.maxmem, devices=wanted_device_counts(config), unused=unused, huge=huge)


def resources_for_move(facts: MoveFacts) -> ResourceNeed:
    """Return what a move needs. A stopped guest needs no memory, and a replica is already there."""
    disks = Counter[str]()
    detached = Counter[str]()
    for volume in facts.volumes:
        if volume.full_copy:
            route = Route(facts.state, facts.guest.node, facts.target.name, live=facts.live)
            size = route.full_size(volume)
            disks[volume.to] += size
            if volume.disk.kind is DiskKind.UNUSED:
                detached[volume.to] += size
    if not facts.guest.running:
        return ResourceNeed(0, disks, detached=detached)
    return replace(ResourceNeed.to_start(facts.guest, facts.config), disks=disks, detached=detached)


@dataclass(slots=True)
class Ledger:
    """Track the memory, storage and devices that are left on each node while guests are placed.

    Both copies of a moving guest count: room is taken on the target when the move starts, and given back on the source
    when it ends.

    At first, a node's memory is what its running guests are assigned, and the headroom is kept. ``relaxed`` only asks
    that what they use fits beside the node's own need, and leaves unused disks to the checks, which add up real data.
    Storage of unknown size has room for anything.

    :ivar sizes: the bytes that guests can use on each node.
    :ivar limits: the bytes that may be assigned there.
    :ivar memory: the bytes that are assigned, of which guests do not use ``unused``.
    :ivar accepted: the IDs from :data:`OVERCOMMITS` that the user accepts. While the ledger is ``relaxed``, it leaves
        these limits to the checks altogether.
    :ivar pages: the bytes of the free huge pages that nodes have reserved. They are not part of ``sizes``.
    :ivar huge: the bytes in huge pages that guests have brought to those nodes.
    :ivar detached: the bytes that unused disks have taken of ``free``.
    """

    sizes: dict[str, int]
    limits: dict[str, int]
    memory: dict[str, int]
    free: dict[tuple[str, str], int]
    relaxed: bool = False
    devices: dict[tuple[str, str], int] = field(default_factory=dict)
    accepted: frozenset[str] = frozenset()
    unused: dict[str, int] = field(default_factory=dict)
    pages: dict[str, int] = field(default_factory=dict)
    huge: dict[str, int] = field(default_factory=dict)
    detached: dict[tuple[str, str], int] = field(default_factory=dict)

    @classmethod
    def of(cls, state: ClusterState, thresholds: Thresholds, accept: Collection[str] = (), spare: float = 0) -> Ledger:
        """Return the ledger of a cluster before any guest is placed.

        :param spare: the percentage of each node's memory that stays free even while the ledger is relaxed.
        """
        loads = state.loads
        nodes = {node.name: state.memory_of(node) for node in state.nodes}
        reserving = [facts for facts in state.node_facts if facts.huge_pages]
        return cls(
            {name: _memory_for_guests(memory, spare, 0) for name, memory in nodes.items()},
            {name: _memory_for_guests(memory, spare, thresholds.memory_headroom) for name, memory in nodes.items()},
            {name: load.memory for name, load in loads.items()},
            free={
                (item.storage, item.node): usable_bytes(item.total, item.avail, thresholds.storage_headroom)
                for item in state.storage_status
                if item.active and item.total
            },
            devices=free_devices(state),
            accepted=OVERCOMMITS.intersection(accept),
            unused={name: load.memory - load.held for name, load in loads.items()},
            pages={facts.name: sum(pool.free for pool in facts.huge_pages) for facts in reserving},
            huge={facts.name: covered_by_reserve(state, facts.name) for facts in reserving},
        )

    def copy(self) -> Ledger:
        """Return a ledger in which guests can be placed without changing this one."""
        return replace(
            self,
            memory=dict(self.memory),
            unused=dict(self.unused),
            free=dict(self.free),
            devices=dict(self.devices),
            huge=dict(self.huge),
            detached=dict(self.detached),
        )

    def memory_left(self, node: str, huge: int = 0) -> int:
        """Return the bytes that further guests may take; negative if too much is taken.

        :param huge: how many of their bytes are in huge pages.
        """
        taken = self.memory.get(node, 0)
        if node in self.pages:
            taken -= max(0, min(self.pages[node], self.huge[node] + huge))
        if self.relaxed:
            return self.sizes.get(node, 0) - taken + self.unused.get(node, 0)
        return self.limits.get(node, 0) - taken

    def memory_taken_by(self, need: ResourceNeed) -> int:
        """Return the bytes that count against :meth:`memory_left`."""
        return need.memory - need.unused if self.relaxed else need.memory

    def fits(self, node: str, need: ResourceNeed) -> bool:
        """Return whether the node has enough memory, devices and storage left for ``need``."""
        waived = self.accepted if self.relaxed else ()
        is_limited = need.memory and self.sizes.get(node) and MEMORY.id not in waived
        huge = need.memory if need.huge is None else need.huge
        if is_limited and self.memory_taken_by(need) > self.memory_left(node, huge):
            return False
        if need.devices and self.lacking_device(node, need):
            return False
        if NO_STORAGE in waived:
            return True
        return not need.disks or self.lacking_space(node, need) is None

    def lacking_space(self, node: str, need: ResourceNeed) -> tuple[str, int, int] | None:
        """Return a storage of the node that is too small for ``need``, with its free and the needed bytes."""
        for storage, size in need.disks.items():
            free, needed = self.free.get((storage, node)), size
            if free is None:
                continue
            if self.relaxed:
                free += self.detached.get((storage, node), 0)
                needed -= need.detached.get(storage, 0)
            if needed and free < needed:
                return storage, free, needed
        return None

    def lacking_device(self, node: str, need: ResourceNeed) -> str:
        """Return a mapping that has too few free devices on the node, or nothing."""
        short = (name for name, number in need.devices.items() if self.devices.get((name, node), number) < number)
        return next(short, "")

    def shortage(self, node: str, need: ResourceNeed) -> str:
        """Return why a guest that is to start does not fit."""
        if mapping := self.lacking_device(node, need):
            return f"the devices of the mapping {mapping} on {node} are taken by other guests"
        needed, left = self.memory_taken_by(need), max(0, self.memory_left(node))
        return f"it needs {format_size(needed)} of memory, but {node} has only {format_size(left)} left"

    def take(self, node: str, need: ResourceNeed, times: int = 1) -> None:
        """Subtract ``need`` from what the node has left."""
        self.memory[node] = self.memory.get(node, 0) + times * need.memory
        self.unused[node] = self.unused.get(node, 0) + times * need.unused
        if need.huge and node in self.huge:
            self.huge[node] += times * need.huge
        for storage, size in need.disks.items():
            if (storage, node) in self.free:
                self.free[storage, node] -= times * size
        for storage, size in need.detached.items():
            self.detached[storage, node] = self.detached.get((storage, node), 0) + times * size
        for name, number in need.devices.items():
            if (name, node) in self.devices:
                self.devices[name, node] -= times * number

    def give(self, node: str, need: ResourceNeed) -> None:
        """Add ``need`` back to what the node has left; the reverse of :meth:`take`."""
        self.take(node, need, -1)

    def load(self, node: str, need: ResourceNeed) -> float:
        """Return the share of the node's assignable memory that would be taken with ``need`` added."""
        return (self.memory.get(node, 0) + need.memory) / (self.limits.get(node) or 1)


def _memory_for_guests(memory: NodeMemory, spare: float, headroom: float) -> int:
    """Return the bytes that a node has for guests, by percentages that stay free; 0 if its size is unknown."""
    if not memory.total:
        return 0
    without_headroom = int(memory.total * (1 - headroom / 100))
    return max(1, min(without_headroom, int(memory.total * (1 - spare / 100)) - memory.own))
