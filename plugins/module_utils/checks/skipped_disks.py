# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Disks that replication leaves out without a word. Packer, for one, sets ``replicate=0`` by default."""

from __future__ import annotations

from collections.abc import Iterator

from ..model.cluster.resources import Guest
from ..model.state import ClusterState
from ..model.storage.disk import is_foreign
from ..model.verdicts.replica import dataset_of
from ..model.verdicts.skipped_disks import SkippedDisk, local_data_disks, skipped_disks
from .finding import Finding, Kind, Severity
from .scope import Scope

SKIPPED = Kind("replica-skipped", Severity.WARN, "put it on shared storage, or set replicate=0 if it needs no copy")


def check_skipped_disks(scope: Scope) -> Iterator[Finding]:
    """Report the disks that the jobs of each replicated guest skip."""
    for guest in scope.guests():
        if scope.state.replicas_of(guest):
            yield from skipped_disk_findings(scope.state, guest)


def check_no_disk_left_out(before: ClusterState, after: ClusterState) -> Iterator[Finding]:
    """Refuse to take a disk of the one guest in these states from shared storage to where its jobs do not copy it."""
    (guest,), (config,) = after.guests, before.guest_configs
    were_local = {disk.key for disk in local_data_disks(before, config)}
    for item in skipped_disks(after, guest.vmid) if after.replicas_of(guest) else ():
        disk = item.disk
        if disk.key not in were_local and not disk.replicate:
            yield SKIPPED.found(
                f"{disk.key} of {guest.label} has replicate=0, so on {disk.storage} it would be lost with {guest.node}",
                f"{how_to_include(after, guest, item)}, or leave it on shared storage",
                guest=guest.vmid,
                storage=disk.storage,
                key=disk.key,
                boot=item.boot,
            ).unless_accepted()


def skipped_disk_findings(state: ClusterState, guest: Guest) -> Iterator[Finding]:
    """Yield a finding for each skipped disk. A data disk with ``replicate=0`` is its owner's choice."""
    for item in skipped_disks(state, guest.vmid):
        disk = item.disk
        if disk.replicate and not is_foreign(disk.volid, guest.vmid):
            # The job fails on this disk, which has its own finding.
            continue
        message = f"replication of {guest.label} leaves out {item.label}"
        remedy, severity = None, None
        if item.boot:
            message += ", so the guest cannot start from a replica"
            remedy = how_to_include(state, guest, item)
        elif not disk.replicate:
            remedy = f"if that is intended, detach or replace {disk.key} after a failover"
            severity = Severity.INFO
        yield SKIPPED.found(
            message, remedy, severity=severity, guest=guest.vmid, storage=disk.storage, key=disk.key, boot=item.boot
        )


def how_to_include(state: ClusterState, guest: Guest, item: SkippedDisk) -> str:
    """Return how to get a skipped disk into the replicas."""
    disk = item.disk
    if is_foreign(disk.volid, guest.vmid):
        return f"put {disk.key} on shared storage, or on a volume of its own VMID"
    remedy = f"remove replicate=0 from {disk.key} (Skip replication, in its advanced options)"
    if not dataset_of(state, disk.volid):
        return f"move {disk.key} to ZFS, and {remedy}"
    return remedy
