# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Guests whose own node lacks their disks, as after HA has recovered them there (docs/proxmox-ve.md §7.9)."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace

from ..common.quantity import join_with_and
from ..model.cluster.resources import Guest
from ..model.guests.guest_config import GuestConfig
from ..model.records.recovery import KIND, local_disks, restore_warning
from ..model.state import ClusterState
from ..model.storage.disk import Disk
from ..model.verdicts.replica import dataset_of, judge_replica
from .finding import Finding, Kind, Severity
from .left_behind import LEFT_BEHIND
from .scope import Scope

WITHOUT_DISKS = Kind("guest-without-disks", Severity.WARN)
SLOW_START_S = 60
"""Seconds after which a start counts as hanging. A start waits 300 s for a ZFS volume that does not exist."""


def check_absent_disks(scope: Scope) -> Iterator[Finding]:
    """Report guests whose node lacks their disks, if the whole cluster is checked.

    A move has its own check.
    """
    if scope.only_nodes is None and scope.only_guests is None:
        datasets: dict[str, Collection[str]] = {node: facts.datasets for node, facts in scope.zfs.items()}
        yield from report_guests_without_disks(scope.state, datasets | dict(scope.state.replica_evidence.datasets))


def without_unsafe_destroy_advice(findings: Sequence[Finding]) -> Iterator[Finding]:
    """Return the findings without the advice to destroy a kept dataset of a guest that lacks its disks."""
    without_disks = {item.guest for item in findings if item.id == WITHOUT_DISKS.id}
    for item in findings:
        if item.id == LEFT_BEHIND.id and item.guest in without_disks and item.evidence.get("dataset"):
            yield replace(item, remedy="keep it: the guest lacks its disks, and this may be its only current data")
        else:
            yield item


def report_guests_without_disks(state: ClusterState, datasets: Mapping[str, Collection[str]]) -> Iterator[Finding]:
    """Report stopped guests that cannot start because their node lacks a disk, or may lack one.

    :param datasets: the names of the datasets on each node whose shell was asked.
    """
    names = {node: frozenset(listed) for node, listed in datasets.items()}
    for config in state.guest_configs:
        guest = state.guest(config.vmid)
        if guest is None or guest.running or guest.node != config.node or guest.node in state.offline:
            continue
        if guest.lock in ("create", "clone", "destroyed"):
            continue
        disks = local_disks(config, state.storages)
        answers = [(disk, _disk_exists(state, config, disk, names.get(guest.node))) for disk in disks]
        lacking = [disk.key for disk, exists in answers if exists is False]
        unseen = [disk.key for disk, exists in answers if exists is None]
        if lacking:
            message = f"{guest.label} cannot start, because its node {guest.node} lacks {join_with_and(lacking)}"
        elif unseen and _fails_to_start(state, guest):
            message = f"HA cannot start {guest.label}, and its node {guest.node} may lack {join_with_and(unseen)}"
        else:
            continue
        yield WITHOUT_DISKS.found(
            message,
            "; ".join(filter(None, [restore_warning(config), _remedy(state, guest)])),
            guest=guest.vmid,
            node=guest.node,
            keys=lacking or unseen,
            certain=bool(lacking),
        )


def _disk_exists(state: ClusterState, config: GuestConfig, disk: Disk, datasets: frozenset[str] | None) -> bool | None:
    """Return whether the guest's node has a disk; None if that is unknown.

    The API shows an auditor no volumes.
    """
    storage = state.storage(disk.storage or "")
    if storage is None:
        return None
    status = state.storage_on(storage.id, config.node)
    if disk.volid in config.absent or not storage.on(config.node) or (status is not None and not status.active):
        return False
    name = dataset_of(state, disk.volid)
    if not name:
        return None
    if datasets is not None:
        return name in datasets
    if any(job.missed_dataset == name for job in state.jobs_of(config.vmid)):
        return False
    return True if config.replicates(disk) and is_replicating(state, config.vmid) else None


def is_replicating(state: ClusterState, vmid: int) -> bool:
    """Return whether a replication job of the guest works on its present node.

    A job only works if the node has all replicated disks.
    """
    replicas = (judge_replica(state, job) for job in state.jobs_of(vmid) if job.last_sync and not job.disabled)
    return any(replica.presumed and not replica.broken for replica in replicas)


def _fails_to_start(state: ClusterState, guest: Guest) -> bool:
    """Return whether HA has the guest in the state ``error``, or its start under HA hangs."""
    starts = (task for task in state.tasks_of(guest.vmid) if task.type == "qmstart")
    hangs = any(task.start + SLOW_START_S < (state.collected_at or 0) for task in starts)
    return guest.hastate == "error" or (guest.managed and hangs)


def _remedy(state: ClusterState, guest: Guest) -> str:
    """Return advice on how to recover a guest whose node lacks its disks.

    The node that it came from is known from its jobs or from a recovery, or else is one that is offline.
    """
    targets = [job.target for job in state.jobs_of(guest.vmid)]
    recovering = [work.subject for work in state.work if work.kind == KIND and state.node(work.subject)]
    dead = [name for name in (*targets, *recovering, *sorted(state.offline)) if name in state.offline]
    candidates = [*dead, *recovering]
    node = candidates[0] if candidates else guest.node
    command = f"ansible-playbook pve.mobility.recover_node -e node={node} -e guests={guest.vmid}"
    if not dead:
        returned = " -e state=returned" if recovering else ""
        return f"bring it to the node that has its disks: {command}{returned}"
    if guest.managed:
        return f"start it from a replica, or wait for {node}: {command}"
    return f"once the power of {node} is cut, start it from a replica: {command} -e powered_off={node}"
