# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Takes renamed guests and removed nodes into the variables of a file, before they are compared with the cluster."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from typing import Any

from ...common.quantity import format_short_list
from ...common.spelling import match_ignoring_case
from ...inputs.values import names_in
from ...model.cluster.resources import Resources
from ...model.guests.identity import Identity, Occupants
from ...model.guests.known_guests import Roster, parse_identities, parse_known_guests
from ...planning.drift.export import exported_rule_name

Rule = dict[str, Any]


@dataclass(slots=True)
class Refreshed:
    """The variables of a file, adjusted to renamed guests and removed nodes.

    :ivar notes: what the user should know of the changes.
    """

    variables: dict[str, Any]
    notes: list[str] = field(default_factory=list)


def refresh_variables(variables: Mapping[str, Any], seen: Resources, occupants: Occupants) -> Refreshed:
    """Return the variables with the new names of guests, and without nodes that are gone.

    What is malformed stays as it is, for the reader of the variables to refuse.
    """
    result = Refreshed(dict(variables))
    _apply_new_names(result, seen, occupants)
    nodes = [node.name for node in seen.nodes]
    for name in ("replication_rules", "pve_placement"):
        if isinstance(rules := result.variables.get(name), list):
            changed = (_on_existing_nodes(rule, nodes, result.notes) for rule in rules)
            result.variables[name] = [rule for rule in changed if rule is not None]
    if isinstance(storages := variables.get("zfs_storage_standard"), Mapping):
        result.variables["zfs_storage_standard"] = {
            name: _storage_on_existing_nodes(row, nodes) for name, row in storages.items()
        }
    return result


def _storage_on_existing_nodes(row: Any, nodes: Collection[str]) -> Any:
    """Return a storage without the nodes that are gone. If its definition still has one, the update puts it back."""
    if not isinstance(row, Mapping):
        return row
    named = names_in(row.get("nodes") or (), "zfs_storage_standard: nodes")
    left = [name for name in named if match_ignoring_case(name, nodes) in nodes]
    if len(left) == len(named):
        return row
    return {**row, "nodes": left}


def known_identities(variables: Mapping[str, Any]) -> dict[int, Identity]:
    """Return the identities of the guests that the variables list, by VMID."""
    return parse_identities(parse_known_guests(variables.get("pve_guests")), variables.get("pve_identities"))


def _apply_new_names(result: Refreshed, seen: Resources, occupants: Occupants) -> None:
    """Replace the old names of renamed guests in the rules.

    A guest that may be another one keeps its rules, and a note asks the user.
    """
    known = known_identities(result.variables)
    names = {vmid: identity.name for vmid, identity in known.items()}
    roster = Roster(seen.guests, names, {vmid: occupants.sameness(vmid, one) for vmid, one in known.items()})
    for variable in ("replication_rules", "pve_placement"):
        if isinstance(rules := result.variables.get(variable), list):
            result.variables[variable] = [_rule_with_new_names(rule, roster) for rule in rules]
    unsure = roster.unsure()
    if unsure:
        # The comparison then takes them as they are, and the update writes their new lines.
        result.variables["pve_guests"] = "".join(
            f"{vmid} {name}\n" for vmid, name in names.items() if vmid not in unsure
        )
    result.notes += [
        f"{guest.label} keeps the placement rules of {guest.vmid} {names[guest.vmid]}. If it is another guest, take"
        " it out of them."
        for guest in seen.guests
        if guest.vmid in unsure
    ]


def _rule_with_new_names(rule: Any, roster: Roster) -> Any:
    if isinstance(rule, Mapping) and "guests" in rule:
        return {**rule, "guests": _renamed(rule["guests"], roster)}
    return rule


def _renamed(guests: Any, roster: Roster) -> Any:
    """Return the guests of a rule as they are written, with the new names."""
    if isinstance(guests, Mapping):
        return {key: _renamed(value, roster) if key in ("name", "names") else value for key, value in guests.items()}
    if isinstance(guests, list):
        return [_renamed(word, roster) for word in guests]
    if not isinstance(guests, str):
        return guests
    words = []
    for word in re.split(r"([,\s]+)", guests):
        guest = roster.find_by_former_name(word) if word else None
        words.append(guest.name if guest else word)
    return "".join(words)


def _on_existing_nodes(rule: Any, nodes: Collection[str], notes: list[str]) -> Any:
    """Return the rule without the nodes that are gone; None if it then asks for nothing."""
    if not isinstance(rule, Mapping):
        return rule
    gone: set[str] = set()

    def exists(name: Any) -> bool:
        """Return whether the cluster has the node, and remember its name if not."""
        if match_ignoring_case(str(name), nodes) not in nodes:
            gone.add(str(name))
        return str(name) not in gone

    left: Rule = dict(rule)
    for key, value in rule.items():
        if key in ("replicas", "nodes", "node") and isinstance(value, list | str):
            left[key] = list(filter(exists, names_in(value, key)))
        elif key == "sets" and isinstance(value, list) and all(isinstance(group, list) for group in value):
            groups = [list(filter(exists, group)) for group in value]
            left[key] = [group for group in groups if len(group) > 1]
        elif key == "priorities" and isinstance(value, Mapping):
            left[key] = {name: number for name, number in value.items() if exists(name)}
        elif key == "per_replica" and isinstance(value, list) and all(isinstance(row, Mapping) for row in value):
            left[key] = [row for row in value if exists(row.get("node"))]
    if not gone:
        return rule
    left = {key: value for key, value in left.items() if value or value == rule[key]}
    is_void = len(left.get("replicas", ())) < 2 and not left.keys() & {"sets", "nodes", "node", "keep"}
    fate = "was removed, because it has too few nodes without" if is_void else "no longer names"
    notes.append(
        f"The rule '{rule.get('name', '')}' {fate} {format_short_list(sorted(gone))}, which the cluster does not have."
    )
    if is_void:
        return None
    replicas, schedule = rule.get("replicas"), rule.get("schedule", "")
    if isinstance(replicas, list) and rule.get("name") == exported_rule_name(replicas, schedule):
        left["name"] = exported_rule_name(left.get("replicas", ()), schedule)
    return left
