# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads which first copies would fill corosync's only link, and the rates with which they do not."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace
from typing import Protocol

from ...api import read
from ...api.session import Session
from ...model.replication.jobs import ReplicationJob
from ...planning.replication.replica_set import GuestPlan, JobChange
from ...planning.replication.safe_rate import fills_only_link, is_long_copy, on_replication_network, safe_rate_of
from ..locate import read_resources
from ..selector import Selector
from ..snapshot.collect import SnapshotParts, collect_snapshot
from ..snapshot.link_speeds import with_link_speeds
from .read import PARTS

FOR_RATES = PARTS | {"cluster", "node_facts", "network", "ha", "options"}
"""The parts of a snapshot that show whether a copy needs a rate."""
_FRESH_S = 60.0


class RateLender(Protocol):
    """What limits the first copies that a task awaits."""

    def limit_first_copies(self, jobs: Iterable[ReplicationJob], accept: Collection[str]) -> None:
        """Limit those of the existing jobs that have never run."""

    def lend(self, plan: GuestPlan, targets: Collection[str]) -> list[JobChange]:
        """Limit the copies to these targets, and return the plan's due changes with their rates."""

    def give_back(self) -> None:
        """End the limits."""


def read_safe_rates(
    session: Session, jobs: Sequence[ReplicationJob], keys: Collection[str] | None = None
) -> dict[ReplicationJob, int]:
    """Return those jobs of one guest that need a rate, each with its MB/s; 0 if the speed of the link is unknown.

    :param keys: the disks that the jobs copy in full; None for all.
    """
    unlimited = [job for job in jobs if not (job.rate or job.running or job.disabled)]
    if not unlimited:
        return {}
    seen = read_resources(session, _FRESH_S)
    guest = seen.guest(unlimited[0].guest)
    if guest is None or not any(item.hastate for item in seen.guests):
        return {}
    # A migration may just have brought it here.
    guest = replace(guest, node=unlimited[0].source)
    if not is_long_copy(sum(disk.size or 0 for disk in read.config(session, guest).disks)):
        return {}
    nodes = frozenset(node for job in unlimited for node in (job.source, job.target))
    wanted = SnapshotParts(FOR_RATES, Selector(frozenset({guest.vmid})), nodes=nodes, space=True, thin_metadata=False)
    state = on_replication_network(collect_snapshot(session, wanted))
    if any(fills_only_link(state, job, keys) for job in unlimited):
        state = with_link_speeds(session, state, guest.node)
    return {job: safe_rate_of(state, job) for job in unlimited if fills_only_link(state, job, keys)}
