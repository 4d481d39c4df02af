# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""One task with ``layouts``, beside a task for each guest and beside ``apply``, and what it costs on a large cluster.

Durations are simulated. CPU time is that of the module, without the lab's.
"""

from __future__ import annotations

import gc
import json
import math
import time
from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Any
from unittest import mock

from pve_lab.guests.replication.jobs import jobs, of_guest
from pve_lab.guests.replication.status import state_of
from tests.helpers.by_token import succeeds, task
from tests.helpers.client import Answer, Lab
from tests.helpers.wire import scratch

Options = dict[str, Any]
STORAGES = {
    "tank": {"type": "zfspool", "pool": "tank", "size": "40T", "sparse": True},
    "nas": {"type": "nfs", "server": "10.0.0.5", "export": "/pve", "content": "images", "size": "80T"},
}
MUST_BE_ZERO = ("layouts_longer_without_failover_s",)


def measure(tiny: bool = False) -> dict[str, float]:
    with scratch():
        return {
            **_leave_nfs(2 if tiny else 20),
            **_add_replicas(2 if tiny else 24),
            **_idle(*((2, 4) if tiny else (500, 5000))),
            **_changes_among(*((8, 2) if tiny else (5000, 500))),
            **_plan(4 if tiny else 500),
        }


def _leave_nfs(count: int) -> dict[str, float]:
    """HA-managed VMs on four nodes get from NFS to replicated ZFS."""
    places, guest = _places(count, 4), {"ha": True, "disk": {"storage": "nas", "size": "16G", "used": "14G"}}
    layouts = {str(vmid): {"storage": "tank", "replicas": [other]} for vmid, (_node, other) in places.items()}
    each = [{"guest": name, **entry} for name, entry in layouts.items()]
    alone, exposed_alone = _timed(_lab(places, guest, "1Gbit"), "guest_layout", each)
    lab = _lab(places, guest, "1Gbit")
    planned = succeeds(lab, "guest_layout", layouts=layouts, check=True)["total"]["duration_s"]
    seconds, exposed = _timed(lab, "guest_layout", [{"layouts": layouts}])
    return {
        "layouts_leave_nfs_s": round(seconds),
        "layouts_leave_nfs_over_a_task_each": round(seconds / alone, 2),
        "layouts_leave_nfs_plan_over_time": round(planned / seconds, 2),
        "layouts_without_failover_s": round(exposed),
        "layouts_without_failover_alone_s": round(exposed_alone),
        "layouts_longer_without_failover_s": max(0, round(exposed - exposed_alone)),
    }


def _add_replicas(count: int) -> dict[str, float]:
    places, guest = _places(count, 4), {"disk": {"storage": "tank", "size": "8G", "used": "4G"}}
    layouts = {str(vmid): {"replicas": [other]} for vmid, (_node, other) in places.items()}
    rules = [{"name": f"g{vmid}", "guests": [vmid], "replicas": list(nodes)} for vmid, nodes in places.items()]
    applied, _ = _timed(_lab(places, guest), "apply", [{"wanted": {"replication_rules": rules}}])
    alone, _ = _timed(_lab(places, guest), "guest_layout", [{"guest": name, **layouts[name]} for name in layouts])
    lab = _lab(places, guest)
    planned = succeeds(lab, "guest_layout", layouts=layouts, check=True)["total"]["duration_s"]
    seconds, _ = _timed(lab, "guest_layout", [{"layouts": layouts}])
    return {
        "layouts_replicas_s": round(seconds),
        "layouts_replicas_over_apply": round(seconds / applied, 2),
        "layouts_replicas_over_a_task_each": round(seconds / alone, 2),
        "layouts_replicas_plan_over_time": round(planned / seconds, 2),
    }


def _idle(few: int, many: int) -> dict[str, float]:
    """Guests on 32 nodes have their node, storage and replica."""
    costs = []
    for count in (few, many):
        places = _places(count, min(count, 32))
        layouts = {
            f"g{vmid}": {"node": node, "storage": "tank", "replicas": [other]} for vmid, (node, other) in places.items()
        }
        result, cost = _cost(_lab(places, {"disk": "tank:4G"}, is_replicated=True), layouts=layouts)
        assert not result["changed"] and not result.get("failed")
        costs.append(cost)
    small, large = costs
    figures = {f"layouts_idle_{name}_{many}": round(large[name], 1) for name in large}
    return figures | {f"layouts_idle_{name}_{many}_over_{few}": round(large[name] / small[name], 1) for name in large}


def _changes_among(count: int, changing: int) -> dict[str, float]:
    """HA-managed guests on 32 nodes have a replica and our HA rule. All are listed, and some get a new entry."""
    places = _places(count, min(count, 32))
    lab = _lab(places, {"ha": True, "disk": "tank:4G"}, is_replicated=True)
    for nodes in sorted(set(places.values())):
        sids = ",".join(f"vm:{vmid}" for vmid in places if places[vmid] == nodes)
        rule = {"rule": f"replicas-{'-'.join(nodes)}", "type": "node-affinity", "nodes": ",".join(nodes), "strict": 1}
        lab.post("/cluster/ha/rules", rule | {"resources": sids})
    idle = {
        f"g{vmid}": {"node": node, "storage": "tank", "replicas": [node, other]}
        for vmid, (node, other) in places.items()
    }
    migrating = {name: entry | {"node": entry["replicas"][1]} for name, entry in list(idle.items())[:changing]}
    # Without SSH, nobody can see whether the disks have snapshots of other tools.
    refused = {name: entry | {"storage": "nas", "replicas": []} for name, entry in migrating.items()}
    moving = {name: entry | {"accept": ["zfs-snapshots-unknown"]} for name, entry in refused.items()}
    plans = {"idle": {}, "changes": migrating, "refusals": refused, "disk_moves": moving}

    # Other programs slow a process down, so the plans take turns, and the best time of each counts.
    seconds = dict.fromkeys(plans, math.inf)
    for name, entries in [*plans.items()] * 3:
        result, cost = _cost(lab, layouts=idle | entries, check=True)
        outcome = "failed" if entries is refused else "changed"
        assert [guest for guest, row in result["guests"].items() if row.get(outcome)] == list(entries)
        seconds[name] = min(seconds[name], cost["cpu_s"])
    idle_s = seconds.pop("idle")
    figures = {f"layouts_{changing}_{name}_over_idle": round(value / idle_s, 2) for name, value in seconds.items()}
    return {f"layouts_idle_with_ha_cpu_s_{count}": round(idle_s, 1), **figures}


def _plan(count: int) -> dict[str, float]:
    """On eight nodes, each HA-managed guest is to migrate, to leave NFS for ZFS, and to get a replica."""
    places = _places(count, min(count, 8))
    layouts = {
        f"g{vmid}": {"node": other, "storage": "tank", "replicas": [node]} for vmid, (node, other) in places.items()
    }
    result, cost = _cost(_lab(places, {"ha": True, "disk": "nas:4G"}), layouts=layouts, check=True)
    assert all(row["changed"] for row in result["guests"].values())
    return {f"layouts_plan_{name}_{count}": round(value, 1) for name, value in cost.items()}


def _places(count: int, nodes: int) -> dict[int, tuple[str, str]]:
    """Return the node of each guest, and the next one."""
    return {100 + number: (f"pve{number % nodes + 1}", f"pve{(number + 1) % nodes + 1}") for number in range(count)}


def _lab(
    places: Mapping[int, Sequence[str]], guest: Options, speed: str = "10Gbit", is_replicated: bool = False
) -> Lab:
    """Return a cluster in which corosync has two links."""
    network = {
        "eno1": {"speed": speed},
        "vmbr0": {"address": "10.0.0.1<n>/24", "ports": "eno1", "speed": speed},
        "eno2": {"address": "10.1.0.1<n>/24", "speed": speed},
    }
    addresses = {"address": "10.0.0.1<n>", "links": ["10.0.0.1<n>", "10.1.0.1<n>"]}
    guests = {
        vmid: {"node": node, "name": f"g{vmid}"}
        | ({"replicate": {other: {"schedule": "23:30"}}} if is_replicated else {})
        for vmid, (node, other) in places.items()
    }
    lab = Lab.from_dict(
        {
            "node_defaults": {"memory": "512G", "network": network, **addresses},
            "nodes": list(dict.fromkeys(node for nodes in places.values() for node in nodes)),
            "storages": STORAGES,
            "ha": {"settled": True},
            "guest_defaults": {"memory": "512M", **guest},
            "guests": guests,
        }
    )
    lab.advance(30)
    return lab


def _timed(lab: Lab, module: str, tasks: Sequence[Options]) -> tuple[float, float]:
    """Return the seconds until each guest has a copy, and the most for which one was on ZFS without."""
    began, advance, bare = lab.now, lab.advance, Counter[int]()
    waiting = set(lab.cluster.fs.vmlist)

    def watch(seconds: float) -> None:
        for vmid in [vmid for vmid in waiting if _is_on_zfs(lab, vmid)]:
            if _has_copy(lab, vmid):
                waiting.remove(vmid)
            else:
                bare[vmid] += seconds
        advance(seconds)

    with mock.patch.object(lab, "advance", watch):
        for options in tasks:
            succeeds(lab, module, **options)
    assert len(jobs(lab.cluster)) == len(lab.cluster.fs.vmlist)
    watch(0)
    while waiting:
        assert lab.now - began < 86400, f"no copy of {waiting}"
        watch(1)
    return lab.now - began, max(bare.values(), default=0)


def _is_on_zfs(lab: Lab, vmid: int) -> bool:
    return bool(lab.cluster.config(lab.cluster.guest(vmid)).current["scsi0"].startswith("tank:"))


def _has_copy(lab: Lab, vmid: int) -> bool:
    node = lab.cluster.nodes[lab.cluster.guest(vmid).node]
    return any(state_of(node, job)["last_sync"] for job in of_guest(lab.cluster, vmid))


def _cost(lab: Lab, **options: Any) -> tuple[Options, dict[str, float]]:
    """Return the result of ``guest_layout``, and its requests, the kilobytes of their answers, and its CPU time."""
    request, cost = lab.request, dict.fromkeys(("requests", "kb", "cpu_s"), 0.0)

    def counting(*given: Any, **named: Any) -> Answer:
        began = time.process_time()
        answer = request(*given, **named)
        cost["requests"] += 1
        cost["kb"] += len(json.dumps(answer.body)) / 1000
        cost["cpu_s"] -= time.process_time() - began
        return answer

    # The garbage collector would search the lab's objects at the module's cost.
    gc.collect()
    gc.freeze()
    with mock.patch.object(lab, "request", counting):
        began = time.process_time()
        result = task(lab, "guest_layout", shells=False, **options)
        cost["cpu_s"] += time.process_time() - began
    gc.unfreeze()
    return result, cost
