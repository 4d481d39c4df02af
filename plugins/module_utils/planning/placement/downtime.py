# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Downtime as a guest's clients see it: from the request to shut down until the guest has booted."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

from ...model.cluster.resources import Guest
from ...model.state import ClusterState
from .plan import Fate, Stay

_CONTAINER = (5.0, 10.0)
_VM = (20.0, 40.0)
_WINDOWS = (60.0, 120.0)
"""The usual seconds of a shutdown and of a boot."""


@dataclass(frozen=True, slots=True)
class PowerTimes:
    """The seconds that a guest is expected to need to shut down, and to boot.

    :ivar assumed: ``shutdown`` and ``boot``, as far as the guest has not shown its own times.
    """

    shutdown_s: float
    boot_s: float
    assumed: tuple[str, ...]

    @property
    def total_s(self) -> float:
        return self.shutdown_s + self.boot_s

    @property
    def seen_shutdown_s(self) -> float:
        """The part of these times that the estimate of a restart migration contains."""
        return 0.0 if "shutdown" in self.assumed else self.shutdown_s

    @property
    def beyond_move_s(self) -> float:
        """What a restart migration costs the guest's clients beyond its estimate."""
        return self.total_s - self.seen_shutdown_s


def power_times(state: ClusterState, guest: Guest) -> PowerTimes:
    """Return the times that a guest has shown, or else the usual ones of its kind."""
    config, seen = state.config(guest.vmid), state.times_of(guest.vmid)
    is_windows = config is not None and (config.ostype or "").startswith("w")
    shutdown_s, boot_s = _CONTAINER if guest.type == "lxc" else _WINDOWS if is_windows else _VM
    assumed = []
    if seen.shutdown_s is None:
        assumed.append("shutdown")
    else:
        shutdown_s = seen.shutdown_s
    if seen.boot_s is None:
        assumed.append("boot")
    else:
        boot_s = seen.boot_s
    return PowerTimes(shutdown_s, boot_s, tuple(assumed))


def slowest_shutdown_s(state: ClusterState, guests: Sequence[Guest]) -> float:
    """Return the seconds for which a node waits for these guests before it reboots."""
    return max((power_times(state, guest).shutdown_s for guest in guests), default=0.0)


def with_downtimes(state: ClusterState, stays: Sequence[Stay], absence_s: float, ha_early_s: float) -> list[Stay]:
    """Return the stays of one node, with the times of the guests that are shut down for its reboot.

    :param ha_early_s: how much sooner the HA-managed ones are shut down.
    """
    guests = {stay.guest: state.guest(stay.guest) for stay in stays if stay.fate is Fate.STOP}
    outage = absence_s + slowest_shutdown_s(state, [guest for guest in guests.values() if guest is not None])
    found = []
    for stay in stays:
        if guest := guests.get(stay.guest):
            times = power_times(state, guest)
            off_s = outage + (ha_early_s if state.managed(guest) else 0.0)
            stay = replace(stay, outage=off_s, downtime=off_s + times.boot_s, assumed=times.assumed)
        found.append(stay)
    return found
