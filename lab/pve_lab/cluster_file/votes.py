# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``votes:`` and ``qdevice:``."""

from __future__ import annotations

from typing import Any

from pve_lab.cluster_file.reader import Map, as_bool, as_int, fail
from pve_lab.pve.cluster import Cluster


def read_votes(top: Map, cluster: Cluster) -> None:
    """``votes: {NODE: NUMBER}``, and ``qdevice: true`` or ``qdevice: {algorithm, connected, stopped}``."""
    nodes = {name: as_int(f"votes.{name}", value, 0) for name, value in top.map("votes").rest()}
    value = top.take("qdevice", False)
    device: dict[str, Any] = {}
    if isinstance(value, dict) or as_bool("qdevice", value):
        spec = Map("qdevice", value if isinstance(value, dict) else {})
        device = {
            "algorithm": spec.choice("algorithm", ("ffsplit", "lms"), "lms" if len(cluster.nodes) % 2 else "ffsplit"),
            "connected": spec.flag("connected", True),
            "stopped": spec.names("stopped"),
        }
        spec.done()
    for where, names in (("votes", nodes), ("qdevice.stopped", device.get("stopped", ()))):
        for name in sorted(set(names) - cluster.nodes.keys()):
            fail(where, f"unknown node '{name}' (the nodes are {', '.join(cluster.nodes)})")
    if nodes or device:
        cluster.file["votes"] = {"nodes": nodes, "qdevice": device}
