# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The cluster as it will be after some steps, so that the later ones can be planned before any is taken."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from dataclasses import replace
from typing import Any

from ...model.replication.jobs import ReplicationJob
from ...model.replication.replica_evidence import ReplicaEvidence
from ...model.state import ClusterState
from ...model.storage.storages import StorageStatus, parse_storage
from ..replication.ha_rules import HaJudgement, rules_after
from ..replication.replica_set import effective_jobs
from .replicas import Replicas


def with_storages(state: ClusterState, rows: Mapping[str, Mapping[str, Any]]) -> ClusterState:
    """Return the snapshot as it will be with these storage definitions.

    :param rows: for each storage ID, the definition that it will have, or that of the storage to which its disks go.
    """
    changed = {name: replace(parse_storage(row), id=name) for name, row in rows.items()}
    statuses = {(status.storage, status.node): status for status in state.storage_status}
    for name, definition in changed.items():
        # The size of a pool is only known where it is in use.
        known = [status for status in state.storage_status if status.storage == name and status.active]
        for node in state.nodes:
            status = state.storage_on(name, node.name)
            if known and definition.on(node.name) and (status is None or not status.enabled):
                size = min(item.total for item in known)
                statuses[name, node.name] = StorageStatus(name, node.name, active=True, total=size, avail=size)
    others = (item for item in state.storages if item.id not in changed)
    return replace(state, storages=(*others, *changed.values()), storage_status=tuple(statuses.values()))


def with_enabled_jobs(state: ClusterState, ids: Collection[str]) -> ClusterState:
    """Return the snapshot with these replication jobs enabled."""
    jobs = (replace(job, disabled=False) if job.id in ids else job for job in state.replication_jobs)
    return replace(state, replication_jobs=tuple(jobs))


def with_replicas(state: ClusterState, added: Iterable[Replicas], removed: Iterable[Replicas]) -> ClusterState:
    """Return the snapshot as it will be after replication jobs are added and removed.

    :param added: the guests that get their wanted jobs.
    :param removed: the guests that lose the jobs that they should not have.
    """
    jobs: dict[tuple[int, str], ReplicationJob] = {}
    for guest in state.guests:
        jobs |= {(job.guest, job.target): job for job in effective_jobs(state.jobs_of(guest.vmid), guest.node)}
    for item in added:
        for target, job in item.wanted_jobs.items():
            copied = job.last_sync if target in item.jobs or job.disabled else state.collected_at or 1
            jobs[job.guest, target] = replace(job, last_sync=copied)
    for item in removed:
        for target in item.extra:
            del jobs[item.guest.vmid, target]
    # What the targets have now says nothing about the copies that the steps will make.
    return replace(state, replication_jobs=tuple(jobs.values()), replica_evidence=ReplicaEvidence())


def with_ha_rules(state: ClusterState, judgement: HaJudgement) -> ClusterState:
    """Return the snapshot as it will be after the proposed HA rules are written."""
    return replace(state, ha_rules=tuple(rules_after(judgement, state.ha_rules).values()))


def with_moves(state: ClusterState, targets: Mapping[int, str]) -> ClusterState:
    """Return the snapshot as it will be after guests have moved, with their jobs following them.

    :param targets: the target of each guest that moves, by VMID.
    """
    guests = (replace(guest, node=targets.get(guest.vmid, guest.node)) for guest in state.guests)
    now = state.collected_at
    jobs = (job.migrated(targets[job.guest], now) if job.guest in targets else job for job in state.replication_jobs)
    return replace(state, guests=tuple(guests), replication_jobs=tuple(jobs))
