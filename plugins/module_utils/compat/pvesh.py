# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``node_maintenance`` on a node without connection options: it needs neither credentials nor Python packages there."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from ..api.connection import Connection
from ..api.errors import Invalid, NodeUnreachable, NotImplementedByRelease
from ..api.session import Session
from ..inputs.files import parse_json


class PveshSession(Session):
    """A session that reads through ``pvesh`` on a node.

    It refuses writes as an old release does, so that the module runs ``ha-manager``.

    :param run: a function that runs a command on the host, and returns its exit status and output.
    """

    def __init__(self, host: str, run: Callable[[list[str]], tuple[int, str]]) -> None:
        super().__init__(Connection((host,), "root@pam"))
        self._run = run

    def _send_to_any_host(self, method: str, path: str, params: dict[str, Any]) -> Any:
        """Run a GET request with ``pvesh``, and refuse all other methods."""
        if method != "GET":
            raise NotImplementedByRelease("api_host is not set.")
        options = [word for name, value in params.items() for word in (f"--{name}", str(value))]
        status, text = self._run(["pvesh", "get", path, *options, "--output-format", "json"])
        if status == 0:
            return parse_json(text or "null", f"answer of pvesh on {self.host}")
        why = " ".join(text.split())
        if self._answered:
            raise NodeUnreachable(f"pvesh get {path} failed on {self.host}: {why}")
        raise Invalid(
            f"Without api_host the module must run as root on a Proxmox VE node ({self.host}: {why}): set api_host (or"
            " PROXMOX_HOST)."
        )
