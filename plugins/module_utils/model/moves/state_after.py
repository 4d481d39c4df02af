# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""One guest's part of the cluster, as it is and as it will be after its disks have moved."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from ..guests.guest_config import GuestConfig
from ..state import ClusterState
from ..storage.disk import DiskKind, volume_name
from .disk_move import DiskMove


def state_before(moves: Sequence[DiskMove]) -> ClusterState:
    """Return the cluster without its other guests, so that a plan for thousands can check each of them."""
    guest, state = moves[0].guest, moves[0].state
    config = state.config(guest.vmid)
    if config is None:
        config = GuestConfig(guest.vmid, guest.type, guest.node, disks=tuple(move.disk for move in moves))
    resource = state.ha_resource(guest.sid)
    return replace(
        state,
        guests=(guest,),
        guest_configs=(config,),
        replication_jobs=moves[0].jobs,
        ha_resources=(resource,) if resource is not None else (),
        ha_rules=state.rules_of(guest.sid),
    )


def state_after(before: ClusterState, moves: Sequence[DiskMove]) -> ClusterState:
    """Return what :func:`state_before` will return when the disks have moved."""
    (config,) = before.guest_configs
    moved = {move.disk.key for move in moves}
    disks = [disk for disk in config.disks if disk.key not in moved]
    used = dict(config.used)
    for move in moves:
        disk, storage = move.disk, move.target.id
        if move.renamed:
            disks.append(replace(disk, storage=storage, volid=f"{storage}:{volume_name(disk.volid)}"))
            continue
        # Only the owner in the name of the copy is known, and matters.
        volid = f"{storage}:vm-{config.vmid}-{disk.key}"
        disks.append(replace(disk, storage=storage, volid=volid, base=None, size=move.size))
        if move.volume is not None and move.volume.used is not None:
            used[disk.key] = move.volume.used
        if not move.delete and disk.kind is not DiskKind.CLOUDINIT:
            # An unused disk has no options, so replicate=0 is lost.
            disks.append(replace(disk, key=kept_source_key(move), kind=DiskKind.UNUSED, replicate=True))
    return replace(before, guest_configs=(replace(config, disks=tuple(disks), used=used),))


def kept_source_key(move: DiskMove) -> str:
    """Return what findings call the source of a moved disk, whose key is not known yet."""
    return f"the kept source of {move.disk.key}"
