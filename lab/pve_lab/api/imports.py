# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a volume is, and which VM a file describes (pve-storage API2/Storage/Content.pm, Status.pm)."""

from __future__ import annotations

from typing import Any

from pve_lab.errors import BadParameters, Die
from pve_lab.guests.disks.volumes import path
from pve_lab.guests.imports import check_access
from pve_lab.guests.vmware import metadata, parse_name
from pve_lab.http.router import Call, Param, route
from pve_lab.pve.storage_status import activate

_VOLUME = (Param("node", format="pve-node"), Param("storage", format="pve-storage-id"))


@route("GET", "/nodes/{node}/storage/{storage}/import-metadata", *_VOLUME, Param("volume"), protected=True)
def import_metadata(call: Call) -> dict[str, Any]:
    volid = f"{call['storage']}:{call['volume']}"
    check_access(call.cluster, call.identity, volid)
    return metadata(call.cluster, call.node.name, volid)


@route("GET", "/nodes/{node}/storage/{storage}/content/{volid}", *_VOLUME, protected=True)
def volume(call: Call) -> dict[str, Any]:
    """The format is that of the image in the file."""
    cluster, given = call.cluster, call["volid"]
    volid = given if ":" in given else f"{call['storage']}:{given}"
    if volid.partition(":")[0] != call["storage"]:
        raise BadParameters({"storage": "storage ID does not match volume ID"})
    check_access(cluster, call.identity, volid)
    _content, form = parse_name(cluster, volid)
    activate(cluster, call["storage"], call.node.name)
    found = cluster.storages.find(volid, call.node.name)
    if found is None or (found.vm or {}).get("error"):
        raise Die(f"volume_size_info on '{volid}' failed - no format")
    if form == "vmx":
        raise Die(f"volume '{volid}' has size zero")
    shown = "raw" if found.vm is not None else found.format
    # LVMPlugin.pm:volume_size_info
    used = 0 if cluster.storages.definition(call["storage"]).type in ("lvm", "lvmthin") else found.used
    if (place := cluster.storages.backing(call["storage"], call.node.name)) is not None:
        used = place.charged(found, used)
    return {"format": shown, "size": found.size, "used": used, "path": path(cluster, volid)}
