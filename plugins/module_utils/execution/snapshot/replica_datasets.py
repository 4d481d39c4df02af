# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the datasets of several nodes so that originals and replicas can be compared.

A run of replication that ends between the listings of its two nodes leaves them without a common snapshot. So a replica
only counts as broken if its nodes list the same snapshots of the guest twice in a row.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import replace

from ...model.replication.jobs import ReplicationJob
from ...model.replication.replica_evidence import ReplicaEvidence
from ...model.state import ClusterState
from ...model.verdicts.replica import judge_replica
from ...model.zfs.datasets import NodeDatasets

_FURTHER_LISTINGS = 3

ListDatasets = Callable[[Collection[str]], dict[str, NodeDatasets]]
"""Returns the datasets of those of the given nodes that answer."""


def read_dataset_evidence(
    state: ClusterState, jobs: Collection[ReplicationJob], nodes: Collection[str], list_datasets: ListDatasets
) -> ReplicaEvidence:
    """Return the datasets of these nodes, and the guests of these jobs whose listings have never agreed."""
    datasets = list_datasets(nodes)
    doubtful = _guests_in_doubt(state, jobs, datasets)
    for _listing in range(_FURTHER_LISTINGS):
        if not doubtful:
            break
        places = {(node, job.guest) for job in jobs if job.guest in doubtful for node in (job.source, job.target)}
        asked = {node for node, _vmid in places} & datasets.keys()
        fresh = list_datasets(asked)
        unsettled = {vmid for node, vmid in places if node in asked and node not in fresh}
        for node, listing in fresh.items():
            # The jobs of other guests go on running, so their first listing stays.
            others = {name: item for name, item in datasets[node].items() if item.owner not in doubtful}
            merged = others | {name: item for name, item in listing.items() if item.owner in doubtful}
            unsettled |= {vmid for vmid, _guid in _snapshots(datasets[node]) ^ _snapshots(merged)}
            datasets[node] = merged
        doubtful = _guests_in_doubt(state, [job for job in jobs if job.guest in unsettled], datasets)
    return ReplicaEvidence(datasets=datasets, unsettled=frozenset(doubtful))


def _guests_in_doubt(
    state: ClusterState, jobs: Collection[ReplicationJob], datasets: dict[str, NodeDatasets]
) -> set[int]:
    """Return the guests with a replica that seems to lack a disk, or to have a useless volume."""
    state = replace(state, replica_evidence=ReplicaEvidence(datasets=datasets))
    replicas = (judge_replica(state, job) for job in jobs if job.target in datasets)
    return {replica.job.guest for replica in replicas if replica.missing or replica.blocking}


def _snapshots(datasets: NodeDatasets) -> set[tuple[int, int]]:
    """Return the VMID and the GUID of each snapshot of a guest's volume."""
    return {(item.owner, snapshot.guid) for item in datasets.values() if item.owner for snapshot in item.snapshots}
