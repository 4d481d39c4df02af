# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""How far a replication run is, read from its log: runs are no tasks (docs/proxmox-ve.md §6.6)."""

from __future__ import annotations

import contextlib
import re
from collections.abc import Iterable

from ...api.errors import ApiError
from ...api.session import Session
from ...api.tasks import explain_exit_code
from ...model.replication import ReplicationJob
from ...model.streams import busy_disk, receiver_advice
from ...planning.failover.copies import Contents

LINE = re.compile(r"^\S+ \S+ \d+-\d+: (?:\(\S+\) )?(.*)$", re.DOTALL)
_TROUBLE = re.compile(
    r"error|fail|cannot|could not|unable|refused|denied|timed out|no route|no such|no common|busy"
    r"|out of space|modified",
    re.IGNORECASE,
)
_MOST = 500


def cause(session: Session, job: ReplicationJob) -> str:
    """Return why the last run failed. The job's error is often only the command and its exit code."""
    lines = [line for line in log_of(session, job) if not line.startswith("end replication")]
    error = job.error or "no reason given"
    why = explain_exit_code(error, lines)
    if why == error:
        why = next((line for line in reversed(lines) if _TROUBLE.search(line)), error)
    return " ".join(why.split()).rstrip(".")


def about_receiver(session: Session, job: ReplicationJob, why: str) -> str:
    """Return the remedy for a run that has found its dataset busy, otherwise nothing. :param why: its cause."""
    if "dataset is busy" not in why:
        return ""
    sent = [line for line in log_of(session, job) if line.startswith(("full sync ", "incremental sync "))]
    disk = busy_disk(f"{sent[-1]} {why}") if sent else ""
    return receiver_advice(disk, job.target) if disk else ""


def log_of(session: Session, job: ReplicationJob, start: int = 0) -> list[str]:
    """Return the log after ``start`` lines; none if it cannot be read, or before the first run."""
    with contextlib.suppress(ApiError):
        rows = session.get(f"/nodes/{job.source}/replication/{job.id}/log", {"start": start, "limit": _MOST}) or ()
        lines = [_text(str(row.get("t", ""))) for row in rows if int(row.get("n", start + 1)) > start]
        return [] if lines and lines[0].startswith("unable to open file") else lines
    return []


def contents(lines: Iterable[str], last_sync: int) -> Contents:
    """Return what the copy of ``last_sync`` holds, by the log of the run that made it or of a later one.

    A node that the guest has left has an older log, so a line only counts with the snapshot of that copy.
    """
    text, snapshot = "\n".join(map(_text, lines)), rf"__replicate_\S+_{last_sync}__"
    made = re.findall(rf"^create snapshot '{snapshot}' on (\S+)$", text, re.MULTILINE)
    if made:
        return Contents(frozenset(made), complete=True)
    return Contents(
        frozenset(re.findall(rf"^incremental sync '(\S+)' \({snapshot} => ", text, re.MULTILINE)),
        frozenset(re.findall(r"^full sync '(\S+)' ", text, re.MULTILINE)),
    )


def _text(line: str) -> str:
    match = LINE.match(line)
    return match[1] if match else line
