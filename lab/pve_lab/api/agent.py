# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``/nodes/{node}/qemu/{vmid}/agent`` (qemu-server API2/Qemu/Agent.pm): what is asked of the guest agent."""

from __future__ import annotations

import ipaddress
from typing import Any

import pve_lab.remote_shell  # noqa: F401  # pylint: disable=unused-import  # registers the shell's commands
from pve_lab.api.qemu import NODE, VMID, entry
from pve_lab.errors import Die
from pve_lab.guests.inside import has_booted, run_inside, starts
from pve_lab.guests.trim import trim
from pve_lab.http.router import Call, Param, check, opt, route
from pve_lab.pve.formats import parse_property_string
from pve_lab.sim.engine import Sim

_NO_ANSWER = 3.0
"""Seconds until Proxmox VE gives up on an agent."""
_ASK = check("/vms/{vmid}", "VM.GuestAgent.Audit", "VM.GuestAgent.Unrestricted", any_of=True)
_TRIM = check("/vms/{vmid}", "VM.GuestAgent.FileSystemMgmt", "VM.GuestAgent.Unrestricted", any_of=True)
_DO = check("/vms/{vmid}", "VM.GuestAgent.Unrestricted")


def _agent(call: Call) -> Sim:
    """:raises Die: the VM does not run, has no agent configured when it started, or none that answers."""
    vmid, cluster = entry(call).vmid, call.cluster
    if vmid not in call.node.running:
        raise Die(f"VM {vmid} is not running")
    config = cluster.config(entry(call)).current
    if parse_property_string(config.get("agent", ""), "enabled").get("enabled") != "1":
        raise Die("No QEMU guest agent configured")
    if not starts(cluster, call.node, vmid)[0].guest_agent or not has_booted(cluster, call.node, vmid):
        yield cluster.engine.sleep(_NO_ANSWER)
        raise Die("QEMU guest agent is not running")


@route("POST", "/nodes/{node}/qemu/{vmid}/agent/ping", NODE, VMID, permission=_ASK, protected=True)
def ping(call: Call) -> Sim:
    yield from _agent(call)
    return {"result": {}}


@route("GET", "/nodes/{node}/qemu/{vmid}/agent/network-get-interfaces", NODE, VMID, permission=_ASK, protected=True)
def interfaces(call: Call) -> Sim:
    yield from _agent(call)
    own = call.cluster.trait(int(call["vmid"])).addresses
    return {"result": [_interface("lo", ["127.0.0.1/8"]), *([_interface("eth0", own)] if own else [])]}


@route("GET", "/nodes/{node}/qemu/{vmid}/agent/get-fsinfo", NODE, VMID, permission=_ASK, protected=True)
def file_systems(call: Call) -> Sim:
    """Linux lists what it has mounted, and Windows each disc in a drive."""
    yield from _agent(call)
    config, traits = call.cluster.config(entry(call)).current, call.cluster.trait(int(call["vmid"]))
    loaded = [key for key, value in sorted(config.items()) if ":iso/" in value]
    if config.get("ostype", "").startswith("w"):
        rows = [("Volume", "C:\\", "NTFS")]
        rows += [("Volume", f"{chr(ord('D') + number)}:\\", "CDFS") for number in range(len(loaded))]
    else:
        rows = [("sda1", "/", "ext4")]
        rows += [
            (f"sr{number}", f"/mnt/{key}", "iso9660") for number, key in enumerate(loaded) if key in traits.mounted
        ]
    return {"result": [{"name": name, "mountpoint": path, "type": kind, "disk": []} for name, path, kind in rows]}


def _interface(name: str, addresses: list[str]) -> dict[str, Any]:
    rows = [
        {"ip-address": str(item.ip), "ip-address-type": f"ipv{item.version}", "prefix": item.network.prefixlen}
        for item in map(ipaddress.ip_interface, addresses)
    ]
    return {"name": name, "ip-addresses": rows}


@route("POST", "/nodes/{node}/qemu/{vmid}/agent/fstrim", NODE, VMID, permission=_TRIM, protected=True)
def fstrim(call: Call) -> Sim:
    yield from _agent(call)
    yield call.cluster.engine.sleep(1.0)
    return {"result": {"paths": [{"path": "/", "minimum": 0, "trimmed": trim(call.cluster, call.node, call["vmid"])}]}}


@route("POST", "/nodes/{node}/qemu/{vmid}/agent/exec", NODE, VMID, Param("command", "array"),
       opt("input-data", max_length=65536), permission=_DO, protected=True)  # fmt: skip
def execute(call: Call) -> Sim:
    """The process ends at once. Its number is its exit code, and a thousand."""
    yield from _agent(call)
    return {"pid": 1000 + run_inside(call.cluster, call.node, call["vmid"], " ".join(call["command"]))}


@route("GET", "/nodes/{node}/qemu/{vmid}/agent/exec-status", NODE, VMID, Param("pid", "integer"), permission=_DO,
       protected=True)  # fmt: skip
def status(call: Call) -> Sim:
    yield from _agent(call)
    result: dict[str, Any] = {"exited": 1, "exitcode": call["pid"] - 1000}
    return result
