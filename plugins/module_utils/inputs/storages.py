# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""IDs of storages in options, as the cluster spells them."""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Mapping
from typing import Any

from ..common.spelling import match_ignoring_case
from .layouts import layout_entries


def typed_storages(options: Mapping[str, Any]) -> list[str]:
    """Return the storage IDs in a module's options that must name existing storages."""
    found = []

    def note(name: str) -> str:
        """Collect a storage ID, and return it unchanged."""
        found.append(name)
        return name

    _map_storage_ids(options, note)
    return found


def respell_storages(options: Mapping[str, Any], storages: Collection[str]) -> dict[str, Any]:
    """Return the options with storage IDs in the letter case that the cluster uses."""
    return _map_storage_ids(options, lambda name: match_ignoring_case(name, storages))


def filters_by_storage(options: Mapping[str, Any]) -> bool:
    """Return whether an option filters by storage, so that an unknown ID would silently match nothing.

    A source in ``target_storage`` is such a filter.
    """
    mapping = options.get("target_storage")
    is_mapping = isinstance(mapping, Mapping) or ":" in str(mapping)
    return bool(is_mapping or options.get("from_storage") or options.get("storages"))


def _map_storage_ids(options: Mapping[str, Any], rename: Callable[[str], str]) -> dict[str, Any]:
    """Return the options with ``rename`` applied to each ID of an existing storage."""
    found = dict(options)
    # zfs_storage defines a storage, and remote_migrate names those of another cluster.
    if "blocksize" in options or "target_cluster" in options:
        return found
    if entries := layout_entries(options):
        found["layouts"] = {guest: _map_storage_ids(entry, rename) for guest, entry in entries.items()}
    for name, value in options.items():
        if name == "policy" and isinstance(value, Mapping):
            found[name] = _map_storage_ids(value, rename)
        elif name == "target_storage" and isinstance(value, Mapping):
            found[name] = {key and rename(str(key)): item and rename(str(item)) for key, item in value.items()}
        elif name == "target_storage" and isinstance(value, str):
            found[name] = re.sub(r"[^\s,:]+", lambda word: rename(word[0]), value)
        elif name in ("storage", "from_storage", "working_storage"):
            found[name] = _map_storage(value, rename)
        elif (name == "storages" or (name == "targets" and "storage" in options)) and isinstance(value, list):
            found[name] = [rename(str(item)) for item in value]
    return found


def _map_storage(value: Any, rename: Callable[[str], str]) -> Any:
    """:param value: one ID, or one for each disk."""
    if isinstance(value, Mapping):
        return {key: _map_storage(item, rename) for key, item in value.items()}
    return rename(value) if value and isinstance(value, str) else value
