# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The kinds of note: records that are no work, but tell later runs and ``status`` what is left.

All are stored with the kind ``reminder``, and their subject tells them apart.
"""

from __future__ import annotations

import enum
from collections.abc import Iterable

from .record import REMINDER, WorkRecord


class NoteKind(enum.Enum):
    """The kind of a note, whose value is the subject of its record.

    A value that ends with a hyphen is a prefix, and is followed by what the note is about.
    """

    LEFT_BEHIND = ""
    """Datasets that were set aside, and failback that was turned off."""
    BORROWED = "borrowed"
    """Settings that abandoned work could not give back."""
    UPGRADE_HOMES = "upgrade"
    """Where the guests were before the last upgrade."""
    OFFSITE = "offsite"
    """Which node makes the offsite copies of a guest."""
    GUESTS_DOWN = "guests-down"
    """Guests that had failed at the end of a run."""
    GUESTS_OFF = "guests-off"
    """Guests that abandoned work has shut down, and could not start again."""
    GUESTS_UNSURE = "guests-unsure"
    """Guests that work neither starts nor moves, because they may be others than it has recorded."""
    HOOKS = "hooks-"
    """The guests of a node for which the user's ``after_drain`` has yet to run."""
    DISK_MOVE = "disks-of-"
    """The name of ``RESTART`` for a move of disks, up to 1.4.0. It is only read."""
    LIVE_MOVE = "move-of-"
    """Guests that ran when ``migrate`` began."""
    STALE_PAGES = "pages-of-"
    """A node that has to drop its page cache once a container has left it."""
    JOBS = "jobs-of-"
    """What a task has borrowed of the replication jobs of a guest."""
    RESTART = "restart-of-"
    """A guest that was asked to shut down, and whose start no record of work owes."""

    def subject(self, about: object = "") -> str:
        """Return the subject under which a note of this kind about something is stored."""
        return f"{self.value}{about}"

    def about(self, record: WorkRecord) -> str:
        """Return what a note is about: its subject without the prefix of this kind."""
        return record.subject.removeprefix(self.value)

    def among(self, records: Iterable[WorkRecord]) -> list[WorkRecord]:
        """Return the records that are notes of this kind."""
        return [record for record in records if note_kind(record) is self]


def note_kind(record: WorkRecord) -> NoteKind | None:
    """Return the kind of note that a record is; None for work, and for a note of a newer release."""
    if record.kind == REMINDER:
        for kind in NoteKind:
            if record.subject == kind.value or (kind.value.endswith("-") and record.subject.startswith(kind.value)):
                return kind
    return None
