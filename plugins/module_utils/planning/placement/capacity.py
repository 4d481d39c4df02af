# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What is left of memory and local storage, while guests are placed one after the other."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

from ...model.cluster import Node
from ...model.move import MoveFacts
from ...model.state import ClusterState, Load
from ...model.thresholds import Thresholds
from ...model.travel import Route


@dataclass(frozen=True, slots=True)
class ResourceNeed:
    """What a guest takes where it arrives: memory, and bytes by storage."""

    memory: int = 0
    disks: Mapping[str, int] = field(default_factory=dict)

    @classmethod
    def total(cls, needs: Iterable[ResourceNeed]) -> ResourceNeed:
        memory, disks = 0, Counter[str]()
        for need in needs:
            memory += need.memory
            disks.update(need.disks)
        return cls(memory, disks)


def need_of(facts: MoveFacts) -> ResourceNeed:
    """Return what a move needs. A stopped guest needs no memory, and a replica is already there."""
    disks = Counter[str]()
    for volume in facts.volumes:
        if volume.full_copy:
            route = Route(facts.state, facts.guest.node, facts.target.name, live=facts.live)
            disks[volume.to] += route.full_size(volume)
    return ResourceNeed(facts.guest.maxmem if facts.guest.running else 0, disks)


@dataclass(slots=True)
class Ledger:
    """Counts both copies of a guest that moves: it is taken on the target when it starts, given back when it ended.

    A node's memory is what its running guests are promised. At first the headroom is kept, and what the node uses
    beyond its guests (caches, Ceph, itself) has to fit too; ``relaxed`` asks for no more than that the promises fit,
    and leaves the rest to the checks. Storage of unknown size has room for anything: no hindrance is made up.
    """

    sizes: dict[str, int]
    limits: dict[str, int]
    memory: dict[str, int]
    free: dict[tuple[str, str], int]
    relaxed: bool = False

    @classmethod
    def of(cls, state: ClusterState, thresholds: Thresholds) -> Ledger:
        loads = state.loads
        return cls(
            {node.name: node.maxmem for node in state.nodes},
            {node.name: _limit(node, loads[node.name], thresholds.memory_headroom) for node in state.nodes},
            {name: load.memory for name, load in loads.items()},
            free={
                (item.storage, item.node): int(item.avail - item.total * thresholds.storage_headroom / 100)
                for item in state.storage_status
                if item.active and item.total
            },
        )

    def limit(self, node: str) -> int:
        """Return the bytes that may be assigned; 0 if the node's memory is unknown."""
        return (self.sizes if self.relaxed else self.limits).get(node, 0)

    def fits(self, node: str, need: ResourceNeed) -> bool:
        limit = self.limit(node)
        if need.memory and limit and self.memory.get(node, 0) + need.memory > limit:
            return False
        return all(self.free.get((storage, node), size) >= size for storage, size in need.disks.items())

    def take(self, node: str, need: ResourceNeed, times: int = 1) -> None:
        self.memory[node] = self.memory.get(node, 0) + times * need.memory
        for storage, size in need.disks.items():
            if (storage, node) in self.free:
                self.free[storage, node] -= times * size

    def give(self, node: str, need: ResourceNeed) -> None:
        """Undo :meth:`take`."""
        self.take(node, need, -1)

    def load(self, node: str, need: ResourceNeed) -> float:
        """Share of the memory that may be taken, with ``need`` on top."""
        return (self.memory.get(node, 0) + need.memory) / (self.limits.get(node) or 1)


def _limit(node: Node, load: Load, headroom: float) -> int:
    """:param load: of the running guests; when nobody knows what they use, it is told from the node's."""
    beyond = max(0, node.mem - (load.used or min(node.mem, load.memory)))
    return max(1, min(int(node.maxmem * (1 - headroom / 100)), node.maxmem - beyond)) if node.maxmem else 0
