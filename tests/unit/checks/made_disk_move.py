# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Facts about a disk move."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.resources import Guest
from ansible_collections.pve.mobility.plugins.module_utils.model.moves.disk_move import DiskMove, StoragePlace
from ansible_collections.pve.mobility.plugins.module_utils.model.state import ClusterState
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.disk import parse_vm_disk
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.storages import Storage

GIB = 2**30
VM = Guest(104, "qemu", "pve1", "billing-db")
BOTH = frozenset({"images", "rootdir"})
CEPH = StoragePlace("ceph", "rbd", BOTH, True, total=100 * GIB, avail=50 * GIB, formats=("raw",))
TANK = StoragePlace("tank", "zfspool", BOTH, total=100 * GIB, avail=50 * GIB, formats=("raw", "subvol"))
NFS = StoragePlace("nfs", "nfs", BOTH, True, total=100 * GIB, avail=50 * GIB, formats=("qcow2", "raw", "vmdk"))
VG = StoragePlace("vg", "lvm", BOTH, total=100 * GIB, avail=50 * GIB, formats=("raw",), thin=False)


def move(line: str = "scsi0: nfs:104/vm-104-disk-0.raw,size=32G", target: StoragePlace = CEPH, **more: Any) -> DiskMove:
    key, _colon, value = line.partition(": ")
    disk = parse_vm_disk(key, value)
    sources = {place.id: place for place in (CEPH, TANK, replace(NFS, backing=frozenset({"nfs 10.0.0.9 /x"})), VG)}
    places = (sources | {target.id: target}).values()
    storages = tuple(Storage(place.id, place.type, nodes=place.nodes, shared=place.shared) for place in places)
    return DiskMove(
        VM, disk, target, "raw", state=ClusterState(storages=storages), source=sources.get(str(disk.storage)), **more
    )
