# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``votes:`` and ``qdevice:`` of a copy."""

from __future__ import annotations

from typing import Any

from pve_lab.snapshot.notes import Notes
from pve_lab.snapshot.source import Source


def votes(source: Source, notes: Notes) -> dict[str, Any]:
    counted = source.map("votes")
    if not counted.flag("known") and len(list(source.rows("nodes"))) % 2 == 0:
        notes.add("It is unknown whether the cluster has a QDevice. The copy has none.")
    found: dict[str, Any] = {"votes": {name: value for name, value in counted.map("nodes").rest() if value != 1}}
    device = counted.map("qdevice")
    if device.has("algorithm"):
        found["qdevice"] = {"algorithm": device.text("algorithm"), "connected": device.flag("connected")}
    return found
