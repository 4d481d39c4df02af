# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What ``zfs_info`` said of a node, as checks read it."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from .codec import read
from .streams import StreamReceiver, reported_receivers


@dataclass(frozen=True, slots=True)
class ForeignSnapshot:
    """A snapshot that Proxmox VE did not make. ``vmid`` None: not of a guest's volume."""

    dataset: str
    name: str
    owner: str = "unknown"
    held: bool = False
    vmid: int | None = None


@dataclass(frozen=True, slots=True)
class ZfsFacts:
    """One node's pools (name to health), foreign snapshots and the tools that create or delete some.

    :ivar zsync_jobs: source (a guest or a dataset) and name of each job of pve-zsync.
    :ivar datasets: all names.
    """

    pools: Mapping[str, str]
    snapshots: tuple[ForeignSnapshot, ...] = ()
    tools: tuple[str, ...] = ()
    zsync_jobs: frozenset[tuple[str, str]] = frozenset()
    datasets: tuple[str, ...] = ()
    receivers: tuple[StreamReceiver, ...] = ()


def zfs_facts(result: Mapping[str, Any]) -> ZfsFacts:
    """Read a result of ``zfs_info``."""
    owners = {str(row["name"]): row.get("vmid") for row in result.get("datasets") or ()}
    return ZfsFacts(
        {str(row["name"]): str(row.get("health", "UNKNOWN")) for row in result.get("pools") or ()},
        tuple(
            read(ForeignSnapshot, row, vmid=owners.get(str(row["dataset"]))) for row in result.get("snapshots") or ()
        ),
        tuple(sorted({str(row["tool"]) for row in result.get("tools") or () if row.get("tool")})),
        zsync_jobs=frozenset((str(row["source"]), str(row["name"])) for row in result.get("pve_zsync_jobs") or ()),
        datasets=tuple(owners),
        receivers=reported_receivers(result),
    )
