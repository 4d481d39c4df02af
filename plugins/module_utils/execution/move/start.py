# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Sending the one write of a move, and never sending it twice."""

from __future__ import annotations

from collections.abc import Container, Iterable
from typing import Any

from ...api import read
from ...api.errors import ApiError, Lost, MaybeSent
from ...api.session import Session
from ...api.task_list import (
    HA_MOVE_REQUEST,
    newest_tasks,
)
from ...api.upid import Upid
from ...checks.nodes import CORDONED, STOPPING
from ...common.ignoring import ignoring
from ...model.cluster.resources import Guest
from ...model.guests.startup import HA_LIMIT_S, Startup, chosen_limit_s, parse_startup
from ...model.moves.bandwidth import working_limit
from ...model.moves.move import Mode
from ...model.moves.storage_map import format_storage_map
from ...work.engine import wait
from ...work.owner import require_controller
from ..guest.discs import take_out
from ..locate import read_resources
from ..node.cordon import require_not_stopping, require_uncordoned
from ..power.shutdown import may_set_limit, restart_parameters
from .handle import MoveHandle
from .request import MoveRequest

LOOK_FOR = 15.0
"""Seconds to look for a task that may have been started by a request without an answer."""
LOOK_EVERY = 2.0


def start_move(
    session: Session, request: MoveRequest, moving: MoveHandle, known: frozenset[str], partners: Iterable[str] = ()
) -> None:
    """Send the request that starts the move, and store its task in ``moving``.

    :param known: the UPIDs of the guest's newest tasks before the request, by which a new task is recognised if the
        request gets no answer. If ``moving.since`` is set, only tasks from then on count.
    :param partners: the IDs in HA of the guests that HA takes along.
    :raises MobilityError: the request was refused, or it is unknown whether it was accepted.
    """
    require_controller()
    if CORDONED.id not in request.accept:
        require_uncordoned(session, moving.target)
    if request.preflight == "enforce" and STOPPING.id not in request.accept:
        require_not_stopping(session, moving.target)
        # The guest would arrive off and miss its node's boot, or HA would hold the shutdown up for ever.
        require_not_stopping(session, moving.source, "wait until the node is back")
    take_out(session, moving.guest, moving.discs)
    moving.asked_at = session.clock.monotonic()
    if moving.mode == Mode.RESTART.value:
        moving.shutdowns = _plan_shutdowns(session, request, moving, partners)
        moving.parameters = migrate_parameters(request, moving)
    if moving.shutdowns:
        # The follower shuts the guest down, and sends the migration.
        moving.since = read.cluster_time(session, moving.source) or moving.since
    elif moving.ha_direct:
        ask_ha_manager(session, moving, "migrate", {"with-conntrack-state": True})
    else:
        send_migration(session, moving, migrate_parameters(request, moving), known)


def _plan_shutdowns(
    session: Session, request: MoveRequest, moving: MoveHandle, partners: Iterable[str]
) -> dict[str, int]:
    """Return the guests that are shut down before a restart migration; see ``shutdowns`` of the handle.

    Proxmox VE does that for a container by itself, and never by force. But HA then takes no time limit, so a container
    that was given more time is shut down first.
    """
    chosen_s = _chosen_limit_s(request, Startup(down_s=moving.stop_timeout))
    if moving.type == "lxc":
        is_first = moving.ha and chosen_s > HA_LIMIT_S and may_set_limit(session, moving.guest)
        return {moving.sid: chosen_s} if is_first else {}
    guests = restarting_with_vm(session, moving, partners)
    return {guest.sid: _chosen_limit_s(request, parse_startup(read.config(session, guest).startup)) for guest in guests}


def restarting_with_vm(session: Session, moving: MoveHandle, partners: Iterable[str]) -> list[Guest]:
    """Return a VM that migrates with a restart, and the running guests that HA takes along; none for other moves."""
    if not moving.restarts_vm:
        return []
    guests = [moving.guest]
    if partners := set(partners):
        others = (guest for guest in read_resources(session).guests if guest.sid in partners)
        guests += [guest for guest in others if guest.running and guest.node != moving.target]
    return guests


def _chosen_limit_s(request: MoveRequest, startup: Startup) -> int:
    return chosen_limit_s(startup, request.stop_timeout, request.restart_timeout)


def send_migration(session: Session, moving: MoveHandle, params: dict[str, Any], known: frozenset[str]) -> None:
    """Send ``POST …/migrate``, and store its task in ``moving``; see :func:`start_move`."""
    try:
        upid = Upid.parse(str(session.post(f"{moving.guest.path}/migrate", params)))
    except MaybeSent as doubt:
        types = {HA_MOVE_REQUEST, moving.guest.task_type}
        upid = find_started_task(session, moving.guest, doubt, types=types, known=known, since=moving.since)
    moving.since = upid.start
    if upid.type == HA_MOVE_REQUEST:
        moving.ha, moving.request_task = True, upid.text
    else:
        moving.task = upid.text


def ask_ha_manager(session: Session, moving: MoveHandle, command: str, options: dict[str, Any]) -> None:
    """Request the move from the HA manager directly.

    Only this request can ask for a restart, or pass on the state of connections. It has no task.
    """
    moving.since = read.cluster_time(session, moving.source) or moving.since
    # The status of the manager shows whether the request has arrived.
    with ignoring(MaybeSent):
        session.post(f"/cluster/ha/resources/{moving.sid}/{command}", {"node": moving.target, **options})


def migrate_parameters(request: MoveRequest, moving: MoveHandle) -> dict[str, Any]:
    """Return the parameters of ``POST …/migrate`` for this kind of guest, without those that equal the defaults."""
    container, running = moving.type == "lxc", moving.was_running and not (moving.restarts_vm or moving.shutdowns)
    params: dict[str, Any] = {"target": moving.target}
    if running and container:
        params |= restart_parameters(0 if moving.ha else _chosen_limit_s(request, Startup(down_s=moving.stop_timeout)))
    elif running:
        params["online"] = True
    if moving.conntrack:
        params["with-conntrack-state"] = True
    if moving.ha:
        return params
    params["bwlimit"] = working_limit(request.bwlimit)
    if moving.storage_map:
        params["target-storage" if container else "targetstorage"] = format_storage_map(moving.storage_map)
    if container:
        return params
    if running and request.with_local_disks:
        params["with-local-disks"] = True
    return params | {"migration_type": request.migration_type, "migration_network": request.migration_network}


def find_started_task(
    session: Session, guest: Guest, doubt: MaybeSent, *, types: Container[str], known: Container[str], since: int = 0
) -> Upid:
    """Find the task that an unanswered request has started on the node of the guest.

    The tasks are read through any API host that answers.

    :param types: the types that the task can have.
    :param known: the UPIDs of the tasks that existed before the request.
    :param since: the Unix time before which no task counts.
    :raises Lost: no such task is found, so it is not known whether the move was started.
    """

    def find_new_task() -> Upid | None:
        for task in newest_tasks(session, guest.node).of_guest(guest.vmid):
            upid = task.parsed_upid
            new = upid.text not in known and upid.start >= since
            if upid.type in types and new and is_own_task(session, upid):
                return upid
        return None

    with ignoring(ApiError):
        if (found := wait(find_new_task, session.clock, session.clock.monotonic() + LOOK_FOR, LOOK_EVERY)) is not None:
            return found
    raise Lost(
        f"{doubt.message} No task for {guest.label} appeared on {guest.node} in {LOOK_FOR:.0f} s, so the migration was"
        " probably not started. Run this again. If the migration is in progress after all, it will be resumed."
    )


def is_own_task(session: Session, upid: Upid) -> bool:
    """Whether the user of this session has started the task."""
    connection = session.connection
    own = f"{connection.user}!{connection.token_name}" if connection.uses_token else connection.user or "root@pam"
    return upid.user == own
