# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What an operator types to get a guest that is down to work again."""

from __future__ import annotations

from ..cluster.resources import Guest
from ..ha.timing import HA_NOTICES_S

MOVE_LOCKS = ("migrate", "disk")
"""The locks of a migration, and of the move of a container's volume."""
_RESUMABLE = frozenset({"paused", "io-error"})


def start_command(guest: Guest, *, unlock: bool = False) -> str:
    """Return the shell commands that start or resume a guest that is down, to be run on its node.

    :param unlock: whether the lock of a move is known to be stale, and is to be removed. Such a lock could also
        guard a guest that runs elsewhere.
    """
    steps = []
    if unlock and guest.lock in MOVE_LOCKS:
        steps.append(f"{guest.tool} unlock {guest.vmid}")
    if guest.hastate == "error":
        steps.append(f"ha-manager set {guest.sid} --state disabled")
        steps.append(f"sleep {HA_NOTICES_S}")
        steps.append(f"ha-manager set {guest.sid} --state started")
    elif guest.status in _RESUMABLE:
        steps.append(f"qm resume {guest.vmid}")
    else:
        if guest.running and guest.type == "qemu":
            steps.append(f"qm stop {guest.vmid}")
            if guest.managed:
                # The stop is only a request to HA, which would carry it out after the start.
                steps.append(f"qm wait {guest.vmid}")
        steps.append(f"{guest.tool} start {guest.vmid}")
    return "; ".join(steps)
