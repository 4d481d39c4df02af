# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""On which node the job for a guest's offsite copies is. The API does not show pve-zsync, so the role notes it."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from .grouped import grouped
from .names import JobName, NodeName
from .record import REMINDER, WorkRecord, printable

SUBJECT = "offsite"
"""Of the reminder. Its data is ``{"NODE JOB": "100 101"}``."""


@dataclass(frozen=True, slots=True, order=True)
class OffsitePlace:
    """A job of pve-zsync. It only copies its guest while that is on its node.

    :ivar disk_moved: a disk of the guest is known to have moved since the role has last seen to the job.
    """

    vmid: int
    node: NodeName
    job: JobName
    disk_moved: bool = False


def noted_places(records: Iterable[WorkRecord]) -> tuple[OffsitePlace, ...]:
    """Entries that were edited by hand are left out."""
    found = []
    for record in records:
        if (record.kind, record.subject) == (REMINDER, SUBJECT):
            for key, vmids in record.data.items():
                node, _blank, job = printable(key).partition(" ")
                found += [OffsitePlace(int(word), node, job) for word in str(vmids).split() if word.isdecimal()]
    return tuple(sorted(found))


def as_data(places: Iterable[OffsitePlace]) -> Mapping[str, str]:
    by_key = grouped((f"{place.node} {place.job}", str(place.vmid)) for place in sorted(places))
    return {key: " ".join(vmids) for key, vmids in by_key.items()}
