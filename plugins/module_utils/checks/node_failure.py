# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What would not survive the failure of a node."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from ..model.cluster import Guest
from ..model.quantity import count, several
from .finding import Finding, Kind, Severity

QUORUM = Kind("failover-quorum", Severity.WARN, "bring back offline nodes and the QDevice, or add a node or a QDevice")
NO_START = Kind("failover-no-start", Severity.WARN)
COPY_DATA = "replicate the disks, or move them to shared storage"
CHANGE_RULE = "let the HA rule allow another node"
PROVIDE = "give another node what the guest needs, or remove that from the guest"
LIMIT_HA = "limit HA to nodes on which the guest can start"
NO_ROOM = Kind("failover-no-room", Severity.WARN, "add memory or a node, or decide which guests can stay off")
UNKNOWN = Kind("failover-unknown", Severity.INFO, "fix what could not be read, and check again")


def no_quorum(node: str, certain: bool) -> Finding:
    """:param certain: the votes are known, or a QDevice would not help."""
    but = "" if certain else ", unless it has a QDevice"
    return QUORUM.found(f"if {node} fails, the cluster loses its quorum{but}, and no guest can be started", node=node)


def not_restarted(kind: Kind, node: str, guests: Sequence[tuple[Guest, str]], remedy: str = "") -> Finding:
    """:param guests: with the reason for each. :param remedy: by default that of the kind."""
    what: Mapping[str, str] = {
        NO_START.id: "cannot start elsewhere",
        NO_ROOM.id: "would not fit into the memory of the other nodes",
        UNKNOWN.id: "may not start elsewhere",
    }
    named = several([f"{guest.label}: {why}" for guest, why in guests])
    return kind.found(
        f"if {node} fails, {count(len(guests), 'guest')} {what[kind.id]} ({named})",
        remedy or kind.remedy,
        node=node,
        guests=[guest.vmid for guest, _why in guests],
    )
