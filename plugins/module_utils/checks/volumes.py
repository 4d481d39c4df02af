# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Local volumes that Proxmox VE refuses to move because of their names (docs/proxmox-ve.md §1.3)."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import combinations

from ..model.disk import DiskKind, is_foreign, owner_of
from ..model.move import MoveFacts
from ..model.storage import may_be_same_volume
from .finding import Finding, Kind, Severity

FOREIGN = Kind(
    "volume-foreign",
    Severity.BLOCK,
    "let its owner detach it (for a Kubernetes volume, drain the Kubernetes node), or keep such volumes on shared"
    " storage",
)
ALIASED = Kind("volume-aliased", Severity.BLOCK)


def check_volume_names(move: MoveFacts) -> Iterator[Finding]:
    """Report local volumes of another owner, and those that the guest has under two storage IDs."""
    guest = move.guest
    # Only the precondition knows pending changes, and only the configuration knows containers.
    keys = {disk.volid: disk.drive or "a disk" for disk in move.precondition.local_disks if not disk.cdrom}
    for volume in move.volumes:
        if volume.copied and volume.disk.kind is not DiskKind.CLOUDINIT:
            keys[volume.disk.volid] = volume.disk.key
    for volid, key in keys.items():
        if is_foreign(volid, guest.vmid):
            yield FOREIGN.found(
                f"{key} of {guest.label} is the local volume {volid}, which belongs to VMID {owner_of(volid)}",
                node=guest.node,
                storage=volid.partition(":")[0],
                key=key,
                volid=volid,
                owner=owner_of(volid),
            )
    unused_last = sorted(keys, key=lambda volid: keys[volid].startswith("unused"))
    for one, other in combinations(unused_last, 2):
        is_defined = move.state.storage(other.partition(":")[0]) is not None
        if is_defined and may_be_same_volume(move.state.storages, one, other):
            folder = "qemu-server" if guest.type == "qemu" else "lxc"
            file = f"/etc/pve/nodes/{guest.node}/{folder}/{guest.vmid}.conf"
            if keys[other].startswith("unused"):
                edit = f"take out the line {keys[other]}"
            else:
                edit = f"write {one} for {other}"
            yield ALIASED.found(
                f"{keys[one]} ({one}) and {keys[other]} ({other}) of {guest.label} are the same volume",
                f"edit {file} and {edit}; do not use the web interface for this, which can destroy the disk",
                node=guest.node,
                volids=[one, other],
            )
