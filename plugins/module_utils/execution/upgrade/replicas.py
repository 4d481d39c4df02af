# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keeps the replicas of returning guests on their nodes.

A migration to a replica turns its job around. So a guest that comes home by way of a second node has its replica there.
"""

from __future__ import annotations

from ...api import read
from ...api.errors import MobilityError
from ...common.grouped import group_by_key
from ...model.cluster.resources import Guest
from ...planning.upgrade.policy import Homing
from ...planning.upgrade.progress import ReplicaPlaces
from ...work.owner import NotOwner
from ..loans.copy_rates import replicate_with_safe_rates
from ..replication.request import ReplicationRequest
from .run import UpgradeRun


def remember_replicas(run: UpgradeRun) -> None:
    """Note where the guests that are away are, and where their replicas belong. Call it before they move on."""
    homes = run.lease.record.homes
    if not homes or run.progress.choices.homing is Homing.NEVER:
        return
    targets = _read_targets(run)
    if targets.keys().isdisjoint(homes):
        return
    noted = {places.vmid: places for places in run.progress.replicas}
    for guest in run.task.resources().guests:
        home = homes.get(guest.vmid, guest.node)
        if guest.node != home and guest.vmid in targets:
            nodes = sorted(guest.node if target == home else target for target in targets[guest.vmid])
            places = noted.get(guest.vmid) or ReplicaPlaces(guest.vmid, tuple(nodes))
            places = places.with_replicas(set(targets[guest.vmid]) - {home})
            noted[guest.vmid] = places.with_visit(guest.node)
    if tuple(noted.values()) != run.progress.replicas:
        run.progress.replicas = tuple(noted.values())
        run.save()


def put_replicas_back(run: UpgradeRun) -> None:
    """Give each guest that is home the replicas that it had, and warn where that fails."""
    away = run.lease.record.homes
    noted = {places.vmid: places for places in run.progress.replicas if places.visited and places.vmid not in away}
    if not noted:
        return
    targets = _read_targets(run)
    for guest in run.task.resources().guests:
        if guest.vmid in noted:
            has, places = set(targets.get(guest.vmid, ())), noted[guest.vmid]
            if strays := has.intersection(places.visited):
                _replace_replicas(run, guest, strays, has.union(places.nodes) - strays)


def _read_targets(run: UpgradeRun) -> dict[int, list[str]]:
    jobs = run.session.retry(lambda: read.replication_jobs(run.session))
    return group_by_key((job.guest, job.target) for job in jobs if not job.removing)


def _replace_replicas(run: UpgradeRun, guest: Guest, strays: set[str], wanted: set[str]) -> None:
    """Do what ``replication_job`` does: the stray replicas only go when the new ones are complete."""
    nodes = tuple(sorted({guest.node, *wanted}))
    request = ReplicationRequest(str(guest.vmid), nodes, wait_for_sync=True, has_default_timeout=True)
    row = guest.node if guest.node in run.progress.nodes else list(run.progress.nodes)[-1]
    run.require_lease()
    try:
        replicate_with_safe_rates(run.session, request, run.task.report, check=False)
    except NotOwner:
        raise
    except MobilityError as error:
        run.warn(
            row,
            f"The migrations of {guest.label} have moved its replica to {', '.join(sorted(strays))}, and it could not"
            f" be put back: {error.message} To try again, use the module replication_job with replicas:"
            f" [{', '.join(nodes)}].",
        )
