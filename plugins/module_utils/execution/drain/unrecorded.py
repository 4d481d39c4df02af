# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What can be said of a drain whose record is missing or damaged."""

from __future__ import annotations

from collections import Counter
from functools import cache

from ...api.errors import NotFound
from ...api.task_list import (
    MIGRATIONS,
    newest_tasks,
)
from ...common.quantity import format_short_list
from ...model.cluster.resources import Resources
from ..guest.closing import take_closing_look
from ..locate import read_resources
from .record import DrainRecord

RECENT_S = 7 * 86400
"""Seconds within which guests that have left a node may point to a drain without a record in the cluster."""


def would_see_earlier_drain(work: DrainRecord) -> bool:
    """Return whether a drain with the same settings would have left a trace that this run can see."""
    return bool(work.journal.journal.events) or not work.records.remedy_to_record_in_cluster()


def no_record_message(work: DrainRecord, what: str) -> str:
    return (
        f"It is unknown which guests {what}: this run does not use the record in the cluster, and this machine has no"
        f" drain of {work.subject} in {work.path.parent}. Run this where the drain ran, with the same journal option."
    )


def nothing_recorded_warning(work: DrainRecord) -> str:
    """Return the warning for a return without a record.

    :raises NotFound: guests have left the node, but no record says which of them have to return.
    """
    node, seen = work.subject, read_resources(work.session)
    if work.records.were_overwritten() and _departed_guests(work, seen):
        raise NotFound(unreadable_message(work, seen, "record"))
    finished_here = work.path.with_name(f"{work.path.name}.old").exists()
    if not finished_here and not would_see_earlier_drain(work) and _departed_guests(work, seen):
        raise NotFound(no_record_message(work, "have to return"))
    nothing = f"No guest was migrated back or started: no unfinished drain of {node} is recorded."
    if not (departed := _departed_guests(work, seen, since=work.records.now() - RECENT_S)):
        return nothing
    message = (
        f"{nothing} But {format_short_list(departed)} recently left {node}. After a drain with record=file, an older"
        " token or an older release, run this where that drain ran. Otherwise use pve.mobility.migrate, or"
        " state=restored to migrate nothing."
    )
    # A guest that has just returned may still be listed as stopped.
    here = take_closing_look(work.session, (), [node]).guests.values()
    if not any(guest.running for guest in here if guest.node == node):
        raise NotFound(message)
    return message


def unreadable_message(work: DrainRecord, seen: Resources, what: str, started: list[int] | None = None) -> str:
    """Return the message for a record or journal that cannot be read, with the guests to check."""
    off = [
        guest.label
        for guest in seen.guests
        if guest.node == work.subject and not guest.running and not guest.template and guest.vmid not in (started or ())
    ]
    guesses = (("shut down", off), ("moved", _departed_guests(work, seen)))
    listed = "".join(f" It may have {done} {', '.join(names)}." for done, names in guesses if names)
    return f"The {what} of the drain could not be read.{listed} Check guests and maintenance mode of {work.subject}."


def _departed_guests(work: DrainRecord, seen: Resources, since: int = 0) -> list[str]:
    """Return the labels of the guests that are elsewhere after a move from the node, by anyone.

    :param since: the Unix time from which moves count.
    """

    @cache
    def departures(name: str) -> Counter[int | None]:
        """Count for each guest how often it has left a node."""
        node = seen.node(name)
        if node is None or not node.online:
            return Counter()
        return Counter(task.vmid for task in newest_tasks(work.session, name).of_type(*MIGRATIONS).since(since))

    labels = []
    for guest in seen.guests:
        times_left = departures(work.subject)[guest.vmid]
        # A guest that has left its present node just as often was only a visitor.
        if times_left and times_left > departures(guest.node)[guest.vmid]:
            labels.append(guest.label)
    return labels
