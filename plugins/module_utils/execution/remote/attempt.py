# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the tasks of both clusters prove about a move between them."""

from __future__ import annotations

import re
from dataclasses import dataclass

from ...api import tasks
from ...api.errors import ApiError
from ...api.session import Session
from ...api.task_list import (
    TaskStatus,
    guest_history,
    search_tasks,
)
from ...api.upid import Upid
from ...model.cluster.resources import Guest

_TUNNEL = re.compile(r"remote: started tunnel worker '(UPID:\S+)'")
_SWITCH = re.compile(r'tunnel: -> sending command "(resume|unlock)"|stopping NBD|migration finished successfully')
_COPIED = re.compile(r"volume '[^']+' is '([\w.-]+:[\w./-]+)' on the target")
_ORIGINAL = re.compile(r"volume '([^']+)' is '[^']+' on the target")
_SENT = re.compile(r"(?:full send of|send from \S+ to) (\w[\w./:-]*@__migration__) ")
_RUNNING = ("start", "resume")
_REPLACING = re.compile("create|restore|destroy|igrate|tunnel")


@dataclass(slots=True)
class Attempt:
    """A migration task of the source."""

    log: tasks.TaskLog
    exitstatus: str | None = None

    def read_on(self, session: Session) -> list[str]:
        """Read and return the task's new log lines, and note its exit status.

        Only a task that logs nothing costs a second request: it may have been killed.
        """
        try:
            lines = self.log.read_on(session)
        except ApiError as error:
            # The log of an old task may have been removed.
            if self.exitstatus is None or "unable to open file" not in error.reason:
                raise
            return []
        self.exitstatus = self.exitstatus or self.log.exitstatus
        if not lines and self.exitstatus is None and (ended := tasks.status(session, self.log.upid).exitstatus):
            lines, self.exitstatus = self.log.read_on(session), ended
        return lines

    def _matches(self, pattern: re.Pattern[str]) -> list[re.Match[str]]:
        """Return the matches of the pattern in the log lines read so far."""
        return [match for line in self.log.lines if (match := pattern.match(tasks.strip_timestamp(line)))]

    @property
    def good(self) -> bool:
        """Whether the task has ended successfully."""
        return TaskStatus(self.log.upid.text, self.exitstatus is None, self.exitstatus).good

    @property
    def tunnel(self) -> Upid | None:
        """The task on the target, whose ID is the guest's number there. None for a local move."""
        return next((Upid.parse(match[1]) for match in self._matches(_TUNNEL)), None)

    @property
    def switched(self) -> bool:
        """Whether the source has handed the guest over."""
        return self.tunnel is not None and bool(self._matches(_SWITCH))

    @property
    def shut_down(self) -> bool:
        """Whether the task has shut the container down."""
        return bool(self._matches(re.compile("shutdown CT")))

    @property
    def start_refused(self) -> bool:
        """Whether the target answered that the start failed. Without an answer, the guest may have run."""
        return bool(self._matches(re.compile("ERROR: .* failed - failed to handle 'start' command")))

    @property
    def volumes(self) -> list[str]:
        """The volumes that the task has created on the target."""
        return [match[1] for match in self._matches(_COPIED)]

    @property
    def originals(self) -> list[str]:
        """The volumes of the source that the task has copied."""
        return [match[1] for match in self._matches(_ORIGINAL)]

    @property
    def snapshot(self) -> str | None:
        """The ZFS snapshot of an unfinished copy, on which the next offline copy would fail."""
        matches = self._matches(re.compile(f"{_SENT.pattern}|{_COPIED.pattern}"))
        if not matches:
            return None
        # The first group is None if the last line says that a copy has ended.
        return matches[-1][1]

    @property
    def cause(self) -> str:
        """Why the task failed."""
        text = tasks.failure_cause(self.log.lines, self.exitstatus)
        if "failed to decode tunnel reply" in text or text in ("migration aborted", "migration problems"):
            return "the task was cancelled, or its connection to the target broke"
        return text.replace("error - tunnel command … failed - failed", "the target failed")


def newest_attempt(session: Session, guest: Guest) -> Attempt | None:
    """Return the guest's newest migration from its node, without reading the log."""
    task = search_tasks(session.get, guest.node, vmid=guest.vmid, task_type=guest.task_type, limit=1).first()
    if task is None:
        return None
    return Attempt(tasks.TaskLog(task.parsed_upid), task.exitstatus)


@dataclass(frozen=True, slots=True)
class Reception:
    """The task on the target that receives a guest from another cluster.

    Its exit status proves nothing: it is OK after an orderly abort too.

    :ivar later: types of newer tasks that may have created, removed or locked a guest with that number.
    :ivar started: whether a task has started or resumed that guest since, or is doing so.
    """

    upid: Upid
    running: bool
    later: tuple[str, ...]
    started: bool

    def took_over(self, session: Session) -> bool:
        """Return whether the target's log shows that it was told to resume or unlock the guest."""
        lines = tasks.TaskLog(self.upid).read_on(session)
        return any(f"received command '{name}'" in lines for name in ("resume", "unlock"))


def read_reception(session: Session, tunnel: Upid | None) -> Reception | None:
    """Return the state of the target's tunnel task and the guest's later tasks; None if it is not there."""
    if tunnel is None or all(row["node"] != tunnel.node for row in session.get("/nodes", fresh=60.0)):
        return None
    history = guest_history(session, int(tunnel.id), tunnel.node)
    own = next((task for task in history if task.upid == tunnel.text), None)
    if own is None:
        return None
    later = []
    for task in history.after(tunnel.start):
        is_failed_deletion = "destroy" in task.type and task.bad
        if _REPLACING.search(task.type) and not is_failed_deletion:
            later.append(task.type)
    started = any(task.type.endswith(_RUNNING) for task in history.since(tunnel.start).not_failed())
    return Reception(tunnel, own.running, tuple(later), started=started)
