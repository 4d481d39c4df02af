# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What protects a guest, as one function of the cluster's state, and what it has lost between two states.

Replication jobs and HA follow a guest by themselves. Placement rules are about several guests: see :mod:`placement`.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace

from ...common.quantity import join_with_and
from ..cluster.resources import Guest
from ..guests.backup import BackupJob
from ..state import ClusterState
from ..storage.storages import Storage

RUNNING, BACKUP, OFFSITE = "running", "backup", "offsite"


@dataclass(frozen=True, slots=True)
class Loss:
    """Something that a guest has lost: its running state, its backups or its offsite copies.

    :ivar what: :data:`RUNNING`, :data:`BACKUP` or :data:`OFFSITE`.
    :ivar message: a sentence that describes the loss, without a full stop.
    """

    vmid: int
    what: str
    message: str


def _can_back_up(state: ClusterState, job: BackupJob, guest: Guest) -> bool:
    """Return whether a job covers the guest, and its storages are available on the guest's node."""
    if not job.covers(guest.vmid, guest.node, guest.pool):
        return False
    needed = [job.storage, job.fleecing] if guest.type == "qemu" else [job.storage]
    return all(storage.on(guest.node) for storage in _known_storages(state, needed))


def _known_storages(state: ClusterState, names: Iterable[str | None]) -> Iterator[Storage]:
    """Yield the definitions of the named storages, skipping those that are unknown."""
    return filter(None, map(state.storage, filter(None, names)))


def moves_can_lose_backups(state: ClusterState) -> bool:
    """Return whether a move can cost a guest its backups."""
    storages = _known_storages(state, (name for job in state.backup_jobs for name in (job.storage, job.fleecing)))
    return any(job.node for job in state.backup_jobs) or any(item.nodes is not None for item in storages)


def protection_losses(state: ClusterState, before: Guest, after: Guest) -> list[Loss]:
    """Return what a guest has lost between two states: running, backups or offsite copies.

    Another backup job is as good as the earlier one if it writes to the same storage.

    :param before, after: the guest as it is or would be, which may differ from what ``state`` has.
    """
    found = []
    if before.running and not after.running:
        found.append(Loss(after.vmid, RUNNING, f"{after.label} ran on {before.node}, and is off on {after.node}"))
    backups = [job for job in state.backup_jobs if _can_back_up(state, job, before)]
    storages = {job.storage for job in state.backup_jobs if _can_back_up(state, job, after)}
    if ended := sorted(job.id for job in backups if job.storage not in storages):
        message = f"{after.label} is backed up by job {join_with_and(ended)} on {before.node}, but not on {after.node}"
        found.append(Loss(after.vmid, BACKUP, message))
    copied_before = {place.job for place in state.offsite_of(before.vmid) if place.node == before.node}
    copied_after = {place.job for place in state.offsite_of(after.vmid) if place.node == after.node}
    if ended := sorted(copied_before - copied_after):
        message = (
            f"{after.label} gets offsite copies by job {join_with_and(ended)} on {before.node}, but not on {after.node}"
        )
        found.append(Loss(after.vmid, OFFSITE, message))
    return found


def lost_by_move(state: ClusterState, guest: Guest, source: str, target: str) -> list[Loss]:
    """Return the backups and offsite copies that a guest loses by a successful move."""
    if not state.offsite_of(guest.vmid) and not moves_can_lose_backups(state):
        return []
    return protection_losses(state, replace(guest, node=source), replace(guest, node=target))


def homes_with_lost_protection(state: ClusterState, homes: dict[int, str]) -> dict[int, str]:
    """Return the home nodes of the guests that lose backups or offsite copies by being away."""
    guests = filter(None, map(state.guest, homes))
    return {
        guest.vmid: homes[guest.vmid] for guest in guests if lost_by_move(state, guest, homes[guest.vmid], guest.node)
    }
