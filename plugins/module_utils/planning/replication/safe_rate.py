# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The rate with which the first copy of a replication job leaves corosync room on its only link."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace

from ...checks.corosync_link import SLOWEST_USUAL_MBIT, exposed_nodes, limit_alone, safe_rates
from ...checks.links import known_link_mbit
from ...model.cluster.thresholds import Thresholds
from ...model.replication.jobs import ReplicationJob
from ...model.state import ClusterState
from ...model.verdicts.replica import replicated_disks
from ..placement.shares import LONG_S


def on_replication_network(state: ClusterState) -> ClusterState:
    """Return the cluster as if migrations took the way of replication, so that the checks of their link apply."""
    if state.options is None:
        return state
    return replace(state, options=replace(state.options, migration_network=state.options.replication_network))


def is_long_copy(size: int, mbit: float = 0) -> bool:
    """Return whether so many bytes fill a link for a minute. One of unknown speed is taken to be slow."""
    return size >= LONG_S * (mbit or SLOWEST_USUAL_MBIT) * 125_000


def fills_only_link(state: ClusterState, job: ReplicationJob, keys: Collection[str] | None) -> bool:
    """Return whether a first copy without a rate may get a node fenced.

    :param keys: the disks that are copied; None for all.
    """
    config, ends = state.config(job.guest), (job.source, job.target)
    if config is None or not exposed_nodes(state, ends):
        return False
    disks = (disk for disk in replicated_disks(state, job.guest) if keys is None or disk.key in keys)
    size = sum(config.used.get(disk.key, disk.size or 0) for disk in disks)
    return is_long_copy(size, known_link_mbit(state, Thresholds(), ends))


def safe_rate_of(state: ClusterState, job: ReplicationJob) -> int:
    """Return the MB/s that a migration between the nodes of a job would get; 0 if their links are unknown."""
    return limit_alone(safe_rates(state, Thresholds()), job.source, job.target) * 1024 // 10**6


def with_lent_rates(
    state: ClusterState, jobs: Sequence[ReplicationJob], keys: Collection[str] | None
) -> list[ReplicationJob]:
    """Return the jobs with the rates that they have during a first copy which a task awaits."""
    state = on_replication_network(state)
    limited = {job.id: safe_rate_of(state, job) for job in jobs if not job.rate and fills_only_link(state, job, keys)}
    return [replace(job, rate=limited[job.id]) if limited.get(job.id) else job for job in jobs]
