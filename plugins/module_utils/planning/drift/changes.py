# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What an update has changed in the variables of a file."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

Rule = Mapping[str, Any]
RULE_LISTS = ("replication_rules", "pve_placement")


def _shares_guests(old: Rule, new: Rule) -> bool:
    """Return whether two rules without names list a guest in common."""
    before, after = old.get("guests"), new.get("guests")
    if "name" in old or "name" in new or not isinstance(before, list) or not isinstance(after, list):
        return False
    return any(guest in after for guest in before)


_SIGNS: tuple[Callable[[Rule, Rule], bool], ...] = (
    lambda old, new: old == new,
    lambda old, new: "name" in old and old["name"] == new.get("name"),
    lambda old, new: old.get("guests") == new.get("guests"),
    _shares_guests,
)
"""Tests of whether an old and a new rule are the same rule, the most reliable first."""


def match_rules(old: Sequence[Rule], new: Sequence[Rule]) -> dict[int, int]:
    """Return the new position of each rule that is in both lists, by its old position."""
    positions: dict[int, int] = {}
    unclaimed = dict(enumerate(new))
    for is_same in _SIGNS:
        for before, rule in enumerate(old):
            if before in positions:
                continue
            after = next((number for number, other in unclaimed.items() if is_same(rule, other)), None)
            if after is not None:
                positions[before] = after
                del unclaimed[after]
    return dict(sorted(positions.items()))


def describe_changes(old: Mapping[str, Any], new: Mapping[str, Any], where: str = "") -> Iterator[str]:
    """Yield a line for each change, such as ``replication_rules: main: guests: added 101``."""
    for key in {**old, **new}:
        before, after = old.get(key), new.get(key)
        place = f"{where}{key}: "
        if before == after:
            continue
        if key in RULE_LISTS:
            yield from _describe_rule_changes(before or [], after or [], place)
        elif key in ("pve_guests", "pve_identities"):
            yield from _describe_list_changes(_split_lines(before), _split_lines(after), place)
        elif isinstance(before, Mapping) and isinstance(after, Mapping):
            yield from describe_changes(before, after, place)
        elif isinstance(before, list) and isinstance(after, list):
            yield from _describe_list_changes(before, after, place)
        elif after is None:
            yield f"{place}removed (was {_format_value(before)})"
        elif before is None:
            yield f"{place}set to {_format_value(after)}"
        else:
            yield f"{place}changed from {_format_value(before)} to {_format_value(after)}"


def _describe_rule_changes(old: Sequence[Rule], new: Sequence[Rule], place: str) -> Iterator[str]:
    """Yield a line for each rule that was added or removed, and for each change within a rule."""
    positions = match_rules(old, new)
    for number, rule in enumerate(old):
        if number in positions:
            name = rule.get("name", f"rule {number + 1}")
            yield from describe_changes(rule, new[positions[number]], f"{place}{name}: ")
        else:
            yield f"{place}removed {_format_value(rule)}"
    for number in sorted(set(range(len(new))) - set(positions.values())):
        yield f"{place}added {_format_value(new[number])}"


def _describe_list_changes(old: Sequence[Any], new: Sequence[Any], place: str) -> Iterator[str]:
    """Yield one line for the items removed from a list, and one for those added."""
    before, after = dict.fromkeys(map(_format_value, old)), dict.fromkeys(map(_format_value, new))
    if removed := [item for item in before if item not in after]:
        yield f"{place}removed {', '.join(removed)}"
    if added := [item for item in after if item not in before]:
        yield f"{place}added {', '.join(added)}"


def _split_lines(value: Any) -> list[str]:
    return str(value or "").splitlines()


def _format_value(value: Any) -> str:
    """Format a value on one line, in the style of YAML."""
    if isinstance(value, Mapping):
        return "{" + ", ".join(f"{key}: {_format_value(item)}" for key, item in value.items()) + "}"
    if isinstance(value, list):
        return "[" + ", ".join(map(_format_value, value)) + "]"
    return str(value).lower() if isinstance(value, bool) else str(value)
