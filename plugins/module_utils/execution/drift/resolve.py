# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds the guests and nodes that the variables mean, and refuses variables that do not fit the cluster."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from ...api.errors import Invalid
from ...api.session import Session
from ...inputs.guests import GuestIndex, parse_guests
from ...inputs.placement import placement_of
from ...model.meant import meant, spelled
from ...model.placement import PlacementRule
from ...model.propstring import words
from ...model.schedule import normal_form
from ...model.zfs_storage import ZfsDefinition
from ...planning.drift.found import PLACEMENT, REPLICAS, FoundCluster
from ...planning.drift.replicas import Rules
from ...planning.drift.storages import completed
from ..replication.policy_request import PolicyRequest, answered, from_options
from ..replication.read import check_schedule
from .read import read_found
from .wanted import Wanted


@dataclass(frozen=True, slots=True, kw_only=True)
class Comparison:
    """What is wanted of this cluster, beside what was found."""

    wanted: Wanted
    found: FoundCluster
    storages: tuple[ZfsDefinition, ...]
    rules: Rules
    placement: tuple[PlacementRule, ...]


def look(session: Session, wanted: Wanted) -> Comparison:
    """Read the cluster. :raises Invalid: a rule selects nobody, names a node that is gone, or contradicts another."""
    found = read_found(session, None if wanted.storages is None else [want.id for want in wanted.storages])
    nodes = [node.name for node in found.state.nodes]
    storages = tuple(_storage(found, want, nodes, wanted.exact) for want in wanted.storages or ())
    rules = _replication(session, found, wanted.rules or [], nodes)
    lenient = PLACEMENT in found.hidden
    placement = placement_of(wanted.placement, {}, found.state.guests, nodes, lenient=lenient, with_tags=False)
    _refuse_apart_from_data(placement.rules, rules)
    return Comparison(wanted=wanted, found=found, storages=storages, rules=rules, placement=placement.rules)


def _storage(found: FoundCluster, want: ZfsDefinition, nodes: Sequence[str], exact: bool) -> ZfsDefinition:
    row = found.definitions.get(want.id)
    # Proxmox VE keeps the names of removed nodes in a definition.
    known = [*nodes, *words((row or {}).get("nodes"))]
    named = _nodes(want.nodes or (), known, f"zfs_storage_standard.{want.id}")
    return completed(replace(want, nodes=tuple(sorted(named))), row, exact)


def _nodes(names: Sequence[str], known: Collection[str], about: str) -> list[str]:
    found = [spelled(str(name), known) for name in names]
    for name in found:
        if name not in known:
            raise Invalid(f"{about} names {name}, which is not a node of the cluster.{meant(name, known)}")
    return found


def _replication(session: Session, found: FoundCluster, rows: list[dict[str, Any]], nodes: Sequence[str]) -> Rules:
    if not rows:
        return {}
    guests = found.state.guests
    # Some minutes after a node has gone off, the names of its guests are unknown.
    lenient = REPLICAS in found.hidden or not all(guest.name for guest in guests)
    index = GuestIndex(guests, lenient=lenient)
    listed: dict[int, str] = {}
    for row in rows:
        selected = index.select(row.get("guests"), f"{_about(row['name'])}: guests")
        typed = set(parse_guests(row.get("guests")).get("listed", ()))
        # Patterns and tags may overlap, since the first rule applies. Naming a guest twice is a mistake.
        for guest in (guest for guest in selected if {str(guest.vmid), guest.name} & typed):
            if guest.vmid in listed:
                other = listed[guest.vmid]
                raise Invalid(f"{_about(row['name'])} lists {guest.label}, and so does '{other}'. Remove it from one.")
            listed[guest.vmid] = row["name"]
    request = from_options({"rules": answered(session, [_respelled(row, nodes) for row in rows])})
    _check_schedules(session, request)
    rules = request.by_guest(guests, lenient=lenient)
    used = set(map(id, rules.values()))
    for _selector, rule in request.rules:
        if id(rule) not in used and not lenient:
            raise Invalid(f"{_about(rule.name)} applies to no guest: none matches, or earlier rules match them all.")
    by_name = any(not word.isdigit() for selector, _rule in request.rules for word in selector.listed)
    return rules | {guest.vmid: None for guest in guests if by_name and not guest.name}


def _about(name: str) -> str:
    return f"Replication rule '{name}'"


def _respelled(row: Mapping[str, Any], nodes: Sequence[str]) -> dict[str, Any]:
    about = _about(row["name"])
    return {
        **row,
        "replicas": _nodes(row.get("replicas", ()), nodes, about),
        "sets": [_nodes(group, nodes, about) for group in row["sets"]],
        "per_replica": [item | {"node": _nodes([item["node"]], nodes, about)[0]} for item in row["per_replica"]],
    }


def _check_schedules(session: Session, request: PolicyRequest) -> None:
    rules = (rule for _selector, rule in request.rules)
    names = {own.schedule: rule.name for rule in rules for own in (rule.settings, *rule.per_replica.values())}
    for schedule, name in names.items():
        if schedule is not None and normal_form(schedule) is None:
            try:
                check_schedule(session, schedule)
            except Invalid as wrong:
                raise Invalid(f"{_about(name)}: {wrong.message}") from None


def _refuse_apart_from_data(placement: Sequence[PlacementRule], rules: Rules) -> None:
    for place in (place for place in placement if place.nodes):
        for vmid in sorted(place.guests):
            rule = rules.get(vmid)
            if rule is not None and all(map(place.nodes.isdisjoint, rule.sets)):
                raise Invalid(
                    f"The placement rule '{place.name}' and the replication rule '{rule.name}' contradict each other:"
                    f" {vmid} may not run on any node that has its data. Change one of them."
                )
