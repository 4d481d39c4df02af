# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Options of ``preflight`` that do not belong to its scope."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ..common.quantity import join_with_and, singular_or_plural
from ..common.spelling import suggest_name

_TAKES = {"move": ("guest", "target", "mode", "eject"), "drain": ("node", "targets"), "cluster": ()}


def scope_of(options: Mapping[str, Any]) -> tuple[str, list[str]]:
    """Return the scope, which by default follows from the other options, and a sentence for those that it ignores."""
    if options["guest"] and options["target"]:
        implied = "move"
    elif options["node"]:
        implied = "drain"
    else:
        implied = "cluster"
    scope = options["scope"] or implied
    ignored = []
    for other, names in _TAKES.items():
        given = [name for name in names if options.get(name) and (name, options[name]) != ("mode", "auto")]
        if given and other != scope:
            hint = suggest_name(given[0], (name for name in _TAKES[scope] if not options.get(name)))
            ignored.append(
                f"{join_with_and(given)} {singular_or_plural(given)} for scope: {other}, and ignored with scope:"
                f" {scope}.{hint}"
            )
    return scope, ignored
