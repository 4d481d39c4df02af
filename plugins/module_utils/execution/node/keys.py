# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The keys of encrypted ZFS storages. A boot unloads them, and Proxmox VE calls such a storage active."""

from __future__ import annotations

from collections.abc import Collection, Iterable

from ...model.replication.replica_failure import load_key_command
from ...model.storage.storage_types import ZFS
from ...model.storage.storages import Storage
from .health import Health, LostPart, part_name
from .host import Output

KEYS_CHECK = "keys"
LIST_KEYS = ("timeout", "60", "zfs", "list", "-H", "-t", "filesystem", "-o", "name,encryptionroot,keystatus")
_WAS_LOCKED = "locked"


def unloaded_keys(listing: Output) -> dict[str, str]:
    """Return the encryption root of each dataset whose key is not loaded, from the output of :data:`LIST_KEYS`."""
    rows = (line.split("\t") for line in listing.text.splitlines())
    return {row[0]: row[1] for row in rows if row[2:] == ["unavailable"]}


def keys_baseline(listing: Output) -> Health:
    """Return a mark for each key that is not loaded before a restart.

    These are not missed afterwards.
    """
    return {part_name(_WAS_LOCKED, root): () for root in unloaded_keys(listing).values()}


def lost_keys(
    baseline: Health, listing: Output, storages: Iterable[Storage], node: str, accept: Collection[str]
) -> list[LostPart]:
    """Return the keys that the storages of a node need, and that it has lost since the baseline."""
    unloaded = unloaded_keys(listing)
    lost = {}
    for storage in storages:
        root = unloaded.get(storage.where or "")
        if root is None or storage.type != ZFS or not storage.on(node) or part_name(_WAS_LOCKED, root) in baseline:
            continue
        part = part_name(KEYS_CHECK, root)
        if KEYS_CHECK not in accept and part not in accept:
            message = f"the key of {root} is not loaded (run there: {load_key_command([root])})"
            lost[part] = LostPart(part, message, "zfs get keystatus")
    return list(lost.values())
