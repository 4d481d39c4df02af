# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The lock beside a journal that users keep with ``upgrade_report``, or that an earlier release has written."""

from __future__ import annotations

import fcntl
import json
import socket
from dataclasses import replace
from pathlib import Path
from typing import Any

from ...api.errors import Conflict
from ...common.ignoring import ignoring
from ...model.records.record import OwnerProcess
from ...work.owner import is_dead, playbook_owner
from ..executor.journal import private_opener
from .journal import writable


def run_identity() -> dict[str, Any]:
    """Return what distinguishes this run of a playbook from all others on any machine."""
    (process,) = playbook_owner().processes
    return {"pid": process.pid, "began": process.started, "host": socket.gethostname()}


def refuse_locked(path: Path) -> None:
    """Refuse a journal that another live run on this machine has locked.

    :raises Conflict: a live run holds the lock.
    """
    with ignoring(OSError, OverflowError, ValueError, KeyError, TypeError):
        other = json.loads(Path(f"{path}.lock").read_text(encoding="utf-8"))
        this_run = run_identity()
        owner = replace(playbook_owner(), run="", processes=(OwnerProcess(other["pid"], other["began"]),))
        if other != this_run and other["host"] == this_run["host"] and not is_dead(owner):
            raise Conflict(
                f"Another run is working with the journal {path} (process {other['pid']} on this machine). Wait until"
                " it has finished."
            )


def lock_journal(path: Path) -> None:
    """Lock the journal against other runs on this machine until the playbook ends.

    :raises Conflict: another live run holds the lock.
    """
    with writable(path), open(f"{path}.lock", "a", encoding="utf-8", opener=private_opener) as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        refuse_locked(path)
        file.truncate(0)
        file.write(json.dumps(run_identity()))
