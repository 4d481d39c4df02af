# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The least outage that an upgrade can cost, if all guests are to end at home. It uses no code of the collection.

Each way is tried on a lab that has only the one guest, by hand and with no delay between the steps.
"""

from __future__ import annotations

import copy
import math
from typing import Any

from tests.conformance.client import Lab

_OFF = ("qmshutdown", "qmstop", "vzshutdown", "vzstop", "vzmigrate")
_ON = ("qmstart", "vzstart")


def outages(lab: Lab) -> dict[int, int]:
    """Return the seconds for which each guest was off, from the start of its shutdown to the end of its start."""
    lists = (lab.get(f"/nodes/{node}/tasks", {"source": "all", "limit": 5000}) for node in lab.cluster.nodes)
    found: dict[int, int] = {}
    since: dict[int, int] = {}
    for task in sorted((task for rows in lists for task in rows), key=lambda task: task["starttime"]):
        if task["type"] in _OFF:
            since.setdefault(int(task["id"]), task["starttime"])
        elif task["type"] in _ON and int(task["id"]) in since:
            vmid = int(task["id"])
            found[vmid] = found.get(vmid, 0) + task.get("endtime", task["starttime"]) - since.pop(vmid)
    return found


def least_outages(cluster: dict[str, Any]) -> dict[int, float]:
    """Return by VMID the least seconds for which each running guest is off."""
    found = {}
    for vmid, guest in cluster["guests"].items():
        if guest.get("running", True) and not guest.get("template"):
            targets = [name for name in cluster["nodes"] if name != guest["node"]]
            least = math.inf
            for target in targets:
                least = least and min(least, _round_trip(cluster, vmid, target))
            found[vmid] = least and min(least, _stay(cluster, vmid))
    return found


def _alone(cluster: dict[str, Any], vmid: int) -> Lab:
    """Return a lab with only this guest, outside HA. Its disc is out, which costs no outage."""
    guest = {key: value for key, value in cluster["guests"][vmid].items() if key not in ("iso", "ha")}
    guests = {vmid: guest | {"onboot": 1}}
    if "clone_of" in guest:
        guests[guest["clone_of"]] = cluster["guests"][guest["clone_of"]]
    lab = Lab.from_dict(copy.deepcopy(cluster | {"guests": guests}))
    lab.advance(15)
    return lab


def _stay(cluster: dict[str, Any], vmid: int) -> float:
    """Return the outage of a plain reboot."""
    lab = _alone(cluster, vmid)
    lab.post(f"/nodes/{cluster['guests'][vmid]['node']}/status", {"command": "reboot"})
    lab.advance(900)
    return outages(lab)[vmid]


def _round_trip(cluster: dict[str, Any], vmid: int, target: str) -> float:
    """Return the outage of the way to a target and back; infinite if the guest cannot get there."""
    lab, home = _alone(cluster, vmid), cluster["guests"][vmid]["node"]
    if _move_live(lab, vmid, home, target):
        # One that cannot return live may stay away.
        return 0
    if not _move_with_restart(lab, vmid, home, target):
        return math.inf
    if not (_move_live(lab, vmid, target, home) or _move_with_restart(lab, vmid, target, home)):
        return math.inf
    return outages(lab)[vmid]


def _move_live(lab: Lab, vmid: int, source: str, target: str) -> bool:
    if lab.cluster.guest(vmid).type != "qemu":
        return False
    path = f"/nodes/{source}/qemu/{vmid}"
    here, there = (lab.get(f"/nodes/{node}/status")["cpuinfo"] for node in (source, target))
    is_host = lab.get(f"{path}/config").get("cpu") == "host"
    if is_host and not set(here["flags"].split()) <= set(there["flags"].split()):
        return False
    storages = _same_pools(lab, path, target, "targetstorage")
    return _succeeds(lab, f"{path}/migrate", {"target": target, "online": 1, "with-local-disks": 1, **storages})


def _move_with_restart(lab: Lab, vmid: int, source: str, target: str) -> bool:
    kind = lab.cluster.guest(vmid).type
    path = f"/nodes/{source}/{kind}/{vmid}"
    if kind == "lxc":
        storages = _same_pools(lab, path, target, "target-storage")
        return _succeeds(lab, f"{path}/migrate", {"target": target, "restart": 1, **storages})
    return (
        _succeeds(lab, f"{path}/status/shutdown", {})
        and _succeeds(lab, f"{path}/migrate", {"target": target, **_same_pools(lab, path, target, "targetstorage")})
        and _succeeds(lab, f"/nodes/{target}/qemu/{vmid}/status/start", {})
    )


def _same_pools(lab: Lab, path: str, target: str, parameter: str) -> dict[str, str]:
    """Return the parameter that gives the guest's ZFS pool the ID which it has on the target, if it needs one."""
    config = " ".join(map(str, lab.get(f"{path}/config").values()))
    pools = [row for row in lab.get("/storage") if row["type"] == "zfspool"]
    for used in (row for row in pools if f"{row['storage']}:" in config):
        for other in pools:
            if other["pool"] == used["pool"] and target in other["nodes"].split(","):
                return {parameter: f"{used['storage']}:{other['storage']}"}
    return {}


def _succeeds(lab: Lab, path: str, params: dict[str, Any]) -> bool:
    answer = lab.request("POST", path, params)
    return answer.status == 200 and lab.wait_task(answer.data).startswith(("OK", "WARNINGS"))
