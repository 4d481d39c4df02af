# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""HA when a node fails: where may a guest be started, and can it run there? (docs/proxmox-ve.md §7.3, §7.9)"""

from __future__ import annotations

from collections.abc import Iterator

from ..common.propstring import natural_sort_key
from ..common.quantity import singular_or_plural
from ..model.cluster.resources import Guest
from ..model.guests.guest_config import GuestConfig
from ..model.ha.ha_config import allowed_nodes
from ..model.verdicts.replica import dataset_of
from .finding import Finding, Kind, Severity
from .scope import Scope

NO_REPLICA = Kind(
    "ha-no-replica",
    Severity.WARN,
    "restrict the resource to the source and its replicas with a strict node affinity rule, or replicate it to the"
    " other nodes",
)
LOCAL_DISK = Kind(
    "ha-local-disk", Severity.WARN, "move the volumes to shared storage, replicate the guest, or remove it from HA"
)
STORAGE_MISSING = Kind(
    "ha-storage-missing", Severity.WARN, "add the node to the storage, or exclude the node with a node affinity rule"
)
MAX_RELOCATE = Kind("ha-max-relocate", Severity.INFO)


def check_ha_recovery(scope: Scope) -> Iterator[Finding]:
    """Report HA guests that might not start on another node if their own node fails."""
    state = scope.state
    names = [node.name for node in state.nodes]
    for guest in scope.guests():
        resource = state.ha_resource(guest.sid)
        if resource is None or resource.state != "started":
            continue
        if resource.max_relocate == 0:
            yield MAX_RELOCATE.found(
                f"{guest.label} has max_relocate 0, so after a failed start the HA manager does not try another node",
                f"ha-manager set {guest.sid} --max_relocate 1, unless the guest cannot run on another node",
                guest=guest.vmid,
                max_relocate=0,
                max_restart=resource.max_restart,
            )
        config = state.config(guest.vmid)
        if config is None or not state.knows("storages"):
            continue
        others = allowed_nodes(state.rules_of(guest.sid), names) - {guest.node}
        yield from _check_local_disks(scope, guest, config, others)
        yield from _check_storage_nodes(scope, guest, config, others)


def _check_local_disks(scope: Scope, guest: Guest, config: GuestConfig, others: frozenset[str]) -> Iterator[Finding]:
    """Report an HA guest with local disks that has no replica on some node where HA may start it."""
    local = {storage.id for storage in scope.state.storages if not storage.shared}
    keys = [disk.key for disk in config.disks if disk.storage in local and disk.attached]
    if not keys or not scope.state.knows("replication"):
        return
    replicas = {job.target for job in scope.state.jobs_of(guest.vmid) if job.removing is None}
    without = sorted(others - replicas, key=natural_sort_key)
    if not replicas:
        on_zfs = all(dataset_of(scope.state, disk.volid) for disk in config.disks if disk.key in keys)
        yield LOCAL_DISK.found(
            f"{guest.label} is managed by HA, but {', '.join(keys)} {singular_or_plural(keys)} on local storage of"
            f" {guest.node} without a replica",
            None if on_zfs else "move the volumes to shared storage, or remove the guest from HA",
            guest=guest.vmid,
            node=guest.node,
            keys=keys,
        )
    elif without:
        yield NO_REPLICA.found(
            f"the HA manager may start {guest.label} on {', '.join(without)}, which"
            f" {singular_or_plural(without, 'has', 'have')} no replica (replicas are on"
            f" {', '.join(sorted(replicas, key=natural_sort_key))})",
            guest=guest.vmid,
            without=without,
            replicas=sorted(replicas, key=natural_sort_key),
        )


def _check_storage_nodes(scope: Scope, guest: Guest, config: GuestConfig, others: frozenset[str]) -> Iterator[Finding]:
    """Report storages of an HA guest that are missing on nodes where HA may start it."""
    for name in sorted(config.storages):
        storage = scope.state.storage(name)
        if storage is None or storage.disabled or storage.nodes is None:
            continue
        without = sorted(others - frozenset(storage.nodes), key=natural_sort_key)
        if without:
            yield STORAGE_MISSING.found(
                f"the HA manager may start {guest.label} on {', '.join(without)}, where storage {name} is not"
                " available",
                guest=guest.vmid,
                storage=name,
                nodes=without,
            )
