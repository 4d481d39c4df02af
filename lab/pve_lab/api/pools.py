# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Resource pools (pve-manager API2/Pool.pm)."""

from __future__ import annotations

from typing import Any

from pve_lab.errors import Die
from pve_lab.http.router import Call, Param, opt, route
from pve_lab.http.router import check as needs
from pve_lab.pve.formats import split_list
from pve_lab.pve.resources import Resources
from pve_lab.pve.usercfg import Pool, UserCfg

POOLID = Param("poolid", format="pve-poolid")
_ALLOCATE = needs("/pool/{poolid}", "Pool.Allocate")
_TYPE = opt("type", enum=("qemu", "lxc", "storage"))
_CHANGES = (
    opt("comment"),
    opt("vms", format="pve-vmid-list"),
    opt("storage", format="pve-storage-id-list"),
    opt("allow-move", "boolean"),
    opt("delete", "boolean"),
)


@route("GET", "/pools", opt("poolid", format="pve-poolid"), _TYPE)
def pools(call: Call) -> list[dict[str, Any]]:
    found = call.cluster.users.cfg.pools
    wanted = call.get("poolid")
    if wanted is not None and wanted not in found:
        raise Die(f"pool '{wanted}' does not exist")
    rows = []
    for name, pool in found.items():
        if wanted not in (None, name) or not call.may(f"/pool/{name}", "Pool.Audit"):
            continue
        row: dict[str, Any] = {"poolid": name}
        if pool.comment:
            row["comment"] = pool.comment
        if wanted is not None:
            row["members"] = _members(call, set(pool.vms), set(pool.storage))
        rows.append(row)
    return rows


def _members(call: Call, vms: set[int], storages: set[str]) -> list[dict[str, Any]]:
    rows = Resources(call.cluster, call.node, call.worker)
    wanted = call.get("type")
    found = [row for row in rows.guests(lambda *_path: True) if row["vmid"] in vms]
    found += [row for row in rows.storages(lambda *_path: True) if row["storage"] in storages]
    return [row for row in found if wanted in (None, row["type"])]


@route("GET", "/pools/{poolid}", POOLID, _TYPE, permission=needs("/pool/{poolid}", "Pool.Audit"))
def read_pool(call: Call) -> dict[str, Any]:
    return dict(pools(call)[0])


@route("POST", "/pools", POOLID, opt("comment"), permission=_ALLOCATE, protected=True)
def create_pool(call: Call) -> None:
    name = call["poolid"]

    def change(cfg: UserCfg) -> None:
        if name in cfg.pools:
            raise Die(f"pool '{name}' already exists")
        parent, _slash, leaf = name.rpartition("/")
        if parent and parent not in cfg.pools:
            raise Die(f"parent '{parent}' of pool '{name}' does not exist")
        if not leaf[0].isalpha():
            raise Die("pool name must start with a letter")
        cfg.pools[name] = Pool(comment=(call.get("comment") or "").strip(" "))

    call.cluster.users.edit(change, call.node, "create pool failed")


@route("PUT", "/pools/{poolid}", POOLID, *_CHANGES, permission=_ALLOCATE, protected=True)
@route("PUT", "/pools", POOLID, *_CHANGES, permission=_ALLOCATE, protected=True)
def update_pool(call: Call) -> None:
    name = call["poolid"]

    def change(cfg: UserCfg) -> None:
        if name not in cfg.pools:
            raise Die(f"pool '{name}' does not exist")
        pool = cfg.pools[name]
        pool.comment = call.get("comment", pool.comment).strip(" ")
        for vmid in map(int, split_list(call.get("vms", ""))):
            call.require(f"/vms/{vmid}", "Permissions.Modify", "VM.Allocate", any_of=True)
            _change_member(call, pool.vms, vmid, f"VM {vmid}")
            for other in (other for other in cfg.pools if other != name and vmid in cfg.pools[other].vms):
                if not call.get("allow-move"):
                    raise Die(f"VM {vmid} belongs already to pool '{other}' and 'allow-move' is not set")
                call.require(f"/pool/{other}", "Pool.Allocate")
                del cfg.pools[other].vms[vmid]
        for storage in split_list(call.get("storage", "")):
            call.require(f"/storage/{storage}", "Permissions.Modify", "Datastore.Allocate", any_of=True)
            _change_member(call, pool.storage, storage, f"Storage '{storage}'")

    call.cluster.users.edit(change, call.node, "update pools failed")


def _change_member(call: Call, members: dict[Any, None], member: int | str, label: str) -> None:
    if bool(call.get("delete")) != (member in members):
        raise Die(f"{label} is {'already' if member in members else 'not'} a pool member")
    if member in members:
        del members[member]
    else:
        members[member] = None


@route("DELETE", "/pools/{poolid}", POOLID, permission=_ALLOCATE, protected=True)
@route("DELETE", "/pools", POOLID, permission=_ALLOCATE, protected=True)
def delete_pool(call: Call) -> None:
    name = call["poolid"]

    def change(cfg: UserCfg) -> None:
        if name not in cfg.pools:
            raise Die(f"pool '{name}' does not exist")
        inner = sorted(other for other in cfg.pools if other.rpartition("/")[0] == name)
        if inner:
            raise Die(f"pool '{name}' is not empty (contains pool '{inner[0]}')")
        for vmid in sorted(cfg.pools[name].vms, key=str):
            if call.cluster.guest(vmid) is not None:
                raise Die(f"pool '{name}' is not empty (contains VM {vmid})")
        for storage in sorted(cfg.pools[name].storage):
            if storage in call.cluster.storages.definitions():
                raise Die(f"pool '{name}' is not empty (contains storage '{storage}')")
        del cfg.pools[name]
        cfg.acl.pop(f"/pool/{name}", None)

    call.cluster.users.edit(change, call.node, "delete pool failed")
