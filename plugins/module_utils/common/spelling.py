# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Suggests known names for misspelt ones, and words the messages about unknown names."""

from __future__ import annotations

import difflib
from collections.abc import Collection, Iterable

_CLOSE = 0.6
"""The share of two names that has to match, as in ``difflib.get_close_matches``."""


def suggest_name(written: str, known: Iterable[str]) -> str:
    """Return `` Did you mean pve1?`` with a leading space, or nothing if no known name is close."""
    matcher = difflib.SequenceMatcher(b=written)
    best = _CLOSE, ""
    for name in known:
        matcher.set_seq1(name)
        # These upper bounds are cheap. Among thousands of names, few can beat the best so far.
        if matcher.real_quick_ratio() >= best[0] and matcher.quick_ratio() >= best[0]:
            best = max(best, (matcher.ratio(), name))
    return f" Did you mean {best[1]}?" if best[1] else ""


def likely_intended_names(written: str, known: Iterable[str]) -> list[str]:
    """Return the known names of which the written one is almost certainly a misspelling, best first.

    The test is strict: ``stage`` need not mean ``storage``.
    """
    by_singular = {name.removesuffix("s"): name for name in known}
    singular = written.removesuffix("s")
    swapped = [name for name in by_singular if sorted(name) == sorted(singular)]
    # target_node is made of names that are known, and means one of them.
    words = [word.removesuffix("s") for word in written.split("_")]
    close = difflib.get_close_matches(singular, by_singular, cutoff=0.85)
    names = [*swapped, *close]
    if by_singular.keys() >= set(words):
        names += words
    return [by_singular[name] for name in names]


def match_ignoring_case(written: str, known: Collection[str]) -> str:
    """Return the one known name that differs only in letter case; otherwise what was written."""
    alike = set() if written in known else {name for name in known if name.lower() == written.lower()}
    return alike.pop() if len(alike) == 1 else written


def unknown_node_message(name: str, nodes: Iterable[str]) -> str:
    """Return the message for a name that is none of the nodes."""
    known = ", ".join(nodes) or "none that the user may see"
    if len(str(name).replace(",", " ").split()) > 1:
        return f"Give one node, not several ({name}), and run this once for each. The nodes are: {known}."
    return f"The cluster has no node {name}; its nodes are: {known}."


def invalid_choice_message(option: str, values: Iterable[str], choices: Collection[str]) -> str:
    """Return the message for the first value that is none of the choices; empty if all are valid.

    A value that resembles no choice is not repeated: it may be a secret in the wrong place.
    """
    for value in values:
        if value not in choices:
            hint = suggest_name(value, choices)
            shown = repr(value) if hint else "this value"
            return f"{option}: {shown} is unknown.{hint} The choices are: {', '.join(choices)}."
    return ""
