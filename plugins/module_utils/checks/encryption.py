# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A disk that is copied to another node gets the encryption of the dataset there (docs/proxmox-ve.md §6.8)."""

from __future__ import annotations

from collections.abc import Iterator

from ..model.cluster import Guest
from ..model.move import MoveFacts
from ..model.replica import replicated_disks
from ..model.state import ClusterState
from ..model.storage import Storage
from ..model.storage_types import ZFS
from ..model.travel import Travel
from .disks import DECRYPTED, ENCRYPTION_UNKNOWN
from .finding import Finding, Kind, Severity

REPLICA_DECRYPTED = Kind("replica-decrypted", Severity.WARN, "encrypt that dataset, or replicate to another node")


def by_move(move: MoveFacts) -> Iterator[Finding]:
    """Without the shells of the nodes, a storage is assumed to be encrypted alike on all of them."""
    guest, target = move.guest, move.target.name
    for volume in move.volumes:
        before, after = _encryption(move.state, volume, guest.node, target)
        what = f"{volume.disk.key} of {guest.label}"
        if before and after is False:
            yield DECRYPTED.found(
                f"{what} is encrypted on {volume.disk.storage}, but ZFS would not encrypt its copy on {volume.to} of"
                f" {target}",
                node=target,
                storage=volume.to,
            )
        elif after is None or (before is None and volume.to != volume.disk.storage):
            yield ENCRYPTION_UNKNOWN.found(
                f"it is unknown whether {what} would lose its encryption on {volume.to} of {target}",
                severity=Severity.WARN,
                node=target,
                storage=volume.to,
            )


def by_replica(state: ClusterState, guest: Guest, target: str) -> Iterator[Finding]:
    """Report encrypted disks whose replica on the target is not encrypted, or would not be."""
    for disk in replicated_disks(state, guest.vmid):
        name = str(disk.storage)
        volume = Travel(disk, state.storage(name), name, copied=True, replicated=True)
        before, after = _encryption(state, volume, guest.node, target)
        if before and not after:
            verb = "may not encrypt" if after is None else "does not encrypt"
            yield REPLICA_DECRYPTED.found(
                f"{disk.key} of {guest.label} is encrypted, but ZFS {verb} its replica on {name} of {target}",
                guest=guest.vmid,
                node=target,
                storage=name,
            )


def _encryption(state: ClusterState, volume: Travel, source: str, target: str) -> tuple[bool | None, bool | None]:
    """Return whether the volume is encrypted, and if it is, whether its copy is. None stands for unknown."""
    here, there = _dataset(volume.storage), _dataset(state.storage(volume.to))
    # Nothing is copied while a node is offline, and a login there would wait for its timeout.
    if here is None or state.offline & {source, target}:
        return False, False
    before = state.encrypted(source, here, volume.disk.volid)
    if not before or there is None:
        return before, False
    return True, state.encrypted(target, there, volume.disk.volid if volume.replicated else None)


def _dataset(storage: Storage | None) -> str | None:
    return storage.where if storage is not None and storage.type == ZFS else None
