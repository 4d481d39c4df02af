# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads the option ``placement``, and finds the guests of its rules, of ProxLB's tags and of ``max_down``."""

from __future__ import annotations

import math
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from ..common.errors import Invalid
from ..common.grouped import group_by_key
from ..common.quantity import format_count, format_short_list
from ..common.spelling import match_ignoring_case, suggest_name
from ..model.cluster.resources import Guest
from ..model.guests.identity import Identity, Occupants
from ..model.guests.known_guests import NOBODY, GoneGuest, Roster, identities_text, parse_identities, parse_known_guests
from ..model.guests.placement import APART, HOME, TOGETHER, Placement, PlacementRule, WantedRule
from .guests import GuestIndex, parse_guests
from .values import names_in, yes_or_no

_KEYS = ("name", "guests", "keep", "nodes", "strict", "ha", "priorities")
_KNOWN, _MARKS, _VERDICTS = "pve_guests", "pve_identities", "pve_verdicts"
"""The keys that are added to a rule on its way from the file to the work: its guests' names, marks and verdicts."""
_SINGULAR = {"guest": "guests", "node": "nodes"}
_PROXLB = {"plb_anti_affinity_": APART, "plb_affinity_": TOGETHER}
_PROXLB_PIN = "plb_pin_"


def parse_placement(value: Any) -> tuple[WantedRule, ...]:
    """Validate the option ``placement``, and return its rules.

    :raises Invalid: a rule is malformed. The message has its name.
    """
    if not value:
        return ()
    if not isinstance(value, list | tuple):
        raise Invalid("placement must be a list of rules, such as [{guests: {tags: [dns]}, keep: apart}].")
    return tuple(_parse_rule(row, number) for number, row in enumerate(value, 1))


def _parse_rule(row: Any, number: int) -> WantedRule:
    if not isinstance(row, Mapping):
        raise Invalid(f"Placement rule {number} is not a dictionary with guests, and keep or nodes.")
    values = {_SINGULAR.get(str(key), str(key)): value for key, value in row.items() if value is not None}
    name = " ".join(str(values.get("name", number)).split())
    about = _rule_title(name)
    for key in values:
        if key not in (*_KEYS, _KNOWN, _MARKS, _VERDICTS):
            raise Invalid(f"{about} has no option {key}: use {', '.join(_KEYS)}.{suggest_name(key, _KEYS)}")
    guests = parse_guests(values.get("guests"), f"{about}: guests")
    if not guests:
        raise Invalid(f"{about} has no guests. Name them, or write guests: all.")
    keep = str(values.get("keep", "")).strip().lower()
    if keep not in ("", APART, TOGETHER, HOME):
        raise Invalid(f"{about}: keep must be {APART}, {TOGETHER} or {HOME}, not {keep}.")
    nodes = names_in(values.get("nodes", []), f"{about}: nodes")
    if not keep and not nodes:
        raise Invalid(f"{about} asks for nothing. Add keep: {APART}, keep: {TOGETHER}, or nodes.")
    strict = yes_or_no(values.get("strict", False), f"{about}: strict")
    ha = yes_or_no(values.get("ha", False), f"{about}: ha")
    if ha and keep == HOME and not nodes:
        raise Invalid(f"{about}: HA has no rule like keep: {HOME}. Remove ha, or add nodes.")
    return WantedRule(
        name,
        guests,
        keep,
        nodes=tuple(nodes),
        strict=strict,
        known=parse_known_guests(values.get(_KNOWN)),
        verdicts=values[_VERDICTS] if isinstance(values.get(_VERDICTS), dict) else {},
        ha=ha,
        priorities=_parse_priorities(values.get("priorities", {}), nodes, ha, about),
    )


def _parse_priorities(value: Any, nodes: Sequence[str], ha: bool, about: str) -> dict[str, int]:
    if not isinstance(value, Mapping) or not all(str(number).isdecimal() for number in value.values()):
        raise Invalid(f"{about}: priorities must be a whole number for each node, such as {{pve1: 2, pve2: 1}}.")
    if value and not ha:
        raise Invalid(f"{about} has priorities, which only HA follows. Add ha: true.")
    for node in map(str, value):
        if node not in nodes:
            raise Invalid(
                f"{about} has a priority for {node}, which is not among its nodes.{suggest_name(node, nodes)}"
            )
    return {str(node): int(number) for node, number in value.items()}


def with_known_guests(rules: Any, pve_guests: Any, pve_identities: Any = None) -> Any:
    """Return the rules as typed, each with the recorded names and identities of its own guests."""
    known = parse_known_guests(pve_guests)
    if not known or not isinstance(rules, list):
        return rules
    completed = []
    identities = parse_identities(known, pve_identities)
    by_name = {name: vmid for vmid, name in known.items()}
    for row, rule in zip(rules, parse_placement(rules), strict=True):
        words = [word for values in rule.guests.values() for word in values]
        vmids = [int(word) if word.isdecimal() else by_name.get(word, 0) for word in words]
        lines = [f"{vmid} {known[vmid]}\n" for vmid in vmids if vmid in known]
        marked = {vmid: identities[vmid] for vmid in vmids if vmid in known and identities[vmid].has_marks}
        marks = {_MARKS: identities_text(Occupants(marked, {}), marked)} if marked else {}
        completed.append({**row, _KNOWN: "".join(lines), **marks} if lines else row)
    return completed


def identities_in(rules: Any) -> dict[int, Identity]:
    """Return the identities that :func:`with_known_guests` has added to the rules, by VMID."""
    if not isinstance(rules, list):
        return {}
    found: dict[int, Identity] = {}
    for row in rules:
        if isinstance(row, Mapping) and _MARKS in row:
            found |= parse_identities(parse_known_guests(row.get(_KNOWN)), row[_MARKS])
    return found


def renamed_guests_in(rules: Any, guests: Collection[Guest]) -> dict[int, Identity]:
    """Return the known identities of the rules' guests whose VMID has another name now.

    A guest that has the old ID and the old name keeps its rules, even if it is another guest.
    """
    known = identities_in(rules)
    named = (guest for guest in guests if guest.name and guest.vmid in known)
    return {guest.vmid: known[guest.vmid] for guest in named if guest.name != known[guest.vmid].name}


def with_verdicts(rules: Any, renamed: Mapping[int, Identity], occupants: Occupants) -> Any:
    """Return the rules, each with the verdict on whether the renamed guests are still the same."""
    verdicts = {vmid: occupants.sameness(vmid, known) for vmid, known in renamed.items()}
    return [{**row, _VERDICTS: verdicts} for row in rules] if verdicts else rules


def _rule_title(name: str) -> str:
    """Return ``Placement rule 'NAME'``, with which messages begin."""
    return f"Placement rule '{name}'"


def build_placement(
    wanted: Sequence[WantedRule],
    max_down: Mapping[str, int],
    guests: Collection[Guest],
    nodes: Collection[str],
    *,
    lenient: bool = False,
    with_tags: bool = True,
) -> Placement:
    """Return all rules with their guests. Templates have no place, and a single guest that is gone is left out.

    :param lenient: whether a condition may select nobody and a node may be gone, for work that must not wait for a tidy
        file.
    :param with_tags: whether to add the rules that tags stand for.
    :raises Invalid: a rule selects nobody, names a node that is gone, or can never hold.
    """
    # Some minutes after a node has gone off, the names of its guests are unknown.
    index = GuestIndex(guests, lenient=lenient or not all(guest.name for guest in guests))
    resolved = []
    gone: list[tuple[str, GoneGuest]] = []
    roster = Roster(guests if wanted else ())
    for rule in wanted:
        # A guest that may only have been renamed must not lose its rule.
        selection, missing = roster.for_other_file(rule.known, rule.verdicts).remove_gone_guests(
            rule.guests, keep=rule.known or ()
        )
        gone += [(rule.name, guest) for guest in missing]
        if selection is not NOBODY:
            resolved.append(_resolve_rule(replace(rule, guests=selection), index, nodes, lenient))
    home = frozenset(vmid for rule in resolved if rule.keep == HOME for vmid in rule.guests)
    # Of a rule that keeps guests at home, only its nodes are left to check, if it has any.
    resolved = [rule for rule in resolved if rule.keep != HOME or rule.nodes]
    resolved = [replace(rule, keep="") if rule.keep == HOME else rule for rule in resolved]
    if not lenient:
        _refuse_contradictions(resolved, nodes)
    non_templates = [guest for guest in guests if with_tags and not guest.template]
    rules = [*resolved, *_rules_from_tags(non_templates, max_down, nodes)]
    # A rule without nodes only has an effect on two guests or more.
    binding = [rule for rule in rules if len(rule.guests) > 1 or (rule.guests and rule.nodes)]
    return Placement(tuple(_with_attainable_limit(rule, nodes) for rule in binding), tuple(gone), home)


def _resolve_rule(rule: WantedRule, index: GuestIndex, nodes: Collection[str], lenient: bool) -> PlacementRule:
    """Return a rule with its selector resolved to VMIDs, and its nodes spelled as in the cluster."""
    about = _rule_title(rule.name)
    allowed = {match_ignoring_case(name, nodes) for name in rule.nodes}
    gone = sorted(allowed - set(nodes))
    if gone and not lenient:
        raise Invalid(f"{about} names {gone[0]}, which is not a node of the cluster.{suggest_name(gone[0], nodes)}")
    selected = index.select(rule.guests, f"{about}: guests")
    vmids = frozenset(guest.vmid for guest in selected if not guest.template)
    priorities = {match_ignoring_case(name, nodes): number for name, number in rule.priorities.items()}
    return PlacementRule(
        rule.name, vmids, rule.keep, nodes=frozenset(allowed), strict=rule.strict, ha=rule.ha, priorities=priorities
    )


def _rules_from_tags(
    guests: Sequence[Guest], max_down: Mapping[str, int], nodes: Collection[str]
) -> Iterator[PlacementRule]:
    """Yield the placement rules that ProxLB's tags and ``max_down`` stand for."""
    by_tag = group_by_key((tag.lower(), guest.vmid) for guest in guests for tag in guest.tags)
    pins: dict[int, set[str]] = {}
    for tag, vmids in sorted(by_tag.items()):
        for prefix, keep in _PROXLB.items():
            if tag.startswith(prefix):
                yield PlacementRule(f"tag {tag}", frozenset(vmids), keep, tagged=True)
        if tag.startswith(_PROXLB_PIN):
            node = match_ignoring_case(tag.removeprefix(_PROXLB_PIN), nodes)
            if node in nodes:
                for vmid in vmids:
                    pins.setdefault(vmid, set()).add(node)
        if tag in max_down:
            # The failure of one node should not take down more of them than maintenance may.
            yield PlacementRule(
                f"max_down of {tag}", frozenset(vmids), APART, per_node=max(1, max_down[tag]), implied=True
            )
    for pinned, vmids in group_by_key((tuple(sorted(names)), vmid) for vmid, names in pins.items()).items():
        tags = ", ".join(_PROXLB_PIN + name for name in pinned)
        yield PlacementRule(f"tag {tags}", frozenset(vmids), nodes=frozenset(pinned), tagged=True)


def _with_attainable_limit(rule: PlacementRule, nodes: Collection[str]) -> PlacementRule:
    """Return a rule that keeps guests apart with ``per_node`` raised enough to fit on the nodes.

    More guests than nodes are spread evenly.
    """
    if rule.keep != APART:
        return rule
    node_count = max(1, len(rule.nodes or nodes))
    return replace(rule, per_node=max(rule.per_node, math.ceil(len(rule.guests) / node_count)))


def _refuse_contradictions(rules: Sequence[PlacementRule], nodes: Collection[str]) -> None:
    """Raise ``Invalid`` if the rules cannot all hold on these nodes."""
    for rule in rules:
        if rule.strict and rule.keep == APART and len(rule.guests) > len(rule.nodes or nodes):
            raise Invalid(
                f"{_rule_title(rule.name)} keeps {format_count(len(rule.guests), 'guest')} apart on"
                f" {format_count(len(rule.nodes or nodes), 'node')}. Remove strict to spread them evenly."
            )
    placement = Placement(tuple(rules))
    seen: set[int] = set()
    for vmid in sorted({vmid for rule in rules for vmid in rule.guests}):
        if vmid not in seen:
            unit = placement.partners(vmid)
            seen |= unit
            of_unit = dict.fromkeys(rule for member in sorted(unit) for rule in placement.of(member))
            _refuse_unit_contradictions(unit, list(of_unit))


def _refuse_unit_contradictions(unit: set[int], rules: Sequence[PlacementRule]) -> None:
    """Raise ``Invalid`` if guests that stay together are also kept apart, or have no node in common.

    :param unit: guests that are kept together, or a single one.
    :param rules: all rules that name any guest of ``unit``.
    """
    together = [rule for rule in rules if rule.keep == TOGETHER]
    for rule in rules:
        both = sorted(rule.guests & unit) if rule.keep == APART else []
        if len(both) > 1:
            raise _contradiction_error([rule, *together], f"{both[0]} and {both[1]} are kept apart and together")
    limiting = [rule for rule in rules if rule.nodes]
    for last in range(len(limiting)):
        if not frozenset.intersection(*(rule.nodes for rule in limiting[: last + 1])):
            guests = format_short_list([str(vmid) for vmid in sorted(unit)])
            raise _contradiction_error([*limiting[: last + 1], *together], f"no node is left for {guests}")


def _contradiction_error(rules: Sequence[PlacementRule], what: str) -> Invalid:
    names = " and ".join(dict.fromkeys(f"'{rule.name}'" for rule in rules))
    return Invalid(f"The placement rules {names} contradict each other: {what}. Change one of them.")
