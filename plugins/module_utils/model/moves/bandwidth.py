# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The highest bandwidth limit that works for a migration."""

from __future__ import annotations

MOST_KIB = 2047 * 1024
"""Proxmox VE gives the limit of an offline copy to ``cstream -t``, which wraps at 2 GiB/s (docs/proxmox-ve.md §5.2)."""


def working_limit(kib: float | None) -> int | None:
    """Return a limit in KiB/s, lowered to one that does not wrap."""
    return None if kib is None else int(min(kib, MOST_KIB))
