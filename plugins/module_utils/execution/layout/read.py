# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads what the steps of a guest are planned by.

Requests: 2 for the guest, 1 for the storages, 2 for its jobs, 1 for HA's rules, and 1 for each replica.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

from ...api import read
from ...api.errors import ApiError, Invalid, NodeUnreachable, NotFound
from ...api.session import Session
from ...common.ignoring import ignoring
from ...common.quantity import join_with_and
from ...common.spelling import suggest_name
from ...model.cluster.resources import Guest, Resources
from ...model.guests.guest_config import GuestConfig
from ...model.records.recovery import dead_node_remedy
from ...model.replication.jobs import ReplicationJob
from ...model.replication.replica_evidence import ReplicaEvidence
from ...model.state import ClusterState
from ...model.storage.disk import volume_name
from ...model.storage.storage_types import ZFS
from ...model.verdicts.replica import Replica, judge_replica, replicated_disks
from ...planning.layout.steps import LayoutStep, plan_steps
from ...planning.layout.wish import Layout, Wish, layout_of
from ..locate import find_guest, find_node
from ..replication.read import read_jobs, read_verdicts
from ..snapshot.collect import start_obstacles


@dataclass(frozen=True, slots=True)
class LayoutPlan:
    """A guest as it is, as it is wanted, and the steps between.

    :ivar state: the cluster with this guest alone.
    :ivar replicas: the verdict on each of its replicas, by node.
    """

    seen: Resources
    state: ClusterState
    guest: Guest
    config: GuestConfig
    layout: Layout
    replicas: dict[str, Replica]
    steps: list[LayoutStep]


def read_plan(session: Session, seen: Resources, name: str, wish: Wish) -> LayoutPlan:
    """Read a guest, and plan its steps.

    :raises MobilityError: the wish names what does not exist, or cannot be true of this guest.
    """
    guest = find_guest(seen, name)
    for node in filter(None, (wish.node, *(wish.replicas or ()))):
        find_node(seen, node)
    if find_node(seen, guest.node).status == "offline":
        remedy = dead_node_remedy(guest.node)
        raise NodeUnreachable(f"{guest.label} is on {guest.node}, which is offline: {remedy}.", node=guest.node)

    config = read.config(session, guest)
    jobs = tuple(read_jobs(session, guest, online=True).values())
    state = ClusterState(
        nodes=seen.nodes,
        guests=(guest,),
        guest_configs=(config,),
        storages=tuple(read.storages(session)),
        replication_jobs=jobs,
        # The rule of a guest that HA ignores for now will count again.
        ha_rules=read.ha_rules(session) if guest.hastate is not None else (),
        start_obstacles=start_obstacles(session, [guest]),
    )
    layout = layout_of(wish, state, guest)
    _require_possible(state, guest, config, layout)
    replicas = _read_replicas(session, state, jobs)
    proven = [node for node, replica in replicas.items() if replica.proven and not replica.broken]
    steps = plan_steps(state, guest, config, layout, proven)
    return LayoutPlan(seen, state, guest, config=config, layout=layout, replicas=replicas, steps=steps)


def _require_possible(state: ClusterState, guest: Guest, config: GuestConfig, layout: Layout) -> None:
    """Refuse a layout that no order of steps can reach."""
    names = {layout.storage or disk.storage for disk in config.disks if disk.attached and disk.storage}
    for name in sorted(filter(None, names)):
        storage = state.storage(name)
        if storage is None:
            hint = suggest_name(name, (item.id for item in state.storages))
            message = f"The cluster has no storage {name}, or the user may not see it.{hint}"
            raise NotFound(message, path=f"/storage/{name}", privileges=["Datastore.Audit", "Datastore.AllocateSpace"])
        if not storage.on(layout.node):
            raise Invalid(
                f"{guest.label} cannot be on {layout.node} with disks on {name}, which is not available there. Set"
                f" storage to one that {layout.node} has."
            )
    is_on_zfs = any(item.id in names and item.type == ZFS and not item.shared for item in state.storages)
    if layout.replicas and not is_on_zfs and (layout.names_replicas or layout.storage or layout.node != guest.node):
        raise Invalid(
            f"{guest.label} would have no disk on local ZFS, so it cannot have a replica on"
            f" {join_with_and(sorted(layout.replicas))}. Set storage to a ZFS storage, or set replicas: []."
        )


def _read_replicas(session: Session, state: ClusterState, jobs: tuple[ReplicationJob, ...]) -> dict[str, Replica]:
    """Return the verdict on each replica, by node. More than their lists of volumes is only read in case of doubt."""
    volumes = {}
    for job in (job for job in jobs if job.target not in state.offline):
        for storage in sorted({str(disk.storage) for disk in replicated_disks(state, job.guest)}):
            with ignoring(ApiError):
                listed = read.volumes(session, job.target, storage, job.guest)
                volumes[job.target, storage] = frozenset(volume_name(volume.volid) for volume in listed)
    with_volumes = replace(state, replica_evidence=ReplicaEvidence(volumes=volumes))
    verdicts = {job.id: judge_replica(with_volumes, job) for job in jobs}
    doubtful = [id for id, found in verdicts.items() if found.broken or found.job.disabled or not found.proven]
    verdicts |= read_verdicts(session, doubtful)
    return {replica.node: replica for replica in verdicts.values()}
