# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Tells the user how to start guests that have not come back, or that may still go off."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from ...api.session import Session
from ...common.grouped import group_by_key
from ...common.quantity import format_short_list
from ...model.cluster.resources import Guest
from ...model.guests.start_command import MOVE_LOCKS, start_command
from ...model.verdicts.final_state import MOST_NAMED
from ..guest.find import read_guest_now
from ..guest.stale_lock import read_stale_lock_remedy


def may_go_off_warning(guest: Guest) -> str:
    """Return the sentences about a guest that runs after a failed shutdown."""
    return (
        f"{guest.label} may still go off, so its start stays owed to the next run. To start it yourself then, run on"
        f" {guest.node}: {start_command(replace(guest, status='stopped'))}."
    )


def commands_to_start(session: Session, guests: Iterable[Guest]) -> str:
    """Return a sentence for each node with the commands that start those of the guests that are off there."""
    now = (read_guest_now(session, guest.vmid) for guest in list(guests)[:MOST_NAMED])
    off = [guest for guest in now if guest is not None and guest.status == "stopped"]
    sentences = []
    for guest in off:
        if guest.lock in MOVE_LOCKS:
            sentences.append(f"If no task holds the lock of {guest.label}, {read_stale_lock_remedy(session, guest)}.")
    for node, there in group_by_key((guest.node, guest) for guest in off).items():
        labels = format_short_list([guest.label for guest in there], MOST_NAMED)
        sentences.append(f"To start {labels}, run on {node}: {'; '.join(map(start_command, there))}.")
    return " ".join(sentences)
