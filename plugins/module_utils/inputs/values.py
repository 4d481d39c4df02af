# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Values in variables that Ansible does not check. ``where`` names the rule and the key in messages."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Any

from ..common.errors import Invalid
from ..common.spelling import suggest_name

_TRUTH = {"true": True, "yes": True, "on": True, "1": True, "false": False, "no": False, "off": False, "0": False}


def yes_or_no(value: Any, where: str) -> bool:
    """Parse a boolean such as ``true``, ``yes``, ``on`` or ``1``.

    :raises Invalid: the value is not a boolean.
    """
    if str(value).lower() not in _TRUTH:
        raise Invalid(f"{where} must be true or false.")
    return _TRUTH[str(value).lower()]


def options_in(value: Any, known: Collection[str], where: str) -> dict[str, Any]:
    """Validate a dictionary's keys, and return its entries that are not None.

    :raises Invalid: the value is not a dictionary, or has an unknown key.
    """
    if not isinstance(value, Mapping):
        raise Invalid(f"{where} must be a dictionary with options such as {', '.join(list(known)[:3])}.")
    for key in map(str, value):
        if key not in known:
            raise Invalid(f"{where} has no option {key}: use {', '.join(known)}.{suggest_name(key, known)}")
    return {str(key): item for key, item in value.items() if item is not None}


def names_in(value: Any, where: str) -> list[str]:
    """Return the names in a list, or in text with commas or blanks."""
    items = value if isinstance(value, list | tuple) else [value]
    if any(isinstance(item, Mapping | list | tuple) for item in items):
        raise Invalid(f"{where} must be a list of names, such as [pve1, pve2].")
    return " ".join(map(str, items)).replace(",", " ").split()
