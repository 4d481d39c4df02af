# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""VMs that a failed move has left paused or dead. Their tasks show that, to any run.

That is enough to name a guest. It is only resumed or started by a note from before its move.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from ...api import read, tasks
from ...api.errors import ApiError
from ...api.session import Session
from ...api.task_list import (
    STARTS,
    ListedTask,
    TaskList,
    guest_history,
    search_tasks,
)
from ...api.upid import Upid
from ...common.ignoring import ignoring
from ...model.cluster.condition import guest_status
from ...model.cluster.resources import Guest, Resources

_FAILED_MOST = 200
_ON_PURPOSE = ("qmpause", "qmsuspend", "qmresume")


def paused_by_moves(session: Session, seen: Resources, guests: Iterable[Guest]) -> list[Guest]:
    """Return those of the VMs that are paused since their move. Sends no request unless one is paused.

    What cannot be read counts as no such move.
    """
    paused = [guest for guest in guests if guest.status == "paused"]
    failed = failed_moves(session, seen, paused)
    found = []
    for guest in paused:
        moves = failed.of_guest(guest.vmid).newest_first()
        if not moves:
            continue
        with ignoring(ApiError):
            since = _last_user_action_time(session, seen, guest)
            if any(_is_to_blame(session, guest, move.parsed_upid) for move in moves.since(since)):
                found.append(guest)
    return found


def paused_for_unknown_reasons(seen: Resources, guests: Iterable[Guest]) -> list[Guest]:
    """Return the paused VMs while a node is not online. The log of a move is only on its source."""
    if all(node.online for node in seen.nodes):
        return []
    online = {node.name for node in seen.nodes if node.online}
    return [guest for guest in guests if guest.status == "paused" and guest.node in online]


def killed_by_moves(session: Session, seen: Resources, guests: Iterable[Guest]) -> list[Guest]:
    """Return the VMs that have died at the switch of a live move, and that nobody has started since."""
    stopped_vms = [guest for guest in guests if guest.type == "qemu" and guest.status == "stopped"]
    off = {guest.vmid: guest for guest in stopped_vms if not guest.managed and not guest.template}
    oldest_first = sorted(failed_moves(session, seen, list(off.values())), key=lambda move: move.start)
    last_failed = {move.vmid: move for move in oldest_first}
    found = []
    for guest in off.values():
        move = last_failed.get(guest.vmid)
        if move is None or move.node == guest.node:
            continue
        with ignoring(ApiError):
            if guest_history(session, guest.vmid, guest.node).of_type(*STARTS).since(move.end):
                continue
            if died_at_switch(tasks.TaskLog(move.parsed_upid).read_on(session), guest.vmid):
                found.append(guest)
    return found


def failed_moves(session: Session, seen: Resources, guests: Sequence[Guest]) -> TaskList:
    """Return the failed tasks that have moved guests of this type. No request without guests."""
    if not guests:
        return TaskList()
    task_type = guests[0].task_type
    failed: list[ListedTask] = []
    for node in seen.nodes:
        if node.online:
            with ignoring(ApiError):
                failed += search_tasks(
                    session.get, node.name, task_type=task_type, only_failed=True, limit=_FAILED_MOST
                )
    return TaskList(failed)


def _last_user_action_time(session: Session, seen: Resources, guest: Guest) -> int:
    """Return when a user has last paused or resumed the VM, on whichever node; 0 if never."""
    history = list(guest_history(session, guest.vmid, guest.node))
    for node in seen.nodes:
        if node.online and node.name != guest.node:
            with ignoring(ApiError):
                history += guest_history(session, guest.vmid, node.name)
    actions = TaskList(history).of_type(*_ON_PURPOSE).succeeded()
    return max((task.start for task in actions), default=0)


def _is_to_blame(session: Session, guest: Guest, move: Upid) -> bool:
    """Return whether the log of a failed move shows that it has left the VM paused.

    A paused VM stays paused when HA moves it on, even back to where the move began.
    """
    if guest_status(read.current_status(session, guest)) != guest.status:
        return False
    log = tasks.TaskLog(move)
    lines = log.read_on(session)
    if log.exitstatus is None:
        # A worker that was killed has written no last line, and has not resumed the VM that it had handed over.
        return guest.node != move.node or any("migration status: completed" in line for line in lines)
    return resume_failed(lines)


def resume_failed(lines: Iterable[str]) -> bool:
    """Return whether the log of a migration says that the VM could not be resumed.

    Proxmox VE does not try to resume a VM that was paused before.
    """
    return any("ERROR" in line and "resume" in line for line in lines)


def died_at_switch(lines: Iterable[str], vmid: int) -> bool:
    """Whether the log of a migration says that there was no VM to resume on the target."""
    return resume_failed(line for line in lines if f"VM {vmid} not running" in line)
