# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``ceph:``: the nodes run a Ceph of their own."""

from __future__ import annotations

from collections.abc import Collection
from typing import Any

from pve_lab.cluster_file.reader import Map, as_int, as_names, fail, suggestion
from pve_lab.pve.ceph import HEALTH, RECOVERY
from pve_lab.pve.cluster import Cluster


def read_ceph(top: Map, cluster: Cluster) -> None:
    """All nodes take part without ``nodes``."""
    if not top.has("ceph"):
        return
    spec = top.map("ceph")
    nodes = _nodes(spec.at("nodes"), spec.names("nodes"), cluster.nodes) or list(cluster.nodes)
    osds = spec.take("osds", 1)
    osds = osds if isinstance(osds, dict) else dict.fromkeys(nodes, osds)
    _nodes(spec.at("osds"), list(osds), nodes)
    cluster.file["ceph"] = {
        "health": spec.choice("health", HEALTH, HEALTH[0]),
        "flags": spec.names("flags"),
        "nodes": nodes,
        "osds": {str(name): as_int(spec.at("osds"), number, 0) for name, number in osds.items()},
        **{key: _nodes(spec.at(key), spec.names(key), nodes) for key in ("monitors", "managers", "metadata_servers")},
        "outside_monitors": spec.integer("outside_monitors", minimum=0),
        "racks": {name: _nodes(spec.at("racks"), value, nodes) for name, value in spec.map("racks").rest()},
        "pools": {name: _pool(entry) for name, entry in spec.map("pools").items()},
        "checks": {code: _check(code, entry) for code, entry in spec.map("checks").items()},
        "osd_flags": {who: as_names(spec.at("osd_flags"), value) for who, value in spec.map("osd_flags").rest()},
        "recovery": spec.age("recovery", RECOVERY),
    }
    spec.done()
    for name in nodes:
        packages = cluster.nodes[name].packages
        packages.setdefault("ceph", packages["ceph-fuse"])


def _nodes(where: str, value: Any, known: Collection[str]) -> list[str]:
    names = as_names(where, value)
    for name in names:
        if name not in known:
            fail(where, f"unknown node '{name}'{suggestion(name, known)}")
    return names


def _pool(spec: Map) -> dict[str, Any]:
    size = spec.integer("size", 3, minimum=1)
    pool = {
        "size": size,
        "min_size": spec.integer("min_size", min(2, size), minimum=1),
        "domain": spec.choice("domain", ("osd", "host", "rack"), "host"),
    }
    spec.done()
    return pool


def _check(code: str, spec: Map) -> dict[str, Any]:
    check = {
        "message": spec.text("message", code),
        "severity": spec.choice("severity", HEALTH[1:], HEALTH[1]),
        "muted": spec.flag("muted"),
    }
    spec.done()
    return check
