# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Names of nodes in options, as the cluster spells them."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Any

from ..common.spelling import match_ignoring_case
from .layouts import layout_entries

_NODE_OPTIONS = frozenset({"node", "nodes", "target", "to", "replicas", "order", "last"})
_NESTED = ("policy", "rules")


def typed_nodes(options: Mapping[str, Any]) -> list[str]:
    """Return the names of nodes in the options of a module."""
    found = [node for entry in layout_entries(options).values() for node in typed_nodes(entry)]
    for name, value in options.items():
        items = value if isinstance(value, list) else [value]
        for item in items:
            if name in _NESTED and isinstance(item, Mapping):
                found += typed_nodes(item)
            elif name in _NODE_OPTIONS and isinstance(item, str):
                found.append(item)
    return found


def respell_nodes(options: Mapping[str, Any], nodes: Collection[str], *more: str) -> dict[str, Any]:
    """Return the options with node names spelled as in the cluster, such as ``pve2`` for ``PVE2``.

    In a list, ``pve2 pve3`` becomes two entries.

    :param more: other options of this module that name nodes.
    """
    found = dict(options)
    if entries := layout_entries(options):
        found["layouts"] = {guest: respell_nodes(entry, nodes) for guest, entry in entries.items()}
    for name, value in options.items():
        if name in _NESTED and isinstance(value, Mapping):
            found[name] = respell_nodes(value, nodes)
        elif name in _NESTED and isinstance(value, list):
            found[name] = [respell_nodes(item, nodes) if isinstance(item, Mapping) else item for item in value]
        elif name in _NODE_OPTIONS or name in more:
            if isinstance(value, str):
                found[name] = match_ignoring_case(value.strip(), nodes)
            elif isinstance(value, list) and all(isinstance(item, str) for item in value):
                found[name] = [match_ignoring_case(word, nodes) for item in value for word in item.split() or [item]]
    return found
