# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What other guests have to change before a refused layout is worth another dry run.

A need is cheap to test, unlike a layout. So a plan does not judge each refused guest again after each other guest.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from ...checks import blocking, disks, ha, receiving_pool, replication_jobs, space
from ...checks.capacity import MEMORY
from ...checks.devices import TAKEN
from ...checks.failover import FAILOVER_LOST
from ...checks.placement import STRICT
from ...model.cluster.resources import Guest
from ...model.guests.placement import APART, Placement
from ...model.state import ClusterState
from ...model.storage.disk import owner_of
from ...model.verdicts.huge_pages import reserved_pages
from .relatives import relatives_of

_Found = Mapping[str, Any]
"""A finding, as an error has it."""
_TOO_SMALL = frozenset(
    kind.id for kind in (space.SPACE, space.SPACE_UNSURE, disks.SPACE, disks.SPACE_UNSURE, replication_jobs.NO_SPACE)
)
_TOO_FULL = frozenset({receiving_pool.HEADROOM.id, space.SOURCE.id})
_ABOUT_RELATIVES = frozenset({blocking.HAS_CLONES.id, replication_jobs.CLONE.id, FAILOVER_LOST.id})
ABOUT_NEIGHBOURS = frozenset({MEMORY.id, *_TOO_SMALL, receiving_pool.HEADROOM.id, STRICT.id, ha.RULE.id, TAKEN.id})
"""The findings that can end when another guest leaves the target."""


@dataclass(frozen=True, slots=True)
class FreeMemory:
    """A node has so many bytes of memory left."""

    node: str
    size: int

    def is_met(self, state: ClusterState) -> bool:
        return _free_memory(state, self.node) >= self.size


@dataclass(frozen=True, slots=True)
class FreeSpace:
    """A storage of a node has so many bytes left."""

    node: str
    storage: str
    size: int

    def is_met(self, state: ClusterState) -> bool:
        return _free_space(state, self.node, self.storage) >= self.size


@dataclass(frozen=True, slots=True)
class ChangeOf:
    """One of some guests has another node, other disks or other jobs than it had.

    :ivar before: these, by VMID.
    """

    before: Mapping[int, object]

    @classmethod
    def guests(cls, vmids: Iterable[int], state: ClusterState) -> ChangeOf:
        return cls({vmid: _layout_in(state, vmid) for vmid in vmids})

    def is_met(self, state: ClusterState) -> bool:
        return any(_layout_in(state, vmid) != layout for vmid, layout in self.before.items())


Need = FreeMemory | FreeSpace | ChangeOf  # pylint: disable=unsupported-binary-operation
NEVER = ChangeOf({})
"""The need of a refusal that no other guest is known to end."""


def need_behind(found: _Found, guest: Guest, state: ClusterState, placement: Callable[[], Placement]) -> Need:
    """Return what has to change, at the least, for a blocking finding to end.

    :param state: the cluster on which the guest was refused, before its first step.
    :param placement: returns the placement rules with their guests.
    """
    node, evidence = found.get("node", ""), found.get("evidence", {})
    if found["id"] == MEMORY.id:
        more = _free_memory(state, node) + 1
        return FreeMemory(node, more if reserved_pages(state, node) else max(more, state.load_of(guest.vmid).used))
    if found["id"] in _TOO_SMALL | _TOO_FULL:
        storage = found.get("storage", "")
        missing = evidence.get("needed", 0) - evidence.get("free", 0) if found["id"] in _TOO_SMALL else 0
        return FreeSpace(node, storage, _free_space(state, node, storage) + max(missing, 1))
    return ChangeOf.guests(_guests_behind(found, guest, state, placement) - {guest.vmid}, state)


def may_hold(state: ClusterState, node: str, guest: Guest) -> bool:
    """Return whether the memory of a node may be enough for a guest. Free huge pages do not show as free memory."""
    return _free_memory(state, node) >= state.load_of(guest.vmid).used or bool(reserved_pages(state, node))


def _guests_behind(found: _Found, guest: Guest, state: ClusterState, placement: Callable[[], Placement]) -> set[int]:
    """Return the guests that can end a finding by a change of their own."""
    kind, evidence = found["id"], found.get("evidence", {})
    if kind in _ABOUT_RELATIVES:
        return relatives_of(state, guest)
    if kind == disks.BASE.id:
        return {owner_of(volid) or 0 for volid in evidence["clones"]}
    if kind == TAKEN.id:
        return set(evidence["holders"])
    if kind == ha.RULE.id and (rival := state.guest_of(evidence["sid"])):
        return {rival.vmid}
    if kind == STRICT.id:
        rules = [rule for rule in placement().of(guest.vmid) if rule.name == evidence["rule"]]
        there = {item.vmid for item in state.guests_on(found["node"])}
        return {vmid for rule in rules for vmid in rule.guests if vmid in there or rule.keep != APART}
    return set()


def _free_memory(state: ClusterState, name: str) -> int:
    node = state.node(name)
    return state.memory_of(node).left if node is not None else 0


def _free_space(state: ClusterState, node: str, storage: str) -> int:
    status = state.storage_on(storage, node)
    return status.avail if status is not None else 0


def _layout_in(state: ClusterState, vmid: int) -> object:
    return state.guest(vmid), state.config(vmid), state.jobs_of(vmid)
