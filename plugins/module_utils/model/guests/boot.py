# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the disk activity of a VM says about its boot. It can show a failure, but never proves success."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ...common.quantity import format_size

FIRMWARE_READS = 4 * 2**20
"""Bytes read from disk below which no kernel was loaded. The firmware reads 512 even from an empty disk."""
SYSTEM_READS = 100 * 2**20
"""Bytes read from disk above which more than a kernel and its initial RAM disk was probably loaded."""


def disk_counter(status: Mapping[str, Any], name: str) -> int | None:
    """Return the counter ``diskread`` or ``diskwrite`` from a VM's status, or None.

    The counters are missing if QEMU's monitor has not answered in time.
    """
    return None if status.get(name) is None else int(status[name])


def found_no_system(read: int | None) -> bool:
    """Return whether a VM has read too few bytes to have found a system to boot."""
    return read is not None and read < FIRMWARE_READS


def boot_problem(read: int | None, written: int | None) -> str | None:
    """Return why a VM that has read and written so many bytes has not booted; None if it may have."""
    if read is None:
        return None
    if read < FIRMWARE_READS:
        amount = f"{read} bytes" if read < 2**20 else format_size(read)
        return f"it found no system to boot (only {amount} read from its disks)"
    if read < SYSTEM_READS and written == 0:
        return f"it seems to hang while it boots ({format_size(read)} read from its disks, nothing written)"
    return None
