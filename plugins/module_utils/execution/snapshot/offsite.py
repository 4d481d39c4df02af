# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds offsite copies that a moved disk has ended, whoever moved it: it has lost the snapshots that they need."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace

from ...api.errors import ApiError
from ...api.session import Session
from ...api.task_list import (
    DISK_MOVES,
    search_tasks,
)
from ...common.ignoring import ignoring
from ...model.records.notes import NoteKind
from ...model.records.offsite import OffsitePlace, noted_offsite_jobs
from ...model.records.record import WorkRecord


def offsite_places_with_moves(
    session: Session, records: Sequence[WorkRecord], nodes: Collection[str]
) -> tuple[OffsitePlace, ...]:
    """Return the noted offsite jobs, marking those whose guest has had a disk moved since.

    It takes two requests for each of the nodes that has some.
    """
    places = noted_offsite_jobs(records)
    noted_at = max((item.updated for item in NoteKind.OFFSITE.among(records)), default=0)
    moved: set[int | None] = set()
    for node in sorted({place.node for place in places}.intersection(nodes)):
        moved |= set(_guests_with_moved_disks(session, node, noted_at))
    return tuple(replace(place, disk_moved=True) if place.vmid in moved else place for place in places)


def _guests_with_moved_disks(session: Session, node: str, after: int) -> Iterator[int | None]:
    """Yield the IDs of the guests whose disks were moved on a node after a Unix time, as far as that can be read."""
    with ignoring(ApiError):
        for task_type in DISK_MOVES:
            moves = search_tasks(session.get, node, task_type=task_type, since=after + 1, only_ended=True)
            yield from (move.vmid for move in moves.succeeded())
