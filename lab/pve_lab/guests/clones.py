# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Snapshots, templates and linked clones of VMs (qemu-server API2/Qemu.pm, pve-guest-common AbstractConfig.pm)."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from pve_lab.errors import Die
from pve_lab.guests.create import ALLOC_SECONDS, allocate
from pve_lab.guests.disks.volumes import to_base
from pve_lab.guests.drives import Drive, drives
from pve_lab.guests.identifiers import birth, mac, uuid
from pve_lab.guests.locks import check_lock
from pve_lab.guests.migrate.copy import take_snapshot
from pve_lab.pve.formats import GuestConfig
from pve_lab.pve.pmxcfs import VmEntry
from pve_lab.pve.storage import Volume
from pve_lab.sim.engine import Sim

if TYPE_CHECKING:
    from pve_lab.pve.cluster import Cluster
    from pve_lab.pve.node import Node
    from pve_lab.pve.tasks import Task

_SNAPSHOTS_OF_RAW = frozenset({"zfspool", "zfs", "rbd", "lvmthin", "btrfs"})
_CLONING = frozenset({"zfspool", "lvmthin"})
_MAC = re.compile(r"(?:[0-9A-F]{2}:){5}[0-9A-F]{2}")


def _disks(cluster: Cluster, node: Node, config: GuestConfig) -> list[tuple[Drive, Volume]]:
    """Return the drives that have a volume, without CD-ROMs."""
    found = []
    for drive in drives(config.current):
        volume = cluster.storages.find(drive.volid, node.name) if drive.storage else None
        if volume is not None and not drive.cdrom:
            found.append((drive, volume))
    return found


def snapshot_vm(cluster: Cluster, node: Node, entry: VmEntry, name: str, description: str | None, task: Task) -> Sim:
    """Worker of ``qmsnapshot``, without RAM."""
    yield cluster.engine.sleep(ALLOC_SECONDS)
    config = cluster.config(entry).copy()
    if config.current.get("template") == "1":
        raise Die("you can't take a snapshot if it's a template")
    check_lock(config, "qemu")
    if name in config.snapshots:
        raise Die(f"snapshot name '{name}' already used")
    disks = _disks(cluster, node, config)
    for drive, volume in disks:
        kind = cluster.storages.definition(str(drive.storage)).type
        if kind not in _SNAPSHOTS_OF_RAW and volume.format != "qcow2":
            raise Die("snapshot feature is not available")
    for drive, volume in disks:
        task.log(f"snapshotting 'drive-{drive.key}' ({drive.volid})")
        take_snapshot(cluster, volume, name)
    section = {key: value for key, value in config.current.items() if not key.startswith(("unused", "description"))}
    section["snaptime"] = str(int(cluster.engine.now))
    if description:
        section["description"] = description
    config.snapshots[name] = section
    config.current["parent"] = name
    cluster.write_config(node, entry, config)


def check_template(cluster: Cluster, node: Node, entry: VmEntry) -> None:
    """:raises Die: the VM cannot become a template."""
    config = cluster.config(entry)
    check_lock(config, "qemu")
    if config.snapshots:
        raise Die("unable to create template, because VM contains snapshots")
    if config.current.get("template") == "1":
        raise Die("you can't convert a template to a template")
    if entry.vmid in node.running:
        raise Die("you can't convert a VM to template if VM is running")


def make_template(cluster: Cluster, node: Node, entry: VmEntry) -> Sim:
    """Worker of ``qmtemplate``."""
    yield cluster.engine.sleep(ALLOC_SECONDS)
    config = cluster.config(entry).copy()
    config.current["template"] = "1"
    for drive, volume in _disks(cluster, node, config):
        config.current[drive.key] = Drive(drive.key, to_base(cluster, drive.volid, node.name), drive.options).print()
        if cluster.storages.definition(str(drive.storage)).type == "zfspool":
            take_snapshot(cluster, volume, "__base__")
    cluster.write_config(node, entry, config)


def check_clone(cluster: Cluster, node: Node, entry: VmEntry, newid: int) -> None:
    """:raises Die: no linked clone can be made."""
    config = cluster.config(entry)
    check_lock(config, "qemu")
    if cluster.guest(newid) is not None:
        raise Die(f"unable to create VM {newid}: config file already exists")
    for drive, _volume in _disks(cluster, node, config):
        if drive.key == "tpmstate0" or cluster.storages.definition(str(drive.storage)).type not in _CLONING:
            raise Die("the lab makes only linked clones, on ZFS or LVM-thin and without a TPM")


def clone_vm(cluster: Cluster, node: Node, entry: VmEntry, newid: int, name: str | None, task: Task) -> Sim:
    """Worker of ``qmclone``, for a linked clone."""
    task.log(f"creating a clone of VM {entry.vmid} with ID {newid}")
    yield cluster.engine.sleep(ALLOC_SECONDS)
    config, clone = cluster.config(entry), VmEntry(newid, node.name, "qemu")
    current = {key: value for key, value in config.current.items() if not key.startswith(("unused", "template"))}
    current["name"] = name or f"Copy-of-VM-{current.get('name', entry.vmid)}"
    seed = birth(newid, cluster.engine.now)
    current |= {"smbios1": f"uuid={uuid(seed, 'smbios')}", "vmgenid": uuid(seed, "vmgenid")}
    for key, value in current.items():
        if re.fullmatch(r"net\d+", key):
            current[key] = _MAC.sub(mac(seed, int(key.removeprefix("net"))), value)
    for drive in drives(config.current):
        if drive.cloudinit:
            current[drive.key] = allocate(cluster, node, clone, Drive(drive.key, f"{drive.storage}:cloudinit", {}))
    for drive, base in _disks(cluster, node, config):
        task.log(f"create linked clone of drive {drive.key} ({drive.volid})")
        storage = str(drive.storage)
        leaf = cluster.storages.free_name(storage, node.name, newid, "raw")
        if cluster.storages.definition(storage).type == "lvmthin":
            volume = Volume(leaf, "images", "raw", base.size, 0, newid, shared=base.used)
        else:
            volume = Volume(f"{base.name}/{leaf}", "images", "raw", base.size, 0, newid, parent=base.name)
        volume.block_size, volume.data = base.block_size, base.data
        cluster.storages.alloc(storage, node.name, volume)
        current[drive.key] = Drive(drive.key, f"{storage}:{volume.name}", drive.options).print()
    cluster.write_config(node, clone, GuestConfig(current))
