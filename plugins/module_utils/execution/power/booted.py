# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads whether a guest has booted, and how long that took."""

from __future__ import annotations

from ...api import read
from ...api.errors import ApiError
from ...api.session import Session
from ...common.ignoring import ignoring
from ...model.cluster.resources import Guest
from ...work.boot_times import save_boot_time
from ..rights import recent_rights

_MAY_PING = ("VM.GuestAgent.Audit", "VM.GuestAgent.Unrestricted", "VM.Monitor")
"""The privileges that allow it. Proxmox VE 8 only has the last."""
_JUST_STARTED_S = 15


def agent_answers(session: Session, guest: Guest) -> bool:
    """Whether the agent of a VM that has one enabled answers this account. Ask that before the shutdown."""
    with ignoring(ApiError):
        if recent_rights(session).may(f"/vms/{guest.vmid}", *_MAY_PING):
            session.post(f"{guest.path}/agent/ping")
            return True
    return False


def note_boot(session: Session, guest: Guest, *, was_booting: bool) -> int | None:
    """Save and return the seconds of a boot that has just ended; None if it may have ended before anybody looked.

    :param was_booting: whether a look at the guest has found it still booting.
    """
    seconds = read_uptime(session, guest)
    if not seconds or not (was_booting or seconds <= _JUST_STARTED_S):
        return None
    save_boot_time(session, guest, seconds)
    return seconds


def read_uptime(session: Session, guest: Guest) -> int:
    """Return the seconds since a guest was started; 0 if it is off, or that is unknown."""
    with ignoring(ApiError):
        return int(read.current_status(session, guest).get("uptime") or 0)
    return 0
