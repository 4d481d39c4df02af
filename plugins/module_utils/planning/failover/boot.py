# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the disk activity of a VM says about its boot. It can show a failure, but never proves success."""

from __future__ import annotations

from ...model.quantity import gib

FIRMWARE_READS = 4 * 2**20
"""Bytes below which no kernel was loaded. The firmware reads 512 even from an empty disk."""
SYSTEM_READS = 100 * 2**20
"""Bytes above which more than a kernel and its initial RAM disk was probably loaded."""


def boot_problem(read: int, written: int) -> str | None:
    """Return why a VM that has read and written so many bytes has not booted; None if it may have."""
    if read < FIRMWARE_READS:
        amount = f"{read} bytes" if read < 2**20 else gib(read)
        return f"it found no system to boot (only {amount} read from its disks)"
    if read < SYSTEM_READS and not written:
        return f"it seems to hang while it boots ({gib(read)} read from its disks, nothing written)"
    return None
