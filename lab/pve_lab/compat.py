# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What earlier releases of the lab have stored, in today's form."""

from __future__ import annotations

from pathlib import Path
from typing import Any


def moved_cluster_file(path: Path) -> Path:
    """Return where ``lab/clusters/NAME.yml`` of a checkout is now; any other path as it is."""
    shipped = Path(__file__).parent / "clusters" / path.name
    return shipped if path.parts[-3:-1] == ("lab", "clusters") and not path.exists() and shipped.exists() else path


def node_of_format_1(values: dict[str, Any]) -> dict[str, Any]:
    """Return ``node.json`` without the release, which follows from the version.

    A process that waited for a migration is dropped: the task that would have sent the guest is dead.
    """
    running = {vmid: process for vmid, process in values["running"].items() if not process.pop("incoming", False)}
    return {name: value for name, value in values.items() if name != "release"} | {"running": running}
