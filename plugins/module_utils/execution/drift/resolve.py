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
from ...model.cluster import Guest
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


def lacks_names(found: FoundCluster, selector: Any) -> bool:
    """Return whether it may mean a guest whose name is unknown, as it is some minutes after its node has gone off."""
    typed = parse_guests(selector)
    by_name = "names" in typed or any(not word.replace("-", "").isdigit() for word in typed.get("listed", ()))
    return by_name and not all(guest.name for guest in found.state.guests)


def _replication(session: Session, found: FoundCluster, rows: list[dict[str, Any]], nodes: Sequence[str]) -> Rules:
    if not rows:
        return {}
    guests = found.state.guests
    unsure = [row for row in rows if lacks_names(found, {"names": "*"} if "query" in row else row.get("guests"))]
    lenient = REPLICAS in found.hidden or bool(unsure)
    if REPLICAS not in found.hidden:
        _check_guests(guests, [row for row in rows if row not in unsure])
    request = from_options({"rules": answered(session, [_respelled(row, nodes) for row in rows])})
    _check_schedules(session, request)
    rules = request.by_guest(guests, lenient=lenient)
    used = set(map(id, rules.values()))
    for _selector, rule in request.rules:
        if id(rule) not in used and not lenient:
            raise Invalid(f"{_about(rule.name)} applies to no guest: none matches, or earlier rules match them all.")
    if not unsure:
        return rules
    # A misspelt name cannot be told from an unknown one, and must not cost a guest its replicas.
    without_rule = {job.guest for job in found.state.replication_jobs} - rules.keys()
    return rules | {guest.vmid: None for guest in guests if not guest.name or guest.vmid in without_rule}


def _check_guests(guests: Sequence[Guest], rows: Sequence[Mapping[str, Any]]) -> None:
    """Patterns and tags may overlap, since the first rule applies. Naming a guest twice is a mistake."""
    index = GuestIndex(guests)
    listed: dict[int, str] = {}
    for row in rows:
        selected = index.select(row.get("guests"), f"{_about(row['name'])}: guests")
        typed = set(parse_guests(row.get("guests")).get("listed", ()))
        for guest in (guest for guest in selected if {str(guest.vmid), guest.name} & typed):
            if guest.vmid in listed:
                other = listed[guest.vmid]
                raise Invalid(f"{_about(row['name'])} lists {guest.label}, and so does '{other}'. Remove it from one.")
            listed[guest.vmid] = row["name"]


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
