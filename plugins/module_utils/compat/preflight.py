# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Options of ``preflight`` that do not belong to its scope."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ..model.meant import meant
from ..model.quantity import are, joined

_TAKES = {"move": ("guest", "target", "mode"), "drain": ("node", "targets"), "cluster": ()}


def scope_of(options: Mapping[str, Any]) -> tuple[str, list[str]]:
    """Return the scope, which by default follows from the other options, and a sentence for those that it ignores."""
    implied = "move" if options["guest"] and options["target"] else "drain" if options["node"] else "cluster"
    scope, ignored = options["scope"] or implied, []
    for other, names in _TAKES.items():
        given = [name for name in names if options[name] and (name, options[name]) != ("mode", "auto")]
        if given and other != scope:
            hint = meant(given[0], (name for name in _TAKES[scope] if not options[name]))
            ignored.append(f"{joined(given)} {are(given)} for scope: {other}, and ignored with scope: {scope}.{hint}")
    return scope, ignored
