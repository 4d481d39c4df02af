# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which guests HA has only put on their nodes for a while. A file that named those nodes would fight it."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field

from ...api import read
from ...api.session import Session
from ...model.cluster.options import parse_cluster_options
from ...model.cluster.resources import Guest, Resources
from ...model.ha.balancer import parse_exempt_guests
from ...model.ha.ha_config import HaRule, allowed_nodes, parse_ha_resource
from ...model.ha.maintenance import parse_maintenance_homes
from ..replication.ha_rules import RESOURCES


@dataclass(frozen=True, slots=True)
class Parking:
    """What lets HA migrate guests by itself.

    :ivar homes: by resource ID, the node in maintenance mode to which a guest returns.
    :ivar failing_back: the resources that return to the nodes which their rules prefer.
    :ivar balanced: the resources that the balancer may migrate.
    """

    nodes: Sequence[str] = ()
    homes: Mapping[str, str] = field(default_factory=dict)
    failing_back: Collection[str] = ()
    balanced: Collection[str] = ()

    def why(self, guest: Guest, rules: Sequence[HaRule]) -> str:
        """Return why HA will take a guest with these rules off its node; empty if it will not."""
        if guest.sid in self.homes:
            return f"it returns to {self.homes[guest.sid]} when the maintenance mode ends"
        if guest.sid in self.failing_back and all(rule.failback for rule in rules):
            preferred = allowed_nodes(rules, self.nodes, failback=True)
            if preferred and guest.node not in preferred:
                return f"it returns to {min(preferred)}, which its HA rule prefers"
        return "the balancer is on" if guest.sid in self.balanced else ""


def read_parking(session: Session, seen: Resources) -> Parking:
    """Three requests, if HA manages a guest."""
    managed = {guest.sid for guest in seen.guests if guest.managed}
    if not managed:
        return Parking()
    rows = session.get(RESOURCES) or ()
    resources = [resource for resource in map(parse_ha_resource, rows) if resource.sid in managed]
    exempt = parse_exempt_guests(rows)
    has_balancer = parse_cluster_options(read.datacenter_options(session)).auto_rebalance
    return Parking(
        nodes=[node.name for node in seen.nodes],
        homes=parse_maintenance_homes(session.get("/cluster/ha/status/manager_status") or {}),
        failing_back={resource.sid for resource in resources if resource.failback},
        balanced={resource.sid for resource in resources if has_balancer and resource.vmid not in exempt},
    )
