# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What was read of a cluster for an export or a comparison, and the items that a comparison consists of."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any

from ...checks.migration_network import NodeNetwork
from ...model.cluster.resources import Guest
from ...model.records.record import EMPTIED, RESTORED, WorkRecord, cordoned_nodes
from ...model.replication.jobs import ReplicationJob
from ...model.state import ClusterState
from ...model.storage.storage_types import ZFS
from ...model.verdicts import pending_undo
from ...model.verdicts.replica import Replica
from ..replication.replica_set import effective_jobs

OK, DRIFTED, UNKNOWN = "ok", "drifted", "unknown"
STORAGES, NETWORK, REPLICAS, PLACEMENT = "storages", "network", "replicas", "placement"
NOT_SET = "not set"
MAINTENANCE = "recorded maintenance"
NO_NAMES = "a rule names guests, and a node that is off does not report the names of its own"
_MAINTENANCE_KINDS = ("drain", "upgrade", "recovery")


@dataclass(frozen=True, slots=True)
class Item:
    """One comparison of a wanted with a found value.

    :ivar state: ``ok``, ``drifted`` or ``unknown``.
    """

    area: str
    subject: str
    state: str
    wanted: str = field(kw_only=True)
    found: str = field(kw_only=True)


def comparison_item(area: str, subject: str, *, wanted: str, found: str, same: bool) -> Item:
    """Return an item that is ``ok`` if ``same`` is true, and otherwise ``drifted``."""
    return Item(area, subject, OK if same else DRIFTED, wanted=wanted, found=found)


@dataclass(frozen=True, kw_only=True)
class FoundCluster:
    """What was read of a cluster for an export or a comparison.

    :ivar definitions: the rows of ``GET /storage``, by storage ID.
    :ivar options: the answer of ``GET /cluster/options``.
    :ivar hidden: why an area cannot be seen in full, by area.
    :ivar doubtful_replicas: the verdicts on wanted replicas that may be broken, by job ID.
    """

    state: ClusterState
    definitions: Mapping[str, Mapping[str, Any]]
    options: Mapping[str, Any]
    networks: tuple[NodeNetwork, ...]
    records: tuple[WorkRecord, ...]
    hidden: Mapping[str, str]
    doubtful_replicas: Mapping[str, Replica] = field(default_factory=dict)

    @cached_property
    def zfs(self) -> dict[str, Mapping[str, Any]]:
        """The definitions of the ZFS storages, by ID."""
        return {name: row for name, row in sorted(self.definitions.items()) if row.get("type") == ZFS}

    @cached_property
    def maintenance(self) -> list[WorkRecord]:
        """Recorded work that will bring guests home. After a drain, users may choose to leave them where they are."""
        work = (record for record in self.records if record.kind in _MAINTENANCE_KINDS)
        return [record for record in work if (record.kind, record.step) != ("drain", RESTORED)]

    @cached_property
    def resting(self) -> frozenset[str]:
        """Nodes that may be off, because work on them is recorded."""
        emptied = (flag.subject for record in self.maintenance for flag in record.flags if flag.kind == EMPTIED)
        recovered = (record.subject for record in self.maintenance if record.kind == "recovery")
        return frozenset({*cordoned_nodes(self.maintenance), *emptied, *recovered})

    @cached_property
    def homes(self) -> dict[int, str]:
        """The nodes to which recorded maintenance will bring guests back."""
        return pending_undo.home_nodes(self.maintenance)

    def why_unmovable(self, vmids: Collection[int], *, disks: bool = False) -> str:
        """Return why maintenance keeps these guests from moving; empty if it does not.

        :param disks: whether only the guests' disks move. That does not hinder their return, but needs all nodes in
            service.
        """
        for record in self.maintenance:
            is_active = record.lease_until or record.cordoned or record.problem
            owed = record.stopped if disks else (*record.stopped, *record.away)
            # Once a failed node is back, the return of its guests may be waiting for their new storage ID.
            has_node = disks and record.subject in (self.state.offline if record.kind == "recovery" else self.resting)
            if is_active or has_node or any(debt.vmid in vmids for debt in owed):
                return f"The {record.title} is not finished. See pve.mobility.status."
        return ""

    def jobs_of(self, guest: Guest) -> list[ReplicationJob]:
        """Return a guest's replication jobs, without those that are being removed."""
        return [job for job in effective_jobs(self.state.jobs_of(guest.vmid), guest.node) if job.removing is None]

    def replica_node(self, guest: Guest) -> str:
        """Return a guest's node, or its home if maintenance has taken it to a node without a replica."""
        home = self.homes.get(guest.vmid, guest.node)
        return guest.node if any(job.target == home for job in self.jobs_of(guest)) else home
