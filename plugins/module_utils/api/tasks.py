# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""One task: its status, its log, and what a log says went wrong (docs/proxmox-ve.md §9)."""

from __future__ import annotations

import logging
import re
from dataclasses import dataclass, field
from datetime import datetime
from itertools import pairwise

from .errors import ApiError, NotFound
from .quoted_config import without_quoted_config
from .session import Session
from .task_list import TaskStatus, newest_tasks
from .upid import Upid

LOG_PAGE = 1000
_STAMP = re.compile(r"^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d ")
_FINAL = re.compile(r"^TASK (OK|WARNINGS: \d+|ERROR: .*)$")
_NOTEWORTHY = re.compile("error|warn|fail|abort|cannot|can't|unable", re.IGNORECASE)

log = logging.getLogger(__name__)


@dataclass(slots=True)
class TaskLog:
    """A task's log as far as it was read; :meth:`read_on` fetches only what is new."""

    upid: Upid
    lines: list[str] = field(default_factory=list)

    @property
    def exitstatus(self) -> str | None:
        """The exit status in the last line of the log, or None before that is written.

        A task that was killed never writes it.
        """
        match = _FINAL.match(self.lines[-1]) if self.lines else None
        return match[1].removeprefix("ERROR: ") if match else None

    def read_on(self, session: Session) -> list[str]:
        """Fetch the lines that were added since the last read, append them to ``lines``, and return them."""
        fresh: list[str] = []
        while True:
            start = len(self.lines) + len(fresh)
            rows = session.get(
                f"/nodes/{self.upid.node}/tasks/{self.upid.text}/log", {"start": start, "limit": LOG_PAGE}
            )
            texts = [without_quoted_config(str(row.get("t", ""))) for row in rows or () if int(row.get("n", 0)) > start]
            if start == 0 and texts == ["no content"]:
                texts = []
            fresh += texts
            if len(texts) < LOG_PAGE:
                break
        for line in fresh:
            level = logging.INFO if _NOTEWORTHY.search(line) else logging.DEBUG
            log.log(level, "log of %s on %s: %s", self.upid.type, self.upid.node, line)
        self.lines += fresh
        return fresh


def status(session: Session, upid: Upid) -> TaskStatus:
    """Return the status of a task, from its node's list of tasks if it is in it.

    :raises NotFound: the node has forgotten the task.
    """
    for task in newest_tasks(session, upid.node):
        if task.upid == upid.text:
            return task
    try:
        row = session.get(f"/nodes/{upid.node}/tasks/{upid.text}/status")
    except ApiError as error:
        if "no such task" in f"{error.reason} {error.parameters}":
            raise NotFound(f"{upid.node} no longer has the task {upid.text}: its log has been removed.") from None
        raise
    exitstatus = row.get("exitstatus")
    if exitstatus is not None:
        exitstatus = without_quoted_config(exitstatus)
    return TaskStatus(upid.text, row.get("status") == "running", exitstatus)


def cancel(session: Session, upid: Upid) -> None:
    """Ask the task to end. It may still end well."""
    session.delete(f"/nodes/{upid.node}/tasks/{upid.text}")


def warnings_in_log(lines: list[str]) -> list[str]:
    """Return the texts of the warnings in the log of a task."""
    found = []
    for line in map(strip_timestamp, lines):
        head, colon, text = line.partition(": ")
        if colon and head in ("WARN", "WARNING"):
            found.append(text)
    return found


def restart_downtime_ms(lines: list[str]) -> int | None:
    """Return how long a container was down for its move, to the second: from its shutdown until it has started."""
    stamped = _stamped_lines(lines)
    down = next((stamp for stamp, text in stamped if text.startswith("shutdown CT")), None)
    if down is None or not any(text.startswith("start container on target") for _stamp, text in stamped):
        return None
    took = stamped[-1][0] - down
    # The log has local times, which may be set back meanwhile.
    return int(took.total_seconds() * 1000) if took.total_seconds() >= 0 else None


def container_shutdown_s(lines: list[str]) -> int | None:
    """Return the seconds in which a container has shut down for its migration; None if the log has no shutdown."""
    for (began, text), (ended, _next) in pairwise(_stamped_lines(lines)):
        if text.startswith("shutdown CT"):
            return max(0, int((ended - began).total_seconds()))
    return None


def _stamped_lines(lines: list[str]) -> list[tuple[datetime, str]]:
    """Return the time and the text of each line that has a time."""
    return [(stamp, strip_timestamp(line)) for line in lines if (stamp := parse_timestamp(line))]


def parse_timestamp(line: str) -> datetime | None:
    """Return the local time at the start of a line; None if it has none."""
    stamp = _STAMP.match(line)
    return datetime.fromisoformat(stamp[0].strip()) if stamp else None


def strip_timestamp(line: str) -> str:
    return _STAMP.sub("", line).strip()


_ERROR = re.compile(r"ERROR: (?:migration (?:aborted|problems) \(duration [\d:]+\): )?(.*)")
_GENERAL = re.compile(
    r"^migration (?:aborted|problems|finished with problems.*)$|^online migrate failure - aborting$|^.* - check log$"
    r"|(?:remote command failed with|command '.*' failed:) (?:exit code|got signal) \d+$"
)
"""The part of an error that only refers to the lines before it."""
_NO_CAUSE = re.compile(
    r"^(?:\[\S+\] )?(?:ERROR: )?command '.*' failed: (?:exit code|got signal)"
    r"|send/receive failed|failed to read from stream|': broken pipe|signal received|locale|^rsync error"
    r"|^WARN(?!.*(?:Input/output|I/O) error)"
    r"|importing with a different name|conntrack|logical volume .* (?:created|removed)|writing to tunnel failed"
    r"|^tar: Exiting|old backup job",
    re.IGNORECASE,
)
"""Log lines that are no cause: consequences of a failure at the other end of a pipe, and harmless lines."""
_PROGRESS = re.compile(
    r"[\d#]|volume '\S+' is|(?:guest|volumes) =>|\(\w+\) (?:\S+ )?delete|all '\w+' jobs"
    r"|tunnel: (?:[<>-]|accept|request|done)"
    r"|(?:\S+\d: )?(?:copying|starting|found|full|incremental|send from|total|TIME|using|create|allocated|transferred"
    r"|Formatting|successfully|replicating|start|end|delete|shutdown|[Uu]se|task started|set|ssh tunnel|switching"
    r"|stopping|[Rr]emoving|Requesting|drive mirror|Cancelling|Complet\w+|Done|mirror-job|freeze|thaw|xbzrle|average"
    r"|auto-increased|Creating|Filesystem UUID|Superblock|update VM|extracting|adding source|sent|Number of|Total"
    r"|File list|skipping guest filesystem freeze|(?:Literal|Matched) data"
    r"|migration (?:active|cachesize|downtime|speed|(?:status: )?completed))\b"
)
_ARGUMENTS = re.compile(r"(command '\S+) .*(?=' failed)")
_STOPPED = re.compile("(?<!tunnel failed: )interrupted by signal|received interrupt")
"""The words for a signal. Writing to a tunnel whose SSH has died gives one too."""


def failure_cause(lines: list[str], exitstatus: str | None) -> str:
    """Return the first error of a task, with the last lines before it that are not progress.

    :param lines: the whole log.
    :param exitstatus: the exit status of the task, which is its error if the log has none.
    """
    if exitstatus == "unexpected status":
        return "the task was killed, or its node rebooted (unexpected status)"
    texts = [strip_timestamp(line) for line in lines if not _FINAL.match(line)]
    for number, text in enumerate(texts):
        if (error := _ERROR.match(text)) and not error[1].startswith("writing to tunnel failed"):
            return explain_error(error[1], texts[:number])
    return explain_error(exitstatus or "no reason given", texts)


def explain_error(error: str, before: list[str]) -> str:
    """Return an error with the last lines that are not progress. They replace a command and its exit code.

    :param before: the log up to the error.
    """
    error = " ".join(error.split())
    texts = dict.fromkeys(" ".join(text.split()).removeprefix("- ") for text in before[-20:])
    notable = [text for text in texts if not (text in error or _NO_CAUSE.search(text) or _PROGRESS.match(text))]
    said = "; ".join(_ARGUMENTS.sub(r"\1 …", text) for text in notable[-4:]).replace(":; ", ": ")
    if not said:
        return error
    if general := _GENERAL.search(error):
        return error[: general.start()] + said
    return f"{error} (log: {said})"


def was_stopped(lines: list[str]) -> bool:
    """Return whether a task was told to stop, according to its log."""
    return any(map(_STOPPED.search, lines))


def tail(lines: list[str], count: int = 10) -> list[str]:
    """Return the last lines of a log that are not blank, for the result of a failure."""
    return [line for line in lines if line.strip()][-count:]


_COPIED = re.compile(r"(?:found stale volume copy|successfully imported|allocated target volume) '([^']+)'")


def copied_volumes(lines: list[str]) -> set[str]:
    """Return the volumes that the log of a move names on its target. Replicas are among them."""
    return {match[1] for line in lines for match in _COPIED.finditer(line)}
