# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Shuts one guest down, with or without HA, and gives it its time. The caller has recorded its start before."""

from __future__ import annotations

from typing import Any

from ...api import tasks
from ...api.errors import ApiError, MaybeSent, TaskFailed, TransientError
from ...api.session import Session
from ...api.task_list import STOPS, TaskList
from ...common.quantity import format_duration
from ...model.cluster.condition import Condition
from ...model.cluster.resources import Guest
from ...model.guests.startup import HA_LIMIT_S, STOP_TIMEOUT_S
from ...model.ha.timing import HA_OVERDUE_S
from ...work.steps import ClusterSteps, Steps
from ..rights import recent_rights, require_privileges
from .reading import HA_STOP, POLL, Power, failure_of_task, read_power
from .request import request_power

_SLACK_S = 15
_HA_WORKER_S = 3600
"""The most seconds to wait while HA's workers on the node are busy with other guests."""
_LOST_ANSWER_S = 15.0
_KILL = "terminating now with SIG"
MORE_TIME = "Give it more time with stop_timeout, or with down= in its option startup"


def patience_s(chosen_s: int) -> int:
    """Return for how many seconds a shutdown is watched.

    Only HA enforces the limit. Any other guest goes on when it is over, so it is watched for as long again, as Proxmox
    VE does for containers.
    """
    return 2 * (chosen_s or STOP_TIMEOUT_S) + _SLACK_S


def restart_parameters(chosen_s: int) -> dict[str, Any]:
    """Return the parameters with which the migration of a container shuts it down, and starts it on the target."""
    return {"restart": True, "timeout": chosen_s} if chosen_s else {"restart": True}


def may_set_limit(session: Session, guest: Guest) -> bool:
    """Whether this account can give a shutdown a time limit. Without that, it may still be able to ask HA."""
    return recent_rights(session).may(f"/vms/{guest.vmid}", "VM.PowerMgmt")


def shut_down(cluster: ClusterSteps, guest: Guest, chosen_s: int) -> Steps:
    """Ask a guest to shut down unless it already does, wait until it is off, and return it as it is then.

    :param chosen_s: the value of ``chosen_limit_s``.
    :raises MobilityError: the guest still runs, or HA has killed it. The message is a clause about "it".
    """
    session, clock = cluster.session, cluster.session.clock
    power: Power = yield from cluster.ask(read_power, session, guest)
    earlier = {task.upid for task in power.history if not task.running}
    asked_at = begun_at = None
    answered = power.is_going_down
    began = clock.monotonic()
    while True:
        new = TaskList(task for task in power.history.of_type(*STOPS, HA_STOP) if task.upid not in earlier)
        if power.is_off:
            break
        now = clock.monotonic()
        if begun_at is None and new.of_type(*STOPS):
            begun_at = now
        is_due = asked_at is None or now - asked_at > _LOST_ANSWER_S
        if power.guest.running and is_due and not (answered or new):
            asked_at = now
            answered = yield from cluster.ask(request_shutdown, session, power.guest, chosen_s)
        elif why := _why_failed(session, power, new, chosen_s):
            raise TaskFailed(f"it could not be shut down: {why}.")
        elif _is_overdue(power, chosen_s, waited_s=now - (begun_at or began), has_begun=begun_at is not None):
            raise late_error(chosen_s)
        yield POLL
        power = yield from cluster.ask(read_power, session, power.guest)
    if power.guest.managed and (yield from cluster.ask(was_killed, session, new)):
        raise killed_error()
    return power.guest


def request_shutdown(session: Session, guest: Guest, chosen_s: int) -> bool:
    """Send the request, and return whether it was answered. HA takes the time limit from this request alone."""
    try:
        if guest.managed and not may_set_limit(session, guest):
            _stop_through_ha(session, guest, chosen_s)
        elif guest.condition is Condition.STRANDED:
            request_power(session, guest, f"{guest.path}/status/stop")
        else:
            request_power(session, guest, f"{guest.path}/status/shutdown", timeout=chosen_s or STOP_TIMEOUT_S)
    except MaybeSent:
        return False
    except TransientError:
        raise
    except ApiError:
        # A container that has just gone off refuses the request.
        if read_power(session, guest).guest.running:
            raise
    return True


def _stop_through_ha(session: Session, guest: Guest, chosen_s: int) -> None:
    """Set the HA state, for an account of an earlier release that may do no more. The guest gets HA's usual time."""
    if chosen_s > HA_LIMIT_S:
        why = f"to give {guest.label} more than {HA_LIMIT_S} s to shut down"
        require_privileges(recent_rights(session), ["drain.stop"], why, vmid=[guest.vmid])
    session.put(f"/cluster/ha/resources/{guest.sid}", {"state": "stopped"})


def _why_failed(session: Session, power: Power, new: TaskList, chosen_s: int) -> str:
    """Return why a shutdown has failed before its time was up; empty if it has not."""
    if power.is_going_down:
        return ""
    limit_s = chosen_s or STOP_TIMEOUT_S
    return failure_of_task(session, TaskList(task for task in new if task.end - task.start < limit_s - 1))


def _is_overdue(power: Power, chosen_s: int, *, waited_s: float, has_begun: bool) -> bool:
    """Whether to give up. The time counts from the task that shuts the guest down, for which HA may keep it waiting."""
    if power.guest.hastate == "error":
        return True
    if has_begun or not power.guest.managed:
        return waited_s > patience_s(chosen_s)
    queue_s = _HA_WORKER_S if power.guest.hastate == "request_stop" else HA_OVERDUE_S
    return waited_s > patience_s(chosen_s) + queue_s


def was_killed(session: Session, history: TaskList) -> bool:
    """Whether one of these tasks has ended a VM by force. It still reports success, so only its log tells."""
    logs = (tasks.TaskLog(task.parsed_upid).read_on(session) for task in history.of_type("qmshutdown"))
    return any(_KILL in line for lines in logs for line in lines)


def late_error(chosen_s: int) -> TaskFailed:
    """Return the error for a guest that has not shut down in time."""
    return TaskFailed(f"it did not shut down within {format_duration(chosen_s or STOP_TIMEOUT_S)}. {MORE_TIME}.")


def killed_error() -> TaskFailed:
    """Return the error for a VM that HA has ended by force."""
    return TaskFailed(
        f"it did not shut down in time, so HA has killed it. Check its file systems and data. {MORE_TIME}.", killed=True
    )
