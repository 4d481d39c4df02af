# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Starts one guest, with or without HA, and waits until it runs."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import partial
from typing import Any

from ...api.errors import ApiError, MaybeSent, MobilityError, TaskFailed
from ...api.session import Session
from ...api.task_list import STARTS, guest_history
from ...common.ignoring import ignoring
from ...model.cluster.condition import guest_status
from ...model.cluster.resources import Guest
from ...model.guests.start_command import MOVE_LOCKS
from ...work.steps import ClusterSteps, Steps
from ..guest.boot import Boot
from ..guest.find import locate_with_status
from .reading import POLL, Power, failure_of_task, read_power
from .request import may_configure_ha, request_power

LOST_ANSWER_S = 10.0
"""Seconds to wait for a guest to run after the answer to its start was lost."""
QUEUED_S = 240.0
"""Seconds to wait for a guest to run after the HA manager has only queued its start."""
SHUTDOWN_S = 3600.0
"""The most seconds to wait for a shutdown that is in progress. Its task has a limit of its own."""
_UNLOCK_S = 30.0
_ATTEMPTS = 3


def start_guest(cluster: ClusterSteps, path: str, *, ask: Callable[[], Any] | None = None, ha: bool = False) -> Steps:
    """Start a guest unless it runs, and wait until it does, on any node. Return whether it was asked to start.

    :param ask: a function that sends the request to start, and returns its task if there is one.
    :raises MobilityError: the guest does not run afterwards.
    """
    session = cluster.session
    nodes: set[str] = set()
    ha_has_given_up = False

    def runs() -> bool:
        nonlocal path, ha_has_given_up
        path, current = locate_with_status(session, path)
        nodes.add(path.split("/")[2])
        ha_has_given_up = (current.get("ha") or {}).get("state") == "error"
        return guest_status(current) == "running"

    if (yield from cluster.ask(runs)):
        return False
    failure: MobilityError | None = None
    patience = QUEUED_S if ha else 0.0
    try:
        if task := (yield from cluster.ask(ask or partial(session.post, f"{path}/status/start"))):
            yield from cluster.follow(task)
    except MaybeSent as error:
        failure, patience = error, max(patience, LOST_ANSWER_S)
    except (ApiError, TaskFailed) as error:
        # An interrupted run may have asked for the start too.
        failure, patience = error, 0.0
    until = session.clock.monotonic() + patience
    while not (yield from cluster.ask(runs)):
        if ha_has_given_up or session.clock.monotonic() >= until:
            raise failure or failed_start_error(session, int(path.rpartition("/")[2]), nodes)
        yield POLL
    return True


def failed_start_error(session: Session, vmid: int, nodes: Iterable[str]) -> TaskFailed:
    """Return the error for a guest that is off after its start. HA has the cause only in the task of its own start."""
    with ignoring(ApiError):
        last = guest_history(session, vmid, *sorted(nodes)).of_type(*STARTS).newest_first()
        if last and last[0].bad:
            return TaskFailed(f"{failure_of_task(session, last)}.", task=last[0].upid)
    return TaskFailed("It was started, but does not run.")


def start_and_watch(boot: Boot) -> Steps:
    """Start a guest, watch it boot, and return a :class:`BootResult`."""
    began = boot.cluster.session.clock.monotonic()
    yield from start_guest(boot.cluster, boot.path)
    return (yield from boot.watch(began))


def start_again(cluster: ClusterSteps, guest: Guest, before_write: Callable[[], None] = lambda: None) -> Steps:
    """Start a guest that was asked to shut down, once that is over. Return its :class:`Power` afterwards.

    :raises MobilityError: the guest does not run.
    """
    session = cluster.session
    power: Power = yield from await_power(cluster, guest, lambda now: not now.is_going_down, SHUTDOWN_S)
    if power.is_going_down:
        raise TaskFailed("It is still being shut down.")
    if _why_locked(power):
        power = yield from await_power(cluster, power.guest, lambda now: not _why_locked(now), _UNLOCK_S)
    if why := _why_locked(power):
        # HA would try it on other nodes, and then give the guest up.
        raise TaskFailed(why)
    guest = power.guest

    def ask() -> Any:
        before_write()
        return request_start(session, guest)

    if guest.hastate == "error":
        yield from leave_ha_error(cluster, guest)
    if guest.managed and guest.running:
        # Its state in HA may be "stopped" all the same.
        with ignoring(MaybeSent):
            yield from cluster.ask(ask)
    for attempts_left in reversed(range(_ATTEMPTS)):
        try:
            yield from start_guest(cluster, guest.path, ask=ask, ha=guest.managed)
            break
        except MaybeSent:
            if not attempts_left:
                raise
    return (yield from cluster.ask(read_power, session, guest))


def _why_locked(power: Power) -> str:
    """Return a sentence about what keeps a stopped guest from starting. The disk move of a VM shows no lock."""
    if power.guest.running:
        return ""
    if power.guest.lock in MOVE_LOCKS:
        return f"It is locked ({power.guest.lock})."
    return "One of its disks is being moved." if power.history.of_type("qmmove").running() else ""


def request_start(session: Session, guest: Guest) -> str | None:
    """Ask for the start of a guest, and return the task if there is one. Either privilege is enough for HA."""
    if guest.managed and may_configure_ha(session):
        session.put(f"/cluster/ha/resources/{guest.sid}", {"state": "started"})
        return None
    if guest.managed and guest.running:
        return None
    return request_power(session, guest, f"{guest.path}/status/start")


def leave_ha_error(cluster: ClusterSteps, guest: Guest) -> Steps:
    """Take a guest out of HA's state ``error``, if this account may. Until then HA refuses each request for it."""
    session = cluster.session
    if (yield from cluster.ask(may_configure_ha, session)):
        with ignoring(MaybeSent):
            yield from cluster.ask(session.put, f"/cluster/ha/resources/{guest.sid}", {"state": "disabled"})
        yield from await_power(cluster, guest, lambda now: now.guest.hastate != "error", QUEUED_S)


def await_power(cluster: ClusterSteps, guest: Guest, holds: Callable[[Power], bool], seconds: float) -> Steps:
    """Read a guest until something holds or the time is up, and return the last :class:`Power`."""
    until = cluster.session.clock.monotonic() + seconds
    while True:
        power = yield from cluster.ask(read_power, cluster.session, guest)
        if holds(power) or cluster.session.clock.monotonic() > until:
            return power
        yield POLL
