# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What is checked besides a single move: the cluster, limited to the guests and nodes of the planned work."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field

from ..model.cluster.node_facts import NodeFacts
from ..model.cluster.resources import Guest, Node
from ..model.cluster.thresholds import Thresholds
from ..model.guests.placement import Placement
from ..model.software.old_code import OldCode
from ..model.state import ClusterState
from ..model.zfs.zfs_facts import ZfsFacts


@dataclass(frozen=True, slots=True)
class Scope:
    """A snapshot with the nodes and guests to check, and what else the cluster checks need.

    :ivar only_nodes: nodes of the planned work, None for all.
    :ivar only_guests: the VMIDs of the guests of the planned work, None for all.
    :ivar now: Unix time of the snapshot by the cluster's clock; 0 if it is unknown.
    :ivar zfs: results of ``zfs_info`` by node; empty if there are none.
    :ivar port_speeds: Mbit/s by node and port, of the nodes whose shell was asked.
    :ivar old_code: the outdated code that still runs on each node whose shell was asked.
    :ivar isolated: whether the administrator declares that nobody else can listen to the migration network.
    """

    state: ClusterState
    thresholds: Thresholds = field(default_factory=Thresholds)
    only_nodes: frozenset[str] | None = None
    only_guests: frozenset[int] | None = None
    zfs: Mapping[str, ZfsFacts] = field(default_factory=dict)
    isolated: bool = False
    placement: Placement = field(default_factory=Placement)
    port_speeds: Mapping[str, Mapping[str, int | None]] = field(default_factory=dict)
    old_code: Mapping[str, OldCode] = field(default_factory=dict)

    @property
    def now(self) -> int:
        return self.state.collected_at or 0

    def nodes(self) -> Iterator[Node]:
        """Return the nodes in scope."""
        return (node for node in self.state.nodes if self.only_nodes is None or node.name in self.only_nodes)

    def facts(self) -> Iterator[NodeFacts]:
        """Return the known details of the nodes in scope."""
        return (facts for node in self.nodes() if (facts := self.state.facts(node.name)) is not None)

    def guests(self) -> Iterator[Guest]:
        """Return the guests in scope."""
        if self.only_guests is None:
            return iter(self.state.guests)
        found = (self.state.guest(vmid) for vmid in sorted(self.only_guests))
        return (guest for guest in found if guest is not None)
