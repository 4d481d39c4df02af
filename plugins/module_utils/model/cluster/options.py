# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""datacenter.cfg: what it says about moves (docs/proxmox-ve.md §5)."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from ...common.names import Address
from ...common.propstring import parse_bool, parse_int
from ..storage.storages import parse_bwlimits
from .datacenter import current_options


@dataclass(frozen=True, slots=True)
class ClusterOptions:
    """The settings of datacenter.cfg that affect moves.

    If replication has no settings of its own, it uses all those of migration.

    :ivar migration_network: the network for migrations; None if they use the address by which the cluster knows the
        node.
    :ivar bwlimit: the bandwidth limits in KiB/s, by class of operation.
    """

    migration_type: str = "secure"
    migration_network: Address | None = None
    replication_type: str = "secure"
    replication_network: Address | None = None
    bwlimit: Mapping[str, float] = field(default_factory=dict)
    max_workers: int = 4
    shutdown_policy: str = "conditional"
    crs: str = "basic"
    rebalance_on_start: bool = False
    auto_rebalance: bool = False
    mac_prefix: str | None = None

    @property
    def networks(self) -> list[str]:
        """The networks that are set for migrations and replication."""
        return sorted({item for item in (self.migration_network, self.replication_network) if item})


@dataclass(frozen=True, slots=True)
class LimitRights:
    """The bandwidth limits that an account may exceed with the ``bwlimit`` of a request: those that it may change.

    :ivar storages: the IDs of the storages on which it has ``Datastore.Allocate``.
    :ivar datacenter: whether it has ``Sys.Modify`` on ``/``.
    """

    storages: frozenset[str] = frozenset()
    datacenter: bool = False


def parse_cluster_options(answer: Mapping[str, Any]) -> ClusterOptions:
    """Read ``GET /cluster/options``, which is only complete with Sys.Audit on ``/``."""
    found = current_options(answer)
    unset = "insecure" if parse_bool(answer.get("migration_unsecure")) else "secure"
    migration = {"type": unset, **found.get("migration", {})}
    replication = found.get("replication") or migration
    crs = found.get("crs", {})
    return ClusterOptions(
        migration_type=migration["type"],
        migration_network=migration.get("network") or None,
        replication_type=replication.get("type", "secure"),
        replication_network=replication.get("network") or None,
        bwlimit=parse_bwlimits(answer.get("bwlimit")),
        max_workers=parse_int(answer, "max_workers", 4),
        shutdown_policy=found.get("ha", {}).get("shutdown_policy", "conditional"),
        crs=crs.get("ha", "basic"),
        rebalance_on_start=parse_bool(crs.get("ha-rebalance-on-start")),
        auto_rebalance=parse_bool(crs.get("ha-auto-rebalance")),
        mac_prefix=answer.get("mac_prefix") or None,
    )
