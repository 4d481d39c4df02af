# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The memory of a running guest: what it has touched, what it reports, and what its node holds of that."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from pve_lab.pve.cluster import Cluster
    from pve_lab.pve.node import Running

_HOUR = 3600
_HOURS_TO_GROW = 6


@dataclass(slots=True)
class Pages:
    """Bytes of a guest's memory.

    :ivar touched: what has content, and what a live migration sends.
    :ivar merged: the part that KSM saves its node. :ivar standby: the part that the guest reports as free.
    """

    touched: int = 0
    merged: int = 0
    standby: int = 0

    @property
    def reported(self) -> int:
        return self.touched - self.standby

    @property
    def held(self) -> int:
        return self.touched - self.merged


def memory_used(cluster: Cluster, vmid: int, configured: int) -> int:
    """Bytes that a guest has touched when it has run for long."""
    used = cluster.trait(vmid).memory_used
    return min(configured, used) if used is not None else int(configured * 0.6)


def pages_of(cluster: Cluster, process: Running, configured: int) -> Pages:
    """A Linux VM boots with a sixth of its memory in use, and takes another each hour. KSM needs an hour on a node."""
    traits, now = cluster.trait(process.vmid), cluster.engine.now
    touched = memory_used(cluster, process.vmid, configured)
    if process.growing_since is not None:
        hours = 1 + int(now - process.growing_since) // _HOUR
        if hours < _HOURS_TO_GROW:
            return Pages(touched * hours // _HOURS_TO_GROW)
    merged = traits.memory_shared if now - process.started >= _HOUR else 0
    return Pages(touched, merged=min(touched, merged), standby=min(touched, traits.memory_standby))
