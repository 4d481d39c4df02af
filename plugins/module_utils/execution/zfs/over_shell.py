# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads ZFS through the shell of a host, which takes a fraction of the time of starting a module there."""

from __future__ import annotations

import shlex
from collections.abc import Sequence
from typing import Any

from ...model.grouped import grouped
from ..node.host import Host
from .read import NO_ZFS, read_zfs


def read_over_shell(host: Host, root: str = "/") -> dict[str, Any]:
    """Return what ``zfs_info`` returns without options. :raises MobilityError: a command or the connection fails."""

    def run(command: Sequence[str]) -> tuple[int, str, str]:
        output = host.query(command)
        return (1, "", output.reason) if output.rc else (0, output.text, "")

    def files(patterns: Sequence[str], start: str) -> dict[str, str]:
        wanted = shlex.quote(f"^[{start}]" if start else "")
        lines = host.run_line(f"cd {shlex.quote(root)} && grep -sH {wanted} {' '.join(patterns)}").text.splitlines()
        return {path: "\n".join(text) for path, text in grouped(line.partition(":")[::2] for line in lines).items()}

    return dict(NO_ZFS) if host.run_line("command -v zfs").rc else {"available": True, **read_zfs(run, files)}
