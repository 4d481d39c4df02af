# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Destroying guests, and resizing their disks."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from pve_lab.errors import Die
from pve_lab.guests.drives import CT_DISK, VM_DISK, drives, parse_drive, volume_uses
from pve_lab.guests.locks import check_lock, config_lock, locked
from pve_lab.guests.replication.jobs import check_no_jobs, of_guest, save
from pve_lab.ha.config import RESOURCES, print_resources
from pve_lab.pve.formats import (
    GuestConfig,
    format_size,
    parse_section_config,
    parse_size,
    print_section_config,
    split_list,
)
from pve_lab.pve.node import Node
from pve_lab.pve.pmxcfs import VmEntry
from pve_lab.pve.policy import note_destroyed
from pve_lab.pve.storage_types import storage_type
from pve_lab.pve.usercfg import UserCfg
from pve_lab.sim.engine import Sim

if TYPE_CHECKING:
    from pve_lab.pve.cluster import Cluster
    from pve_lab.pve.tasks import Task

DESTROY_SECONDS = 0.5


def check_destroy(cluster: Cluster, entry: VmEntry, purge: bool, force: bool = False) -> None:
    """Both before the task starts and in it.

    :param force: a running container is stopped first.
    :raises Die: protected, running, a locked container, or something else still counts on the guest and ``purge`` is
        not given.
    """
    vmid, config, is_vm = entry.vmid, cluster.config(entry), entry.type == "qemu"
    label = "VM" if is_vm else "CT"
    if config.current.get("protection") == "1":
        raise Die(f"can't remove {label} {vmid} - protection mode enabled")
    if not is_vm:
        check_lock(config, entry.type)
    if not purge:
        if cluster.ha.sid(entry) in cluster.ha.resources():
            raise Die(f"unable to remove {label} {vmid} - used in HA resources and purge parameter not set.")
        check_no_jobs(cluster, vmid)
    if vmid in cluster.nodes[entry.node].running and not force:
        why = (
            f"VM {vmid} is running - destroy failed" if is_vm else f"unable to destroy CT {vmid} - container is running"
        )
        raise Die(why)


def destroy(
    cluster: Cluster, node: Node, entry: VmEntry, task: Task, *, purge: bool = False, unreferenced: bool = False,
    force: bool = False, skiplock: bool = False,
) -> Sim:  # fmt: skip
    """Worker of ``qmdestroy`` and ``vzdestroy``.

    :param unreferenced: also volumes of the guest that its configuration does not name. :param force: stop it first.
    :raises Die: locked, running.
    """
    label = "VM" if entry.type == "qemu" else "CT"

    def work() -> Sim:
        config = cluster.config_on(node, entry.type, entry.vmid)
        if not skiplock:
            check_lock(config, entry.type)
        check_destroy(cluster, entry, purge, force)
        if entry.vmid in node.running:
            task.log(f"forced to stop CT {entry.vmid} before destroying!")
            yield cluster.engine.sleep(1.0)
            node.running.pop(entry.vmid, None)
        yield cluster.engine.sleep(DESTROY_SECONDS)
        _free_volumes(cluster, node, entry, config, unreferenced)
        _forget_access(cluster, entry.vmid)
        cluster.fs.delete(f"firewall/{entry.vmid}.fw")
        if purge:
            task.log(f"purging {label} {entry.vmid} from related configurations..")
            _purge(cluster, node, entry, task)
        cluster.fs.delete(entry.path)
        note_destroyed(cluster, node, entry.vmid)

    yield from locked(cluster, node.name, config_lock(entry.type, entry.vmid), task, work(), task=task)


DISKS = ("images", "rootdir")


def _free_volumes(cluster: Cluster, node: Node, entry: VmEntry, config: GuestConfig, unreferenced: bool) -> None:
    storages = cluster.storages
    if entry.type == "qemu":
        named = {volid for volid, use in volume_uses(config).items() if not use.cdrom or use.is_cloudinit}
    else:
        sections = (config.current, *config.snapshots.values())
        named = {drive.volid for section in sections for drive in drives(section, "lxc", unused=True)}
    for volid in named:
        volume = storages.find(volid, node.name)
        if volume is not None and volume.vmid == entry.vmid:
            storages.free(volid, node.name)
    if not unreferenced:
        return
    for name in storages.definitions():
        if storages.enabled(name, node.name) and any(storages.holds(name, kind, node) for kind in DISKS):
            for volume in storages.volumes(name, node.name):
                if volume.vmid == entry.vmid and volume.content in DISKS:
                    storages.free(f"{name}:{volume.name}", node.name)


def _forget_access(cluster: Cluster, vmid: int) -> None:
    """AccessControl.pm:remove_vm_access."""

    def change(cfg: UserCfg) -> None:
        cfg.acl.pop(f"/vms/{vmid}", None)
        for pool in cfg.pools.values():
            pool.vms.pop(vmid, None)

    cluster.users.edit(change)


def _purge_backup_jobs(cluster: Cluster, vmid: int) -> None:
    """A job that has no other guest is removed."""
    jobs = parse_section_config(cluster.fs.read("jobs.cfg") or "")
    kept = [job for job in jobs.values() if job.values.get("vmid") != str(vmid)]
    for job in kept:
        for key in ("vmid", "exclude"):
            if others := [item for item in split_list(job.values.pop(key, None)) if item != str(vmid)]:
                job.values[key] = ",".join(others)
    if jobs:
        cluster.fs.write("jobs.cfg", print_section_config(kept))


def _purge(cluster: Cluster, node: Node, entry: VmEntry, task: Task) -> None:
    label = "VM" if entry.type == "qemu" else "CT"
    _purge_backup_jobs(cluster, entry.vmid)
    jobs = of_guest(cluster, entry.vmid)
    if jobs:
        save(cluster, node, {job.id: None for job in jobs})
    sid = cluster.ha.sid(entry)
    if sid in cluster.ha.resources():
        left = (resource for other, resource in cluster.ha.resources().items() if other != sid)
        cluster.fs.write(RESOURCES, print_resources(left))
        task.log(f"NOTE: removed {label} {entry.vmid} from HA resource configuration.")


def resize(cluster: Cluster, node: Node, entry: VmEntry, key: str, wanted: str, task: Task) -> Sim:
    """Worker of ``resize``. ``wanted``: ``+1G`` or ``32G``.

    :raises Die: no such disk, a CD-ROM, smaller than it is, no space.
    """

    def work() -> Sim:
        config = cluster.config_on(node, entry.type, entry.vmid).copy()
        check_lock(config, entry.type)
        if key not in config.current or not (VM_DISK if entry.type == "qemu" else CT_DISK).match(key):
            raise Die(f"disk '{key}' does not exist")
        drive = parse_drive(key, config.current[key])
        if drive.cdrom:
            raise Die("you can't resize a cdrom")
        volume = cluster.storages.find(drive.volid, node.name)
        if volume is None or drive.storage is None:
            raise Die(f"volume '{drive.volid}' does not exist")
        new = _new_size(volume.size, wanted)
        if new < volume.size:
            raise Die("shrinking disks is not supported")
        backing = cluster.storages.backing(drive.storage, node.name)
        if backing is not None and not backing.thin and new - volume.size > backing.avail:
            raise Die(f"storage '{drive.storage}' has not enough free space on node '{node.name}': out of space")
        yield cluster.engine.sleep(0.3)
        volume.size = new
        if storage_type(cluster.storages.definition(drive.storage).type).files and entry.vmid not in node.running:
            task.log("Image resized.")
        options = {**drive.options, "size": format_size(new)}
        config.current[key] = type(drive)(key, drive.volid, options).print()
        cluster.write_config(node, entry, config)

    yield from locked(cluster, node.name, config_lock(entry.type, entry.vmid), task, work(), task=task)


def _new_size(old: int, wanted: str) -> int:
    match = re.fullmatch(r"(\+?)(\d+(?:\.\d+)?[KMGT]?)", wanted)
    if match is None:
        raise Die(f"invalid size '{wanted}'")
    return parse_size(match[2]) + (old if match[1] else 0)
