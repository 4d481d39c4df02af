# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Old replicas whose names a moved disk would get. Each run then fails, and HA starts the guest from the old data."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import count, islice

from ..common.quantity import join_with_and
from ..model.moves.disk_move import DiskMove, OldVolumes
from . import replication_jobs
from .finding import Finding, Kind, Severity

NO_BASE = Kind(replication_jobs.NO_BASE, Severity.BLOCK)


def check_names_on_replicas(moves: Sequence[DiskMove]) -> Iterator[Finding]:
    """Refuse moves while the node of a replica has a volume with a new name, unless its job deletes that first."""
    guest, storage = moves[0].guest, moves[0].target.id
    for old in volumes_in_the_way(moves):
        if old.go_with_next_run:
            continue
        what = join_with_and(old.volids) if old.volids else f"an old replica on {storage}"
        found = NO_BASE.found(
            f"{old.node} {'still has' if old.are_listed else 'may still have'} {what}, whose name a moved disk of"
            f" {guest.label} would get, so that its replication fails and a failover starts from the old data",
            _remedy(old),
            node=old.node,
            storage=storage,
            volids=list(old.volids),
        )
        doubt = f"the list of its volumes needs {old.node} online, and Datastore.Audit on /storage/{storage}"
        yield found if old.are_listed else found.unsure(doubt)


def volumes_in_the_way(moves: Sequence[DiskMove]) -> list[OldVolumes]:
    """Return the old volumes whose names the copies get: the lowest that are free on the guest's own node."""
    copies = [move for move in moves if move.old_volumes]
    if not copies:
        return []
    taken = {_number_of(volid) for volid in copies[0].names_in_use}
    free = (number for number in map(str, count()) if number not in taken)
    numbers = set(islice(free, len(copies)))
    found = []
    for old in copies[0].old_volumes:
        volids = tuple(volid for volid in old.volids if _number_of(volid) in numbers)
        if volids or not old.volids:
            found.append(replace(old, volids=volids))
    return found


def _number_of(volid: str) -> str:
    return volid.rpartition("-disk-")[2]


def _remedy(old: OldVolumes) -> str:
    if old.is_job_empty:
        return f"remove job {old.job} (replication_job with state: absent), which deletes its old replica"
    audit = "run pve.mobility.audit, which says whether it can go"
    return f"have job {old.job} run, which deletes its old replicas; if that one stays, {audit}" if old.job else audit
