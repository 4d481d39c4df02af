# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find moves that are already in progress, whoever started them, so that they can be adopted."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from dataclasses import replace
from itertools import chain

from ...api import read, tasks
from ...api.errors import ApiError, Blocked, Locked, MobilityError
from ...api.progress import Progress
from ...api.session import Session
from ...api.task_list import (
    BACKUP,
    MIGRATIONS,
    cluster_tasks,
    guest_history,
    newest_tasks,
)
from ...api.upid import Upid
from ...checks.ha import stuck_manager_finding
from ...checks.locks import lock_remedy
from ...checks.tasks import lock_holder
from ...common.ignoring import ignoring, log_ignored
from ...model.cluster.resources import Guest, Resources
from ...model.ha.manager import MOVING, RECOVERING, HaStatus
from ...model.ha.timing import HA_ACTS_S, HA_ROUND_S
from ...model.moves.move import Mode, default_move_mode
from ...work.engine import wait
from ..guest.stale_lock import read_stale_lock_remedy
from ..locate import find_guest, is_node_offline, read_resources
from ..rights import read_rights
from .handle import MoveHandle
from .request import MoveRequest

_COPYING = re.compile(r"^copying volume '([^']+)' from current storage '[^']+' to target storage '([^']+)'")
SHUTDOWN = 200.0
"""Seconds for which a container's log may show only its shutdown: the default limit of 180 s, plus a margin."""


def find_move(session: Session, guest: Guest) -> tuple[Guest, MoveHandle | None]:
    """Return the guest as it is now, and its move if one is in progress, whoever started it.

    :raises Locked: the guest has a migration lock, but no running migration task is visible.
    :raises Blocked: the HA manager is stuck on the guest.
    """
    if guest.hastate in RECOVERING and (found := stuck_manager_finding(read.ha_manager(session), guest)) is not None:
        raise Blocked(f"{guest.label} needs repair: {found.with_remedy}.", findings=[found.as_dict()])
    if guest.hastate in MOVING and (moving := find_ha_move(session, guest, read.ha_manager(session))):
        return guest, moving
    if guest.lock != "migrate":
        return guest, None
    for node in chain([guest.node], (task.node for task in move_tasks_on_other_nodes(session, guest))):
        _known, moving = find_move_in_tasks(session, guest, node)
        if moving is not None:
            return guest, moving
    now = read.refreshed_guest(session, guest)
    if not now.lock:
        # The list of resources shows a lock up to a second after it has gone.
        return now, None
    seen = "no migration task runs there"
    if not read_rights(session).may(f"/nodes/{guest.node}", "Sys.Audit"):
        seen = f"the user can see no running migration task (Sys.Audit on /nodes/{guest.node} shows all)"
    raise Locked(
        f"{guest.label} on {guest.node} is locked (migrate), but {seen}. Check that no other node runs it, then"
        f" {read_stale_lock_remedy(session, now)}.",
    )


def find_ha_move(session: Session, guest: Guest, ha: HaStatus) -> MoveHandle | None:
    """Return the move that the HA manager makes, or has accepted a request for."""
    service = ha.services.get(guest.sid)
    if service is None or not service.destination:
        return None
    moving = adopted_move(session, guest, service.node, service.destination, ha=True)
    return replace(moving, seen_moving=service.state in MOVING)


def move_tasks_on_other_nodes(session: Session, guest: Guest) -> Iterator[Upid]:
    """Yield the guest's unfinished migration tasks on other nodes that are not offline.

    After the switchover the configuration is on the target, while the task still runs on the source.
    """
    for task in cluster_tasks(session.get).of_guest(guest.vmid).of_type(*MIGRATIONS).running():
        if task.node != guest.node and not is_node_offline(session, task.node):
            yield task.parsed_upid


def may_be_moving(session: Session, guest: Guest) -> bool:
    """Return whether the guest has a running migration task, or its tasks cannot be read.

    After a move to another cluster, a source guest that is kept stays locked for ever. So only a task shows a move.
    """
    with ignoring(ApiError):
        history = guest_history(session, guest.vmid, guest.node)
        return bool(history.of_type(guest.task_type).running())
    return True


def locked_error(session: Session, guest: Guest, lock: str) -> Locked:
    """Return the error for a guest with a lock. Its ``task`` is the one that holds the lock, if that is known."""
    holder = None
    with ignoring(ApiError):
        holder = lock_holder(newest_tasks(session, guest.node).as_running_tasks(), replace(guest, lock=lock))
    remedy = lock_remedy(guest, lock, holder)
    if holder is None and lock == "migrate":
        remedy = (
            f"wait until its migration has finished, or {read_stale_lock_remedy(session, replace(guest, lock=lock))}"
        )
    return Locked(
        f"{guest.label} on {guest.node} is locked ({lock}): {remedy}.",
        task=holder.upid if holder is not None else None,
        lock=lock,
    )


def overtaken_by_backup(session: Session, moving: MoveHandle, error: MobilityError) -> bool:
    """Return whether a backup may have locked the guest between the request for its move and the start.

    The HA manager takes up to 20 s to start a move. It starts no task for a locked VM, and a container's task fails.
    """
    refused = moving.task is None or any("is locked (" in line for line in error.setback.log_tail)
    if not refused or error.setback.node != moving.source:
        return False
    with ignoring(ApiError):
        for backup in newest_tasks(session, moving.source).of_type(BACKUP):
            may_include_guest = not backup.id or backup.vmid == moving.vmid
            if may_include_guest and (backup.running or backup.end >= moving.since):
                return True
    return False


def find_move_in_tasks(
    session: Session, guest: Guest, node: str | None = None
) -> tuple[frozenset[str], MoveHandle | None]:
    """Return the UPIDs of the guest's newest tasks on a node, and the move that one of them is making, if any.

    A container that is shut down in order to move holds no lock yet, and any lock is shown late.
    """
    newest = newest_tasks(session, node or guest.node).of_guest(guest.vmid)
    moving = None
    for task in newest.of_type(*MIGRATIONS).running():
        moving = _move_from_task(session, guest, task.parsed_upid)
        if moving.target:
            # Of two at once, one only waits for the other's lock and does not say where it would go.
            break
    return frozenset(task.upid for task in newest), moving


def _move_from_task(session: Session, guest: Guest, upid: Upid) -> MoveHandle:
    log = tasks.TaskLog(upid)
    target = read_target(session, log)
    moving = adopted_move(session, guest, upid.node, target, ha=guest.hastate in MOVING, lines=log.lines)
    return replace(moving, task=upid.text, since=upid.start)


def read_target(session: Session, log: tasks.TaskLog) -> str:
    """Read the new lines of a migration log and return the target node that they name.

    It is empty for a container until that has shut down.
    """
    progress = Progress()
    progress.feed(log.read_on(session), 0.0)
    return progress.target or ""


def adopted_move(
    session: Session, guest: Guest, source: str, target: str, *, ha: bool, lines: Iterable[str] = ()
) -> MoveHandle:
    """Return a move that others have started.

    :param lines: the log of the move so far.
    """
    ran = was_running_before_move(session, guest, lines)
    mode = default_move_mode(guest, ran)
    if ha and mode is Mode.ONLINE and _is_relocated(session, guest):
        mode = Mode.RESTART
    moving = MoveHandle.of(guest, target, mode=mode, was_running=ran, ha=ha)
    return replace(moving, source=source, adopted=True, seen_moving=True, asked_at=session.clock.monotonic())


def _is_relocated(session: Session, guest: Guest) -> bool:
    """Return whether HA shuts a guest down for its present move, as it does with the partners of a container."""
    if guest.hastate in MOVING:
        return guest.hastate == "relocate"
    with ignoring(ApiError):
        service = read.ha_manager(session, fresh=1.0).services.get(guest.sid)
        return service is not None and "relocate" in (service.state, *service.command[:1])
    return False


def was_running_before_move(session: Session, guest: Guest, lines: Iterable[str]) -> bool:
    """Return whether the guest must run after a move that others started, and that may have stopped it.

    :param lines: the log of the move. The list of resources lags by ten seconds, so the guest itself is asked.
    """
    if any(tasks.strip_timestamp(line).startswith(("shutdown CT", "shutdown VM")) for line in lines):
        return True
    try:
        row = read.current_status(session, guest)
    except ApiError as error:
        log_ignored(error)
        return guest.running
    if row.get("status") == "running":
        return True
    if not (row.get("ha") or {}).get("managed"):
        return False
    # During a move, the HA state shows only the move. The wanted state is in the HA configuration.
    return session.get(f"/cluster/ha/resources/{guest.sid}").get("state", "started") in ("started", "enabled")


def await_target(session: Session, moving: MoveHandle) -> None:
    """Wait until the log of the move names its target, and store that in ``moving``.

    The log of a container does not name it before the container has shut down.
    """
    if moving.target or moving.task is None:
        return
    log = tasks.TaskLog(Upid.parse(moving.task))

    def has_target_or_ended() -> bool:
        moving.target = read_target(session, log)
        return bool(moving.target) or not tasks.status(session, log.upid).running

    wait(
        has_target_or_ended,
        session.clock,
        session.clock.monotonic() + SHUTDOWN,
        2.0,
        f"{moving.label} to shut down for its migration",
    )


def await_starts_by_ha(
    session: Session, seen: Resources, typed: Iterable[str], request: MoveRequest
) -> tuple[Resources, list[str]]:
    """Wait for the guests that HA is about to start on a target. Return the resources as they are then, and warnings.

    HA ends a restart migration one round before it starts the guest.

    :param typed: the guests as the user typed them: VMIDs or names.
    """

    def is_starting(guest: Guest) -> bool:
        return guest.node in request.targets and guest.hastate == "started" and guest.status == "stopped"

    if not any(map(is_starting, seen.guests)):
        return seen, []
    awaited = []
    for name in typed:
        with ignoring(MobilityError):
            if is_starting(guest := find_guest(seen, name)):
                awaited.append(guest)
    until = session.clock.monotonic() + min(HA_ACTS_S, request.timeout or HA_ACTS_S)
    while any(map(is_starting, awaited)) and session.clock.monotonic() < until:
        session.clock.sleep(HA_ROUND_S / 2)
        seen = read_resources(session)
        awaited = [now for guest in awaited if (now := seen.guest(guest.vmid))]
    warnings = [
        f"HA was to start {guest.label}, but its status on {guest.node} is {guest.status}. See ha-manager status."
        for guest in awaited
        if guest.status != "running"
    ]
    return seen, warnings


def shows_no_move(guest: Guest) -> bool:
    """Whether the list of resources shows no running move of the guest."""
    return guest.lock != "migrate" and guest.hastate not in MOVING


def parse_copied_volume(lines: Iterable[str]) -> tuple[str, str]:
    """Return the volume that a move copies and its target storage; empty for containers, whose logs lack both."""
    found = next(filter(None, map(_COPYING.match, lines)), None)
    return (found[1], found[2]) if found else ("", "")
