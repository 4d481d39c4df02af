# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Recognizes the guest in which this process runs: restarting it would end the run halfway."""

from __future__ import annotations

import socket
from collections.abc import Iterable
from functools import cache
from pathlib import Path

from ..common.ignoring import ignoring
from ..model.guests.guest_config import Nic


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
