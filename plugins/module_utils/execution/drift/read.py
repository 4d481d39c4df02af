# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads what an export or a comparison needs. The privileges of an auditor are enough.

Requests: about 20 for the cluster and 3 for each node. Guests are read one by one only if a storage has to be emptied,
or if their replica may be broken.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any

from ...api.errors import NoQuorum, PermissionDenied
from ...api.read import datacenter_options
from ...api.session import Session
from ...model.cluster.resources import Resources
from ...model.state import ClusterState
from ...model.storage.storage_types import ZFS
from ...model.verdicts.replica import judge_replica
from ...planning.drift.found import NETWORK, PLACEMENT, REPLICAS, STORAGES, FoundCluster
from ...planning.drift.replicas import Rules, compare_replicas, jobs_that_should_work
from ...work.record import Records
from ..datacenter.network_info import node_networks
from ..datacenter.newest_node import newest_host
from ..guest.debts import review_all
from ..replication.read import read_verdicts
from ..rights import hidden_guests_path
from ..snapshot.collect import SnapshotParts, collect_snapshot
from ..snapshot.paused import as_unpaused
from ..snapshot.replicas import with_replica_evidence

_PARTS = frozenset({"nodes", "guests", "cluster", "storages", "replication", "ha"})
_NEEDS = {STORAGES: ("storages",), REPLICAS: ("guests", "replication"), PLACEMENT: ("guests",)}


def read_found_cluster(
    session: Session, empties: Callable[[Mapping[str, Any]], bool] = lambda _row: False
) -> FoundCluster:
    """Read the cluster's state, storage definitions, options, networks and records.

    :param empties: a function that tells by a ZFS storage's definition whether it has to be emptied.
    :raises NoQuorum: the API host has no quorum, so what it knows may be out of date.
    """
    # An older node does not show options that it does not know.
    session = newest_host(session).session
    definitions = {str(row["storage"]): row for row in session.get("/storage") or ()}
    zfs = [row for row in definitions.values() if row.get("type") == ZFS]
    more = {"guest_configs"} if any(map(empties, zfs)) else set()
    state = collect_snapshot(session, SnapshotParts(_PARTS | more))
    if state.quorate is False:
        raise NoQuorum(f"{session.host} has no quorum, so what it knows may be out of date. Bring the nodes back.")
    state = replace(state, replication_jobs=as_unpaused(session, state.replication_jobs))
    hidden = {}
    for area, parts in _NEEDS.items():
        if why := why_unknown(state, *parts):
            hidden[area] = why
    if path := hidden_guests_path(session):
        hidden |= dict.fromkeys((REPLICAS, PLACEMENT), f"This account has NoAccess on {path}.")
    options: dict[str, Any] = {}
    try:
        options = datacenter_options(session)
        networks = node_networks(session)
    except PermissionDenied as refusal:
        hidden[NETWORK] = refusal.message
        networks = ()
    reviewed = review_all(session, Records(session).all(), Resources(state.guests, state.nodes))
    records = tuple(item.record for item in reviewed)
    return FoundCluster(
        state=state, definitions=definitions, options=options, networks=networks, records=records, hidden=hidden
    )


def with_doubtful_replicas(session: Session, found: FoundCluster, rules: Rules) -> FoundCluster:
    """Add the verdicts on the replicas whose job fails, or of which the target has nothing.

    Only the guests of these are read one by one. A copy that lacks a new disk until its next run is no drift.
    """
    jobs = [job for item in compare_replicas(found, rules, exact=False) for job in jobs_that_should_work(found, item)]
    state = with_replica_evidence(session, replace(found.state, guest_configs=()), jobs)
    verdicts = (judge_replica(state, job) for job in jobs)
    doubtful = {item.job.id for item in verdicts if item.broken or (item.job.last_sync and not item.presumed)}
    return replace(found, doubtful_replicas=read_verdicts(session, doubtful))


def why_unknown(state: ClusterState, *parts: str) -> str:
    """Return why one of these parts could not be read for the cluster as a whole; empty if all could."""
    cluster_wide = (item for item in state.unknown if item.node is None and item.vmid is None)
    return next((item.why for item in cluster_wide if item.part in parts), "")
