# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``storages:`` of a copy: definitions, and how full they are on each node."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from pve_lab.cluster_file.reader import Map
from pve_lab.pve.storage_types import TYPES, StorageType
from pve_lab.snapshot.guests import Guests
from pve_lab.snapshot.notes import Notes
from pve_lab.snapshot.source import Source, without_empty

_PLACE = {"lvm": "vgname", "nfs": "export", "cifs": "share", "pbs": "datastore", "glusterfs": "volume",
          "iscsi": "target", "iscsidirect": "target", "cephfs": "fs-name"}  # fmt: skip
_SERVER = {"rbd": "monhost", "cephfs": "monhost", "iscsi": "portal", "iscsidirect": "portal", "zfs": "portal"}
_FILLED = {"iscsiprovider": "LIO"}


def storages(source: Source, notes: Notes) -> dict[str, dict[str, Any]]:
    """Definitions by ID, with their space on each node."""
    status: dict[str, dict[str, Map]] = {}
    for row in source.rows("storage_status"):
        status.setdefault(row.text("storage", ""), {})[row.text("node", "")] = row
    found = {}
    for row in source.rows("storages"):
        name = row.text("id", "")
        found[name] = _definition(name, row, notes)
        found[name] |= _space(found[name], status.get(name, {}))
    return found


def _definition(name: str, row: Map, notes: Notes) -> dict[str, Any]:
    kind, shared = row.text("type", ""), row.flag("shared")
    if kind not in TYPES:
        notes.add("The lab does not know the storage type of {names}. The copies are directories.", name)
        kind = "dir"
    plugin = TYPES[kind]
    where, server = row.text("where"), row.text("server")
    values: dict[str, Any] = {
        "type": kind,
        "content": [item for item in row.names("content") if item in plugin.content] or "none",
        "nodes": row.names("nodes"),
        "disable": row.flag("disabled") or None,
        "shared": (shared and not plugin.shared) or None,
        "sparse": row.flag("sparse") or None,
        "blocksize": row.text("blocksize"),
        "is_mountpoint": row.flag("is_mountpoint") or None,
        "snapshot-as-volume-chain": int(row.flag("chained")) or None,
        "bwlimit": ",".join(f"{key}={value:g}" for key, value in row.map("bwlimit").rest()),
        _SERVER.get(kind, "server"): server,
        **_place(name, plugin, where),
    }
    values = {key: value for key, value in without_empty(values).items() if key == "type" or key in plugin.options}
    for key in plugin.required:
        values.setdefault(key, _FILLED.get(key, f"{key}-of-{name}"))
    return values


def _place(name: str, plugin: StorageType, where: str | None) -> dict[str, str]:
    """The option that says where the volumes are."""
    if where is None:
        return {}
    if plugin.name == "lvmthin":
        group, _slash, pool = where.partition("/")
        return {"vgname": group, "thinpool": pool}
    for key in (_PLACE.get(plugin.name, ""), "pool", "path"):
        if key in plugin.options:
            return {key: where}
    return {}


def _space(definition: dict[str, Any], status: dict[str, Map]) -> dict[str, Any]:
    """Sizes of the places behind a definition, the same for all nodes when it is shared."""
    found: dict[str, dict[str, Any]] = {}
    if definition["type"] == "esxi":
        return found
    for node, row in status.items():
        if not row.flag("enabled", True):
            continue
        if row.flag("active"):
            # Some space may be reserved, so the total says too much.
            used = row.size("used", 0)
            found[node] = {"size": used + row.size("avail", 0), "filled": used}
        else:
            found[node] = {"online": False}
    if not found:
        return {}
    sizes = [row for row in found.values() if "size" in row]
    usual = dict(max(sizes, key=lambda row: row["size"])) if sizes else {}
    for node, place in found.items():
        if (health := status[node].text("health")) not in (None, "ONLINE"):
            place["health"] = health
        if definition["type"] == "lvmthin" and (metadata := status[node].take("metadata")):
            place |= {"metadata_size": metadata["size"], "metadata_used": metadata["used"]}
    if TYPES[definition["type"]].shared or definition.get("shared"):
        return {**usual, "per_node": {node: row for node, row in found.items() if "online" in row}}
    return {**usual, "per_node": {node: row for node, row in found.items() if row != usual}}


def esxi_hosts(source: Source, known: dict[str, dict[str, Any]], notes: Notes) -> dict[str, dict[str, Any]]:
    """The hosts behind storages that are active. What is on them is not known."""
    active = {row.text("storage") for row in source.rows("storage_status") if row.flag("active")}
    found = {name: row["server"] for name, row in known.items() if row["type"] == "esxi" and name in active}
    for name in found:
        notes.add("The copy has no VMs on the ESXi hosts behind {names}.", name)
    return {server: {} for server in found.values()}


def undefined(guests: Guests, known: Iterable[str], notes: Notes) -> list[str]:
    """Storages that guests name, but that are not defined or that the user may not see."""
    named = {volid.partition(":")[0] for _node, volid in guests.volumes if ":" in volid}
    found = sorted(named - set(known))
    for name in found:
        notes.add("Guests have volumes on storages that are not in the snapshot: {names}.", name)
    return found


def volumes(source: Source, guests: Guests) -> list[dict[str, Any]]:
    """Volumes that were seen on nodes where no configuration names them."""
    found = []
    for row in source.rows("volumes"):
        node, volid = row.text("node", ""), row.text("volid", "")
        storage, _colon, volume = volid.partition(":")
        if (node, volid) not in guests.volumes:
            found.append({"node": node, "storage": storage, "volume": volume, "size": "4M"})
    return found
