# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the runs of replication jobs may have to copy before an awaited one has ended."""

from __future__ import annotations

from collections.abc import Collection, Hashable

from ...api import read
from ...api.session import Session
from ...planning.layout.outlook import cost_of_copies
from ...planning.placement.cost import Cost
from ..locate import read_resources
from ..selector import Selector
from ..snapshot.collect import SnapshotParts, collect_snapshot
from .read import PARTS


def read_copy_costs(session: Session, vmids: Collection[int]) -> dict[Hashable, Cost]:
    """Return by job ID the cost of a full copy by the jobs of these guests, and by those that are in their way.

    A node runs one job at a time, so the one that runs and those that have never run come first.
    """
    seen = read_resources(session)
    nodes = sorted({guest.node for guest in filter(None, map(seen.guest, vmids))})
    on_nodes = (job for node in nodes for job in read.replication_on(session, node))
    jobs = [job for job in on_nodes if job.running or (not job.disabled and (job.guest in vmids or not job.last_sync))]
    if not jobs:
        return {}
    wanted = SnapshotParts(PARTS, Selector(frozenset(job.guest for job in jobs)), nodes=frozenset(nodes))
    state = collect_snapshot(session, wanted, seen)
    return {job.id: cost_of_copies(state, guest, [job]) for job in jobs if (guest := state.guest(job.guest))}
