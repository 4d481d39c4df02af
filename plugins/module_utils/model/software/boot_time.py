# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""How long the last boot of a node took, from ``systemd-analyze time``."""

from __future__ import annotations

import re

_STAGE = re.compile(r"((?:[\d.]+(?:h|min|ms|s) )+)\((\w+)\)")
_SECONDS = {"h": 3600.0, "min": 60.0, "s": 1.0, "ms": 0.001}
_SERVICES_S = 60.0
"""The most seconds of the last stage that count. It also lasts until all guests with ``onboot`` have started."""


def parse_boot_seconds(text: str) -> float:
    """Return the seconds from power on until the node serves; 0 if unknown. Only UEFI reports the firmware's time."""
    total = 0.0
    for duration, stage in _STAGE.findall(text.partition("\n")[0]):
        seconds = sum(float(number) * _SECONDS[unit] for number, unit in re.findall(r"([\d.]+)([a-z]+)", duration))
        total += min(seconds, _SERVICES_S) if stage == "userspace" else seconds
    return round(total, 1)
