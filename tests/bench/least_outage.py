# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Judges the downtime of an upgrade as clients see it, and finds the least. It uses no code of the collection.

Each way is tried on a lab that has only the one guest, by hand and with no delay between the steps.
"""

from __future__ import annotations

import copy
import math
import re
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import combinations
from typing import Any

from tests.helpers.client import Lab
from tests.integration.chaos.full import MIB, seconds, used_mib

_OFF = ("qmshutdown", "qmstop", "vzshutdown", "vzstop", "vzmigrate")
_ON = ("qmstart", "vzstart")
_REBOOT_S = 1800


def outages(lab: Lab) -> dict[int, int]:
    """Return the seconds for which each guest was off, from the start of its shutdown to the end of its start."""
    found: dict[int, int] = {}
    for vmid, began, ended in _times_off(lab, 0):
        found[vmid] = found.get(vmid, 0) + ended - began
    return found


def downtimes(lab: Lab, cluster: dict[str, Any], since: float = 0) -> dict[int, float]:
    """Return by VMID the seconds from each request to shut down until the guest has booted, and of its live pauses."""
    found: dict[int, float] = {}
    served_from: dict[int, float] = {}
    for vmid, began, ended in _times_off(lab, since):
        began = max(began, served_from.get(vmid, 0))
        served_from[vmid] = ended + seconds(cluster["guests"][vmid], "boot_time")
        found[vmid] = found.get(vmid, 0) + served_from[vmid] - began
    for task in _tasks(lab, since):
        if task["type"] == "qmigrate":
            log = lab.get(f"/nodes/{task['node']}/tasks/{task['upid']}/log", {"limit": 100_000})
            if pause := re.search(r"downtime (\d+) ms", "\n".join(line["t"] for line in log[-40:])):
                found[int(task["id"])] = found.get(int(task["id"]), 0) + int(pause[1]) / 1000
    return found


def _tasks(lab: Lab, since: float) -> list[dict[str, Any]]:
    lists = (lab.get(f"/nodes/{node}/tasks", {"source": "all", "limit": 5000}) for node in lab.cluster.nodes)
    tasks = (task for rows in lists for task in rows if task["starttime"] >= since)
    return sorted(tasks, key=lambda task: task["starttime"])


def _times_off(lab: Lab, since: float) -> Iterator[tuple[int, int, int]]:
    """Yield the VMID, the start of a shutdown, and the end of the start that followed."""
    off: dict[int, int] = {}
    for task in _tasks(lab, since):
        if task["type"] in _OFF:
            off.setdefault(int(task["id"]), task["starttime"])
        elif task["type"] in _ON and int(task["id"]) in off:
            yield int(task["id"]), off.pop(int(task["id"])), task.get("endtime", task["starttime"])


def rebooting_each_node(cluster: dict[str, Any]) -> float:
    """Return the downtime of all guests if the nodes just reboot, one after the other."""
    lab = Lab.from_dict(copy.deepcopy(cluster))
    lab.advance(240)
    for node in cluster["nodes"]:
        lab.post(f"/nodes/{node}/status", {"command": "reboot"})
        lab.advance(_REBOOT_S)
    return sum(downtimes(lab, cluster).values())


@dataclass(frozen=True)
class Ways:
    """What each way costs one guest, in seconds.

    :ivar trips: the way there and back, for each node that it can get to.
    :ivar stay: the reboot of its node, if that waits for no other guest.
    """

    trips: dict[str, float]
    stay: float
    shutdown: int
    used: int
    ha: bool

    @property
    def live(self) -> list[str]:
        return [node for node, cost in self.trips.items() if not cost]


class Choices:
    """The choices for the guests of each node, while those of the others are at home."""

    def __init__(self, cluster: dict[str, Any]) -> None:
        lab = Lab.from_dict(copy.deepcopy(cluster))
        self.free = {name: node.memory - node.own_memory for name, node in lab.cluster.nodes.items()}
        self.guests: dict[str, list[Ways]] = {name: [] for name in self.free}
        for vmid, guest in cluster["guests"].items():
            ways = _try_ways(cluster, vmid)
            self.free[guest["node"]] -= ways.used
            self.guests[guest["node"]].append(ways)
        for guests in self.guests.values():
            guests.sort(key=lambda guest: -guest.used)

    def best(self) -> float:
        """Return the least downtime among the choices that keep the most HA-managed guests online."""
        return sum(min(self._all_choices(guests))[1] for guests in self.guests.values())

    def administrator(self) -> float:
        """Return the downtime if what goes live migrates, the largest first and to the emptiest node."""
        total = 0.0
        for guests in self.guests.values():
            free, staying = dict(self.free), []
            for guest in guests:
                target = max(guest.live, key=free.__getitem__, default=None)
                if target is not None and free[target] >= guest.used:
                    free[target] -= guest.used
                else:
                    staying.append(guest)
            total += _cost_of_staying(staying)
        return total

    def _all_choices(self, guests: list[Ways]) -> Iterator[tuple[int, float]]:
        numbers = range(len(guests))
        for count in range(len(guests) + 1):
            for chosen in combinations(numbers, count):
                staying = [guests[number] for number in chosen]
                moving = [guests[number] for number in numbers if number not in chosen]
                cost = _cost_of_staying(staying) + _cheapest_packing(moving, dict(self.free))
                if cost < math.inf:
                    yield sum(guest.ha and bool(guest.live) for guest in staying), cost


def _cost_of_staying(guests: list[Ways]) -> float:
    slowest = max((guest.shutdown for guest in guests), default=0)
    return sum(guest.stay + slowest - guest.shutdown for guest in guests)


def _cheapest_packing(guests: list[Ways], free: dict[str, int]) -> float:
    """Return the least cost of the trips with which all guests fit; infinite if they do not."""
    if not guests:
        return 0.0
    if not all(guest.trips for guest in guests) or sum(guest.used for guest in guests) > sum(free.values()):
        return math.inf
    first, *others = guests
    floor = sum(min(guest.trips.values()) for guest in guests)
    best = math.inf
    for node, cost in first.trips.items():
        if free[node] >= first.used and best > floor:
            best = min(best, cost + _cheapest_packing(others, free | {node: free[node] - first.used}))
    return best


def _try_ways(cluster: dict[str, Any], vmid: int) -> Ways:
    guest = cluster["guests"][vmid]
    # Nodes with the same processor are alike for a guest that is alone.
    others = {name: node["cpu"] for name, node in cluster["nodes"].items() if name != guest["node"]}
    by_cpu = {
        cpu: _round_trip(cluster, vmid, name) for cpu, name in {cpu: name for name, cpu in others.items()}.items()
    }
    trips = {name: by_cpu[cpu] for name, cpu in others.items() if by_cpu[cpu] < math.inf}
    return Ways(trips, _stay(cluster, vmid), seconds(guest, "shutdown"), used_mib(guest) * MIB, "ha" in guest)


def _alone(cluster: dict[str, Any], vmid: int) -> Lab:
    """Return a lab with only this guest, outside HA. Its ISO is out, which costs no downtime."""
    guest = {key: value for key, value in cluster["guests"][vmid].items() if key not in ("iso", "ha")}
    lab = Lab.from_dict(copy.deepcopy(cluster | {"guests": {vmid: guest}}))
    lab.advance(15)
    return lab


def _stay(cluster: dict[str, Any], vmid: int) -> float:
    """Return the downtime of a plain reboot."""
    lab = _alone(cluster, vmid)
    lab.post(f"/nodes/{cluster['guests'][vmid]['node']}/status", {"command": "reboot"})
    lab.advance(900)
    return downtimes(lab, cluster)[vmid]


def _round_trip(cluster: dict[str, Any], vmid: int, target: str) -> float:
    """Return the downtime of the way to a target and back, without live pauses; infinite if there is none."""
    lab, home = _alone(cluster, vmid), cluster["guests"][vmid]["node"]
    if _move_live(lab, vmid, home, target):
        # One that cannot return live may stay away.
        return 0
    if not _move_with_restart(lab, vmid, home, target):
        return math.inf
    lab.advance(seconds(cluster["guests"][vmid], "boot_time"))
    if not (_move_live(lab, vmid, target, home) or _move_with_restart(lab, vmid, target, home)):
        return math.inf
    return downtimes(lab, cluster)[vmid]


def _move_live(lab: Lab, vmid: int, source: str, target: str) -> bool:
    if lab.cluster.guest(vmid).type != "qemu":
        return False
    path = f"/nodes/{source}/qemu/{vmid}"
    here, there = (lab.get(f"/nodes/{node}/status")["cpuinfo"] for node in (source, target))
    is_host = lab.get(f"{path}/config").get("cpu") == "host"
    if is_host and not set(here["flags"].split()) <= set(there["flags"].split()):
        return False
    return _succeeds(lab, f"{path}/migrate", {"target": target, "online": 1, "with-local-disks": 1})


def _move_with_restart(lab: Lab, vmid: int, source: str, target: str) -> bool:
    kind = lab.cluster.guest(vmid).type
    path = f"/nodes/{source}/{kind}/{vmid}"
    if kind == "lxc":
        return _succeeds(lab, f"{path}/migrate", {"target": target, "restart": 1})
    return (
        _succeeds(lab, f"{path}/status/shutdown", {"timeout": 400})
        and _succeeds(lab, f"{path}/migrate", {"target": target})
        and _succeeds(lab, f"/nodes/{target}/qemu/{vmid}/status/start", {})
    )


def _succeeds(lab: Lab, path: str, params: dict[str, Any]) -> bool:
    answer = lab.request("POST", path, params)
    return answer.status == 200 and lab.wait_task(answer.data).startswith(("OK", "WARNINGS"))
