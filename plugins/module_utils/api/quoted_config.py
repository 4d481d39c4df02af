# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Cuts a guest's configuration out of what a task reports. It may hold passwords (docs/proxmox-ve.md §9)."""

from __future__ import annotations

import re

_QUOTATIONS = (
    # The arguments of a tunnel command, as JSON. The line may end before they do.
    (re.compile(r"""(?<=command )'\{"(?:.*\}'|.*)"""), "…"),
    # QEMU's command line, with the VM's args.
    (re.compile(r"(/usr/bin/(?:kvm|qemu-system-\w+)) -id (?:.*(?=' failed)|.*)"), r"\1 …"),
    (re.compile(r"(unable to parse (?:config|value of '[\w-]+')).*"), r"\1"),
)


def without_quoted_config(text: str) -> str:
    """Return a line of a task's log, or its exit status, without what it quotes from a guest's configuration."""
    for pattern, replacement in _QUOTATIONS:
        text = pattern.sub(replacement, text)
    return text
