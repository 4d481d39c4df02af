# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""How much a migration may copy for unused disks whose data could not be measured."""

from __future__ import annotations

import math
from collections.abc import Iterator
from typing import NamedTuple

from ..common.grouped import group_by_key
from ..model.cluster.resources import Guest
from ..model.moves.move import MoveFacts
from ..model.moves.volume_transfer import VolumeTransfer, volume_transfers
from ..model.state import ClusterState
from ..model.storage.disk import DiskKind
from .receiving_pool import thin_pool_of


class UnusedData(NamedTuple):
    """The most bytes that such disks bring to one storage, and their names, such as ``unused0 of 100 db``."""

    most: int = 0
    names: tuple[str, ...] = ()


def is_unmeasured(state: ClusterState, volume: VolumeTransfer) -> bool:
    """Return whether the volume is an unused disk that is copied, and of which nobody knows how much arrives."""
    if volume.disk.kind is not DiskKind.UNUSED or not volume.copied or volume.replica or volume.used is not None:
        return False
    return not volume.disk.size or bool(thin_pool_of(volume.storage) and thin_pool_of(state.storage(volume.to)))


def unmeasured_data(move: MoveFacts, storage: str) -> UnusedData:
    """Return what the unmeasured disks of a move, and of the guests that arrive with it, may bring to a storage.

    The disks of one source hold no more than that source does. On the way home they count nothing: they had room there.
    """
    if move.homeward:
        return UnusedData()
    state = move.state
    disks = [
        (guest, volume) for guest, volume in _arriving(move) if volume.to == storage and is_unmeasured(state, volume)
    ]
    sizes = (((str(volume.disk.storage), guest.node), volume.disk.size or math.inf) for guest, volume in disks)
    most = 0
    for (source, node), group in group_by_key(sizes).items():
        status = state.storage_on(source, node)
        held = (
            status.used if status is not None and status.active and status.total else sum(filter(math.isfinite, group))
        )
        most += int(min(sum(group), held))
    return UnusedData(most, tuple(f"{volume.disk.key} of {guest.label}" for guest, volume in disks))


def _arriving(move: MoveFacts) -> Iterator[tuple[Guest, VolumeTransfer]]:
    """Yield the volumes of the guest, and of those others that have an unused disk."""
    state = move.state
    yield from ((move.guest, volume) for volume in move.volumes)
    for vmid in sorted(move.arriving):
        guest, config = state.guest(vmid), state.config(vmid)
        if guest is not None and config is not None and any(disk.kind is DiskKind.UNUSED for disk in config.disks):
            yield from ((guest, item) for item in volume_transfers(state, config, move.target.name, move.storage_map))
