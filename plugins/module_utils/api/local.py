# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a module has on the node where it runs: its programs, and the API through ``pvesh``."""

from __future__ import annotations

import json
import re
from collections.abc import Callable
from typing import Any

from .clock import Clock
from .connection import Connection
from .errors import ApiError
from .session import Session

RunProgram = Callable[..., tuple[int, str, str]]
"""Runs a list of words, with ``data`` as their input, and returns the exit status, the output and the errors."""


class PveshSession(Session):
    """The API of a node, without credentials or Python packages."""

    def __init__(self, node: str, run: RunProgram, clock: Clock | None = None) -> None:
        super().__init__(Connection((node,), "root@pam"), clock)
        self._run = run

    def _send_to_any_host(self, method: str, path: str, params: dict[str, Any]) -> Any:
        words = ["pvesh", "get" if method == "GET" else "create", path]
        for name, value in params.items():
            items = value if isinstance(value, list) else [value]
            for item in items:
                words += [f"--{name}", str(int(item) if isinstance(item, bool) else item)]
        code, output, errors = self._run([*words, "--output-format", "json"])
        # pvesh waits for a task, and prints its log before its ID.
        task = re.search(r'"(UPID:[^"]+)"\s*\Z', output)
        if task and method != "GET":
            return task[1]
        if code:
            raise ApiError(f"{' '.join((errors or output).split()).rstrip('.')}.")
        try:
            return json.loads(output or "null")
        except ValueError:
            raise ApiError(f"pvesh did not answer {path} with JSON.") from None
