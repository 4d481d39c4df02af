# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Media: ISO images, physical drives of nodes, cloud-init (docs/proxmox-ve.md §1.3)."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any

from ..model.moves.discs import why_disc_stays
from ..model.moves.move import MoveFacts
from ..model.storage.disk import DiskKind
from .finding import Finding, Kind, Severity

LOCAL_MEDIA = Kind("local-media", Severity.BLOCK)
CLOUDINIT_NAME = Kind(
    "cloudinit-name",
    Severity.BLOCK,
    "remove the volume on the target if nothing uses it, or remove the cloud-init drive and add it again after the"
    " migration",
)


def check_local_media(move: MoveFacts) -> Iterator[Finding]:
    """Report local media, which block every move."""
    for disk in move.local_disks:
        # For a migration, Proxmox VE goes by this part of the name alone.
        if not disk.cdrom or re.search(r"vm-\d+-cloudinit", disk.volid):
            continue
        drive = disk.drive or "a drive"
        if disk.volid == "cdrom":
            what = f"{drive} of {move.guest.label} uses the physical CD drive of {move.guest.node}"
        else:
            what = f"{drive} holds {disk.volid}, which is on a local storage of {move.guest.node}"
        remedy = f"eject it ({drive}: none), or use an image on shared storage"
        if move.eject and move.config is not None and (why := why_disc_stays(move.config, drive)):
            what += f", and stays in: {why}"
            remedy = how_to_eject(move, drive)
        snapshots = ", ".join(disk.snapshots)
        evidence: dict[str, Any] = {}
        if snapshots and disk.attached:
            remedy = f"eject it ({drive}: none), and delete snapshot {snapshots}, which has it too"
        elif snapshots:
            what = f"in snapshot {snapshots}, {what}"
            evidence = {"snapshots": list(disk.snapshots)}
            remedy = (
                f"delete snapshot {snapshots}, or set {drive}: none,media=cdrom in its part of the configuration file"
            )
        elif not disk.attached:
            what = f"in a pending change, {what}"
            remedy = f"revert that change (qm set {move.guest.vmid} --revert {drive})"
        yield LOCAL_MEDIA.found(
            what,
            remedy,
            **evidence,
            node=move.guest.node,
            storage=disk.storage if disk.volid != "cdrom" else None,
            volid=disk.volid,
        )


def how_to_eject(move: MoveFacts, drive: str) -> str:
    """Return the remedy for an ISO of which only a person can tell whether its VM needs it."""
    command = f"qm set {move.guest.vmid} --{drive} none,media=cdrom"
    return f"if the VM does not need the ISO, eject it on {move.guest.node} ({command})"


def check_cloudinit_name(move: MoveFacts) -> Iterator[Finding]:
    """Report a cloud-init drive whose volume name is already in use on the target."""
    for volume in move.volumes:
        disk = volume.disk
        if disk.kind is not DiskKind.CLOUDINIT or not volume.copied or volume.to != disk.storage:
            continue
        user = move.state.user_of(move.target.name, disk.volid)
        if user is None and not move.state.seen_on(move.target.name, disk.volid):
            continue
        whose = f"guest {user} there has a volume with this name" if user else "a volume with this name already exists"
        yield CLOUDINIT_NAME.found(
            f"cloud-init drive {disk.volid} of {move.guest.label} cannot be copied to {move.target.name}: {whose}",
            node=move.target.name,
            storage=disk.storage,
            volid=disk.volid,
            user=user,
        )
