# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds the guests that HA must not migrate over the data that a recovery keeps."""

from __future__ import annotations

from functools import partial

from ...api import read
from ...api.session import Session
from ...model.cluster.resources import Guest
from ...model.records.recovery import KIND, holding_recovery_node
from ...planning.loans.surroundings import Surroundings
from ...work.record import Records
from ..locate import read_resources


def guests_with_kept_data(session: Session) -> list[tuple[Guest, str]]:
    """Return the HA-managed guests whose old disks a recovery keeps, each with the node of these disks."""
    records = tuple(record for record in session.retry(Records(session).all) if record.kind == KIND)
    # An account that may not read the records still sees the comments of held jobs.
    jobs = session.retry(partial(read.replication_jobs, session))
    holders = {job.guest: holding_recovery_node(job) for job in jobs if holding_recovery_node(job)}
    if not records and not holders:
        return []
    now = Surroundings(session.retry(partial(read_resources, session)), online=frozenset(), records=records)
    found = []
    for guest in now.seen.guests:
        nodes = now.nodes_keeping_data(guest.vmid)
        if guest.vmid in holders:
            nodes.add(holders[guest.vmid])
        if guest.managed:
            found += [(guest, node) for node in sorted(nodes)]
    return found
