# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Recognizes the guest in which this process runs: restarting it would end the run halfway."""

from __future__ import annotations

import socket
from collections.abc import Iterable
from functools import cache
from pathlib import Path

from ..checks.node_dependencies import CONTROLLER, stops_controller_finding
from ..common.ignoring import ignoring
from ..model.guests.guest_config import Nic
from ..planning.placement.plan import Fate, Plan


def is_controller(name: str, nics: Iterable[Nic] = ()) -> bool:
    """Return whether a guest has the host name of this machine, or one of its MAC addresses."""
    same_name = name.partition(".")[0].lower() == socket.gethostname().partition(".")[0].lower()
    return (same_name and bool(name)) or any(nic.mac and nic.mac.lower() in _own_mac_addresses() for nic in nics)


@cache
def _own_mac_addresses() -> frozenset[str]:
    found = set()
    for path in Path("/sys/class/net").glob("*/address"):
        with ignoring(OSError):
            found.add(path.read_text(encoding="ascii").strip())
    return frozenset(found)


def controller_warnings(plan: Plan) -> list[str]:
    """Return a sentence for each guest that the plan restarts or stops, and that seems to be the controller."""
    labels = {move.label for move in plan.moves if CONTROLLER.id in move.warnings}
    labels |= {stay.label for stay in plan.stays if stay.fate is Fate.STOP and is_controller(stay.name)}
    return [f"{found.message} ({found.id}); {found.remedy}." for found in map(stops_controller_finding, sorted(labels))]
