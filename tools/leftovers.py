# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ends the processes that a step has left. Ansible's workers start sessions of their own, so no group has them all."""

from __future__ import annotations

import os
import signal
import time
from contextlib import suppress
from pathlib import Path

GRACE_S = 2.0
"""The resource tracker of multiprocessing only begins to end when its parent has ended."""


def end_processes(mark: str) -> list[str]:
    """Kill those that have inherited the mark in their environment, and return their commands. Needs Linux."""
    deadline = time.monotonic() + GRACE_S
    while (found := _marked(mark)) and time.monotonic() < deadline:
        time.sleep(0.1)
    for pid in found:
        with suppress(OSError):
            os.kill(pid, signal.SIGKILL)
    return list(found.values())


def _marked(mark: str) -> dict[int, str]:
    commands = {}
    for folder in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            if mark.encode() in (folder / "environ").read_bytes():
                command = (folder / "cmdline").read_text(errors="replace").replace("\0", " ")
                commands[int(folder.name)] = command.strip()[:200]
    return commands
