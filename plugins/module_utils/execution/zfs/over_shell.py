# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads ZFS through the shell of a host, which takes a fraction of the time of starting a module there."""

from __future__ import annotations

import shlex
from collections.abc import Sequence
from typing import Any

from ...common.grouped import group_by_key
from ..node.host import ScriptHost, query_line
from .read import NO_ZFS, USUAL_COMMANDS, USUAL_FILES, read_zfs


def read_over_shell(host: ScriptHost, root: str = "/") -> dict[str, Any]:
    """Read ZFS through a host's shell, and return what ``zfs_info`` returns without options.

    :raises MobilityError: a command or the connection fails.
    """

    def grep(patterns: Sequence[str], start: str) -> str:
        first_character = f"^[{start}]" if start else ""
        return f"cd {shlex.quote(root)} && grep -sH {shlex.quote(first_character)} {' '.join(patterns)}"

    # One call of SSH for all that is usually needed.
    usual = ["command -v zfs", *map(query_line, USUAL_COMMANDS), *(grep(*files) for files in USUAL_FILES)]
    outputs = dict(zip(usual, host.run_lines(usual), strict=True))

    def run(command: Sequence[str]) -> tuple[int, str, str]:
        output = outputs.get(query_line(command)) or host.query(command)
        return (1, "", output.reason) if output.rc else (0, output.text, "")

    def files(patterns: Sequence[str], start: str) -> dict[str, str]:
        lines = outputs[grep(patterns, start)].text.splitlines()
        by_path = group_by_key(line.partition(":")[::2] for line in lines)
        return {path: "\n".join(text) for path, text in by_path.items()}

    return dict(NO_ZFS) if outputs[usual[0]].rc else {"available": True, **read_zfs(run, files)}
