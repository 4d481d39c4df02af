# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Statistics of nodes and guests (pve-cluster RRD.pm). Every node has all of them, so no request is passed on.

The lab keeps no history: it shows the same memory for all the time until a guest stopped or its node was last heard of.
"""

from __future__ import annotations

from typing import Any

from pve_lab.api.qemu import NODE, VMID
from pve_lab.errors import Die
from pve_lab.http.router import Call, Param, check, opt, route
from pve_lab.pve.memory import memory_used
from pve_lab.pve.node import ARC_STATISTICS
from pve_lab.pve.pvestatd import guest_memory

_FRAMES = {"hour": (60, 60), "day": (60, 1440), "week": (1800, 336), "month": (1800, 1440), "year": (21600, 1440)}
_BEFORE_9 = {"hour": (60, 70), "day": (1800, 70), "week": (10800, 70), "month": (43200, 70), "year": (604800, 70)}
_OPTIONS = (Param("timeframe", enum=tuple(_FRAMES)), opt("cf", enum=("AVERAGE", "MAX")))
_GUEST = check("/vms/{vmid}", "VM.Audit")


def _rows(call: Call, node: str, values: dict[str, int]) -> list[dict[str, Any]]:
    step, number = (_FRAMES if call.node.release >= (9, 0) else _BEFORE_9)[call["timeframe"]]
    end = int(call.cluster.engine.now) // step * step
    last = call.cluster.file.get("last_seen", {}).get(node, {}).get("at", end)
    return [
        {"time": time, **(values if time <= last else {})} for time in range(end - (number - 1) * step, end + 1, step)
    ]


@route("GET", "/nodes/{node}/rrddata", NODE, *_OPTIONS, permission=check("/nodes/{node}", "Sys.Audit"), proxyto=None,
       protected=True)  # fmt: skip
def of_node(call: Call) -> list[dict[str, Any]]:
    memory = call.cluster.file.get("removed", {}).get(call["node"]) or call.cluster.node(call["node"]).memory
    values = {"memtotal": memory}
    node = call.cluster.nodes.get(call["node"])
    if node is not None and node.release >= (9, 0):
        values["arcsize"] = int(node.files.get(ARC_STATISTICS, "0").split()[-1])
    return _rows(call, call["node"], values)


@route("GET", "/nodes/{node}/qemu/{vmid}/rrddata", NODE, VMID, *_OPTIONS, permission=_GUEST, proxyto=None,
       protected=True)  # fmt: skip
@route("GET", "/nodes/{node}/lxc/{vmid}/rrddata", NODE, VMID, *_OPTIONS, permission=_GUEST, proxyto=None,
       protected=True)  # fmt: skip
def of_guest(call: Call) -> list[dict[str, Any]]:
    """Only a guest that runs has ``mem`` (pve-manager pvestatd.pm:update_qemu_status)."""
    cluster, vmid = call.cluster, int(call["vmid"])
    entry = cluster.guest(vmid)
    if entry is None:
        raise Die(f"RRD error: opening '/var/lib/rrdcached/db/pve-vm-9.0/{vmid}': No such file or directory")
    seen = cluster.file.get("last_seen", {}).get(entry.node)
    running = seen["running"] if seen else cluster.nodes[entry.node].running
    most = guest_memory(cluster.config(entry), entry.type)
    rows = _rows(call, entry.node, {"maxmem": most})
    for row in rows:
        if "maxmem" in row and (vmid in running or row["time"] <= cluster.statd.last_running.get(vmid, 0)):
            row["mem"] = memory_used(cluster, vmid, most)
    return rows
