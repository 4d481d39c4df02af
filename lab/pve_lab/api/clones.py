# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``…/template`` and ``…/clone`` of a VM (qemu-server API2/Qemu.pm). Of clones, the lab has only linked ones."""

from __future__ import annotations

from pve_lab.api.guest_life import VM_DISKS
from pve_lab.api.qemu import NODE, VMID, entry, fork
from pve_lab.errors import Die
from pve_lab.guests.clones import check_clone, check_template, clone_vm, make_template
from pve_lab.guests.drives import drives
from pve_lab.http.router import Call, Param, check, opt, route

_NOT_SIMULATED = ("bwlimit", "description", "format", "pool", "snapname", "storage", "target")


@route("POST", "/nodes/{node}/qemu/{vmid}/template", NODE, VMID, opt("disk", enum=VM_DISKS),
       permission=check("/vms/{vmid}", "VM.Allocate"), protected=True)  # fmt: skip
def vm_template(call: Call) -> str:
    found = entry(call)
    if "disk" in call.params:
        raise Die("the lab converts only whole VMs to templates")
    check_template(call.cluster, call.node, found)
    return fork(call, "qmtemplate", lambda _task: make_template(call.cluster, call.node, found))


@route(
    "POST", "/nodes/{node}/qemu/{vmid}/clone", NODE, VMID, Param("newid", "integer", minimum=100, maximum=999999999),
    opt("name", format="dns-name"), opt("description"), opt("pool", format="pve-poolid"), opt("full", "boolean"),
    opt("snapname", format="pve-configid", max_length=40), opt("storage", format="pve-storage-id"),
    opt("format", enum=("raw", "qcow2", "vmdk")), opt("target", format="pve-node"),
    opt("bwlimit", "integer", minimum=0), protected=True,
)  # fmt: skip
def vm_clone(call: Call) -> str:
    cluster, node, newid = call.cluster, call.node, call["newid"]
    call.require(f"/vms/{call['vmid']}", "VM.Clone")
    call.require(f"/vms/{newid}", "VM.Allocate")
    cluster.check_quorum(node)
    found = entry(call)
    current = cluster.config(found).current
    if call.get("full") or current.get("template") != "1" or call.params.keys() & set(_NOT_SIMULATED):
        raise Die(f"the lab makes only linked clones of templates, without {', '.join(_NOT_SIMULATED)}")
    for drive in drives(current):
        if drive.storage is not None:
            call.require(f"/storage/{drive.storage}", "Datastore.AllocateSpace")
    check_clone(cluster, node, found, newid)
    return fork(call, "qmclone", lambda task: clone_vm(cluster, node, found, newid, call.get("name"), task))
