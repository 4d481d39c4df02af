# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads what the steps of guests are planned by.

Requests: 1 for each guest, 1 for the storages, 1 for the jobs and 1 for each node, 1 for HA's rules, and 1 for each
storage of each node with a replica.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import TypeVar

from ...api.errors import Invalid, MobilityError, NodeUnreachable, NotFound
from ...api.session import Session
from ...common.grouped import group_by_key
from ...common.quantity import join_with_and
from ...common.spelling import suggest_name
from ...model.cluster.resources import Guest, Resources
from ...model.guests.guest_config import GuestConfig
from ...model.records.recovery import dead_node_remedy
from ...model.state import ClusterState
from ...model.storage.storage_types import ZFS
from ...model.verdicts.replica import Replica
from ...planning.layout.steps import LayoutStep, plan_steps
from ...planning.layout.wish import Layout, Wish, layout_of, storages_by_disk
from ..locate import find_guest, find_node
from .lists import GuestLists

Value = TypeVar("Value")
_MOST_HINTS = 20
"""The unknown names that get a suggestion. A file with more is not misspelt, but of another cluster."""


@dataclass(frozen=True, slots=True)
class LayoutPlan:
    """A guest as it is, as it is wanted, and the steps between.

    :ivar state: the cluster with this guest alone.
    :ivar replicas: the verdict on each of its replicas, by node.
    """

    seen: Resources
    state: ClusterState
    guest: Guest
    config: GuestConfig
    layout: Layout
    replicas: dict[str, Replica]
    steps: list[LayoutStep]

    @property
    def storages(self) -> set[str]:
        """The storages of the guest's disks in the end."""
        return set((storages_by_disk(self.config) | dict(self.layout.disks)).values())


def read_plan(session: Session, seen: Resources, name: str, wish: Wish) -> LayoutPlan:
    """Read a guest, and plan its steps.

    :raises MobilityError: the wish names what does not exist, or cannot be true of this guest.
    """
    plans, errors = read_plans(session, seen, {name: wish})
    if errors:
        raise errors[name]
    return plans[name]


def read_plans(
    session: Session, seen: Resources, wishes: Mapping[str, Wish]
) -> tuple[dict[str, LayoutPlan], dict[str, MobilityError]]:
    """Read guests, and return by the given names their plans, and why the others have none.

    :raises Invalid: two names mean one guest.
    """
    errors: dict[str, MobilityError] = {}

    def for_each(names: Iterable[str], work: Callable[[str], Value]) -> dict[str, Value]:
        found = {}
        for name in names:
            try:
                found[name] = work(name)
            except MobilityError as error:
                errors[name] = error
        return found

    guests = for_each(wishes, lambda name: find_guest(seen, name, with_hint=len(errors) < _MOST_HINTS))
    _require_each_once(guests)
    guests = for_each(guests, lambda name: _require_in_reach(seen, guests[name], wishes[name]))
    lists = GuestLists(session, seen, list(guests.values()))
    states = for_each(guests, lambda name: lists.state_of(guests[name]))
    replicas = lists.read_replicas(list(states.values()))
    return for_each(
        states, lambda name: plan_for(seen, states[name], wishes[name], replicas[guests[name].vmid])
    ), errors


def plan_for(seen: Resources, state: ClusterState, wish: Wish, replicas: dict[str, Replica]) -> LayoutPlan:
    """Return the plan for the one guest of a state.

    :raises MobilityError: the wish cannot be true of this guest.
    """
    (guest,), (config,) = state.guests, state.guest_configs
    layout = _possible_layout(wish, state)
    sound = [node for node, replica in replicas.items() if replica.can_replace_another]
    lacking = [node for node, replica in replicas.items() if replica.missing]
    steps = plan_steps(state, layout, sound, lacking)
    return LayoutPlan(seen, state, guest, config=config, layout=layout, replicas=replicas, steps=steps)


def _require_each_once(guests: Mapping[str, Guest]) -> None:
    for names in group_by_key((guest.vmid, name) for name, guest in guests.items()).values():
        if len(names) > 1:
            raise Invalid(f"layouts has {guests[names[0]].label} twice, as {join_with_and(names)}. Delete one entry.")


def _require_in_reach(seen: Resources, guest: Guest, wish: Wish) -> Guest:
    for node in filter(None, (wish.node, *(wish.replicas or ()))):
        find_node(seen, node)
    if find_node(seen, guest.node).status == "offline":
        remedy = dead_node_remedy(guest.node)
        raise NodeUnreachable(f"{guest.label} is on {guest.node}, which is offline: {remedy}.", node=guest.node)
    return guest


def _possible_layout(wish: Wish, state: ClusterState) -> Layout:
    """Return the end of a wish for the one guest of a state. Refuse one that no order of steps can reach."""
    (guest,), (config,) = state.guests, state.guest_configs
    layout, disks = layout_of(wish, state, guest), storages_by_disk(config)
    for key in sorted(layout.disks.keys() - disks.keys()):
        hint = suggest_name(key, disks) or f" It has {', '.join(disks) or 'none'}."
        raise NotFound(f"{guest.label} has no disk {key} that could move.{hint}")
    names = set((disks | dict(layout.disks)).values())
    for name in sorted(names):
        storage = state.storage(name)
        if storage is None:
            hint = suggest_name(name, (item.id for item in state.storages))
            message = f"The cluster has no storage {name}, or the user may not see it.{hint}"
            privileges = ["Datastore.Audit", "Datastore.AllocateSpace"]
            raise NotFound(message, path=f"/storage/{name}", privileges=privileges, storage=name)
        if not storage.on(layout.node):
            raise Invalid(
                f"{guest.label} cannot be on {layout.node} with disks on {name}, which is not available there. Add"
                f" {layout.node} to the nodes of {name}.",
                storage=name,
                node=layout.node,
            )
    is_on_zfs = any(item.id in names and item.type == ZFS and not item.shared for item in state.storages)
    if layout.replicas and not is_on_zfs and (layout.names_replicas or layout.disks or layout.node != guest.node):
        raise Invalid(
            f"{guest.label} would have no disk on local ZFS, so it cannot have a replica on"
            f" {join_with_and(sorted(layout.replicas))}. Set storage to a ZFS storage, or set replicas: []."
        )
    return layout
