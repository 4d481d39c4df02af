# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``firewall:`` and ``cpu_models:``: definitions of the cluster to which guests refer."""

from __future__ import annotations

from pve_lab.cluster_file.reader import Map, as_text, fail
from pve_lab.pve.cluster import Cluster


def read_definitions(top: Map, cluster: Cluster) -> None:
    """``firewall: {cluster or VMID: text of the file}`` and ``cpu_models: {name: {reported-model, flags}}``."""
    files = top.map("firewall")
    for name, text in files.rest():
        if not isinstance(text, str) or not (name == "cluster" or str(name).isdecimal()):
            fail(files.at(name), "must be 'cluster' or a VMID, with the text of the firewall file")
        cluster.fs.write(f"firewall/{name}.fw", text)
    for name, spec in top.map("cpu_models").items():
        values = {key: as_text(spec.at(key), value) for key, value in spec.rest()}
        cluster.file.setdefault("cpu_models", {})[name] = values
