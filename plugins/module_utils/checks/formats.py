# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Formats: which volumes can be copied between two types of storage, and how they change (docs/proxmox-ve.md §1)."""

from __future__ import annotations

from collections.abc import Iterator

from ..model.moves.disk_move import SMALL
from ..model.moves.move import MoveFacts
from ..model.moves.volume_transfer import VolumeTransfer
from ..model.storage.storages import Storage, accepted_disk_content
from .finding import Finding, Kind, Severity

FORMAT = Kind(
    "format-mismatch",
    Severity.BLOCK,
    "map the storage to one of the same type, migrate the VM while it is running, or move the disk to another storage"
    " first",
)
SOURCE_TYPE = Kind(
    "storage-type", Severity.BLOCK, "move the disk to another storage first (move_disk with delete: true)"
)
THIN_LOST = Kind(
    "thin-lost",
    Severity.WARN,
    "map it to thin storage; after a live migration, trim inside the guest (discard=on for the disk)",
)
_TRIM = "migrate it offline, or run fstrim in the guest afterwards, which needs discard=on for the disk"
MAPPING_IGNORED = Kind(
    "mapping-ignored",
    Severity.WARN,
    "move the disks with move_disk afterwards",
)


def check_volume_formats(move: MoveFacts) -> Iterator[Finding]:
    """Check that both storages support the format of each volume that is copied, not mirrored."""
    for volume in move.volumes:
        source, target = volume.storage, move.state.storage(volume.to)
        if not volume.copied or source is None or target is None:
            continue
        where = f"{volume.disk.key} of {move.guest.label} is on {source.id} ({source.type})"
        if not source.can.movable:
            yield SOURCE_TYPE.found(
                f"{where}, and Proxmox VE cannot copy volumes from this type of storage",
                storage=source.id,
                type=source.type,
            )
        elif (
            not volume.mirrored(move.live)
            and not volume.replicated
            and not _can_copy_format(move, volume, source, target)
        ):
            form = volume.disk.format or "raw"
            live_move_helps = move.guest.type == "qemu" and volume.mirrored(live=True)
            remedy = "map the storage to one of the same type, or move the disk to another storage first"
            if _is_image_on_blocks(volume, source):
                to = "any storage while the guest is off"
                remedy = "move the disk to a storage with files or to shared storage first (move_disk)"
                if live_move_helps and not volume.snapshots:
                    remedy = f"migrate the VM while it is running, or {remedy}"
            else:
                to = f"{target.id} ({target.type})"
                remedy = FORMAT.remedy if live_move_helps else remedy
            if move.guest.type == "lxc" and (way := _way_through_third_storage(move, volume, target)):
                remedy = way
            yield FORMAT.found(
                f"{where} as {form}, which cannot be copied to {to}",
                remedy,
                node=move.target.name,
                storage=target.id,
                source_type=source.type,
                target_type=target.type,
                format=form,
            )


def _is_image_on_blocks(volume: VolumeTransfer, source: Storage) -> bool:
    """Return whether the volume is qcow2 on LVM, which has no format in which it could send that."""
    return volume.disk.format == "qcow2" and not source.can.files


def _way_through_third_storage(move: MoveFacts, volume: VolumeTransfer, target: Storage) -> str:
    """Return how a container gets to a storage that cannot receive its volume; empty if no storage helps.

    A move of a disk copies files, and so can change the type of storage, unlike a migration.
    """
    guest, state, arrival = move.guest, move.state, move.target.name

    def takes_it(storage: Storage, node: str) -> bool:
        status = state.storage_on(storage.id, node)
        return "rootdir" in accepted_disk_content(storage.content) and status is not None and status.active

    def move_disk(storage: Storage) -> str:
        options = f"-e guest={guest.vmid} -e disk={volume.disk.key} -e storage={storage.id} -e delete=true"
        return f"ansible-playbook pve.mobility.move_disk {options} -e allow_stop=true"

    here = [storage for storage in state.storages if takes_it(storage, guest.node)]
    if target in here:
        return (
            f"first move the volume to {target.id} on {guest.node} (`{move_disk(target)}`), then migrate the container"
        )
    for third in (storage for storage in here if storage.type == target.type and not storage.shared):
        then = f"then migrate the container with target_storage={third.id}:{target.id}"
        return f"go through {third.id}: first move the volume there (`{move_disk(third)}`), {then}"
    for third in (storage for storage in here if storage.shared and takes_it(storage, arrival)):
        then = f"then the container, and then the volume to {target.id} (`{move_disk(target)}`)"
        return f"go through {third.id}: first move the volume there (`{move_disk(third)}`), {then}"
    for third in (storage for storage in state.storages if takes_it(storage, arrival) and not storage.shared):
        if volume.storage is not None and _can_copy_format(move, volume, volume.storage, third):
            first = f"first migrate the container with target_storage={volume.storage.id}:{third.id}"
            return f"go through {third.id}: {first}, then move the volume to {target.id} (`{move_disk(target)}`)"
    for third in (storage for storage in here if not storage.shared and _can_send_raw(storage, target)):
        then = f"then migrate the container with target_storage={third.id}:{target.id}"
        return f"go through {third.id}: first move the volume there (`{move_disk(third)}`), {then}"
    return ""


def _can_send_raw(source: Storage, target: Storage) -> bool:
    return source.can.movable and source.can.exports_raw and target.can.imports_raw


def _can_copy_format(move: MoveFacts, volume: VolumeTransfer, source: Storage, target: Storage) -> bool:
    """Return whether a volume can be copied offline between two storages in its format."""
    form = volume.disk.format or "raw"
    config = move.config
    has_snapshots = config is not None and bool(config.snapshots_of(volume.disk))
    if source.type != target.type and form not in target.can.formats:
        return False
    if has_snapshots and source.can.snapshots_travel and form not in ("qcow2", "vmdk"):
        # Snapshots that other types could not send at all are reported as such.
        return target.type == source.type
    return can_stream(form, source, target)


def can_stream(form: str | None, source: Storage, target: Storage) -> bool:
    """Return whether the source exports a volume of this format in a way that the target imports, or may import."""
    if source.can.own_stream or target.can.own_stream:
        return source.type == target.type
    if form == "raw":
        return source.can.exports_raw and (target.can.imports_raw or not target.can.built_in)
    if form == "subvol":
        return "subvol" in source.can.formats & target.can.formats
    return source.can.files and target.can.files


def check_thin_provisioning(move: MoveFacts) -> Iterator[Finding]:
    """Report thin disks that take their full size after the move."""
    for volume in move.volumes:
        source, target = volume.storage, move.state.storage(volume.to)
        if not volume.full_copy or source is None or target is None:
            continue
        if not _is_thin_provisioned(move, source, volume.reserved):
            continue
        mirrored = volume.mirrored(move.live)
        thick = target.can.thin == "never" or (target.can.thin == "sparse" and not target.sparse and mirrored)
        if volume.disk.kind in SMALL or not (thick or (mirrored and target.can.filled_by_mirror)):
            continue
        why = "which allocates the full size" if thick else "and a live migration writes every block"
        yield THIN_LOST.found(
            f"{volume.disk.key} of {move.guest.label} is thin and is copied to {target.id} ({target.type}), {why}",
            None if thick else _TRIM,
            node=move.target.name,
            storage=target.id,
            key=volume.disk.key,
            type=target.type,
            size=volume.disk.size,
        )


def _is_thin_provisioned(move: MoveFacts, storage: Storage, reserved: int | None) -> bool:
    if reserved is not None:
        return not reserved
    if storage.can.thin == "sparse":
        return storage.sparse or move.guest.type == "lxc"
    return storage.can.thin != "never"


def check_ignored_storage_map(move: MoveFacts) -> Iterator[Finding]:
    """Report entries of ``target_storage`` that will have no effect on the guest's volumes."""
    mapping = move.storage_map
    if not mapping:
        return
    reported: set[str] = set()
    for volume in move.volumes:
        storage = volume.storage
        if storage is None or storage.id in reported:
            continue
        wanted = mapping.get(storage.id) if storage.shared else mapping.get(storage.id, mapping.get(""))
        if wanted in (None, storage.id) or not (storage.shared or move.managed or volume.replicated):
            continue
        reported.add(storage.id)
        if storage.shared:
            why = "is shared, and shared storage is never mapped"
        elif move.managed:
            why = "is kept, because the HA manager does not support mappings"
        else:
            why = f"is kept, because its disks are replicated to {move.target.name}"
        yield MAPPING_IGNORED.found(
            f"target_storage maps {storage.id} of {move.guest.label} to {wanted}, but {storage.id} {why}",
            storage=storage.id,
            source=storage.id,
            target=wanted,
        )
