# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The result of ``zfs_info`` for a node, in the form that checks use."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from ...common.codec import from_api_row
from ...common.quantity import format_count
from .streams import StreamReceiver, reported_receivers


@dataclass(frozen=True, slots=True)
class ForeignSnapshot:
    """A snapshot that Proxmox VE did not make. ``vmid`` None: not of a guest's volume.

    :ivar creation: the Unix time at which the snapshot was taken; None if it is unknown.
    """

    dataset: str
    name: str
    owner: str = "unknown"
    held: bool = False
    vmid: int | None = None
    creation: int | None = None


@dataclass(frozen=True, slots=True)
class ZfsFacts:
    """One node's pools (name to health), foreign snapshots and the tools that create or delete some.

    :ivar zsync_jobs: source (a guest or a dataset) and name of each job of pve-zsync.
    :ivar datasets: the names of all datasets.
    :ivar errors: a description of the errors of each pool that has some, whatever its health.
    :ivar taken: per cent of each pool that data and reservations take.
    :ivar filled: per cent of each pool that data takes.
    :ivar mountpoints: the mount point of each dataset that has one.
    """

    pools: Mapping[str, str]
    snapshots: tuple[ForeignSnapshot, ...] = ()
    tools: tuple[str, ...] = ()
    zsync_jobs: frozenset[tuple[str, str]] = frozenset()
    datasets: tuple[str, ...] = ()
    receivers: tuple[StreamReceiver, ...] = ()
    errors: Mapping[str, str] = field(default_factory=dict)
    taken: Mapping[str, int] = field(default_factory=dict)
    filled: Mapping[str, int] = field(default_factory=dict)
    mountpoints: Mapping[str, str] = field(default_factory=dict)


def pool_errors(result: Mapping[str, Any]) -> dict[str, str]:
    """Return the errors that ``zpool status`` reports of each pool in a result of ``zfs_info``."""
    found = {}
    for row in result.get("pools") or ():
        errors = str(row.get("errors") or "")
        if number := re.match(r"(\d+) data error", errors):
            found[str(row["name"])] = format_count(int(number[1]), "permanent data error")
        elif errors.startswith("Permanent"):
            found[str(row["name"])] = "permanent data errors"
        elif "experienced an unrecoverable error" in str(row.get("status")):
            found[str(row["name"])] = "a device with errors"
    return found


def _percent_taken(result: Mapping[str, Any]) -> dict[str, int]:
    """Return the percentage of each pool that data and reservations take.

    ``zpool list`` leaves out reservations, but the top dataset of a pool counts them.
    """
    tops = (row for row in result.get("datasets") or () if "/" not in str(row["name"]) and row.get("used"))
    return {str(row["name"]): round(100 * row["used"] / (row["used"] + (row.get("available") or 0))) for row in tops}


def parse_zfs_facts(result: Mapping[str, Any]) -> ZfsFacts:
    """Read a result of ``zfs_info``."""
    pools = result.get("pools") or ()
    datasets = result.get("datasets") or ()
    owners = {str(row["name"]): row.get("vmid") for row in datasets}
    health = {str(row["name"]): str(row.get("health", "UNKNOWN")) for row in pools}
    snapshots = tuple(
        from_api_row(ForeignSnapshot, row, vmid=owners.get(str(row["dataset"])))
        for row in result.get("snapshots") or ()
    )
    tools = {str(row["tool"]) for row in result.get("tools") or () if row.get("tool")}
    mounted = (row for row in datasets if str(row.get("mountpoint")).startswith("/"))
    return ZfsFacts(
        health,
        snapshots,
        tuple(sorted(tools)),
        zsync_jobs=frozenset((str(row["source"]), str(row["name"])) for row in result.get("pve_zsync_jobs") or ()),
        datasets=tuple(owners),
        receivers=reported_receivers(result),
        errors=pool_errors(result),
        taken=_percent_taken(result),
        filled={str(row["name"]): int(row.get("capacity") or 0) for row in pools},
        mountpoints={str(row["name"]): str(row["mountpoint"]) for row in mounted},
    )
