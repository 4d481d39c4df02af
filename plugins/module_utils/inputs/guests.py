# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The one syntax for guests: ``100 101``, ``100-105,db,web*``, or ``tags=web,db nodes=pve1``."""

from __future__ import annotations

import fnmatch
import re
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from typing import Any

from ..common.errors import Invalid
from ..common.grouped import group_by_key
from ..common.spelling import match_ignoring_case, suggest_name
from ..model.cluster.resources import Guest
from .layouts import layout_entries

KEYS = ("vmids", "names", "tags", "pools", "nodes", "listed")
"""The keys of a selector. ``listed`` holds the IDs, ranges and names that were typed without a key."""
SELECTING = ("guest", "guests", "exclude", "stay")
"""The options and variables that take a selector."""
ALL = "all"
"""The word that selects every guest, unless a guest has this name."""
_VISIBLE = "that the user may see (VM.Audit)"
_BRACKETED = re.compile(r"(?<![^\s=])\[([^][]*\w[^][]*)](?!\S)")
_RANGE = re.compile(r"([0-9]{1,9})(?:[-\u2013]([0-9]{1,9}))?")


def selector_key(word: str) -> str | None:
    """Return the key that a word stands for, in singular or plural and in any letter case."""
    return next((key for key in KEYS if word.lower() in (key, key.removesuffix("s"))), None)


def parse_guests(typed: Any, option: str = "guests") -> dict[str, list[str]]:
    """Parse a guest selector into its values by key, from text, a number, a list or a dictionary.

    :raises Invalid: a key is unknown or has no value, or the meaning is ambiguous.
    """
    if isinstance(typed, Mapping):
        given = [(str(word), _split_words(value)) for word, value in typed.items() if value is not None]
    else:
        given = _group_words_by_key(_split_words(typed), option)
    found: dict[str, list[str]] = {}
    for word, values in given:
        key = selector_key(word)
        if key is None:
            raise Invalid(f"{option} has no option {word}: use {', '.join(KEYS[:-1])}.")
        if not values:
            # An empty key would be left out, and more guests would match than meant.
            raise Invalid(f"{option}.{key} is empty. Omit it, or add values.")
        found.setdefault(key, []).extend(values)
    if "listed" not in found and any(_is_range(word) for word in found.get("vmids", ())):
        found["listed"] = found.pop("vmids")
    return found


def _group_words_by_key(words: Iterable[str], option: str) -> list[tuple[str, list[str]]]:
    """Return each key of a typed selector with the values that follow it. Words without a key are ``listed``.

    :raises Invalid: a key follows words that have no key.
    """
    groups: list[tuple[str, list[str]]] = []
    for word in words:
        name, equals, value = word.partition("=")
        if not equals:
            if not groups:
                groups.append(("listed", []))
            groups[-1][1].append(word)
            continue
        if groups and groups[0][0] == "listed":
            raise Invalid(
                f"{option}: it is not clear whether {word} adds to {groups[0][1][0]} or narrows it. Give either IDs and"
                " names, or conditions that must all hold, such as names=web* tags=prod."
            )
        groups.append((name, [value] if value else []))
    return groups


def as_conditions(selector: Mapping[str, Any], option: str) -> list[str]:
    """Return a dictionary such as ``{tags: [web]}`` as it would be typed, for options that are lists."""
    return [f"{key}={','.join(values)}" for key, values in parse_guests(selector, option).items()]


def as_words(typed: Any, option: str) -> list[str]:
    """Return a selector in any form as a list of words; empty if nothing was typed.

    :raises Invalid: it is not a selector.
    """
    if not parse_guests(typed, option):
        return []
    return as_conditions(typed, option) if isinstance(typed, Mapping) else _split_words(typed)


def without_brackets(text: str) -> str:
    """Return ``[101,102]`` as ``101,102``. Brackets inside a word, as in the pattern ``web[12]``, stay."""
    return _BRACKETED.sub(lambda found: re.sub("[\"']", "", found[1]), text)


def _split_words(typed: Any) -> list[str]:
    """Split text or a list into words at commas, semicolons, quotes and spaces, keeping ranges whole."""
    items = typed if isinstance(typed, list | tuple | set | frozenset) else [typed]
    text = without_brackets(" ".join(str(item) for item in items if item is not None))
    return re.findall(r"[^,;\s\"']+", re.sub(r"(?<=\d) [-\u2013] (?=\d)", "-", text))


def single_guests(typed: Any, option: str = "guests") -> list[str] | None:
    """Return the IDs and names, each once, if none of them can stand for several guests; otherwise None."""
    selector = parse_guests(typed, option)
    words = selector.pop("listed", [])
    several = selector or any(_is_pattern(word) or _is_range(word) or word.lower() == ALL for word in words)
    return None if several else list(dict.fromkeys(words))


def typed_guest_names(options: Mapping[str, Any]) -> set[str]:
    """Return the names and patterns by which the options of a task select guests."""
    words = {name for name in layout_entries(options) if not name.isdecimal()}
    for option in SELECTING:
        given = options.get(option)
        # The module that reads the option refuses it, with its own message.
        with suppress(Invalid):
            selector = parse_guests(given, option)
            words |= {*selector.get("listed", ()), *selector.get("names", ())}
    return {word for word in words if not _RANGE.fullmatch(word) and word.lower() != ALL}


def select_guests(
    typed: Any, guests: Iterable[Guest], option: str = "guests", among: str = _VISIBLE
) -> tuple[Guest, ...]:
    """Return the guests that match one value of each key, in the order in which they were typed.

    :param guests: all guests of the cluster.
    :param among: words that say which guests were searched, for the message that a value selects none.
    :return: the matching guests; none if nothing was typed.
    :raises Invalid: a value matches no guest, so that a typing error never leaves a guest out unnoticed.
    """
    return GuestIndex(guests, among=among).select(typed, option)


class GuestIndex:
    """An index of guests that resolves many selectors with one pass over them.

    :param lenient: whether a value may match no guest without raising an error.
    """

    def __init__(self, guests: Iterable[Guest], *, lenient: bool = False, among: str = _VISIBLE) -> None:
        self._guests = {guest.vmid: guest for guest in sorted(guests, key=lambda guest: guest.vmid)}
        self._lenient, self._among = lenient, among
        self._words: dict[str, dict[str, list[Guest]]] = {}

    def select(self, typed: Any, option: str = "guests") -> tuple[Guest, ...]:
        """Return the guests that match a selector, as :func:`select_guests` does."""
        selector = parse_guests(typed, option)
        first, *others = [self._matching(key, values, option) for key, values in selector.items()] or [{}]
        found = tuple(guest for vmid, guest in first.items() if all(vmid in other for other in others))
        if selector and not found and not self._lenient:
            conditions = " and ".join(f"{key}={','.join(values)}" for key, values in selector.items())
            raise Invalid(f"{option} selects no guest: none matches {conditions} together.")
        return found

    def _by_word(self, key: str) -> dict[str, list[Guest]]:
        """Return the guests by name, tag, pool or node, depending on the key."""
        if key not in self._words:
            self._words[key] = group_by_key(
                (word, guest) for guest in self._guests.values() for word in selector_values_of(guest, key)
            )
        return self._words[key]

    def _matching(self, key: str, values: Sequence[str], option: str) -> dict[int, Guest]:
        """Return the guests that match any of the values of one key, by VMID.

        :raises Invalid: a name is not unique, or a value matches nothing and the index is not lenient.
        """
        by_word, guests = self._by_word(key), self._guests.values()
        found: dict[int, Guest] = {}
        for value in values:
            numbers = _RANGE.fullmatch(value) if key in ("vmids", "listed") else None
            if numbers and not numbers[2]:
                hits = [self._guests[int(value)]] if int(value) in self._guests else []
            elif numbers and value not in by_word:
                hits = [guest for guest in guests if int(numbers[1]) <= guest.vmid <= int(numbers[2])]
            elif key == "listed" and value.lower() == ALL and value not in by_word:
                hits = list(guests)
            elif _is_pattern(value):
                hits = [guest for word in matching_names(value, by_word) for guest in by_word[word]]
            else:
                hits = by_word.get(value) or by_word.get(match_ignoring_case(value, by_word), [])
                if key == "listed" and len(hits) > 1:
                    listed = ", ".join(f"{guest.vmid} on {guest.node}" for guest in hits)
                    raise Invalid(f"{option}: the name {value} is not unique: {listed}. Use the VMID.")
            if not hits and not self._lenient:
                for other in ("tags", "pools", "nodes"):
                    if key == "listed" and value in self._by_word(other):
                        raise Invalid(f"{option}: no guest is named {value}. Did you mean {other}={value}?")
                unnamed = key in ("names", "listed") and not numbers and not all(guest.name for guest in guests)
                hint = " Use the VMID of a guest whose node is offline." if unnamed else suggest_name(value, by_word)
                if key == "pools":
                    hint += " The members of a pool only show with Pool.Audit on it."
                what = value if key == "listed" else f"{key}={value}"
                raise Invalid(f"{option}: {what} selects no guest {self._among}.{hint}")
            found |= {guest.vmid: guest for guest in hits}
        return found


def selector_values_of(guest: Guest, key: str) -> list[str]:
    """Return a guest's tags, pool, node or name, whichever a selector's key refers to."""
    words = {"tags": guest.tags, "pools": (guest.pool,), "nodes": (guest.node,), "vmids": ()}
    return [word for word in words.get(key, (guest.name,)) if word]


def matching_names(pattern: str, names: Iterable[str]) -> list[str]:
    """Return the names that match as typed, or if there are none, those that match in another letter case."""
    known = list(names)
    exact = [name for name in known if fnmatch.fnmatchcase(name, pattern)]
    return exact or [name for name in known if fnmatch.fnmatchcase(name.lower(), pattern.lower())]


def _is_range(word: str) -> bool:
    """Return whether a word is a range of VMIDs, such as ``100-105``."""
    return bool(_RANGE.fullmatch(word)) and not word.isdigit()


def _is_pattern(word: str) -> bool:
    """Return whether a word has a wildcard."""
    return not set(word).isdisjoint("*?[")
