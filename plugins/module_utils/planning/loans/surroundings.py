# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What has to be known of a cluster to say whether a loan can be given back."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cached_property

from ...common.errors import Invalid
from ...model.cluster.resources import Guest, Resources
from ...model.ha.ha_config import HaResource, HaRule, allowed_nodes
from ...model.ha.maintenance import Maintenance
from ...model.records import recovery
from ...model.records.record import WorkRecord, cordoned_nodes
from ...model.replication.jobs import ReplicationJob


@dataclass(frozen=True)
class Surroundings:
    """The cluster at one moment. Only the fields that the kinds at hand use are filled.

    :ivar online: the nodes that are members of the cluster now.
    :ivar records: the records of all work.
    :ivar released: the nodes that the caller returns to service, although its record still cordons them.
    :ivar is_ending: whether the work migrates and reboots nothing more.
    :ivar ha_nodes: the state of each node in HA.
    :ivar migrating: the VMIDs of the guests with a running migration, of those that are concerned.
    :ivar jobs: the replication jobs by ID, as the nodes of their guests run them.
    :ivar options: the options of the guests that are concerned, by VMID, as far as they can be read.
    :ivar noout: ``cluster`` and ``osd``, as far as Ceph reports such flags; None if it was not asked.
    """

    seen: Resources
    online: frozenset[str]
    records: tuple[WorkRecord, ...] = ()
    released: frozenset[str] = frozenset()
    is_ending: bool = False
    resources: Mapping[str, HaResource] = field(default_factory=dict)
    rules: tuple[HaRule, ...] = ()
    ha_nodes: Mapping[str, Maintenance] = field(default_factory=dict)
    migrating: frozenset[int] = frozenset()
    crs: Mapping[str, str] = field(default_factory=dict)
    jobs: Mapping[str, ReplicationJob] = field(default_factory=dict)
    options: Mapping[int, Mapping[str, str]] = field(default_factory=dict)
    noout: frozenset[str] | None = None

    @cached_property
    def _guests(self) -> dict[str, Guest]:
        return {name: guest for guest in self.seen.guests for name in (guest.sid, str(guest.vmid))}

    def guest(self, name: str) -> Guest | None:
        """Return the guest with this VMID or ID of an HA resource."""
        return self._guests.get(name)

    @cached_property
    def out_of_service(self) -> frozenset[str]:
        """The members of the cluster that recorded work keeps guests away from."""
        return frozenset(filter(self.seen.node, cordoned_nodes(self.records))) - self.released

    def rules_of(self, guest: Guest) -> list[HaRule]:
        return [rule for rule in self.rules if guest.sid in rule.sids]

    def nodes_keeping_data(self, vmid: int) -> set[str]:
        """Return the nodes on which a recovery keeps data of the guest. A record that cannot be read may say so."""
        found = set()
        for record in (record for record in self.records if record.kind == recovery.KIND):
            try:
                found |= {copy.node for copy in recovery.unsaved_copies(record) if copy.vmid == vmid}
            except Invalid:
                found.add(record.subject)
            if record.problem:
                found.add(record.subject)
        return found

    def kept_data_at_risk(self, guest: Guest, *, failback: bool) -> str:
        """Return a node to which HA would migrate the guest, over data that a recovery keeps; empty if there is none.

        Such a migration runs even a disabled replication job.
        """
        for node in sorted(self.nodes_keeping_data(guest.vmid) - {guest.node}):
            if allowed_nodes(self.rules_of(guest), (guest.node, node), failback=failback) == {node}:
                return node
        return ""

    def failback_targets(self, guest: Guest) -> frozenset[str]:
        """Return the nodes to which failback would take a running guest; none if it would stay."""
        usable = {node.name for node in self.seen.nodes if node.name in self.online and not node.maintenance}
        preferred = allowed_nodes(self.rules_of(guest), {*usable, *self.out_of_service, guest.node}, failback=True)
        return frozenset() if guest.node in preferred or not guest.running else preferred
