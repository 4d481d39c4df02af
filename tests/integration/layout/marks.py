# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Follows the data of a guest: each write adds a mark to the text of a volume, which the lab copies with it.

A mark such as ``scsi0@2`` names the disk and the write. So a state of a disk exists while its marks do.
"""

from pve_lab.rehearsal.loss import take_stock
from tests.integration.layout.wishes import GUEST


def volumes(lab, vmid=GUEST):
    """Yield the node, the place and each volume of the guest, also on dead nodes. Shared storage has no node."""
    for node, name, place in lab.cluster.storages.backings():
        yield from ((node, name, volume) for volume in place.volumes.values() if volume.vmid == vmid)


def own_volumes(lab, vmid=GUEST):
    """Return the volumes that the guest has on its node, by key. A cloud-init drive holds no data."""
    stock = take_stock(lab.cluster)[vmid]
    return {key: lab.cluster.storages.find(volid, stock.node) for key, volid in stock.disks.items()}


def mark_disks(lab, vmid=GUEST):
    """Give each disk and its replicas their first mark."""
    for key, own in own_volumes(lab, vmid).items():
        guids = {snapshot.guid for snapshot in own.snapshots}
        for _node, _place, volume in volumes(lab, vmid):
            if volume is own or guids & {snapshot.guid for snapshot in volume.snapshots}:
                for item in (volume, *volume.snapshots):
                    item.data = f"{key}@0"


def write(lab, number, vmid=GUEST):
    for key, volume in own_volumes(lab, vmid).items():
        if not key.startswith("unused"):
            volume.data += f" {disk_of(volume.data)}@{number}"
            volume.dirty += 4096


def disk_of(mark):
    return mark.partition("@")[0]


def holders(lab, vmid=GUEST):
    """Return the nodes that have each mark, in a volume or a snapshot."""
    found = {}
    for node, _place, volume in volumes(lab, vmid):
        for item in (volume, *volume.snapshots):
            for mark in item.data.split():
                found.setdefault(mark, set()).add(node)
    return found


def marks_on(lab, node, vmid=GUEST):
    return {mark for name, _place, volume in volumes(lab, vmid) if name == node for mark in volume.data.split()}


def marks_in_use(lab, vmid=GUEST):
    """Return the marks of the disks that the guest would start with."""
    in_use = (volume for key, volume in own_volumes(lab, vmid).items() if not key.startswith("unused"))
    return {mark for volume in in_use for mark in volume.data.split()}
