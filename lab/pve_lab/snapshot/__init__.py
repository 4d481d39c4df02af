# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A copy of a genuine cluster: the snapshot that ``pve.mobility.cluster_info`` returns, as a cluster file.

What a snapshot does not know is assumed as docs/lab.md says, and reported. Keys that this release does not know are
passed over, so snapshots of later releases work as long as their schema is the same.
"""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from pve_lab.cluster_file.files import read_json
from pve_lab.cluster_file.reader import ClusterFileError, fail
from pve_lab.snapshot.availability import ha, replication
from pve_lab.snapshot.ceph import ceph
from pve_lab.snapshot.guests import Guests
from pve_lab.snapshot.nodes import nodes
from pve_lab.snapshot.notes import Notes
from pve_lab.snapshot.observed import Observed
from pve_lab.snapshot.sections import backup_jobs, datacenter, mappings, pools, vnets, zones
from pve_lab.snapshot.source import Source
from pve_lab.snapshot.storages import esxi_hosts, storages, undefined, volumes
from pve_lab.snapshot.votes import votes

__all__ = ["SCHEMA", "ClusterFileError", "document", "read_snapshot"]

SCHEMA = 8
"""The newest version of the format that is understood."""


def read_snapshot(path: str | Path) -> dict[str, Any]:
    """The content of a file with a snapshot.

    :raises ClusterFileError: unreadable, cut off, or not JSON.
    """
    value = read_json(path)
    if not isinstance(value, dict):
        fail(str(path), "is not a snapshot of cluster_info")
    return value


def document(snapshot: Mapping[str, Any]) -> tuple[dict[str, Any], list[str]]:
    """Return a cluster file, and one sentence for each thing that was assumed because the snapshot does not know it.

    :raises ClusterFileError: truncated, not a snapshot, or too new.
    """
    source = Source(_checked(snapshot))
    notes = Notes(source)
    observed = Observed(source)
    guests = Guests(source, notes, observed)
    known = storages(source, notes)
    found = {
        "name": source.text("name") or "copy",
        "start": source.now or None,
        "nodes": nodes(source, notes, observed, guests),
        **votes(source, notes),
        "datacenter": datacenter(source),
        "storages": known,
        "esxi": esxi_hosts(source, known, notes),
        "undefined_storages": undefined(guests, known, notes),
        "ceph": ceph(source, notes),
        "zones": zones(source),
        "vnets": vnets(source),
        "mappings": mappings(source),
        "guests": guests.rows,
        "pools": pools(guests),
        "ha": ha(source, guests, notes),
        "replication": replication(source, guests, notes),
        "backup_jobs": backup_jobs(source, notes),
        "volumes": volumes(source, guests),
        "tasks": observed.tasks(),
    }
    return {key: value for key, value in found.items() if value not in (None, {}, [])}, notes.sentences()


def _checked(snapshot: Mapping[str, Any]) -> dict[str, Any]:
    schema = snapshot.get("schema")
    if not isinstance(schema, int) or isinstance(schema, bool) or not {"parts", "unknown"} <= snapshot.keys():
        fail("snapshot", "this is not the result of cluster_info (save the whole registered result as JSON)")
    if schema > SCHEMA:
        fail("snapshot", f"it has schema {schema}, and this lab reads up to schema {SCHEMA} (install a newer pve-lab)")
    if not snapshot.get("nodes"):
        fail("snapshot", "it has no nodes (take it with cluster_info and subset: [all, history])")
    return dict(snapshot)
