# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Downtime as a guest's clients see it: from the request to shut down until the guest has booted."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace

from ...common.grouped import group_by_key
from ...model.cluster.resources import Guest
from ...model.guests.startup import HA_ORDER, Startup, parse_startup
from ...model.state import ClusterState
from .plan import Fate, Stay

_CONTAINER = (5.0, 10.0)
_VM = (20.0, 40.0)
_WINDOWS = (60.0, 120.0)
"""The usual seconds of a shutdown and of a boot."""
LEAST_BOOT_WAIT_S = 30.0


@dataclass(frozen=True, slots=True)
class PowerTimes:
    """The seconds that a guest is expected to need to shut down, and to boot.

    :ivar assumed: ``shutdown`` and ``boot``, as far as the guest has not shown its own times.
    :ivar startup: its place in a reboot of its node.
    """

    shutdown_s: float
    boot_s: float
    assumed: tuple[str, ...]
    startup: Startup

    @property
    def boot_wait_s(self) -> float:
        """For how long others wait if nothing shows the end of the boot. An assumed time may be too short."""
        return max(self.boot_s, LEAST_BOOT_WAIT_S)

    @property
    def seen_shutdown_s(self) -> float:
        """The part of these times that the estimate of a restart migration contains."""
        return 0.0 if "shutdown" in self.assumed else self.shutdown_s

    @property
    def beyond_move_s(self) -> float:
        """What a restart migration costs the guest's clients beyond its estimate."""
        return self.shutdown_s + self.boot_s - self.seen_shutdown_s


def power_times(state: ClusterState, guest: Guest) -> PowerTimes:
    """Return the times that a guest has shown, or else the usual ones of its kind. Cached for the snapshot."""
    known: dict[int, PowerTimes] = state.indexes.setdefault(power_times, {})
    if guest.vmid not in known:
        known[guest.vmid] = _find_power_times(state, guest)
    return known[guest.vmid]


def _find_power_times(state: ClusterState, guest: Guest) -> PowerTimes:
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
    startup = Startup(HA_ORDER) if state.managed(guest) else parse_startup(config.startup if config else None)
    return PowerTimes(shutdown_s, boot_s, assumed=tuple(assumed), startup=startup)


def reboot_downtimes(state: ClusterState, guests: Iterable[Guest], absence_s: float) -> dict[int, float]:
    """Return by VMID the downtime of guests that reboot with their node."""
    return downtimes_in_order({guest.vmid: power_times(state, guest) for guest in guests}, absence_s)


def downtimes_in_order(times: Mapping[int, PowerTimes], absence_s: float) -> dict[int, float]:
    """Return by VMID the downtime of guests with these times in one reboot.

    Each is also down for the shutdowns that follow its own, and for the startup delays before it.
    """
    groups = group_by_key((times[vmid].startup.order, vmid) for vmid in sorted(times))
    found, off_s = {}, absence_s
    for _order, vmids in sorted(groups.items()):
        off_s += max(times[vmid].shutdown_s for vmid in vmids)
        for vmid in vmids:
            found[vmid] = off_s + times[vmid].boot_s
            off_s += times[vmid].startup.up_s
    return found


def plain_reboot_downtimes(state: ClusterState, absences: Mapping[str, float]) -> dict[int, float]:
    """Return by VMID the downtime of the running guests if these nodes just reboot."""
    found: dict[int, float] = {}
    for node, absence_s in absences.items():
        found |= reboot_downtimes(state, (guest for guest in state.guests_on(node) if guest.running), absence_s)
    return found


def with_downtimes(state: ClusterState, stays: Sequence[Stay], absence_s: float) -> list[Stay]:
    """Return the stays of one node, with the times of the guests that are shut down for its reboot."""
    guests = {stay.guest: state.guest(stay.guest) for stay in stays if stay.fate is Fate.STOP}
    downtimes = reboot_downtimes(state, filter(None, guests.values()), absence_s)
    found = []
    for stay in stays:
        if guest := guests.get(stay.guest):
            times, downtime = power_times(state, guest), downtimes[guest.vmid]
            stay = replace(stay, outage=downtime - times.boot_s, downtime=downtime, assumed=times.assumed)
        found.append(stay)
    return found
