# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Media: ISO images, physical drives of nodes, cloud-init (docs/proxmox-ve.md §1.3)."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Any

from ..model.cluster.move_failure import CLOUDINIT, Symptom, explain_move
from ..model.cluster.resources import Guest
from ..model.ha.manager import MOVING
from ..model.moves.discs import why_disc_stays
from ..model.moves.move import MoveFacts
from ..model.state import ClusterState
from ..model.storage.disk import Disk, DiskKind
from ..model.storage.storages import SeenVolume
from ..model.verdicts.replica import dataset_of
from .finding import Finding, Kind, Severity
from .scope import Scope

LOCAL_MEDIA = Kind("local-media", Severity.BLOCK)
CLOUDINIT_NAME = Kind(
    "cloudinit-name",
    Severity.BLOCK,
    "remove the volume on the target if nothing uses it, or remove the cloud-init drive and add it again after the"
    " migration",
)


def check_local_media(move: MoveFacts) -> Iterator[Finding]:
    """Report local media, which block a move. A stopped VM may take along an ISO that is marked as shared."""
    for disk in move.local_disks:
        # For a migration, Proxmox VE goes by this part of the name alone.
        if not disk.cdrom or re.search(r"vm-\d+-cloudinit", disk.volid):
            continue
        drive = disk.drive or "a drive"
        if disk.volid == "cdrom":
            what = f"{drive} of {move.guest.label} uses the physical CD drive of {move.guest.node}"
        else:
            what = f"{drive} holds {disk.volid}, which is on a local storage of {move.guest.node}"
        severity = None
        if move.config is not None and move.config.lacks_iso_on(move.target.name, disk.volid):
            what += f" ({disk.storage} is marked as shared, but {move.target.name} does not have that file)"
            severity = None if move.needs_qemu else Severity.WARN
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
            severity=severity,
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
    target = move.target.name
    for disk in _copied_cloudinit_drives(move):
        if SeenVolume(target, disk.volid) in disposable_on_target(move):
            yield CLOUDINIT_NAME.found(
                f"{target} has an old volume {disk.volid} of {move.guest.label}, which is deleted before the migration",
                "nothing to do; it only has generated data",
                severity=Severity.INFO,
                guest=move.guest.vmid,
                node=target,
                volid=disk.volid,
            )
        elif move.state.user_of(target, disk.volid) or move.state.seen_on(target, disk.volid):
            yield _name_taken_finding(move.state, move.guest, disk, target)


def _copied_cloudinit_drives(move: MoveFacts) -> Iterator[Disk]:
    copied = (volume.disk for volume in move.volumes if volume.copied and volume.to == volume.disk.storage)
    return (disk for disk in copied if disk.kind is DiskKind.CLOUDINIT)


def disposable_on_target(move: MoveFacts) -> list[SeenVolume]:
    """Return the old cloud-init volumes that are in the way of a move, and that are deleted before its request."""
    if move.config is None or not move.config.disposable:
        return []
    in_the_way = (SeenVolume(move.target.name, disk.volid) for disk in _copied_cloudinit_drives(move))
    return [volume for volume in in_the_way if volume in move.config.disposable]


def as_started_by_ha(move: MoveFacts, findings: Iterable[Finding]) -> Iterator[Finding]:
    """Yield the findings of a move that we do not request, so that no old volume is deleted for it."""
    yield from (found for found in findings if found.id != CLOUDINIT_NAME.id or found.severity is not Severity.INFO)
    disposable = {volume.volid for volume in disposable_on_target(move)}
    for disk in _copied_cloudinit_drives(move) if disposable else ():
        if disk.volid in disposable:
            yield _name_taken_finding(move.state, move.guest, disk, move.target.name)


def check_old_cloudinit_volumes(scope: Scope) -> Iterator[Finding]:
    """Warn in an audit of the volumes on which HA's own migrations fail. A failback repeats that without end."""
    if scope.only_guests is not None:
        return
    for guest in filter(scope.state.managed, scope.guests()):
        for found in old_cloudinit_findings(scope, guest):
            yield replace(found, severity=Severity.WARN)


def old_cloudinit_findings(scope: Scope, guest: Guest) -> Iterator[Finding]:
    """Yield a finding for each other node in scope that has an old volume of a VM's cloud-init drive."""
    config = scope.state.config(guest.vmid)
    if config is None:
        return
    for disk in config.disks:
        if disk.kind is not DiskKind.CLOUDINIT:
            continue
        for node in scope.nodes():
            if node.name != guest.node and _has_old_volume(scope, guest, disk, node.name):
                yield _name_taken_finding(scope.state, guest, disk, node.name)


def _has_old_volume(scope: Scope, guest: Guest, disk: Disk, node: str) -> bool:
    state, symptom = scope.state, Symptom(CLOUDINIT, disk.volid)
    has_failed = any(item.symptom == symptom and item.target == node for item in state.failed_moves)
    # While a migration works, both of its nodes have the volume.
    is_migrating = guest.lock == "migrate" or guest.hastate in MOVING
    if is_migrating and not has_failed:
        return False
    if state.seen_on(node, disk.volid):
        return True
    if node in scope.zfs and (dataset := dataset_of(state, disk.volid)):
        return dataset in scope.zfs[node].datasets
    return has_failed and not state.knows("storages.volumes", node)


def _name_taken_finding(state: ClusterState, guest: Guest, disk: Disk, target: str) -> Finding:
    user, storage = state.user_of(target, disk.volid), state.storage(disk.storage or "")
    whose = f"guest {user} there has a volume with this name" if user else "a volume with this name already exists"
    remedy = None
    is_plain_name = disk.volid == f"{disk.storage}:vm-{guest.vmid}-cloudinit"
    if user is None and is_plain_name and storage is not None and storage.can.node_local:
        remedy = explain_move(Symptom(CLOUDINIT, shlex.quote(disk.volid)), guest.node, target).cure
    return CLOUDINIT_NAME.found(
        f"cloud-init drive {disk.volid} of {guest.label} cannot be copied to {target}: {whose}",
        remedy,
        guest=guest.vmid,
        node=target,
        storage=disk.storage,
        volid=disk.volid,
        user=user,
    )
