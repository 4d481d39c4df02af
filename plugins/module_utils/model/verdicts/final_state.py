# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Judges what has become of the guests of a run, by reading the cluster once after its last write."""

from __future__ import annotations

import enum
from collections.abc import Container, Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from ...common.codec import serialize
from ...common.grouped import group_by_key
from ...common.quantity import format_duration, format_short_list
from ..cluster.condition import Condition
from ..cluster.resources import Guest
from ..guests.start_command import start_command
from ..ha.manager import MOVING
from .protection import RUNNING, Loss

PAUSED_ON_REQUEST = frozenset({"paused", "suspended"})
"""The statuses of a VM that was paused on request. One that has halted by itself has others, as ``io-error``."""
HALTED_IN_BACKUP = frozenset({"stopped", "prelaunch", "paused"})
_START_IN_UPID = 4
MOST_NAMED = 20
"""The most guests that one message names. The result lists all."""
STOPPED_IN_HA = frozenset({"stopped", "request_stop", "disabled"})


@dataclass(frozen=True, slots=True)
class GuestStart:
    """A guest as the run has found it, and what the run wants for it.

    :ivar ran: whether the guest was running at the start, and so has to run at the end.
    :ivar targets: the nodes of which one must have the guest at the end; empty for any node.
    :ivar arrived: whether the guest's move was seen to end well. Only a request can have paused the guest since.
    :ivar moved_live_at: Unix time at which the live move of a VM under HA began; 0 for other guests.
    :ivar move_failed: whether the guest's move was seen to fail, so that HA is about to start the guest again if it is
        off.
    :ivar left_off: whether the run has shut the guest down, and could not start it. That shutdown excuses nothing.
    :ivar must_last: whether it is not enough that the guest has survived its last migration. In an upgrade or a
        disk move, the work on it goes on after that.
    """

    guest: Guest
    ran: bool
    targets: tuple[str, ...] = ()
    arrived: bool = True
    moved_live_at: int = 0
    move_failed: bool = False
    left_off: bool = False
    must_last: bool = False


def moved_live_at(row: Mapping[str, Any]) -> int:
    """Return when the live move of an HA guest started, from the result of that move; 0 for others.

    Only HA starts a VM again by itself.
    """
    task = row.get("task") or row.get("request_task")
    if row.get("mode") != "online" or not row.get("ha") or not task:
        return 0
    return int(str(task).split(":")[_START_IN_UPID], 16)


class End(enum.Enum):
    """The state in which a run has left a guest."""

    AS_BEFORE = "as before"
    BY_OTHERS = "by others"
    """A person or other work has stopped, paused or deleted the guest. That is no failure of the run."""
    ELSEWHERE = "elsewhere"
    DOWN = "down"
    RESTARTED = "restarted"
    """The guest runs, but only because HA has started it again: it has lost its memory."""
    UNKNOWN = "unknown"


@dataclass(frozen=True, slots=True)
class GuestEnd:
    """One guest at the end of a run.

    :ivar facts: the guest's ``node``, ``status``, ``lock`` and ``seen_at``, as results show them.
    :ivar sentence: a description of the final state, without a full stop; empty if the guest is as before.
    """

    start: GuestStart
    guest: Guest
    facts: Mapping[str, Any]
    end: End
    sentence: str = ""

    @property
    def failed(self) -> bool:
        """Whether the guest's final state counts as a failure of the run."""
        return self.end not in (End.AS_BEFORE, End.BY_OTHERS)

    @property
    def may_be_down(self) -> bool:
        """Whether a guest that was running is now down or in an unknown state.

        It is false if the whole cluster is silent: that says nothing about one guest.
        """
        return self.start.ran and self.facts["node"] is not None and self.end in (End.DOWN, End.UNKNOWN)

    @property
    def lost(self) -> list[Loss]:
        """The loss to report if the guest is down; otherwise an empty list."""
        return [Loss(self.guest.vmid, RUNNING, self.sentence)] if self.end is End.DOWN else []

    @property
    def warnings(self) -> list[str]:
        """What others have done to the guest during the run."""
        return [f"{self.sentence}."] if self.end is End.BY_OTHERS else []

    @property
    def command(self) -> str:
        """The command that starts the guest on its node if it is down; otherwise empty.

        HA starts its own guests.
        """
        is_stale = self.guest.lock != "disk" or self.start.left_off
        return start_command(self.guest, unlock=is_stale) if self.end is End.DOWN else ""

    def as_casualty(self) -> dict[str, Any]:
        """Return the guest's row for ``casualties`` of a result."""
        guest = self.guest
        row = {"vmid": guest.vmid, "name": guest.name, "node": guest.node, "status": guest.status}
        return row | {"restarted": self.end is End.RESTARTED, "command": self.command}

    def added_to(self, row: Mapping[str, Any]) -> dict[str, Any]:
        """Return the guest's result row, extended with its final state, losses and warnings."""
        lists = {
            "lost": [*row.get("lost", ()), *serialize(self.lost)],
            "warnings": [*row.get("warnings", ()), *self.warnings],
        }
        return {**row, **self.facts, **lists}

    def postscript(self, said: Mapping[str, Any]) -> str:
        """Return a sentence on the guest's final state to append to an earlier failure, if it is news.

        :param said: the details of that failure.
        """
        if "status" not in said:
            return f" {self.sentence}." if self.end is End.DOWN else ""
        if all(said.get(key) == self.facts[key] for key in ("node", "status")):
            return ""
        if self.facts["status"] in (None, "unknown"):
            return f" At the end of the run, the state of {self.guest.label} is unknown."
        return f" At the end of the run, {self.guest.label} is {self.guest.status} on {self.guest.node}."


@dataclass(frozen=True, slots=True)
class ClosingLook:
    """The cluster at the end of a run.

    :ivar guests: all guests of the cluster, by VMID. Those of the run have the status that their own node reports, or
        ``unknown``.
    :ivar halted_by: the user whose task has stopped or paused a guest, by VMID.
    :ivar time: Unix time in the cluster, None if no node told it.
    :ivar problem: why not even the list of guests could be read.
    :ivar in_backup: guests that a backup has halted, and will start again.
    :ivar maybe_in_backup: halted guests with the lock of a backup whose log could not be read.
    :ivar restarted: VMs that HA has restarted since their live move began.
    :ivar worked_s: for how long guests that are off have worked after their move, if that proves them to have survived.
    """

    guests: Mapping[int, Guest]
    halted_by: Mapping[int, str] = field(default_factory=dict)
    time: int | None = None
    problem: str = ""
    in_backup: Container[int] = ()
    maybe_in_backup: Container[int] = ()
    restarted: Container[int] = ()
    worked_s: Mapping[int, int] = field(default_factory=dict)

    def facts(self, vmid: int) -> dict[str, Any]:
        """Return the guest's current node, status and lock, and the time at which they were read."""
        guest = self.guests.get(vmid)
        if guest is None:
            return {"node": None, "status": "unknown" if self.problem else None, "lock": None, "seen_at": self.time}
        return {"node": guest.node, "status": guest.status, "lock": guest.lock, "seen_at": self.time}

    def end_of(self, start: GuestStart) -> GuestEnd:
        """Return the final state of a guest, compared with its state at the start."""
        vmid = start.guest.vmid
        guest = self.guests.get(vmid, start.guest)
        # The list has no names for the guests of a dead node.
        guest = replace(guest, name=guest.name or start.guest.name)
        end, sentence = self._classify_end(start, guest)
        return GuestEnd(start, guest, self.facts(vmid), end=end, sentence=sentence)

    def _classify_end(self, start: GuestStart, guest: Guest) -> tuple[End, str]:
        """Return the kind of a guest's final state, and a sentence that describes it."""
        if self.problem:
            return End.UNKNOWN, f"The state of {guest.label} could not be read: {self.problem.rstrip('.')}"
        if guest.vmid not in self.guests:
            return End.BY_OTHERS, f"{guest.label} no longer exists"
        if guest.condition is Condition.UNKNOWN:
            return End.UNKNOWN, f"The state of {guest.label} on {guest.node} could not be read"
        halted = start.ran and guest.condition is not Condition.RUNNING
        why = self._external_halt_reason(start, guest) if halted else ""
        if halted and not why:
            return End.DOWN, f"{guest.label} ran before, and is {describe_down_state(guest)} on {guest.node}"
        if guest.vmid in self.restarted and not halted:
            return (
                End.RESTARTED,
                f"{guest.label} died after its live migration, and HA has restarted it on {guest.node}",
            )
        if start.targets and guest.node not in start.targets:
            return End.ELSEWHERE, (
                f"{guest.label} was on {start.targets[0]}, and was then migrated to {guest.node} by HA or someone else"
            )
        if halted:
            return End.BY_OTHERS, f"{guest.label} is {guest.status} on {guest.node}: {why}"
        return End.AS_BEFORE, ""

    def _external_halt_reason(self, start: GuestStart, guest: Guest) -> str:
        """Return how a person or other work has halted the guest; empty if nothing shows that."""
        user = self.halted_by.get(guest.vmid)
        if guest.status in PAUSED_ON_REQUEST and (user or start.arrived):
            return f"{user or 'somebody'} has paused it"
        if guest.vmid in self.in_backup:
            return "it is being backed up"
        if guest.status in ("stopped", "postmigrate", "finish-migrate") and _is_moving(guest):
            return "it is being migrated"
        if start.left_off or (guest.running and guest.status != "prelaunch"):
            return ""
        if guest.managed:
            # The HA manager stops guests with tasks too, also for a move.
            return "somebody has told HA to stop it" if guest.hastate in STOPPED_IN_HA else ""
        if seconds := self.worked_s.get(guest.vmid):
            return f"it worked for {format_duration(seconds)} after its migration, and has probably powered itself off"
        return f"{user} has stopped it" if user else ""


def _is_moving(guest: Guest) -> bool:
    """Return whether HA or a migration is moving the guest, and will start it afterwards.

    Only HA starts a VM that is moved while it is off.
    """
    stays_off = guest.type == "qemu" and guest.status == "stopped"
    return guest.hastate in MOVING or (guest.lock == "migrate" and not stays_off)


def describe_failed_guests(ends: Iterable[GuestEnd]) -> str:
    """Return the message about the guests that have failed; empty if there is none."""
    failed = [end for end in ends if end.failed]
    if not failed:
        return ""
    first, *others = failed
    labels = [_label_with_state(end) for end in others]
    more = f" {format_short_list(labels, MOST_NAMED)} failed too." if others else ""
    remedy = f"Find the cause on {first.guest.node}, and see pve.mobility.status."
    if first.end is End.ELSEWHERE:
        remedy = "If HA's balancer did that, turn off ha-auto-rebalance for it. Then run this again."
    return f"{first.sentence}.{more} {remedy}{start_instructions(failed)}"


def casualties_of(ends: Iterable[GuestEnd]) -> list[GuestEnd]:
    """Return the guests that are down, or that were restarted."""
    return [end for end in ends if end.end in (End.DOWN, End.RESTARTED)]


def start_instructions(ends: Iterable[GuestEnd]) -> str:
    """Return a sentence for each node with the commands that start its guests that are down.

    Each sentence begins with a space.
    """
    down = [end for end in ends if end.command][:MOST_NAMED]
    by_node = group_by_key((end.guest.node, end) for end in down)
    sentences = []
    for node, on_node in by_node.items():
        labels = format_short_list([end.guest.label for end in on_node], MOST_NAMED)
        commands = "; ".join(end.command for end in on_node)
        sentences.append(f" To start {labels}, run on {node}: {commands}.")
    return "".join(sentences)


def _label_with_state(end: GuestEnd) -> str:
    """Return the guest's label, followed by its final state and node in parentheses."""
    state = describe_down_state(end.guest) if end.end is End.DOWN else end.end.value
    return f"{end.guest.label} ({state}, on {end.guest.node})"


def describe_down_state(guest: Guest) -> str:
    """Return ``off``, or text such as ``halted (io-error)`` for a guest that still has a process."""
    return f"halted ({guest.status})" if guest.running else "off"
