# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Shared storage: is it really shared? Proxmox VE trusts the flag and copies nothing."""

from __future__ import annotations

import shlex
from collections.abc import Iterator

from ..common.quantity import format_size
from ..model.moves.move import MoveFacts
from ..model.state import ClusterState
from ..model.storage.storages import Storage, StorageStatus
from .finding import Finding, Kind, Severity
from .scope import Scope

NOT_SHARED = Kind(
    "shared-flag",
    Severity.BLOCK,
    "remove the flag (shared 0) so that disks are copied, or mount the same storage on all nodes",
)
UNSURE = Kind("shared-flag-unsure", Severity.WARN)
_SAME = 0.001
"""Relative difference allowed between the sizes that nodes report for the same file system."""
_WRITTEN_MEANWHILE = 2**30
"""Bytes that guests may write between the answers of two nodes."""


def check_really_shared(move: MoveFacts) -> Iterator[Finding]:
    """Report storages of the guest that are marked as shared, but differ between source and target."""
    checked: set[str] = set()
    for volume in move.volumes:
        storage = volume.storage
        if storage is None or storage.id in checked or not storage.shared_by_mark:
            continue
        checked.add(storage.id)
        sizes = _differing_sizes(move.state, storage.id, move.guest.node, move.target.name)
        if sizes is not None:
            yield NOT_SHARED.found(
                f"storage {storage.id} is flagged as shared, but is a different one on {move.target.name}"
                f" ({format_size(sizes[1])}) than on {move.guest.node} ({format_size(sizes[0])}), so {move.guest.label}"
                f" would arrive without {volume.disk.key}",
                node=move.target.name,
                storage=storage.id,
                source_size=sizes[0],
                target_size=sizes[1],
            )


def check_shared_mountpoints(scope: Scope) -> Iterator[Finding]:
    """Report shared directory storages that would be used even if nothing is mounted there.

    An audit reports all of them, because a mount may fail later.
    """
    for storage in scope.state.storages:
        if storage.type != "dir" or not storage.shared or storage.is_mountpoint or storage.disabled:
            continue
        if scope.only_guests is None or (_is_used(scope, storage) and not _looks_shared(scope, storage)):
            yield UNSURE.found(
                f"storage {storage.id} is flagged as shared, but {storage.where or 'its path'} is used even if nothing"
                " is mounted there",
                _mount_remedy(storage),
                storage=storage.id,
                path=storage.where,
            )


def _is_used(scope: Scope, storage: Storage) -> bool:
    """Return whether a guest in scope uses the storage, or may use it."""
    configs = (scope.state.config(guest.vmid) for guest in scope.guests())
    return any(config is None or storage.id in config.storages for config in configs)


def _looks_shared(scope: Scope, storage: Storage) -> bool:
    """Return whether the nodes report the same size and the same usage, as they do of one file system."""
    statuses = (scope.state.storage_on(storage.id, node.name) for node in scope.nodes() if storage.on(node.name))
    active = [status for status in statuses if status is not None and status.active and status.total]
    return all(_same_size(active[0], status) and _same_usage(active[0], status) for status in active)


def _same_size(one: StorageStatus, other: StorageStatus) -> bool:
    return abs(one.total - other.total) <= _SAME * one.total


def _same_usage(one: StorageStatus, other: StorageStatus) -> bool:
    return abs(one.used - other.used) <= min(_SAME * one.total, _WRITTEN_MEANWHILE)


def _mount_remedy(storage: Storage) -> str:
    """Return advice to clear the flag ``shared``, or to declare the storage's mount point.

    With ``--is_mountpoint 1``, a folder below a mount point would be inactive on all nodes.
    """
    name, path = shlex.quote(storage.id), shlex.quote(storage.where or "PATH")
    return (
        f"if each node has its own files there, remove the flag: pvesm set {name} --shared 0. If all nodes mount the"
        f" same, run this on one that has it mounted: pvesm set {name}"
        f' --is_mountpoint "$(findmnt -fno TARGET -T {path})"'
    )


def _differing_sizes(state: ClusterState, name: str, source: str, target: str) -> tuple[int, int] | None:
    """Return a storage's total bytes on both nodes if they show two different storages; else None."""
    one, other = state.storage_on(name, source), state.storage_on(name, target)
    if one is None or other is None or not (one.active and other.active and one.total and other.total):
        return None
    # The size of an export from ZFS or Ceph changes with each write to its neighbours, but its usage does not.
    is_elastic = one.used > 0 and one.used == other.used
    return None if _same_size(one, other) or is_elastic else (one.total, other.total)
