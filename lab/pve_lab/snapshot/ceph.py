# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The Ceph of a snapshot."""

from __future__ import annotations

from collections import Counter
from typing import Any

from pve_lab.cluster_file.reader import Map, as_names
from pve_lab.snapshot.notes import Notes
from pve_lab.snapshot.source import Source, rows, without_empty

_SERVICES = {"monitors": "mon", "managers": "mgr", "metadata_servers": "mds"}


def ceph(source: Source, notes: Notes) -> dict[str, Any]:
    """Return the section ``ceph``; it is empty if the nodes run none."""
    spec = source.map("ceph")
    known = [row.text("name") for row in source.rows("nodes")]
    daemons = [(row.text("kind"), row.text("node")) for row in rows(spec.at("daemons"), spec.take("daemons"))]
    outside = sum(kind == "mon" and node not in known for kind, node in daemons)
    for kind, node in daemons:
        if kind != "mon" and node not in known:
            notes.add("Ceph daemons outside the cluster are left out: those on {names}.", node)
    daemons = [(kind, node) for kind, node in daemons if node in known]
    if not daemons:
        return {}
    osds = dict(Counter(node for kind, node in daemons if kind == "osd"))
    found: dict[str, Any] = {"nodes": sorted({node for _kind, node in daemons}), "osds": osds, "pools": {}}
    found["outside_monitors"] = outside
    found |= {key: [node for kind, node in daemons if kind == wanted] for key, wanted in _SERVICES.items()}
    for row in rows(spec.at("pools"), spec.take("pools")):
        name, domain = row.text("name"), row.text("domain", "host")
        groups = [[node for node in as_names(row.at("domains"), item) if node in osds] for item in row.rows("domains")]
        if domain not in ("osd", "host"):
            domain = "rack"
            found.setdefault("racks", {f"rack{number}": group for number, group in enumerate(groups, 1)})
        if {node for group in groups for node in group} != set(osds):
            notes.add("Ceph pools that use only some nodes use all of them here: {names}.", name)
        found["pools"][name] = {"size": row.integer("size"), "min_size": row.integer("min_size"), "domain": domain}
    return without_empty(found | _health(spec, notes))


def _health(spec: Map, notes: Notes) -> dict[str, Any]:
    found: dict[str, Any] = {"checks": {}}
    for row in rows(spec.at("checks"), spec.take("checks")):
        code = row.text("code")
        if code == "OSDMAP_FLAGS":
            found["flags"] = row.names("flags")
        elif code == "OSD_FLAGS":
            found["osd_flags"] = {"osd.0": row.names("flags")}
            notes.add("Ceph's flags of single OSDs and hosts are all set on osd.0.")
        else:
            texts = {key: row.text(key) for key in ("severity", "message")}
            found["checks"][code] = {**texts, "muted": row.flag("muted")}
    return found
