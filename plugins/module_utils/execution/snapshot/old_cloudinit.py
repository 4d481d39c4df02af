# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which of the cloud-init volumes that failovers have left may be deleted to let their VMs return."""

from __future__ import annotations

from dataclasses import replace

from ...api.errors import ApiError
from ...api.session import Session
from ...common.ignoring import ignoring
from ...common.propstring import parse_int
from ...model.guests.guest_config import GuestConfig
from ...model.records import recovery
from ...model.state import ClusterState
from ...model.storage.disk import DiskKind
from ...model.storage.storage_types import ZFS
from ...model.storage.storages import SeenVolume, Storage
from ...model.verdicts.replica import dataset_of
from ...planning.recovery.old_disks import CLOUDINIT_MOST
from ..rights import recent_rights
from ..zfs.foreign_snapshots import list_datasets


def with_disposable_cloudinit(session: Session, state: ClusterState) -> ClusterState:
    """Return the state with ``disposable`` set in its configurations. Without an old volume, nothing is read."""
    volids = {volume.volid for volume in state.volumes if volume.volid.endswith("-cloudinit")}
    if not volids:
        return state

    def judged(config: GuestConfig) -> GuestConfig:
        own = volids.intersection(disk.volid for disk in config.disks if disk.kind is DiskKind.CLOUDINIT)
        old = (volume for volume in state.volumes if volume.volid in own and volume.node != config.node)
        found = tuple(volume for volume in old if is_disposable(session, state, config.vmid, volume))
        return replace(config, disposable=found) if found else config

    return replace(state, guest_configs=tuple(map(judged, state.guest_configs)))


def is_disposable(session: Session, state: ClusterState, vmid: int, volume: SeenVolume) -> bool:
    """Return whether a volume is the VM's own old cloud-init drive, nothing keeps it, and the user may delete it."""
    storage = state.storage(volume.volid.partition(":")[0])
    if storage is None or not storage.can.node_local or volume.volid != f"{storage.id}:vm-{vmid}-cloudinit":
        return False
    if state.user_of(volume.node, volume.volid) or _is_kept_by_recovery(state, vmid, volume.node):
        return False
    with ignoring(ApiError):
        rights = recent_rights(session)
        if not (rights.may(f"/storage/{storage.id}", "Datastore.Allocate") and rights.may("/vms", "VM.Audit")):
            return False
        row = session.get(f"/nodes/{volume.node}/storage/{storage.id}/content/{volume.volid}") or {}
        is_generated = 0 < parse_int(row, "size") <= CLOUDINIT_MOST
        return is_generated and not _may_have_snapshots(session, state, storage, volume)
    return False


def _is_kept_by_recovery(state: ClusterState, vmid: int, node: str) -> bool:
    is_recorded = any(work.kind == recovery.KIND and work.subject == node for work in state.work)
    return is_recorded or any(recovery.holding_recovery_node(job) == node for job in state.jobs_of(vmid))


def _may_have_snapshots(session: Session, state: ClusterState, storage: Storage, volume: SeenVolume) -> bool:
    """Return whether ZFS snapshots would go with the volume. Only other tools make any, and only a shell shows them."""
    if storage.type != ZFS or session.host_of is None:
        return False
    datasets = list_datasets(session, volume.node, dataset_of(state, volume.volid)) or {}
    return any(dataset.snapshots for dataset in datasets.values())
