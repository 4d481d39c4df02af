# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Local volumes that cannot move because of their names or their other users (docs/proxmox-ve.md §1.3)."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import combinations

from ..model.guests.guest_config import config_path
from ..model.moves.move import MoveFacts
from ..model.state import ClusterState
from ..model.storage.disk import DiskKind, is_foreign, owner_of
from ..model.storage.storages import SeenVolume, may_be_same_volume
from ..model.verdicts.unused import VolumeUse, VolumeUsers, may_use_volumes_of_others
from .finding import Finding, Kind, Severity

FOREIGN = Kind(
    "volume-foreign",
    Severity.BLOCK,
    "let its owner detach it (for a Kubernetes volume, drain the Kubernetes node), or keep such volumes on shared"
    " storage",
)
ALIASED = Kind("volume-aliased", Severity.BLOCK)
IN_USE = Kind("volume-in-use", Severity.BLOCK, "let the other user give it up, or give that one a copy with move_disk")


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
            file = config_path(guest.node, guest.type, guest.vmid)
            if keys[other].startswith("unused"):
                edit = f"remove the line {keys[other]}"
            else:
                edit = f"write {one} for {other}"
            yield ALIASED.found(
                f"{keys[one]} ({one}) and {keys[other]} ({other}) of {guest.label} are the same volume",
                f"edit {file} and {edit}; do not use the web interface for this, which can destroy the disk",
                node=guest.node,
                volids=[one, other],
            )


def check_volume_users(move: MoveFacts) -> Iterator[Finding]:
    """Report local volumes that something else on the guest's node uses.

    The move deletes them there, or leaves them for replication to overwrite.
    """
    guest = move.guest
    for volume in move.volumes:
        disk = volume.disk
        if not volume.copied or owner_of(disk.volid) != guest.vmid:
            continue
        verdict = _users_on(move.state, guest.node).judge_source(SeenVolume(guest.node, disk.volid), guest.vmid)
        if verdict.use is VolumeUse.IN_USE:
            yield IN_USE.found(
                f"the migration of {guest.label} takes {disk.volid} from {guest.node}, but {verdict.reason}",
                node=guest.node,
                storage=disk.storage,
                key=disk.key,
                volid=disk.volid,
            )


def _users_on(state: ClusterState, node: str) -> VolumeUsers:
    """Return the judge of a node's volumes, which only knows those guests that may use volumes of others.

    Plans ask for many states, and each has it made once.
    """
    by_node: dict[str, VolumeUsers] = state.indexes.setdefault(_users_on, {})
    if node not in by_node:
        configs = filter(None, (state.config(guest.vmid) for guest in state.guests_on(node)))
        users = tuple(filter(may_use_volumes_of_others, configs))
        guests = tuple(filter(None, (state.guest(config.vmid) for config in users)))
        few = ClusterState(guests=guests, guest_configs=users, storages=state.storages, mappings=state.mappings)
        by_node[node] = VolumeUsers(few)
    return by_node[node]
