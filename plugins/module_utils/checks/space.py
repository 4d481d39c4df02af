# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Space: does the target have enough for what is actually copied? (docs/proxmox-ve.md §1.2, §1.3, §14)"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field

from ..model.move import MoveFacts
from ..model.quantity import count, gib
from ..model.storage import Storage
from ..model.travel import Travel, travelling
from .finding import Finding, Kind, Severity

SPACE = Kind(
    "space", Severity.BLOCK, "free space on the target, map the storage to another one, or choose another target"
)
SPACE_UNSURE = Kind(
    "space-unsure",
    Severity.WARN,
    "check that the used space of the volumes fits (zfs list, lvs), because a full pool stops its other guests too",
)
HEADROOM = Kind("space-headroom", Severity.WARN, "free space on the target, or choose another one")


@dataclass(slots=True)
class _Need:
    """Bytes: ``sure`` are always needed, ``most`` if the disks are full. Keys of copied disks and updated replicas."""

    sure: int = 0
    most: int = 0
    keys: list[str] = field(default_factory=list)
    replicas: list[str] = field(default_factory=list)


def space(move: MoveFacts) -> Iterator[Finding]:
    """Check each storage that something is copied to."""
    for name, need in _needs(move.volumes, move.live, move).items():
        status = move.state.storage_on(name, move.target.name)
        if status is None or not status.active:
            continue
        free = status.avail
        if not free and need.replicas:
            yield SPACE.found(
                f"storage {name} on {move.target.name} is full, but has to take the changes of"
                f" {', '.join(need.replicas)} of {move.guest.label} since the last replication",
                node=move.target.name,
                storage=name,
                free=free,
                keys=need.replicas,
            )
        if not need.most:
            continue
        others = _others(move, name, free - need.most)
        if need.sure > free:
            yield _short(move, SPACE, name, need, need.sure, free)
        elif need.sure + others.sure > free:
            yield _short(move, SPACE, name, need, need.sure + others.sure, free, others)
        elif need.most > free:
            yield _short(move, SPACE_UNSURE, name, need, need.most, free)
        elif need.most + others.most > free:
            yield _short(move, SPACE_UNSURE, name, need, need.most + others.most, free, others)
        elif status.total and free - need.most - others.most < status.total * move.thresholds.storage_headroom / 100:
            left = 100 * max(0, free - need.most - others.most) / status.total
            yield HEADROOM.found(
                f"storage {name} on {move.target.name} would only have {left:.0f} per cent free after the move of"
                f" {move.guest.label}, less than {move.thresholds.storage_headroom:g}",
                node=move.target.name,
                storage=name,
                needed=need.most + others.most,
                free=free,
                total=status.total,
                headroom=move.thresholds.storage_headroom,
            )


def _short(
    move: MoveFacts, kind: Kind, name: str, need: _Need, wanted: int, free: int, others: _Need | None = None
) -> Finding:
    at_most = "" if kind is SPACE else "up to "
    with_them = f" and {count(len(move.arriving), 'more guest')} moving there" if others is not None else ""
    return kind.found(
        f"storage {name} on {move.target.name} has {gib(free)} free, {at_most}{gib(wanted)} needed for"
        f" {', '.join(need.keys)} of {move.guest.label}{with_them}",
        node=move.target.name,
        storage=name,
        needed=wanted,
        free=free,
        keys=need.keys,
    )


def _others(move: MoveFacts, name: str, left: int) -> _Need:
    """Return what other guests of the same work copy to the storage; nothing if there is clearly enough space."""
    found = _Need()
    state = move.state
    if sum(state.local_sizes.get(vmid, 0) for vmid in move.arriving) <= left * (
        1 - move.thresholds.storage_headroom / 100
    ):
        return found
    for vmid in move.arriving:
        guest, config = state.guest(vmid), state.config(vmid)
        if guest is None or config is None:
            continue
        volumes = travelling(state, config, move.target.name, move.storage_map)
        need = _needs(volumes, guest.running and guest.type == "qemu", move).get(name)
        if need is not None:
            found.sure += need.sure
            found.most += need.most
    return found


def _needs(volumes: tuple[Travel, ...], live: bool, move: MoveFacts) -> dict[str, _Need]:
    found: dict[str, _Need] = {}
    for volume in volumes:
        size = volume.full_copy
        storage = move.state.storage(volume.to)
        if storage is None or not (size or volume.replica):
            continue
        need = found.setdefault(volume.to, _Need())
        if volume.replica:
            need.replicas.append(volume.disk.key)
            continue
        need.keys.append(volume.disk.key)
        sure, most = (size, size) if _whole(volume, storage, live) else _thin(volume, storage)
        need.sure += sure
        need.most += most
    return found


def _thin(volume: Travel, storage: Storage) -> tuple[int, int]:
    """Return the least and the most that a copy with holes takes. Another type of storage may compress differently."""
    source, used, size = volume.storage, volume.used, volume.full_copy
    if used is None or source is None or source.type != storage.type:
        return 0, size
    # zfs send takes the reservation of a thick volume along.
    reserved = source.type == "zfspool" and not source.sparse and volume.disk.format != "subvol"
    return min(used, size), max(used, size) if volume.snapshots or reserved else used


def _whole(volume: Travel, storage: Storage, live: bool) -> bool:
    """Return whether a copy needs its full size, regardless of its content.

    A mirror writes every block, and only sparse ZFS keeps holes. An offline copy keeps them on any thin storage.
    """
    if storage.type == "lvm":
        return True
    if storage.type != "zfspool" and volume.disk.options.get("discard") == "on":
        # QEMU then turns the zeroes that it mirrors into holes.
        return False
    return volume.mirrored(live) and not (storage.type == "zfspool" and storage.sparse)
