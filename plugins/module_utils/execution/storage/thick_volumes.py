# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The volumes that keep their reservation when their ZFS storage becomes ``sparse``."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from ...api.session import Session
from ...checks.finding import Finding
from ...checks.space import stays_thick_finding
from ...model.storage.disk import volume_name
from ...model.storage.zfs_storage import StorageChange
from ..snapshot.reader import Reader
from ..zfs.reservations import read_zvols
from .zfs_nodes import VOLUMES, read_volumes


def thick_volume_findings(session: Session, change: StorageChange, nodes: Sequence[str]) -> Iterator[Finding]:
    """Yield a finding for each of the nodes with thick volumes, if the change turns ``sparse`` on."""
    if change.before is None or change.after is None:
        return
    if change.before.get("sparse") == "1" or change.after.get("sparse") != "1":
        return
    pool = change.after["pool"]
    zvols = read_zvols(session, nodes)
    with Reader(session) as reader:
        listed = read_volumes(reader, change.id, [node for node in nodes if node not in zvols])
        unread = reader.reasons(VOLUMES)
    for node in nodes:
        if node in zvols:
            paths = [name.rpartition("/") for name, space in zvols[node].items() if space.reserved]
            names = [name for parent, _slash, name in paths if parent == pool]
        else:
            # Proxmox VE reserves nothing for containers and linked clones.
            names = [volume_name(item.volid) for item in listed[node] if item.format == "raw" and not item.parent]
        if names or node in unread:
            yield stays_thick_finding(change.id, node, pool, sorted(names), certain=node in zvols)
