# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Restarting a node on which no guest is running."""

from __future__ import annotations

from collections.abc import Collection, Container
from functools import partial

from ...api import read
from ...api.errors import Blocked, MaybeSent, PermissionDenied
from ...api.session import Session
from ...api.task_list import TaskList
from ...common.ignoring import ignoring
from ...model.cluster.resources import Guest
from ...work.engine import wait
from ..locate import read_resources
from ..rights import hidden_guests_path, read_rights, recent_rights, require_privileges
from .busy import describe_tasks, tasks_needing
from .host import Host, fall_back_to_shell, usable_host
from .processes import LIST_GUESTS, running_guests

SHORT_TASK_S = 60.0
"""Seconds for which ``node_restart`` waits for tasks."""
COMMAND = """trap '' HUP; program=$(command -v systemctl) && { (sleep 2; "$program" reboot) >/dev/null 2>&1 & }"""
"""The shell line that reboots a node. It returns before the connection ends; nohup could start too late for the hangup.

The program is looked up at once: that of a lab can be gone after the pause, and the next on the path is the real one.
"""


def require_no_guests(session: Session, node: str, but: Container[int] = ()) -> None:
    """Refuse to restart a node on which the API lists a guest that is not stopped.

    :param but: guests that will be shut down first.
    :raises Blocked: a guest is running on the node.
    """
    rows = [row for kind in ("qemu", "lxc") for row in session.get(f"/nodes/{node}/{kind}") or ()]
    rows = [row for row in rows if int(row["vmid"]) not in but]
    running = sorted(f"{row['vmid']} {row.get('name', '')}".strip() for row in rows if row["status"] != "stopped")
    if running:
        raise Blocked(
            f"{node} cannot reboot, because guests are running on it: {', '.join(running)}. Migrate them first."
        )


def require_no_guest_processes(session: Session, node: str, host: Host, but: Collection[int] = ()) -> None:
    """Refuse to restart a node whose own list of processes shows a running guest.

    :param host: the shell of any node.
    :param but: guests that the node shuts down as part of its reboot.
    :raises Blocked: a guest is running there, whoever may see it.
    """
    running = running_guests(node, host.run_on(session, node, LIST_GUESTS)[0])
    if running:
        _require_no_second_copy(session, node, host, running, read_resources(session).guests)
    if unexpected := sorted(running.difference(but)):
        raise _still_running_error(node, unexpected)


def require_no_unlisted_guests(session: Session, node: str, host: Host) -> None:
    """Refuse a node that runs a guest which the cluster does not list for this user.

    It predicts :func:`require_no_guest_processes` for a node that is yet to be emptied.

    :param host: the shell of any node.
    :raises Blocked: a guest runs there that no drain would move.
    """
    output = host.run_on(session, node, LIST_GUESTS)[0]
    if output.rc:
        # No guest runs there, or the node has to be asked itself before its restart.
        return
    running, guests = running_guests(node, output), read_resources(session).guests
    _require_no_second_copy(session, node, host, running, guests)
    if unlisted := sorted(running - {guest.vmid for guest in guests}):
        raise _still_running_error(node, unlisted)


def _require_no_second_copy(
    session: Session, node: str, host: Host, running: Collection[int], guests: Collection[Guest]
) -> None:
    """Refuse a node with a process of a guest that runs elsewhere. Only a person can say which has the right data.

    :param running: the guests that have a process on the node.
    :raises Blocked: there is such a process.
    """
    for listed in guests:
        if listed.vmid not in running or listed.node == node:
            continue
        guest = session.retry(partial(read.refreshed_guest, session, listed))
        if not guest.running or guest.lock == "migrate":
            continue
        # Its migration may have ended just now.
        if guest.vmid in running_guests(node, host.run_on(session, node, LIST_GUESTS)[0]):
            raise Blocked(
                f"{guest.label} runs twice: the cluster has it on {guest.node}, and a second copy runs on {node}. Both"
                f" may write to its disks. Save what you need from the copy on {node}, end its process there, and check"
                " the guest's data.",
                guest=guest.vmid,
                nodes=[guest.node, node],
            )


def _still_running_error(node: str, vmids: list[int]) -> Blocked:
    return Blocked(
        f"{node} cannot reboot, because guests are running on it: {', '.join(map(str, vmids))}. Migrate them"
        " first. If they are not listed for this account, it lacks VM.Audit on them (NoAccess)."
    )


def _require_nothing_hidden(session: Session, node: str) -> None:
    """Refuse the restart if ``NoAccess`` hides guests from this account.

    Without a shell, only the permissions show that there are guests which the lists omit.
    """
    if path := hidden_guests_path(session):
        raise Blocked(
            f"It is unknown whether a guest is running on {node}, because this account has NoAccess on {path}."
            f" Delegate the task to {node}, so that its shell can be asked."
        )


def require_idle(session: Session, node: str) -> list[str]:
    """Refuse to reboot a node that a task still needs after a minute. Return a warning if that is unknown.

    :raises Blocked: the reboot would damage a task.
    """
    clock, busy = session.clock, TaskList()

    def is_idle() -> bool:
        nonlocal busy
        busy = tasks_needing(session, [node])
        return not busy

    if not recent_rights(session).may("/", "Sys.Audit"):
        return [f"It is unknown whether tasks were running on {node}, because Sys.Audit on / is missing."]
    if not wait(is_idle, clock, clock.monotonic() + SHORT_TASK_S, 5.0, lambda: f"{node}: {describe_tasks(busy)}"):
        raise Blocked(
            f"{node} cannot reboot, because {describe_tasks(busy)}. Run this again when that has finished. To wait for"
            f" it, first run pve.mobility.cluster_ready with a timeout and without: [{node}].",
            tasks=[task.upid for task in busy],
        )
    return []


def restart_node(session: Session, node: str, host: Host | None = None, check: bool = False) -> None:
    """Check that no guest runs on a node, and request its reboot without waiting for it.

    :param host: the shell of the task's host, which need not be a node.
    :raises Blocked: a guest is running there, or may be.
    """
    rights = read_rights(session)
    require_privileges(rights, ["node_restart"], "to see whether a guest is running on the node")
    require_no_guests(session, node)
    if (member := usable_host(host, session)) is not None:
        require_no_guest_processes(session, node, member)
    else:
        _require_nothing_hidden(session, node)
    try:
        require_privileges(rights, ["node_restart.api"], "to reboot a node", node=[node])
    except PermissionDenied as refusal:
        fall_back_to_shell(refusal, session, host, "" if check else COMMAND, node)
        return
    if not check:
        # The node may be gone before it has answered.
        with ignoring(MaybeSent):
            session.post(f"/nodes/{node}/status", {"command": "reboot"})
