# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What ``status`` says about failovers: those that have happened, and those that an interrupted task has taken away."""

from __future__ import annotations

from ...api import read
from ...api.errors import ApiError, PermissionDenied
from ...api.session import Session
from ...api.task_list import DISK_MOVES, cluster_tasks
from ...checks.finding import Finding
from ...checks.ha_recovery import LOCAL_DISK, check_ha_recovery
from ...checks.layout import check_kept_on_one_node
from ...checks.replica_loss import check_failed_over
from ...checks.scope import Scope
from ...common.grouped import group_by_key
from ...common.ignoring import ignoring
from ...model.cluster.resources import Resources
from ...model.ha.ha_config import HaRule, our_rules
from ...model.replication.jobs import ReplicationJob
from ...model.verdicts.replica import replicated_disks
from ..selector import Selector
from ..snapshot.collect import SnapshotParts, collect_snapshot
from .read import PARTS, read_jobs_to_dead_nodes


def failover_findings(session: Session, resources: Resources) -> list[Finding]:
    """Return the guests that are about to lose their last writes, or that HA cannot recover."""
    found = _failed_over(session, resources)
    if any(guest.managed for guest in resources.guests):
        pinned = _kept_on_one_node(session, resources)
        found += pinned
        found += _moved_without_replica(session, resources, known={item.guest for item in pinned})
    return found


def _failed_over(session: Session, resources: Resources) -> list[Finding]:
    """Return a finding for each guest whose last writes on a dead node would not survive that node's return."""
    offline = {node.name for node in resources.nodes if node.status == "offline"}
    jobs: list[ReplicationJob] = []
    if offline:
        with ignoring(PermissionDenied):
            jobs = read_jobs_to_dead_nodes(session, resources, read.replication_jobs(session))
    of_guest = group_by_key((job.guest, job) for job in jobs)
    guests = (guest for guest in resources.guests if guest.vmid in of_guest)
    return [found for guest in guests for found in check_failed_over(guest, of_guest[guest.vmid], offline)]


def _kept_on_one_node(session: Session, resources: Resources) -> list[Finding]:
    rules: dict[str, HaRule] = {}
    with ignoring(ApiError):
        rules = our_rules(read.ha_rules(session))
    guests = (guest for guest in resources.guests if guest.sid in rules)
    return [found for guest in guests for found in check_kept_on_one_node(guest, rules[guest.sid])]


def _moved_without_replica(session: Session, resources: Resources, known: set[int | None]) -> list[Finding]:
    """A task that is killed while a disk leaves shared storage cannot react to its arrival on ZFS."""
    with ignoring(ApiError):
        moved = {task.vmid for task in cluster_tasks(session.get).of_type(*DISK_MOVES).succeeded()} - known
        if vmids := frozenset(guest.vmid for guest in resources.guests if guest.managed and guest.vmid in moved):
            state = collect_snapshot(session, SnapshotParts(PARTS | {"ha", "replication"}, Selector(vmids)), resources)
            remedy = "if its guest_layout was interrupted, run that again; otherwise, give it a replica"
            found = (item for item in check_ha_recovery(Scope(state)) if item.id == LOCAL_DISK.id)
            return [item.with_other_remedy(remedy) for item in found if replicated_disks(state, item.guest or 0)]
    return []
