# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds the guests and nodes that the variables mean, and refuses variables that do not fit the cluster."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

from ...api.errors import Invalid
from ...api.session import Session
from ...common.propstring import parse_list
from ...common.spelling import match_ignoring_case, suggest_name
from ...inputs.guests import GuestIndex, parse_guests
from ...inputs.placement import build_placement
from ...model.cluster.resources import Resources
from ...model.guests.known_guests import NOBODY, GoneGuest, Roster, Selection
from ...model.guests.placement import PlacementRule, WantedRule
from ...model.replication.schedule import parse_schedule
from ...model.storage.zfs_storage import ZfsDefinition
from ...model.verdicts.ha_placement import guests_in_ha_rules
from ...planning.drift.found import DRIFTED, PLACEMENT, REPLICAS, FoundCluster, Item
from ...planning.drift.narrowing import may_remove_nodes
from ...planning.drift.network import networks_in
from ...planning.drift.replicas import Rules
from ...planning.drift.storages import may_leave, storages_to_remove, with_storage_defaults
from ...planning.replication.policy import PolicyRule
from ..datacenter.network_info import with_address_evidence
from ..guest.identity import read_occupants
from ..replication.policy_request import PolicyRequest, from_options, resolve_queries
from ..replication.read import check_schedule
from ..snapshot.networks import Care
from .identity import require_own_cluster
from .read import read_found_cluster, with_doubtful_replicas
from .wanted import Wanted


@dataclass(frozen=True, slots=True, kw_only=True)
class Comparison:
    """What is wanted of this cluster, beside what was found.

    :ivar leaving: storages that are to go, each with the target for its disks, which may be empty.
    :ivar rules: the replication rule of each guest.
    :ivar all_rules: the replication rules in the order of the file.
    :ivar placement: the placement rules with their guests.
    :ivar placement_rules: the placement rules as they are written, but without the guests that are gone.
    :ivar gone: guests that rules name, and that the cluster does not have.
    :ivar stale: an item for each guest that is gone, and for each rule that selects nobody.
    """

    wanted: Wanted
    found: FoundCluster
    roster: Roster
    storages: tuple[ZfsDefinition, ...]
    leaving: Mapping[str, str]
    rules: Rules
    all_rules: tuple[PolicyRule, ...]
    placement: tuple[PlacementRule, ...]
    placement_rules: tuple[WantedRule, ...]
    gone: tuple[GoneGuest, ...]
    stale: tuple[Item, ...]


def read_comparison(session: Session, wanted: Wanted, *, lenient: bool = False) -> Comparison:
    """Read the cluster, and resolve the guests, nodes and storages that the variables mean in it.

    :param lenient: whether a rule that selects nobody is reported as an item instead of an error.
    :raises Invalid: the file is for another cluster, or a rule names a node that is gone or contradicts another.
    """
    found = read_found_cluster(session, partial(_needs_configs, wanted))
    require_own_cluster(wanted, found.state)
    found = replace(
        found, networks=with_address_evidence(session, found.networks, networks_in(wanted.options), Care.ASK_SHELL)
    )
    guests = found.state.guests
    nodes = [node.name for node in found.state.nodes]
    storages = tuple(_resolve_storage(found, want, nodes, wanted.exact) for want in wanted.storages or ())
    _check_targets(found, wanted)
    marked = {vmid: known for vmid, known in wanted.identities.items() if known.marks}
    occupants = read_occupants(session, Resources(guests, found.state.nodes), marked.items())
    verdicts = {vmid: occupants.sameness(vmid, known) for vmid, known in marked.items()}
    chooser = _Chooser(found, Roster(guests, wanted.guests, verdicts), lenient)
    unsure = chooser.roster.unsure()
    all_rules, rules = _resolve_replication_rules(session, chooser, wanted.rules or [], nodes)
    written = []
    for rule in wanted.placement:
        # A guest that may be another one keeps its rules, but is not added to a rule of HA.
        keep = guests_in_ha_rules(found.state, rule.name) if rule.ha else unsure
        selection = chooser.without_gone_guests(PLACEMENT, rule.name, rule.guests, keep)
        if selection is not NOBODY:
            written.append(replace(rule, guests=selection))
    placement = build_placement(written, {}, guests, nodes, lenient=PLACEMENT in found.hidden, with_tags=False)
    _refuse_apart_from_data(placement.rules, rules)
    return Comparison(
        wanted=wanted,
        found=with_doubtful_replicas(session, found, rules),
        roster=chooser.roster,
        storages=storages,
        leaving=storages_to_remove(found, storages, wanted.absent),
        rules=rules,
        all_rules=all_rules,
        placement=placement.rules,
        placement_rules=tuple(written),
        gone=tuple(chooser.gone.values()),
        stale=tuple(chooser.stale),
    )


def _needs_configs(wanted: Wanted, row: Mapping[str, Any]) -> bool:
    """Return whether the storage may be removed or lose nodes, so that guests' configurations are needed."""
    wishes = wanted.storages or ()
    return may_leave(row, wishes, wanted.absent) or may_remove_nodes(row, wishes)


class _Chooser:
    """Takes the guests that are gone out of the rules, and remembers them."""

    def __init__(self, found: FoundCluster, roster: Roster, lenient: bool) -> None:
        self.found, self.roster, self.lenient = found, roster, lenient
        self.strict_index = GuestIndex(found.state.guests)
        self.index = GuestIndex(found.state.guests, lenient=True)
        self.gone: dict[str, GoneGuest] = {}
        self.stale: list[Item] = []

    def without_gone_guests(self, area: str, rule: str, selection: Selection, keep: Collection[int] = ()) -> Selection:
        """Return a rule's selection without the guests that are gone, and note those as drift.

        :raises Invalid: a condition, such as a tag, selects nobody.
        """
        if area in self.found.hidden:
            return selection
        left, gone = self.roster.remove_gone_guests(selection, keep)
        for guest in gone:
            if guest.word not in self.gone:
                self.gone[guest.word] = guest
                self.stale.append(Item(area, guest.label, DRIFTED, wanted=f"a guest of '{rule}'", found=guest.why))
        if left is NOBODY or may_select_unnamed_guest(self.found, left):
            return left
        try:
            self.strict_index.select(left, f"{_rule_label(rule, area)}: guests")
        except Invalid as nobody:
            self.report_empty_rule(area, rule, nobody)
            vmids = [str(guest.vmid) for guest in self.index.select(left)]
            return {"vmids": vmids} if vmids else NOBODY
        return left

    def report_empty_rule(self, area: str, rule: str, error: Invalid) -> None:
        """Note a rule that selects nobody as drift, or raise the error unless ``lenient``."""
        if not self.lenient:
            raise error
        self.stale.append(Item(area, f"rule {rule}", DRIFTED, wanted="guests that it selects", found=error.message))


def _check_targets(found: FoundCluster, wanted: Wanted) -> None:
    """Check that the storages to remove are ZFS storages, and that their ``move_to`` exists."""
    known = {*found.definitions, *(want.id for want in wanted.storages or ())}
    for name, target in wanted.absent.items():
        if name in found.definitions and name not in found.zfs:
            raise Invalid(
                f"zfs_storage_standard.{name} is not a ZFS storage. Drain it with pve.mobility.drain_storage."
            )
        if name in found.zfs and target and target not in known:
            about = f"zfs_storage_standard.{name}: move_to"
            raise Invalid(f"{about} names {target}, which is not a storage.{suggest_name(target, known)}")


def _resolve_storage(found: FoundCluster, want: ZfsDefinition, nodes: Sequence[str], exact: bool) -> ZfsDefinition:
    """Return the wanted definition with its nodes checked, and what it leaves out filled in."""
    row = found.definitions.get(want.id)
    # Proxmox VE keeps the names of removed nodes in a definition.
    known = [*nodes, *parse_list((row or {}).get("nodes"))]
    named = _resolve_node_names(want.nodes or (), known, f"zfs_storage_standard.{want.id}")
    if row is None and want.mountpoint is None:
        # Containers are found below the mount point, which a new ID of their dataset must not change.
        others = (other.get("mountpoint") for other in found.zfs.values() if other.get("pool") == want.pool)
        want = replace(want, mountpoint=next(filter(None, others), None))
    return with_storage_defaults(replace(want, nodes=tuple(sorted(named))), row, exact)


def _resolve_node_names(names: Sequence[str], known: Collection[str], about: str) -> list[str]:
    """Return the names as the cluster spells them, and refuse unknown ones."""
    found = [match_ignoring_case(str(name), known) for name in names]
    for name in found:
        if name not in known:
            raise Invalid(f"{about} names {name}, which is not a node of the cluster.{suggest_name(name, known)}")
    return found


def may_select_unnamed_guest(found: FoundCluster, selector: Any) -> bool:
    """Return whether the selector uses names while the name of some guest is unknown.

    That is so some minutes after the guest's node has gone off.
    """
    typed = parse_guests(selector)
    by_name = "names" in typed or any(not word.replace("-", "").isdigit() for word in typed.get("listed", ()))
    return by_name and not all(guest.name for guest in found.state.guests)


def _resolve_replication_rules(
    session: Session, chooser: _Chooser, rows: list[dict[str, Any]], nodes: Sequence[str]
) -> tuple[tuple[PolicyRule, ...], Rules]:
    """Return all replication rules, and that of each guest."""
    if not rows:
        return (), {}
    found, guests = chooser.found, chooser.found.state.guests
    unsure = any(
        may_select_unnamed_guest(found, {"names": "*"} if "query" in row else row.get("guests")) for row in rows
    )
    lenient = REPLICAS in found.hidden or unsure
    typed = [parse_guests(row.get("guests"), f"{_rule_label(row['name'])}: guests") for row in rows]
    selections = [
        chooser.without_gone_guests(REPLICAS, row["name"], selected) for row, selected in zip(rows, typed, strict=True)
    ]
    rows = [
        _with_resolved_nodes(row, nodes) | {"guests": selected} for row, selected in zip(rows, selections, strict=True)
    ]
    _refuse_listed_twice(chooser.index, rows)
    request = from_options({"rules": resolve_queries(session, rows)})
    _check_schedules(session, request)
    all_rules = tuple(rule for _selector, rule in request.rules)
    rules = request.by_guest(guests, lenient=lenient)
    used = set(map(id, rules.values()))
    for rule, selection in zip(all_rules, selections, strict=True):
        if id(rule) not in used and selection is not NOBODY and not lenient:
            error = Invalid(
                f"{_rule_label(rule.name)} applies to no guest: none matches, or earlier rules match them all."
            )
            chooser.report_empty_rule(REPLICAS, rule.name, error)
    if not unsure:
        return all_rules, rules
    # A misspelt name cannot be told from an unknown one, and must not cost a guest its replicas.
    without_rule = {job.guest for job in found.state.replication_jobs} - rules.keys()
    return all_rules, rules | {guest.vmid: None for guest in guests if not guest.name or guest.vmid in without_rule}


def _refuse_listed_twice(index: GuestIndex, rows: Sequence[Mapping[str, Any]]) -> None:
    """Refuse a guest that two replication rules list by its ID or name.

    Patterns and tags may overlap, since the first rule applies.
    """
    listed: dict[int, str] = {}
    for row in rows:
        typed = set(row["guests"].get("listed", ()))
        for guest in index.select(row["guests"]):
            if typed.isdisjoint({str(guest.vmid), guest.name}):
                continue
            if guest.vmid in listed:
                other = listed[guest.vmid]
                raise Invalid(
                    f"{_rule_label(row['name'])} lists {guest.label}, and so does '{other}'. Remove it from one."
                )
            listed[guest.vmid] = row["name"]


def _rule_label(name: str, area: str = REPLICAS) -> str:
    """Return the words that name a replication or placement rule in a message."""
    kind = "Replication" if area == REPLICAS else "Placement"
    return f"{kind} rule '{name}'"


def _with_resolved_nodes(row: Mapping[str, Any], nodes: Sequence[str]) -> dict[str, Any]:
    """Return the rule with its node names checked, and spelled as the cluster does."""
    about = _rule_label(row["name"])
    return {
        **row,
        "replicas": _resolve_node_names(row.get("replicas", ()), nodes, about),
        "sets": [_resolve_node_names(group, nodes, about) for group in row["sets"]],
        "per_replica": [
            item | {"node": _resolve_node_names([item["node"]], nodes, about)[0]} for item in row["per_replica"]
        ],
    }


def _check_schedules(session: Session, request: PolicyRequest) -> None:
    rules = (rule for _selector, rule in request.rules)
    names = {settings.schedule: rule.name for rule in rules for settings in (rule.settings, *rule.per_replica.values())}
    for schedule, name in names.items():
        if schedule is not None and parse_schedule(schedule) is None:
            try:
                check_schedule(session, schedule)
            except Invalid as wrong:
                raise Invalid(f"{_rule_label(name)}: {wrong.message}") from None


def _refuse_apart_from_data(placement: Sequence[PlacementRule], rules: Rules) -> None:
    """Refuse a placement rule that allows a guest none of the nodes with its data."""
    for place in placement:
        if not place.nodes:
            continue
        for vmid in sorted(place.guests):
            rule = rules.get(vmid)
            if rule is not None and all(map(place.nodes.isdisjoint, rule.sets)):
                raise Invalid(
                    f"The placement rule '{place.name}' and the replication rule '{rule.name}' contradict each other:"
                    f" {vmid} may not run on any node that has its data. Change one of them."
                )
