# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Whether the replication jobs of a guest have anything to send."""

from __future__ import annotations

from ..state import ClusterState
from ..storage.disk import DiskKind


def has_no_volume_to_send(state: ClusterState, vmid: int) -> bool:
    """Return whether each volume of a guest is known to be on shared storage, or to be left out by its jobs."""
    config = state.config(vmid)
    if config is None or (config.snapshot is not None and config.snapshot_disks is None):
        return False
    disks = [disk for disk in config.all_disks if disk.kind is not DiskKind.CDROM]
    storages = (state.storage(disk.storage or "") for disk in disks if config.replicates(disk))
    return bool(disks) and all(storage is not None and storage.shared for storage in storages)
