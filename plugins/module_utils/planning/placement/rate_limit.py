# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The bandwidth limit that sets the rate of a copy, and where it is set."""

from __future__ import annotations

import math
from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from ...model.cluster.options import ClusterOptions
from ...model.storage.storages import Storage


@dataclass(frozen=True, slots=True, order=True)
class RateLimit:
    """A limit in bytes a second; by default none."""

    rate: float = math.inf
    where: str = ""

    def behind(self, rate: float) -> str:
        """Return words for the limit if a copy at this rate has reached it; otherwise nothing."""
        if self.rate > rate:
            return ""
        # Proxmox VE counts in KiB/s, which people often take for MB/s.
        kib = self.rate / 1024
        amount = f"{kib:g} KiB/s" if kib < 1024 else f"{kib / 1024:.4g} MiB/s"
        return f"{amount} (bwlimit {self.where})"


def limit_for(kind: str, limits: Mapping[str, float]) -> float:
    """Return the bytes a second that the ``bwlimit`` of the datacenter or of a storage allows an operation."""
    return limits.get(kind, limits.get("default", 0.0)) * 1024 or math.inf


def lowest_limit(
    kind: str, options: ClusterOptions | None, storages: Iterable[Storage] = (), of_task_kib: float | None = None
) -> RateLimit:
    """Return the lowest limit for an operation of this kind: ``migration`` or ``move``.

    The datacenter's limit only holds for a storage without one of its own. A privileged task may exceed both.
    """
    limits = [RateLimit(limit_for(kind, storage.bwlimit), f"of storage {storage.id}") for storage in storages]
    if options is not None and (not limits or max(limits).rate == math.inf):
        limits.append(RateLimit(limit_for(kind, options.bwlimit), "in the datacenter options"))
    return min([*limits, RateLimit((of_task_kib or math.inf) * 1024, "of the task")])
