# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A guest is up when it has booted: when it passes its proof, or its guest agent answers again."""

from __future__ import annotations

from typing import NamedTuple

from ...api import read
from ...api.errors import ApiError, TaskFailed
from ...api.session import Session
from ...common.ignoring import ignoring
from ...common.quantity import format_duration
from ...model.cluster.resources import Guest
from ...work.boot_times import save_boot_time
from ...work.steps import ClusterSteps, Steps
from ..guest.boot import POLL, Boot
from ..guest.proofs import Proofs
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


class Booted(NamedTuple):
    """What was seen of a boot.

    :ivar seconds: the seconds from the guest's start until it served; None if that moment could not be seen.
    """

    warnings: list[str]
    seconds: int | None = None


def await_boot(cluster: ClusterSteps, guest: Guest, proofs: Proofs, *, agent: bool, in_budget: bool) -> Steps:
    """Wait until a guest that was started has booted, as far as that can be seen. Return a :class:`Booted`.

    :param agent: whether its agent has answered before the shutdown.
    :param in_budget: whether ``max_down`` counts on the guest. Only then is a silent agent a failure.
    :raises TaskFailed: the guest has not booted.
    """
    session = cluster.session
    began = session.clock.monotonic()
    if proofs.of(guest) and proofs.is_possible(guest):
        yield from proofs.require(cluster, guest)
        return Booted([], _note_boot(session, guest, began))
    if not agent:
        return Booted([])
    boot = Boot(cluster=cluster, path=guest.path, timeout=proofs.timeout, agent=True)
    if (yield from boot.watch(began)).state == "booted":
        return Booted([], _note_boot(session, guest, began))
    message = (
        f"{guest.label} runs on {guest.node}, but may not have booted: its guest agent answered before, and does not"
        f" after {format_duration(proofs.timeout)}. Look at its console, or raise boot_timeout."
    )
    if in_budget:
        raise TaskFailed(message, guest=guest.vmid, node=guest.node, proof="guest agent", retry=False)
    return Booted([message])


def _note_boot(session: Session, guest: Guest, watched_since: float) -> int | None:
    """Save and return the seconds of a boot that has just ended; None if it may have ended before anybody looked."""
    seconds = read_uptime(session, guest)
    has_waited = session.clock.monotonic() - watched_since >= POLL
    if not seconds or not (has_waited or seconds <= _JUST_STARTED_S):
        return None
    save_boot_time(session, guest, seconds)
    return seconds


def read_uptime(session: Session, guest: Guest) -> int:
    """Return the seconds since a guest was started; 0 if it is off, or that is unknown."""
    with ignoring(ApiError):
        return int(read.current_status(session, guest).get("uptime") or 0)
    return 0
