# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Receivers of ZFS streams whose sender has gone. This needs the results of ``zfs_info`` (docs/proxmox-ve.md §13)."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from ..model.cluster import Guest
from ..model.quantity import duration
from ..model.state import ClusterState
from ..model.storage_types import ZFS
from ..model.streams import StreamReceiver, end_command
from .finding import Finding, Kind, Severity
from .scope import Scope

WAITING = Kind("zfs-waiting-receiver", Severity.WARN, "end pvesm import first, and then zfs recv")


def receivers(scope: Scope) -> Iterator[Finding]:
    for node in scope.nodes():
        if facts := scope.zfs.get(node.name):
            yield from waiting_receivers(scope.state, node.name, facts.receivers)


def waiting_receivers(state: ClusterState, node: str, found: Iterable[StreamReceiver]) -> Iterator[Finding]:
    pools = {item.where for item in state.storages if item.type == ZFS}
    for item in found:
        guest = state.guest(item.vmid)
        if guest is None or item.dataset.rpartition("/")[0] not in pools or _may_be_sent(state, guest, node):
            continue
        harm = (
            f"Proxmox VE will roll that disk of {guest.label} back, also while it runs"
            if guest.node == node or guest.node in state.offline
            else f"replication of {guest.label} to {node} fails until it ends"
        )
        yield WAITING.found(
            f"a receiver on {node} has waited for the rest of {item.dataset} for {duration(item.age_s)}; {harm}",
            f"run on {node}: {end_command(item.disk)}",
            guest=guest.vmid,
            node=node,
            dataset=item.dataset,
            age_s=item.age_s,
        )


def _may_be_sent(state: ClusterState, guest: Guest, node: str) -> bool:
    """The nodes were read some time before the API, so a healthy job may have finished meanwhile."""
    if guest.node in state.offline:
        return False
    if guest.lock in ("migrate", "create", "disk"):
        return True
    jobs = [job for job in state.jobs_of(guest.vmid) if job.target == node != guest.node]
    return any(job.running or not (job.fail_count or job.disabled) for job in jobs)
