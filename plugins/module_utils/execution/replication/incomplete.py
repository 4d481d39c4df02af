# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Replicas from which a guest could not start, although their jobs work."""

from __future__ import annotations

from collections.abc import Container, Iterator

from ...api import read
from ...api.session import Session
from ...checks.finding import Finding
from ...checks.replication import check_replica_complete
from ...model.verdicts.replica import judge_replica
from .read import read_replicas


def incomplete_replicas(session: Session, targets: Container[str]) -> Iterator[Finding]:
    """Yield a finding for each replica on these nodes that is known to lack a disk."""
    jobs = [job for job in read.replication_jobs(session) if job.target in targets]
    active = {job.id: job.guest for job in jobs if not job.disabled and job.removing is None}
    if not active:
        return
    state = read_replicas(session, set(active.values()))
    for job in state.replication_jobs:
        guest = state.guest(job.guest)
        if guest is not None and job.id in active:
            yield from check_replica_complete(guest, judge_replica(state, job))
