# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds the VMs that may still boot. Such a VM misses a request to shut down, and runs on until HA kills it."""

from __future__ import annotations

from collections.abc import Collection, Iterable

from ...api.read import cluster_time
from ...api.session import Session
from ...model.cluster.resources import Guest
from ...work.engine import wait
from .booted import agent_answers
from .reading import POLL, Power, read_power

BOOTING_S = 120
"""Seconds after its start for which a VM may still boot, unless its guest agent answers."""


def find_booting(session: Session, guests: Iterable[Guest]) -> dict[int, str]:
    """Return by VMID why VMs must not be asked to shut down yet."""
    vms = (guest for guest in guests if guest.type == "qemu")
    return {vm.vmid: why for vm in vms if (why := why_booting(session, read_power(session, vm)))}


def why_booting(session: Session, power: Power) -> str:
    """Return a clause that says that a guest may still boot; empty if it does not."""
    guest = power.guest
    if guest.type != "qemu" or not guest.running or _age_s(session, power) >= BOOTING_S:
        return ""
    if power.has_agent and agent_answers(session, guest):
        return ""
    return f"{guest.label} may still be booting, and would miss the request to shut down"


def _age_s(session: Session, power: Power) -> int:
    """Return the seconds since a VM was started or reset. A reset does not change its uptime."""
    reset = power.history.of_type("qmreset").succeeded().newest_first().first()
    now = cluster_time(session, None) if reset is not None else None
    return power.uptime if reset is None or now is None else min(power.uptime, now - reset.start)


def wait_for_boots(session: Session, guests: Collection[Guest], timeout: float = 0) -> str:
    """Wait for the VMs that may still boot, and return why; empty if there was none. Earlier checks are then stale.

    :param timeout: the most seconds to wait; 0 for the time of one boot.
    """
    booting = session.retry(lambda: find_booting(session, guests))
    if not booting:
        return ""
    why = booting[min(booting)]
    until = session.clock.monotonic() + min(timeout or BOOTING_S, BOOTING_S)
    wait(lambda: not find_booting(session, guests), session.clock, until, POLL, f"a guest: {why}")
    return why
