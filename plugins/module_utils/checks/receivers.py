# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Receivers of ZFS streams whose sender has gone. This needs the results of ``zfs_info`` (docs/proxmox-ve.md §13)."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from ..common.quantity import format_duration
from ..model.cluster.resources import Guest
from ..model.state import ClusterState
from ..model.storage.storage_types import ZFS
from ..model.zfs.streams import StreamReceiver, kill_receiver_command
from .finding import Finding, Kind, Severity
from .scope import Scope

WAITING = Kind("zfs-waiting-receiver", Severity.WARN, "end pvesm import first, and then zfs recv")


def check_waiting_receivers(scope: Scope) -> Iterator[Finding]:
    """Report receivers of ZFS streams that have lost their sender, on the nodes in scope."""
    for node in scope.nodes():
        if facts := scope.zfs.get(node.name):
            yield from waiting_receivers(scope.state, node.name, facts.receivers)


def waiting_receivers(state: ClusterState, node: str, found: Iterable[StreamReceiver]) -> Iterator[Finding]:
    """Report those of a node's receivers of ZFS streams that no longer have a sender."""
    pools = {item.where for item in state.storages if item.type == ZFS}
    for item in found:
        guest = state.guest(item.vmid)
        if guest is None or item.dataset.rpartition("/")[0] not in pools or _may_be_sent(state, guest, node):
            continue
        if guest.node == node or guest.node in state.offline:
            harm = f"Proxmox VE will roll that disk of {guest.label} back, also while it runs"
        else:
            harm = f"replication of {guest.label} to {node} fails until it ends"
        yield WAITING.found(
            f"a receiver on {node} has waited for the rest of {item.dataset} for {format_duration(item.age_s)}; {harm}",
            f"run on {node}: {kill_receiver_command(item.disk)}",
            guest=guest.vmid,
            node=node,
            dataset=item.dataset,
            age_s=item.age_s,
        )


def _may_be_sent(state: ClusterState, guest: Guest, node: str) -> bool:
    """Return whether a move or a healthy job may be sending the guest's disks to the node.

    The nodes were read some time before the API, so a healthy job may have finished meanwhile.
    """
    if guest.node in state.offline:
        return False
    if guest.lock in ("migrate", "create", "disk"):
        return True
    jobs = [job for job in state.jobs_of(guest.vmid) if job.target == node and node != guest.node]
    return any(job.running or not (job.fail_count or job.disabled) for job in jobs)
