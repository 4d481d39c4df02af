# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What has to be known of a cluster to say whether a loan can be given back."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cached_property

from ...common.errors import Invalid
from ...common.grouped import group_by_key
from ...model.cluster.resources import Guest, Resources
from ...model.ha.ha_config import (
    HaResource,
    HaRule,
    allowed_nodes,
    fails_back,
    partner_groups,
    rivals_of,
    rules_by_resource,
)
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
    :ivar moving_disks: the same for a running disk move.
    :ivar exempt_from_balancer: the VMIDs of the HA resources with ``auto-rebalance=0``.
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
    moving_disks: frozenset[int] = frozenset()
    crs: Mapping[str, str] = field(default_factory=dict)
    exempt_from_balancer: frozenset[int] = frozenset()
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

    @cached_property
    def _rules(self) -> dict[str, tuple[HaRule, ...]]:
        return rules_by_resource(self.rules)

    @cached_property
    def _partner_groups(self) -> dict[str, frozenset[str]]:
        return partner_groups(self.rules)

    @cached_property
    def drained_from(self) -> dict[tuple[str, int], str]:
        """The node to which a drain has to bring a guest back, by the subject of the drain and the VMID."""
        drains = (record for record in self.records if record.kind == "drain")
        return {(record.subject, debt.vmid): debt.node for record in drains for debt in record.away}

    def rules_of(self, guest: Guest) -> list[HaRule]:
        return list(self._rules.get(guest.sid, ()))

    def partner_group(self, sid: str) -> frozenset[str]:
        """Return a resource with those that HA keeps together with it."""
        return self._partner_groups.get(sid, frozenset([sid]))

    @cached_property
    def _kept(self) -> dict[int | None, list[str]]:
        """The nodes on which recoveries keep data, by VMID. Those of records that cannot be read are under None."""
        found: list[tuple[int | None, str]] = []
        for record in (record for record in self.records if record.kind == recovery.KIND):
            try:
                found += [(copy.vmid, copy.node) for copy in recovery.unsaved_copies(record)]
            except Invalid:
                found.append((None, record.subject))
            if record.problem:
                found.append((None, record.subject))
        return group_by_key(found)

    def nodes_keeping_data(self, vmid: int) -> set[str]:
        """Return the nodes on which a recovery keeps data of the guest. A record that cannot be read may say so."""
        return {*self._kept.get(vmid, ()), *self._kept.get(None, ())}

    def kept_elsewhere(self, guest: Guest) -> list[str]:
        """Return the nodes on which the guest's migration would overwrite kept data. It runs even a disabled job."""
        return sorted(self.nodes_keeping_data(guest.vmid) - {guest.node})

    def preferred_nodes(self, guest: Guest) -> frozenset[str]:
        """Return the nodes on which HA wants a guest with failback, once those that work holds are in service."""
        usable = {node.name for node in self.seen.nodes if node.name in self.online and not node.maintenance}
        nodes = {*usable, *self.out_of_service, *self.released, guest.node}
        return allowed_nodes(self.rules_of(guest), nodes, failback=True) - self._nodes_of_rivals(guest)

    def _nodes_of_rivals(self, guest: Guest) -> set[str]:
        """Return the other nodes on which a guest runs that has to stay apart from this one, or from its partners."""
        rules = (rule for sid in self.partner_group(guest.sid) for rule in self._rules.get(sid, ()))
        rivals = filter(None, map(self.guest, rivals_of(guest.sid, rules, self._partner_groups)))
        return {rival.node for rival in rivals if rival.running and rival.managed} - {guest.node}

    def failback_targets(self, guest: Guest) -> frozenset[str]:
        """Return the nodes to which failback would take a running guest; none if it would stay."""
        preferred = self.preferred_nodes(guest)
        return frozenset() if guest.node in preferred or not guest.running else preferred

    def returning_to(self, node: str) -> list[Guest]:
        """Return the guests that HA migrates to a released node when its maintenance mode ends."""
        found = []
        for guest in filter(None, map(self.guest, sorted(self.resources))):
            if not (guest.running and guest.managed and fails_back(self.resources[guest.sid], self.rules_of(guest))):
                continue
            was_sent_away = guest.sid in self.ha_nodes[node].to_return
            if node in (self.preferred_nodes(guest) if was_sent_away else self.failback_targets(guest)):
                found.append(guest)
        return found
