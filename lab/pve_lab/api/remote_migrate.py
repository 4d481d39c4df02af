# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``POST …/remote_migrate``, and what else a node asks of the other cluster."""

from __future__ import annotations

from typing import Any
from urllib.parse import urlsplit

from pve_lab.api import certificates
from pve_lab.api.qemu import NODE, VMID
from pve_lab.api.qemu_migrate import storage_map
from pve_lab.errors import ApiFault, BadParameters, Die
from pve_lab.guests.locks import check_lock, locked, migration_lock
from pve_lab.guests.migrate.options import Options
from pve_lab.guests.remote.lxc import RemoteContainer
from pve_lab.guests.remote.qemu import RemoteVm
from pve_lab.guests.remote.tunnel import Destination, relayed
from pve_lab.guests.replication.jobs import of_guest
from pve_lab.http.params import property_format
from pve_lab.http.router import Call, Param, opt, route
from pve_lab.pve.cluster import Cluster
from pve_lab.pve.formats import parse_property_string
from pve_lab.pve.node import Node
from pve_lab.pve.tasks import Task
from pve_lab.sim.engine import Sim

property_format(
    "proxmox-remote",
    Param("apitoken"),
    Param("host", format="address"),
    opt("port", "integer"),
    opt("fingerprint", pattern=r"([A-Fa-f0-9]{2}:){31}[A-Fa-f0-9]{2}"),
)
_PARAMS = (
    NODE,
    VMID,
    Param("target-endpoint", format="proxmox-remote"),
    Param("target-storage", format="storage-pair-list"),
    Param("target-bridge", format="bridge-pair-list"),
    opt("target-vmid", "integer", format="pve-vmid", minimum=100, maximum=999_999_999),
    opt("online", "boolean"),
    opt("delete", "boolean"),
    opt("allow-new-uid", "boolean", since=(9, 3)),
)


def _may_send(call: Call) -> None:
    more = ("VM.Audit", "VM.Config.Disk") if call.node.release >= (9, 3) else ()
    call.require(f"/vms/{call.params['vmid']}", *more, "VM.Migrate")


@route("POST", "/nodes/{node}/qemu/{vmid}/remote_migrate", *_PARAMS, opt("bwlimit", "integer", minimum=0),
       permission=_may_send, protected=True)  # fmt: skip
def send_vm(call: Call) -> str:
    return _send(call, "qemu")


@route("POST", "/nodes/{node}/lxc/{vmid}/remote_migrate", *_PARAMS, opt("bwlimit", "number", minimum=0),
       opt("restart", "boolean"), opt("timeout", "integer"), permission=_may_send, protected=True)  # fmt: skip
def send_container(call: Call) -> str:
    return _send(call, "lxc")


def _send(call: Call, type: str) -> str:
    cluster, node, vmid, is_vm = call.cluster, call.node, call["vmid"], type == "qemu"
    cluster.check_quorum(node)
    entry = cluster.entry_on(node, type, vmid)
    config = cluster.config(entry)
    if node.release >= (9, 3) and call.get("delete"):
        call.require(f"/vms/{vmid}", "VM.Allocate")
    if node.release >= (9, 3) and config.current.keys() & {"cicustom", "cipassword"}:
        call.require(f"/vms/{vmid}", "VM.Config.Cloudinit")
    check_lock(config, type)
    if cluster.ha.sid(entry) in cluster.ha.resources():
        raise BadParameters({"vmid": f"cannot remote-migrate {'VM' if is_vm else 'CT'} that is configured for HA"})
    if is_vm and of_guest(cluster, vmid):
        raise Die("cannot remote-migrate replicated VM")
    if vmid in node.running and not (call.get("online") or call.get("restart")):
        what = "VM without --online" if is_vm else "container without --online or --restart"
        raise Die(f"can't migrate running {what}")
    options = Options(
        call.identity, online=bool(call.get("online")), timeout=call.get("timeout", 180),
        storages=storage_map(call, "target-storage"), bwlimit=call.get("bwlimit"),
    )  # fmt: skip
    if options.storages.identity:
        raise Die("remote migration requires explicit storage mapping!")
    to = _destination(call)
    model = parse_property_string(config.current.get("cpu", ""), "cputype").get("cputype", "")
    if model.startswith("custom-") and node.release >= (9, 2) and _model(cluster, model) != _model(to.cluster, model):
        raise Die(f"CPU {model} config mismatch")

    def worker(task: Task) -> Sim:
        work = (RemoteVm if is_vm else RemoteContainer)(cluster, node, task, vmid, to.node, options)
        work.to = to
        yield cluster.engine.sleep(0.13)
        yield from locked(cluster, node.name, migration_lock(vmid), task, work.run(), task=task)

    name = "qmigrate" if is_vm else "vzmigrate"
    return cluster.tasks.fork_worker(node, name, str(vmid), call.identity.authuser, worker).upid


def _reach(cluster: Cluster, host: str, port: int) -> tuple[Cluster, Node]:
    """Return the node of the other cluster with this simulated address. No real connection is opened."""
    other, why = cluster.remote, "No route to host"
    for node in other.nodes.values() if other is not None else ():
        if node.up and host in {node.name, node.address, *(nic.cidr.partition("/")[0] for nic in node.nics)}:
            if other is not None and port == 8006 and node.proxy_up:
                return other, node
            why = "Connection refused"
    raise Die(f"500 Can't connect to {host}:{port} ({why})")


def _destination(call: Call) -> Destination:
    endpoint = parse_property_string(call["target-endpoint"])
    other, node = _reach(call.cluster, endpoint["host"], int(endpoint.get("port", 8006)))
    shown = certificates.shown(other, node.name)
    if endpoint.get("fingerprint", "").upper() != shown:
        raise Die(f"fingerprint '{shown}' not verified, abort!")
    token = endpoint["apitoken"].removeprefix("PVEAPIToken=")
    user = other.users.verify_token(token)
    if user is None:
        raise Die("401 Authentication failed!")
    try:
        other.users.require(user, "/", "Sys.Audit")
    except ApiFault as fault:
        raise relayed(fault) from fault
    return Destination(
        other, node, user, call.get("target-vmid", call["vmid"]), storage_map(call, "target-bridge"),
        bool(call.get("delete")), token != endpoint["apitoken"], bool(call.get("allow-new-uid")),
    )  # fmt: skip


def _model(cluster: Cluster, name: str) -> dict[str, Any]:
    name = name.removeprefix("custom-")
    if name not in cluster.file.get("cpu_models", {}):
        raise Die(f"Custom cputype '{name}' not found")
    return {"cputype": f"custom-{name}", **cluster.file["cpu_models"][name]}


@route("GET", "/cluster/qemu/custom-cpu-models/{cputype}", since=(9, 2))
def cpu_model(call: Call) -> dict[str, Any]:
    path = f"/mapping/cpu/{call['cputype'].removeprefix('custom-')}"
    call.require(path, "Mapping.Audit", "Mapping.Use", "Mapping.Modify", any_of=True)
    return _model(call.cluster, call["cputype"])


def _may_connect(call: Call) -> None:
    if not call.may("/", "Sys.Audit", "Sys.Modify"):
        call.require(f"/nodes/{call.params['node']}", "Sys.AccessNetwork")


@route("GET", "/nodes/{node}/query-url-metadata", NODE, Param("url", pattern="https?://.*"),
       opt("verify-certificates", "boolean"), permission=_may_connect)  # fmt: skip
def query_url(call: Call) -> None:
    """Only the nodes of the other cluster answer, and pveproxy does not support HEAD."""
    url = urlsplit(call["url"])
    try:
        _reach(call.cluster, url.hostname or "", url.port or 443)
    except Die as fault:
        raise Die(f"invalid server response: '{fault.reason}'") from fault
    raise Die("invalid server response: '501 method 'HEAD' not available'")
