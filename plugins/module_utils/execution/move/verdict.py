# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The one place that decides how a move really ended: pure, from what was seen to a verdict.

A UPID means started, ``hamigrate`` means queued, the node changes seconds before the task ends, and the lock stays
until its end.
"""

from __future__ import annotations

import enum
from dataclasses import dataclass

from ...api import tasks
from ...checks.ha import ERROR, stuck_remedy
from ...model.closing import STOPPED_IN_HA
from ...model.condition import Condition, condition
from ...model.ha import MOVING, RECOVERING, HaStatus, LrmResult, Service
from ...model.move import Mode
from .handle import Moving

HA_SILENCE = 90
"""Seconds of work of the HA manager, which acts every 10 s, after which a request counts as ignored.

They are counted by its own clock: on a busy cluster it can be late.
"""
HA_MASTER_CHANGE = 180.0
"""Seconds without any work of its master: another node takes over after up to two minutes."""
ROUND = 12.0
"""Seconds after a request in which results of the resource managers may still be those of an earlier one."""
SETTLE = 20.0
"""Seconds that a guest may take to show its final state after its task has ended well."""
HA_SETTLE = 60.0
"""The same under HA: two rounds of the manager and a start."""
HA_RECOVERY = 600.0
"""Seconds that the HA manager may take to start the guest of a dead node elsewhere; it needs two to five minutes."""


@dataclass(frozen=True, slots=True)
class Current:
    """``status/current`` of the guest on one node; None in :class:`Observation` when the node does not have it.

    ``status`` as :func:`guest_status` gives it. ``by_user``: it had arrived, and was stopped or paused since.
    ``restarted``: its QEMU has died since the live move began, and HA has started another one.
    """

    node: str
    status: str
    lock: str | None = None
    by_user: bool = False
    restarted: bool = False


@dataclass(slots=True)
class Observation:
    """One round of looking. ``now`` is the clock's.

    :ivar task: status of the task that moves the guest. :ivar target: the guest as its target shows it.
    :ivar ha: the HA manager's status, for HA guests. :ivar hangs: the migration will never end.
    :ivar abandoned: the guest on its target, if the source died after it had handed it over.
    :ivar live: the task has started to send the memory of the VM.
    """

    now: float
    task: tasks.TaskStatus | None = None
    target: Current | None = None
    ha: HaStatus | None = None
    hangs: bool = False
    abandoned: Current | None = None
    live: bool = False


class MoveState(enum.Enum):
    GOING = "running"
    DONE = "done"
    FAILED = "failed"


@dataclass(frozen=True, slots=True)
class MoveVerdict:
    """``why`` is the cause of a failure, or a problem of a move that succeeded.

    :ivar hangs: its task still runs, and will not end by itself. :ivar taken_to: the node to which the HA manager has
        moved it on. :ivar remedy: sentences on what has to be repaired by hand.
    :ivar died: the VM has not survived the switch.
    :ivar final: no other target is to be tried.
    """

    state: MoveState
    why: str = ""
    problem: bool = False
    hangs: bool = False
    taken_to: str = ""
    remedy: str = ""
    died: bool = False
    final: bool = False


GOING = MoveVerdict(MoveState.GOING)


def _failed(why: str = "", taken_to: str = "") -> MoveVerdict:
    return MoveVerdict(MoveState.FAILED, why, taken_to=taken_to)


def _done(why: str = "", *, problem: bool) -> MoveVerdict:
    return MoveVerdict(MoveState.DONE, why, problem=problem)


def judge(moving: Moving, seen: Observation) -> MoveVerdict:
    """Judge a move by what was seen. Changes only what ``moving`` remembers between polls."""
    if seen.hangs:
        return _failed("it hangs, because the VM is waiting for a migration whose source has failed")
    if seen.abandoned is not None:
        return _judge_abandoned(moving, seen.abandoned, seen.now)
    moving.abandoned_since = None
    if _has_died(moving, seen):
        return MoveVerdict(MoveState.FAILED, died=True)
    if moving.ha:
        return _judge_ha(moving, seen)
    if seen.task is None or seen.task.running:
        return GOING
    if _arrived(moving, seen.target):
        # Proxmox VE ends with "migration problems" when only the clean-up failed; the guest is what counts.
        return _done(problem=not seen.task.good)
    if not seen.task.good:
        return _failed()
    return _settling(moving, seen.now, SETTLE, _missing(moving, seen.target))


def _has_died(moving: Moving, seen: Observation) -> bool:
    """Return whether the VM is off on its target after a live move, or runs there only since a restart."""
    target = seen.target
    if not seen.live or target is None or target.by_user:
        return False
    service = seen.ha.services.get(moving.sid) if seen.ha is not None else None
    if service is not None and service.state in STOPPED_IN_HA:
        return False
    return target.restarted or target.status == "stopped"


def waiting_for(moving: Moving, seen: Observation) -> str:
    """Return what an HA move waits for, other than its task; empty if nothing."""
    if seen.ha is None or seen.abandoned is not None:
        return ""
    if seen.ha.node_state(moving.source) not in ("online", "maintenance"):
        return f"the HA manager to fence {moving.source}, which does not answer, and to recover the guest"
    if moving.master_seen is not None and seen.now - moving.master_seen > 3 * ROUND:
        return f"the HA manager, whose master {seen.ha.master} has stopped working"
    return ""


def _judge_abandoned(moving: Moving, guest: Current, now: float) -> MoveVerdict:
    """Judge a move whose source died after the handover. For a moment, an ordinary recovery can look the same."""
    if moving.abandoned_since is None:
        moving.abandoned_since = now
    if now - moving.abandoned_since < SETTLE:
        return GOING
    tool = "qm" if moving.type == "qemu" else "pct"
    steps = ["unlock"] if guest.lock else []
    if condition(guest.status) is Condition.PAUSED and not moving.was_paused:
        steps.append("resume")
    elif condition(guest.status) is Condition.STOPPED and moving.was_running and not moving.ha:
        steps.append("start")
    commands = "; ".join(f"{tool} {step} {moving.vmid}" for step in steps)
    remedy = [f"Finish the move on {guest.node}: {commands}."] if steps else []
    if moving.ha:
        remedy.append(
            f"The HA manager still expects the guest on {moving.source}. Once it has fenced that node it is stuck, and"
            f" handles no guest at all: {stuck_remedy(moving.sid)}."
        )
    why = f"{moving.source} died after it had handed the guest over"
    return MoveVerdict(MoveState.FAILED, why, remedy=" ".join(remedy))


def _judge_ha(moving: Moving, seen: Observation) -> MoveVerdict:
    if seen.ha is None:
        return GOING
    if moving.master_seen is None or moving.master_stamp != seen.ha.timestamp:
        moving.master_stamp, moving.master_seen = seen.ha.timestamp, seen.now
        moving.master_since = moving.master_since or seen.ha.timestamp
    service = seen.ha.services.get(moving.sid)
    if service is None:
        if seen.task is not None and not seen.task.running and _arrived(moving, seen.target):
            return _done(problem=not seen.task.good)
        return _settling(moving, seen.now, HA_SETTLE, "it is no longer managed by HA")
    if service.state in MOVING:
        moving.seen_moving = True
        moving.calm_since = None
        if service.target not in (None, moving.target) and not moving.task:
            return _failed(f"the HA manager moves it to {service.target} instead, after a later request")
        if seen.task is not None and seen.task.bad and not _arrived(moving, seen.target):
            # The HA manager notices up to ten seconds later, and tries no more.
            return _failed()
        if seen.task is not None and seen.task.good and _arrived(moving, seen.target):
            return _done(problem=False)
        return GOING
    if service.state == "error":
        return _failed(f"the HA manager has it in state error: {ERROR.remedy}")
    if service.state in RECOVERING or moving.recovering_since is not None:
        return _judge_recovery(moving, seen, service)
    if service.command and service.command[-1] == moving.target:
        return _silent(moving, seen.now, "the HA manager accepted the request but did not act on it")
    ended = seen.task is not None and not seen.task.running
    if service.node == moving.target:
        if _arrived(moving, seen.target) and (ended or seen.task is None):
            return _done(problem=bool(seen.task and not seen.task.good))
        return _settling(moving, seen.now, HA_SETTLE, _missing(moving, seen.target))
    failed = _lrm_result(seen.ha.results, moving) if seen.now - moving.asked_at > ROUND else None
    if moving.seen_moving or failed is not None:
        if seen.task is not None and seen.task.running:
            return GOING
        if ended:
            return _failed(taken_to=service.node if seen.task is not None and seen.task.good else "")
        code = (
            f": the local resource manager of {failed.node} ended with exit code {failed.exit_code}" if failed else ""
        )
        return _failed(no_task(moving.source, code))
    return _silent(moving, seen.now, "the HA manager did not act on the request")


def no_task(source: str, details: str = "") -> str:
    """Return the cause of a move that the HA manager has ended before it had a task."""
    why = f"the HA manager gave up without starting a migration task{details}"
    return f"{why} (for the reason, see the journal of pve-ha-lrm on {source})"


def _judge_recovery(moving: Moving, seen: Observation, service: Service) -> MoveVerdict:
    """Judge a move whose source has died: the HA manager starts the guest on another node."""
    if moving.recovering_since is None:
        moving.recovering_since = seen.now
    died = f"{moving.source} has died"
    if service.state in RECOVERING:
        waits = seen.now - moving.recovering_since < HA_RECOVERY
        return GOING if waits else _failed(f"{died}, and the HA manager finds no node for the guest")
    if service.node != moving.target:
        return _failed(f"{died}, and the HA manager has brought the guest to {service.node}")
    if _arrived(moving, seen.target):
        why = f"{died}, and the HA manager started the guest again: its memory is lost"
        if moving.mode == Mode.ONLINE.value:
            return MoveVerdict(MoveState.FAILED, why, final=True)
        return _done(why, problem=True)
    return _settling(moving, seen.now, HA_SETTLE, f"{died}; {_missing(moving, seen.target)}")


def _lrm_result(results: tuple[LrmResult, ...], moving: Moving) -> LrmResult | None:
    """Return the failed attempt of the source's resource manager. It is visible for about ten seconds."""
    for result in results:
        if result.sid == moving.sid and result.node == moving.source and result.state in MOVING and result.exit_code:
            return result
    return None


def _silent(moving: Moving, now: float, why: str) -> MoveVerdict:
    if moving.master_seen is not None and now - moving.master_seen >= HA_MASTER_CHANGE:
        return _failed(f"the HA manager has not worked for {HA_MASTER_CHANGE:.0f} s")
    if moving.master_stamp - moving.master_since < HA_SILENCE:
        return GOING
    return _failed(
        f"{why} within {HA_SILENCE} s (it drops requests that break a rule, to nodes that are offline or in"
        " maintenance, or while the service is busy; see the journal of pve-ha-crm on the HA master)"
    )


def _settling(moving: Moving, now: float, limit: float, why: str) -> MoveVerdict:
    if moving.calm_since is None:
        moving.calm_since = now
    return GOING if now - moving.calm_since < limit else _failed(why)


def _arrived(moving: Moving, target: Current | None) -> bool:
    """Return whether the guest is on the target, unlocked, and in its previous state."""
    if target is None or target.lock is not None:
        return False
    if target.by_user:
        return True
    now = condition(target.status)
    if not moving.was_running:
        return now is Condition.STOPPED
    return now is Condition.RUNNING or (now is Condition.PAUSED and moving.was_paused)


def _missing(moving: Moving, target: Current | None) -> str:
    if target is None:
        return f"its task has finished, but it is not on {moving.target}"
    if target.status == "unknown":
        return f"it is on {moving.target}, where its state could not be read"
    if target.lock is not None:
        return f"it is on {moving.target}, but still locked ({target.lock})"
    was = "running" if moving.was_running else "stopped"
    return f"it is on {moving.target}, but {condition(target.status).value} (it was {was})"
