# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The node on which the job for each guest's offsite copies runs.

The API does not show the jobs of pve-zsync, so the role ``offsite_copies`` notes them in a record.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from ...common.grouped import group_by_key
from ...common.names import JobName, NodeName
from .notes import NoteKind, note_kind
from .record import WorkRecord, printable_line

_DISK_MOVED = "!"
"""The mark after the VMID of a guest whose disk had moved when the note was written; from record format 4 on."""


@dataclass(frozen=True, slots=True, order=True)
class OffsitePlace:
    """A job of pve-zsync. It only copies its guest while that is on its node.

    :ivar disk_moved: whether a disk of the guest is known to have moved since the role ``offsite_copies`` last handled
        the job.
    """

    vmid: int
    node: NodeName
    job: JobName
    disk_moved: bool = False


def noted_offsite_jobs(records: Iterable[WorkRecord]) -> tuple[OffsitePlace, ...]:
    """Return the offsite jobs that the records note, skipping entries that were damaged by editing."""
    found = []
    for record in records:
        if note_kind(record) is NoteKind.OFFSITE:
            for key, vmids in record.data.items():
                node, _blank, job = printable_line(key).partition(" ")
                for word in str(vmids).split():
                    vmid = word.removesuffix(_DISK_MOVED)
                    if vmid.isdecimal():
                        found.append(OffsitePlace(int(vmid), node, job, disk_moved=vmid != word))
    return tuple(sorted(found))


def serialize_offsite_jobs(places: Iterable[OffsitePlace]) -> Mapping[str, str]:
    """Return offsite jobs as the data of a note, such as ``{"NODE JOB": "100 101!"}``."""
    by_key = group_by_key((f"{place.node} {place.job}", _format_vmid(place)) for place in sorted(places))
    return {key: " ".join(words) for key, words in by_key.items()}


def _format_vmid(place: OffsitePlace) -> str:
    """Return the job's VMID, followed by ``!`` if a disk of the guest has moved."""
    return f"{place.vmid}{_DISK_MOVED}" if place.disk_moved else str(place.vmid)
