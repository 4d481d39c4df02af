# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What an interrupted run may have left of a guest: a move that goes on, or a shutdown without its start."""

from __future__ import annotations

from collections.abc import Callable, Hashable
from functools import partial

from ...api import read
from ...api.errors import TimedOut
from ...api.session import Session
from ...api.task_list import DISK_MOVES, HA_MOVE_REQUEST, guest_history
from ...model.cluster.resources import Guest
from ...model.ha.manager import HaStatus
from ...planning.placement.cost import Cost, cost_of_copy
from ...work.engine import wait
from .. import status
from ..move.handle import MoveHandle
from ..move.in_progress import find_ha_move, find_move_in_tasks, move_tasks_on_other_nodes
from ..storage.facts import read_copy_limit
from ..time_limit import TimeLimit

POLL_S = 3.0


def describe_unfinished_work(session: Session) -> list[str]:
    """Return the lines about a drain, an upgrade or a recovery. A guest could go to a node that they need."""
    found = status.run(session)
    return found["lines"] if any(row["out_of_service"] for row in found["work"]) else []


def find_starting_migration(
    session: Session, guest: Guest, ha_status: Callable[[], HaStatus] | None
) -> MoveHandle | None:
    """Return a migration that has been requested, and that the list of guests does not show yet.

    :param ha_status: returns the status of the HA manager; None to read it.
    """
    if guest.managed:
        return find_ha_move(session, guest, ha_status() if ha_status else read.ha_manager(session))
    return find_move_in_tasks(session, guest)[1]


def is_quiet(session: Session, guest: Guest) -> bool:
    """Return whether no disk move, request to HA or migration to this node is in progress for a guest."""
    own = guest_history(session, guest.vmid, guest.node).of_type(*DISK_MOVES, HA_MOVE_REQUEST)
    return not own.running() and not any(move_tasks_on_other_nodes(session, guest))


def await_moves(session: Session, guest: Guest, limit: TimeLimit) -> bool:
    """Wait for a disk move, a request to HA, or the end of a migration to this node. Return whether there was one.

    :raises TimedOut: the task has not ended in time.
    """
    if is_quiet(session, guest):
        return False
    clock, what = session.clock, f"move of {guest.label}"

    def wait_until(until: float | None) -> bool:
        return bool(wait(partial(is_quiet, session, guest), clock, until, POLL_S, f"the {what} to end"))

    def find_copies() -> dict[Hashable, Cost]:
        size = sum(disk.size or 0 for disk in read.config(session, guest).disks)
        return {"disks": cost_of_copy(size, None, read_copy_limit(session, read.storages(session), None))}

    if not limit.wait(clock, clock.monotonic(), wait_until, find_copies):
        raise TimedOut(f"An earlier {what} did not end within {limit.seconds:g} s. Run this again to wait.")
    return True
