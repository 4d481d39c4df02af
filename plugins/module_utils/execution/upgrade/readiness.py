# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Asks whether nodes may be away and whether they are back, and waits for temporary obstacles to end.

Corosync knows the votes, and Ceph whether a host may stop. A rule of our own only blocks what is certain to fail.
"""

from __future__ import annotations

from collections.abc import Collection, Container, Sequence
from dataclasses import replace
from datetime import datetime, timedelta, timezone, tzinfo
from typing import Any
from zoneinfo import ZoneInfo

from ...api.errors import ApiError, Blocked, Conflict, Invalid, MobilityError, TimedOut
from ...api.read import replication_on
from ...api.task_list import BACKUP, TaskList
from ...common.ignoring import ignoring
from ...common.quantity import format_duration, format_short_list
from ...model.ha.manager import MAY_START
from ...planning.upgrade.next_step import NodeSeen
from ...planning.upgrade.window import Window, parse_window
from ...work.engine import wait
from ..move.in_progress import shows_no_move
from ..node import ready
from ..node.busy import check_of, describe_tasks, tasks_needing
from ..replication.writes import run_soon
from .request import is_own_check
from .run import KIND, UpgradeTask

TASK_POLL_S = 15.0
SLOW_LIST_S = 120.0
"""Seconds to wait for the list of guests. A storage that does not answer delays pvestatd, which fills the list."""
RESTART_CHECKS = ("quorum", "nodes", "ceph")
ALL_BUT_CEPH = tuple(name for name in ready.CHECKS if name != "ceph")
"""The checks of ``cluster_ready`` without Ceph. Whether Ceph can do without a node matters only if it restarts."""


def require_ready(
    task: UpgradeTask, checks: Sequence[str] = ready.CHECKS, *, timeout_option: str = "settle_timeout", **options: Any
) -> dict[str, Any]:
    """Run ``cluster_ready``, wait for problems that pass by themselves, and return its result.

    Tasks, and what the user accepts, are not checked.

    :param timeout_option: the option from which a given ``timeout`` comes; empty if it is fixed.
    """
    accept = [name for name in task.request.accept_checks if not is_own_check(name)]
    options["ignored"] = [*options.get("ignored", ()), *filter(is_own_check, task.request.accept_checks)]
    accept += ["backups", "tasks"]
    accept += options.get("accept", ())
    wanted = ready.from_options({**options, "checks": list(checks), "accept": accept})
    wanted = replace(
        wanted, accept_option="accept_checks", timeout_option=timeout_option, first_runs=not wanted.timeout
    )
    try:
        return ready.run(task.session, wanted, host=task.host)
    except ready.NotYet as refusal:
        if task.check:
            task.report.say(f"The real run waits if this is still so: {_first_problem(refusal)}.", "yellow")
            return refusal.details
        try:
            return _wait_until_ready(task, wanted, refusal, task.request.settle_timeout, "settle_timeout")
        except ready.StillCopying as late:
            # A first run copies whole disks, as a backup does.
            return _wait_until_ready(task, wanted, late, task.request.backup_timeout, "backup_timeout")


def _first_problem(error: MobilityError) -> str:
    return str(error.details["problems"][0]["message"])


def _wait_until_ready(
    task: UpgradeTask, wanted: ready.ReadyRequest, why: MobilityError, timeout: float, option: str
) -> dict[str, Any]:
    task.report.say(f"Waiting up to {format_duration(timeout)}, because {_first_problem(why)}")
    return ready.run(task.session, replace(wanted, timeout=timeout, timeout_option=option), host=task.host)


def require_dispensable(task: UpgradeTask, nodes: Collection[str], checks: Sequence[str] = ready.CHECKS) -> None:
    """Fail unless the cluster can run without all of the nodes. Ceph and replication get time to catch up."""
    refuse_other_work(task, nodes)
    try:
        require_ready(task, checks, without=nodes)
    except Blocked as refusal:
        if any(row["check"] not in ("ceph", "replication") for row in refusal.details["problems"]):
            raise
        require_ready(task, checks, without=nodes, timeout=task.request.settle_timeout)


def in_maintenance_by_operator(task: UpgradeTask, names: Collection[str]) -> list[str]:
    """Return those of the waiting nodes that are in HA maintenance mode. They are upgraded, and stay in that mode.

    :raises Blocked: HA has not emptied one. A guest that reboots with such a node stays frozen.
    """
    seen = task.resources()
    found = [node.name for node in seen.nodes if node.name in names and node.online and node.maintenance]
    for name in found:
        if labels := [guest.label for guest in seen.guests if guest.node == name and guest.hastate in MAY_START]:
            raise Blocked(
                f"{name} is in HA maintenance mode, but HA has not migrated {format_short_list(labels)} away. Wait for"
                f" that, or end maintenance mode (ha-manager crm-command node-maintenance disable {name})."
            )
    return found


def retry_replication(task: UpgradeTask, nodes: Collection[str]) -> None:
    """Trigger the replication jobs that failed while the nodes were away.

    By themselves, they wait for 5 min or more.
    """
    for node in task.resources().nodes:
        if not node.online:
            continue
        with ignoring(ApiError):
            for job in replication_on(task.session, node.name):
                if job.fail_count and not (job.running or job.disabled) and {node.name, job.target} & set(nodes):
                    # Without VM.Replicate, the job is waited for.
                    with ignoring(ApiError):
                        run_soon(task.session, replace(job, source=node.name))


def refuse_other_work(task: UpgradeTask, nodes: Collection[str] = ()) -> None:
    """Refuse to continue while other work keeps a node out of service.

    The user of that work may switch the node off at any time.

    :raises Conflict: other work has cordoned a node.
    """
    for record in task.session.retry(task.records.all):
        held = [name for name in record.cordoned if name in nodes or "nodes" not in task.request.accept_checks]
        if held and record.kind != KIND:
            raise Conflict(
                f"The {record.title} by {record.who} keeps {format_short_list(held)} out of service. Finish it first;"
                " pve.mobility.status shows how."
            )


def tasks_in_the_way(task: UpgradeTask, rebooting: Collection[str], *, all_backups: bool) -> TaskList:
    """Return the tasks that a reboot of these nodes would damage, unless the user accepts that.

    :param all_backups: whether to add the backups of the other nodes, which lock their guests.
    """
    session = task.session
    found = session.retry(lambda: tasks_needing(session, rebooting)) if rebooting else TaskList()
    backups = session.retry(lambda: tasks_needing(session, None)).of_type(BACKUP) if all_backups else TaskList()
    return TaskList(row for row in dict.fromkeys((*found, *backups)) if check_of(row) not in task.request.accept_checks)


def wait_for_tasks(
    task: UpgradeTask, rebooting: Collection[str] = (), *, all_backups: bool = False, until: int | None = None
) -> bool:
    """Wait for the result of :func:`tasks_in_the_way`. Return whether there was such a task.

    :param until: Unix time at which the window closes, and waiting is of no use.
    :raises TimedOut: a task is still running after ``backup_timeout``.
    """
    busy = tasks_in_the_way(task, rebooting, all_backups=all_backups)
    if not busy:
        return False

    def is_wait_over() -> bool:
        """Return whether the tasks have ended or the window has closed."""
        nonlocal busy
        busy = tasks_in_the_way(task, rebooting, all_backups=all_backups)
        return not busy or (until is not None and task.records.now() >= until)

    clock, timeout = task.session.clock, task.request.backup_timeout
    task.report.say(f"Waiting up to {format_duration(timeout)}, because {describe_tasks(busy)}")
    if not wait(is_wait_over, clock, clock.monotonic() + timeout, TASK_POLL_S, lambda: f"task {busy[0].upid}"):
        checks = ",".join(dict.fromkeys(map(check_of, busy)))
        raise TimedOut(
            f"After {format_duration(timeout)}, {describe_tasks(busy)}. Wait until that has finished, raise"
            f" rolling_upgrade_backup_timeout, or accept that it fails with accept_checks={checks}."
        )
    return True


def wait_for_moves(task: UpgradeTask, vmids: Collection[int]) -> None:
    """Wait for the moves of an interrupted run, because a guest that is locked cannot be planned for."""

    def no_guest_is_moving() -> bool:
        return all(shows_no_move(guest) for guest in task.resources().guests if guest.vmid in vmids)

    clock = task.session.clock
    wait(
        no_guest_is_moving,
        clock,
        clock.monotonic() + task.request.settle_timeout,
        5.0,
        "guests that are still migrating",
    )


def wait_until_listed(task: UpgradeTask, vmids: Collection[int]) -> None:
    """Wait until the list of guests shows these as running. A plan leaves out a guest that is listed as stopped."""

    def all_listed_as_running() -> bool:
        return all(guest.running for guest in task.resources().guests if guest.vmid in vmids)

    clock = task.session.clock
    wait(
        all_listed_as_running,
        clock,
        clock.monotonic() + SLOW_LIST_S,
        5.0,
        "the status of guests that were just started",
    )


def probe_node(task: UpgradeTask, node: str, but: Container[int] = ()) -> NodeSeen:
    """Return when the node booted and whether it runs guests; defaults if it does not answer.

    The node itself is asked, because the list of resources lags.

    :param but: guests that do not count.
    """
    session = task.session
    with ignoring(ApiError):
        # The time is read first, so that a slow answer never makes the boot look more recent than it is.
        booted_at = task.records.now() - int(session.get(f"/nodes/{node}/status")["uptime"])
        rows = [row for kind in ("qemu", "lxc") for row in session.get(f"/nodes/{node}/{kind}") or ()]
        return NodeSeen(booted_at, any(row["status"] != "stopped" and int(row["vmid"]) not in but for row in rows))
    return NodeSeen()


def window_of(task: UpgradeTask, began: int) -> Window:
    """Return the window of a run that began at this Unix time. Times of day are those of the cluster."""
    request = task.request
    zone: tzinfo = timezone.utc
    if request.start_until or request.check_from:
        time = task.session.retry(lambda: task.session.get("/nodes/localhost/time"))
        try:
            zone = ZoneInfo(time["timezone"])
        except (KeyError, ValueError):
            zone = timezone(timedelta(seconds=int(time["localtime"]) - int(time["time"])))
    if request.check_from and not task.check:
        raise Invalid(
            "check_from only tells --check when the window begins. Add --check, or leave it out to start now."
        )
    return parse_window(request.max_nodes, request.start_until, datetime.fromtimestamp(began, zone), request.check_from)
