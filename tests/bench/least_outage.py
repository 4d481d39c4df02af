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
from dataclasses import dataclass, replace
from itertools import combinations
from typing import Any

from pve_lab.pve.pvestatd import guest_memory
from tests.helpers.client import Lab

_OFF = ("qmshutdown", "qmstop", "vzshutdown", "vzstop", "vzmigrate")
_ON = ("qmstart", "vzstart")
_NOT_FAILED = ("OK", "WARNINGS", "RUNNING")
_REBOOT_S = 1800


@dataclass(frozen=True)
class Span:
    """The time from the request to shut a guest down until it has booted, by the lab's clock."""

    vmid: int
    began: float
    ended: float


def allowed_s(plain_reboot_s: float) -> float:
    """Return the longest downtime of a guest that is no worse than its plain reboot."""
    return 1.2 * plain_reboot_s + 30


def worse_than_reboot(real: dict[int, float], plain: dict[int, float]) -> list[int]:
    """Return the guests that were down for longer than their plain reboot allows."""
    return [vmid for vmid in sorted(real) if real[vmid] > allowed_s(plain[vmid])]


def down_together(down: list[Span], homes: dict[int, str]) -> list[tuple[Span, Span]]:
    """Return each two spans that overlap although their guests have different homes."""
    return [
        (one, other)
        for one, other in combinations(down, 2)
        if homes[one.vmid] != homes[other.vmid] and max(one.began, other.began) < min(one.ended, other.ended)
    ]


def places(lab: Lab) -> dict[int, str]:
    """Return the node of each guest that runs."""
    return {vmid: name for name, node in lab.cluster.nodes.items() for vmid in node.running}


def needed_memory(lab: Lab, vmid: int) -> int:
    """Return the bytes that a guest uses once it has run for a while."""
    entry = lab.cluster.guest(vmid)
    return lab.cluster.trait(vmid).memory_used or int(0.6 * guest_memory(lab.cluster.config(entry), entry.type))


def outages(lab: Lab) -> dict[int, int]:
    """Return the seconds for which each guest was off, from the start of its shutdown to the end of its start."""
    found: dict[int, int] = {}
    for vmid, began, ended in _times_off(lab, 0):
        found[vmid] = found.get(vmid, 0) + ended - began
    return found


def spans(lab: Lab, since: float = 0) -> list[Span]:
    """Return each time for which a guest did not serve. Those of one guest do not overlap."""
    found = []
    served_from: dict[int, float] = {}
    for vmid, shut_down, started in _times_off(lab, since):
        began = max(shut_down, served_from.get(vmid, 0))
        served_from[vmid] = started + lab.cluster.trait(vmid).boot_seconds
        found.append(Span(vmid, began, served_from[vmid]))
    return found


def downtimes(lab: Lab, since: float = 0) -> dict[int, float]:
    """Return by VMID the seconds from each request to shut down until the guest has booted, and of its live pauses."""
    found: dict[int, float] = {}
    for span in spans(lab, since):
        found[span.vmid] = found.get(span.vmid, 0) + span.ended - span.began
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
        elif task["type"] in _ON and int(task["id"]) in off and task.get("status", "OK").startswith(_NOT_FAILED):
            yield int(task["id"]), off.pop(int(task["id"])), task.get("endtime", task["starttime"])


def rebooting_each_node(cluster: dict[str, Any]) -> dict[int, float]:
    """Return the downtime of each guest if the nodes just reboot, one after the other."""
    lab = Lab.from_dict(_without_kills(cluster))
    lab.advance(240)
    for node in cluster["nodes"]:
        _reboot(lab, node)
    return downtimes(lab)


def _without_kills(cluster: dict[str, Any]) -> dict[str, Any]:
    """Return a copy of the cluster in whose reboots each guest shuts down cleanly.

    HA cuts the power of a VM after 60 s, which is quicker than any shutdown. Where it would, its guests only keep their
    place in the order: last down, and first up.
    """
    cluster = copy.deepcopy(cluster)
    managed = [guest for guest in cluster["guests"].values() if guest.get("ha")]
    if any(int(guest.get("shutdown", "0s").removesuffix("s")) >= 60 for guest in managed):
        cluster.pop("ha", None)
        for guest in managed:
            del guest["ha"]
            guest |= {"onboot": 1, "startup": "order=0,down=400"}
    return cluster


def _reboot(lab: Lab, name: str) -> None:
    """Reboot a node, and wait until its guests run again."""
    node, began, before = lab.cluster.nodes[name], lab.cluster.engine.now, places(lab)
    lab.post(f"/nodes/{name}/status", {"command": "reboot"})
    while node.boot_time < began or places(lab) != before:
        assert lab.cluster.engine.now < began + _REBOOT_S, (
            f"the guests of {name} have not come back from a plain reboot"
        )
        lab.advance(10)
    lab.advance(30)


@dataclass(frozen=True)
class Ways:
    """What each way costs one guest, in seconds.

    :ivar trips: the way there and back, for each node that it can get to.
    :ivar stay: the reboot of its node, if that waits for no other guest.
    :ivar order: its place in the startup order.
    :ivar up: how long the next guest waits after its start.
    """

    trips: dict[str, float]
    stay: float
    shutdown: float
    used: int
    ha: bool
    vmid: int
    order: float
    up: int

    @property
    def live(self) -> list[str]:
        return [node for node, cost in self.trips.items() if not cost]


class Choices:
    """The choices for the guests of each node, while those of the others are at home.

    So only one home is down at a time. A trip that costs a guest more than its ``plain`` reboot allows is no choice.
    """

    def __init__(self, cluster: dict[str, Any], plain: dict[int, float]) -> None:
        lab = Lab.from_dict(copy.deepcopy(cluster))
        self.free = {name: node.memory - node.own_memory for name, node in lab.cluster.nodes.items()}
        self.guests: dict[str, list[Ways]] = {name: [] for name in self.free}
        for vmid, home in places(lab).items():
            ways = _try_ways(lab, cluster, vmid)
            trips = {node: cost for node, cost in ways.trips.items() if cost <= allowed_s(plain[vmid])}
            self.free[home] -= ways.used
            self.guests[home].append(replace(ways, trips=trips))
        for guests in self.guests.values():
            guests.sort(key=lambda guest: -guest.used)

    def best(self) -> tuple[float, list[int]]:
        """Return the least downtime among the choices that keep the most HA-managed guests online, and who stays."""
        total, staying = 0.0, []
        for guests in self.guests.values():
            _ha_down, cost, vmids = self._best_of_node(guests)
            total += cost
            staying += vmids
        return total, staying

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

    def _best_of_node(self, guests: list[Ways]) -> tuple[float, float, list[int]]:
        """Return how many HA-managed guests stay although they could migrate live, the downtime, and who stays."""
        best: tuple[float, float, list[int]] = (math.inf, math.inf, [])
        movable = [guest for guest in guests if guest.trips]
        for count in range(len(movable) + 1):
            for moving in combinations(movable, count):
                gone = {guest.vmid for guest in moving}
                staying = [guest for guest in guests if guest.vmid not in gone]
                ha_down = sum(guest.ha and bool(guest.live) for guest in staying)
                cost = _cost_of_staying(staying)
                floor = cost + sum(min(guest.trips.values()) for guest in moving)
                if (ha_down, floor) >= best[:2]:
                    continue
                cost += _cheapest_packing(list(moving), dict(self.free))
                if cost < math.inf:
                    best = min(best, (ha_down, cost, [guest.vmid for guest in staying]))
        return best


def _cost_of_staying(guests: list[Ways]) -> float:
    """Return the downtime of guests that wait for each other as in a plain reboot, where HA's guests have no order."""
    groups: dict[float, list[Ways]] = {}
    for guest in sorted(guests, key=lambda guest: guest.vmid):
        groups.setdefault(-1 if guest.ha else guest.order, []).append(guest)
    total = waiting = 0.0
    # A group waits for the shutdowns of all that start before it, and then for their delays.
    for _order, group in sorted(groups.items()):
        waiting += max(guest.shutdown for guest in group)
        for guest in group:
            total += guest.stay - guest.shutdown + waiting
            waiting += 0 if guest.ha else guest.up
    return total


def _cheapest_packing(guests: list[Ways], free: dict[str, int]) -> float:
    """Return the least cost of the trips with which all guests fit; infinite if they do not."""
    if not guests:
        return 0.0
    targets = {node for guest in guests for node in guest.trips}
    if sum(guest.used for guest in guests) > sum(max(0, free[node]) for node in targets):
        return math.inf
    first, *others = guests
    floor = sum(min(guest.trips.values()) for guest in guests)
    best = math.inf
    for node, cost in first.trips.items():
        if free[node] >= first.used and best > floor:
            best = min(best, cost + _cheapest_packing(others, free | {node: free[node] - first.used}))
    return best


def _try_ways(lab: Lab, cluster: dict[str, Any], vmid: int) -> Ways:
    guest = cluster["guests"][vmid]
    trips, tried = {}, {}
    for name in lab.cluster.nodes:
        if name == guest["node"]:
            continue
        # For a guest that is alone, nodes only differ in their CPU, and in whether they have its replica.
        sort = (lab.get(f"/nodes/{name}/status")["cpuinfo"]["flags"], name in guest.get("replicate", ()))
        if sort not in tried:
            tried[sort] = _round_trip(cluster, vmid, name)
        trips[name] = tried[sort]
    startup = lab.cluster.config(lab.cluster.guest(vmid)).current.get("startup", "")
    settings = dict(re.findall(r"(\w+)=(\d+)", startup))
    return Ways(
        trips=trips,
        stay=_stay(cluster, vmid),
        shutdown=lab.cluster.trait(vmid).shutdown_seconds,
        used=needed_memory(lab, vmid),
        ha="ha" in guest,
        vmid=vmid,
        order=float(settings.get("order", math.inf)),
        up=int(settings.get("up", 0)),
    )


def _alone(cluster: dict[str, Any], vmid: int) -> Lab:
    """Return a lab with only this guest, outside HA. Its ISO is out, which costs no downtime."""
    guest = {key: value for key, value in cluster["guests"][vmid].items() if key not in ("iso", "ha")}
    rest = {key: value for key, value in cluster.items() if key not in ("ha", "backup_jobs", "routine")}
    lab = Lab.from_dict(copy.deepcopy(rest | {"guests": {vmid: guest}}))
    lab.advance(15)
    return lab


def _stay(cluster: dict[str, Any], vmid: int) -> float:
    """Return the downtime of a plain reboot."""
    lab = _alone(cluster, vmid)
    _reboot(lab, cluster["guests"][vmid]["node"])
    return downtimes(lab)[vmid]


def _round_trip(cluster: dict[str, Any], vmid: int, target: str) -> float:
    """Return the downtime of the way to a target and back, without live pauses; infinite if there is none."""
    lab, home = _alone(cluster, vmid), cluster["guests"][vmid]["node"]
    if _move_live(lab, vmid, home, target):
        # One that cannot return live may stay away.
        return 0
    if not _move_with_restart(lab, vmid, home, target):
        return math.inf
    lab.advance(lab.cluster.trait(vmid).boot_seconds)
    if not (_move_live(lab, vmid, target, home) or _move_with_restart(lab, vmid, target, home)):
        return math.inf
    return downtimes(lab)[vmid]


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
