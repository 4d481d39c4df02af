# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reading storages: definitions, their state on a node, and what they hold (pve-storage API2/Storage/*.pm)."""

from __future__ import annotations

from dataclasses import replace
from typing import Any
from zlib import crc32

from pve_lab.errors import BadParameters
from pve_lab.http.formats import format_check
from pve_lab.http.router import Call, Param, opt, route
from pve_lab.http.router import check as needs
from pve_lab.pve.formats import Section, split_list
from pve_lab.pve.pmxcfs import digest
from pve_lab.pve.releases import Release
from pve_lab.pve.storage_status import content_rows, status
from pve_lab.pve.storage_types import (
    ALL_CONTENT,
    BOOLEANS,
    SHARED_BY_TYPE,
    TYPES,
    VOLUME_TYPES,
    VOLUME_TYPES_SINCE,
    as_read,
    storage_type,
)
from pve_lab.sim.engine import Sim

_ENTRY = ("Datastore.Audit", "Datastore.AllocateSpace")
_MAY_LOOK = needs("/storage/{storage}", *_ENTRY, any_of=True)
NO_SERVER = 10.0
"""Seconds to wait for a file server that is off: for each of its storages, one after the other."""
_STORAGE = Param("storage", format="pve-storage-id")
_NODE = Param("node", format="pve-node")


def _type_names(release: Release) -> tuple[str, ...]:
    return tuple(sorted(name for name, kind in TYPES.items() if kind.since <= release < kind.until))


TYPE_PARAMS = tuple(
    Param("type", enum=_type_names(since), since=since, until=until)
    for since, until in (((0, 0), (9, 0)), ((9, 0), (9, 2, 38)), ((9, 2, 38), (99, 0)))
)
"""Which types there are depends on the release."""
CONTENT = (
    opt("content", format="pve-storage-content-list", until=VOLUME_TYPES_SINCE),
    opt("content", format="pve-storage-volume-content-list", since=VOLUME_TYPES_SINCE),
)
_LISTS = frozenset({"content", "nodes"})


@format_check("pve-storage-content")
def _content(value: str) -> None:
    if value not in ALL_CONTENT:
        raise ValueError(f"invalid content type '{value}'")


@format_check("pve-storage-volume-content")
def _volume_content(value: str) -> None:
    if value not in VOLUME_TYPES:
        _content(value)


# ---------------------------------------------------------------- definitions


@route("GET", "/storage", *(replace(param, optional=True) for param in TYPE_PARAMS))
def index(call: Call) -> list[dict[str, Any]]:
    rows = []
    known = _type_names(call.node.release)
    for name, section in call.cluster.storages.definitions().items():
        if section.type not in known:
            continue
        if call.get("type", section.type) == section.type and call.may(f"/storage/{name}", *_ENTRY, any_of=True):
            rows.append(definition_row(call, section))
    return rows


@route("GET", "/storage/{storage}", _STORAGE, permission=needs("/storage/{storage}", "Datastore.Allocate"))
def read(call: Call) -> dict[str, Any]:
    return definition_row(call, call.cluster.storages.definition(call["storage"]))


def definition_row(call: Call, section: Section) -> dict[str, Any]:
    """A definition as the API answers it, with the digest of storage.cfg."""
    row: dict[str, Any] = {"storage": section.id, "type": section.type}
    for key, value in as_read(section, call.node.release).values.items():
        row[key] = int(value) if key in BOOLEANS and value.isdigit() else value
    row |= {key: _shuffled(call, row[key]) for key in _LISTS & set(row)}
    if section.type in SHARED_BY_TYPE:
        row["shared"] = 1
    row["digest"] = digest(call.cluster.fs.read("storage.cfg"))
    return row


def _shuffled(call: Call, text: str) -> str:
    """Proxmox VE keeps these as hashes, so their order varies from call to call."""
    now = call.cluster.engine.now
    return ",".join(sorted(split_list(text), key=lambda item: crc32(f"{now}{item}".encode())))


# ---------------------------------------------------------------- on a node


@route(
    "GET",
    "/nodes/{node}/storage",
    _NODE,
    opt("storage", format="pve-storage-id"),
    *CONTENT,
    opt("enabled", "boolean"),
    opt("target", format="pve-node"),
    opt("format", "boolean"),
    protected=True,
)
def node_index(call: Call) -> Sim:
    storages = call.cluster.storages
    target = call.get("target")
    if target in {call.node.name, "localhost"}:
        target = None
    rows = []
    for name, section in storages.definitions().items():
        if call.get("storage", name) != name or not call.may(f"/storage/{name}", *_ENTRY, any_of=True):
            continue
        if call.get("enabled") and section.values.get("disable") == "1":
            continue
        enabled_here = storages.enabled(name, call.node.name)
        if "content" in call.params and not (
            enabled_here and any(storages.holds(name, kind, call.node) for kind in split_list(call["content"]))
        ):
            continue
        if target is not None and not (storages.is_shared(name) and enabled_here and storages.enabled(name, target)):
            continue
        row = {"storage": name} | status(call.cluster, section, call.node.name)
        if section.type in {"cifs", "nfs"} and row["enabled"] and not row["active"]:
            yield call.cluster.engine.sleep(NO_SERVER)
        if row["total"]:
            row["used_fraction"] = row["used"] / row["total"]
        if call.get("format"):
            row |= _formats(call, section)
        rows.append(row)
    return rows


def _formats(call: Call, section: Section) -> dict[str, Any]:
    kind = storage_type(section.type)
    if not {"images", "rootdir"} & set(kind.content):
        return {}
    default = section.values.get("format", kind.default_format)
    rows: dict[str, Any] = {"format": [dict.fromkeys(kind.formats, 1), default]}
    if call.node.release >= (9, 0):
        supported = sorted(call.cluster.storages.formats(section.id))
        if section.type == "lvm":
            default = call.cluster.storages.default_format(section.id)
        rows["formats"] = {"default": default, "supported": supported}
    return rows


@route("GET", "/nodes/{node}/storage/{storage}", _NODE, _STORAGE, permission=_MAY_LOOK)
def storage_index(call: Call) -> list[dict[str, str]]:
    names = ["content", "download-url", "file-restore", "import-metadata", "prunebackups", "rrd", "rrddata", "status",
             "upload"]  # fmt: skip
    if call.node.release >= (9, 1):
        names += ["identity", "oci-registry-pull"]
    return [{"subdir": name} for name in names]


@route("GET", "/nodes/{node}/storage/{storage}/status", _NODE, _STORAGE, permission=_MAY_LOOK, protected=True)
def storage_state(call: Call) -> dict[str, Any]:
    section = call.cluster.storages.definitions().get(call["storage"])
    if section is None:
        raise BadParameters({"storage": "No such storage."})
    return status(call.cluster, section, call.node.name)


@route(
    "GET",
    "/nodes/{node}/storage/{storage}/content",
    _NODE,
    _STORAGE,
    opt("content", format="pve-storage-content", until=VOLUME_TYPES_SINCE),
    opt("content", format="pve-storage-volume-content", since=VOLUME_TYPES_SINCE),
    opt("vmid", "integer", format="pve-vmid", minimum=100, maximum=999_999_999),
    permission=_MAY_LOOK,
    protected=True,
)
def content(call: Call) -> list[dict[str, Any]]:
    section = call.cluster.storages.definition(call["storage"])
    everything = call.may(f"/storage/{section.id}", "Datastore.Allocate")
    rows = []
    for row in content_rows(call.cluster, section, call.node.name):
        if call.get("content", row["content"]) not in {row["content"], row.get("vtype")}:
            continue
        if "vmid" in call.params and row.get("vmid") != call["vmid"]:
            continue
        if everything or _may_see(call, row):
            rows.append(row)
    return rows


def _may_see(call: Call, row: dict[str, Any]) -> bool:
    """pve-storage Storage.pm:check_volume_access for somebody without Datastore.Allocate."""
    match row["content"]:
        case "images" | "rootdir":
            allowed = "vmid" in row and call.may(f"/vms/{row['vmid']}", "VM.Config.Disk")
            return allowed and call.may(f"/storage/{call['storage']}", "Datastore.Audit")
        case "backup":
            storage = f"/storage/{call['storage']}"
            allowed = "vmid" in row and call.may(f"/vms/{row['vmid']}", "VM.Backup")
            return allowed and call.may(storage, "Datastore.AllocateSpace")
    return bool(row["content"] != "snippets")
