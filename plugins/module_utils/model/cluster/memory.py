# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The one account of a node's memory: what the node needs itself, and what its guests use and are assigned.

A node is full by what is in use and cannot shrink. Memory that is only assigned makes it a worse target.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass

from ..storage.storage_types import ZFS
from ..storage.storages import Storage
from .node_facts import NodeFacts
from .resources import Guest

_GIB = 2**30
LEAST_OWN = 2 * _GIB
"""Bytes that Proxmox VE needs without guests, Ceph and caches."""


@dataclass(frozen=True, slots=True)
class Load:
    """The memory in bytes and the virtual CPUs that guests take.

    :ivar memory: the memory that the guests may use in all.
    :ivar least: the memory that ballooning leaves the guests at the least.
    :ivar used: the memory that the guests use at the moment.
    :ivar cpus: virtual CPUs.
    :ivar shared: the part of ``used`` that KSM saves their node. A guest arrives with all its pages unmerged, and
        each page that leaves may have been a merged one.
    """

    memory: int = 0
    least: int = 0
    used: int = 0
    cpus: float = 0.0
    shared: int = 0

    @classmethod
    def total(cls, loads: Iterable[Load], shared: int = 0) -> Load:
        """Return the sum of the loads of guests on a node where KSM saves ``shared`` bytes."""
        memory, least, used, cpus = 0, 0, 0, 0.0
        for load in loads:
            memory += load.memory
            least += load.least
            used += load.used
            cpus += load.cpus
        return cls(memory, least=least, used=used, cpus=cpus, shared=min(shared, used))

    @property
    def held(self) -> int:
        """The bytes that their node has to hold."""
        return self.used - self.shared

    def __add__(self, other: Load) -> Load:
        return Load(
            self.memory + other.memory,
            least=self.least + other.least,
            used=self.used + other.used,
            cpus=self.cpus + other.cpus,
            shared=self.shared + other.shared,
        )

    def __sub__(self, other: Load) -> Load:
        return Load(
            self.memory - other.memory,
            least=self.least - other.least,
            used=self.used - other.used,
            cpus=self.cpus - other.cpus,
            shared=max(0, self.shared - other.used),
        )


@dataclass(frozen=True, slots=True)
class NodeMemory:
    """The memory of a node with certain guests on it, in bytes.

    :ivar total: what the node has; 0 if that is unknown.
    :ivar own: what it needs for itself, such as for the OSDs of Ceph. The ZFS cache counts as far as it cannot shrink.
    """

    total: int
    own: int
    guests: Load

    @property
    def needed(self) -> int:
        """What has to fit. Beyond ``total``, the node swaps or its kernel kills a guest."""
        return self.own + self.guests.held

    @property
    def left(self) -> int:
        """What further guests can use; negative if the node is overfull."""
        return self.total - self.needed

    def percent(self, size: int) -> int:
        return round(100 * size / self.total) if self.total else 0


def used_beside(facts: NodeFacts, guests: Iterable[Guest]) -> int:
    """Return the bytes that a node uses beside what its running guests count for."""
    return (facts.memory_used or 0) + facts.memory_shared - sum(guest.memory_in_use for guest in guests)


def estimate_vm_memory(facts: NodeFacts, guests: Sequence[Guest], windows: Collection[int]) -> dict[int, int]:
    """Return by VMID the bytes that VMs use, with their share of what only the figures of their node show.

    ``memhost`` lacks the pages that KSM has merged. Proxmox VE 8 only has ``mem``, which lacks the cache of Windows.

    :param guests: the running guests of the node.
    """
    vms = [guest for guest in guests if guest.type == "qemu" and guest.memory_in_use]
    if any(vm.memhost for vm in vms):
        hidden = facts.memory_shared - sum(max(0, vm.mem - vm.memhost) for vm in vms)
    else:
        hidden = used_beside(facts, guests) - LEAST_OWN
        vms = [vm for vm in vms if vm.vmid in windows]
    sizes = {}
    weight = sum(vm.memory_in_use for vm in vms)
    # The fullest come first, so that the others get what these cannot hold.
    for vm in sorted(vms, key=lambda vm: vm.maxmem / vm.memory_in_use):
        share = min(vm.maxmem - vm.memory_in_use, hidden * vm.memory_in_use // weight)
        weight -= vm.memory_in_use
        if share > 0:
            sizes[vm.vmid] = vm.memory_in_use + share
            hidden -= share
    return sizes


def own_need(facts: NodeFacts, storages: Iterable[Storage], *, total: int, beside_guests: int) -> int:
    """Return the bytes that a node needs for itself, of those that it uses beside its guests."""
    cache = facts.zfs_cache
    if cache is None:
        cache = _assumed_zfs_cache(facts, storages, total, beside_guests)
    # By default, OpenZFS keeps 1/32 of the memory for its cache.
    can_shrink = max(0, cache - total // 32)
    return max(0, beside_guests - can_shrink)


def _assumed_zfs_cache(facts: NodeFacts, storages: Iterable[Storage], total: int, beside_guests: int) -> int:
    """Return the bytes that count as the cache of a node that does not report it, as in Proxmox VE 8.

    Without a limit, it takes half of the memory. Beside Ceph, only the installer's limit is assumed.
    """
    if not any(storage.type == ZFS and facts.name in (storage.nodes or (facts.name,)) for storage in storages):
        return 0
    limit = min(total // 10, 16 * _GIB) if "ceph" in facts.packages else total // 2
    return min(limit, beside_guests - LEAST_OWN)
