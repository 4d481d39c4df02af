# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The disks that cannot get the wanted format: some TPM states and cloud-init drives (docs/proxmox-ve.md §3.1)."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from ...api import read
from ...api.errors import ApiError
from ...api.session import Session
from ...checks.snapshot_support import TPM_FORMATS_SINCE
from ...common.ignoring import ignoring
from ...model.cluster.resources import Guest
from ...model.software.release import format_version
from ...model.storage.disk import Disk, DiskKind
from ..locate import read_resources
from .facts import qemu_server_version, release_of
from .request import DiskRequest


def settle_formats(
    session: Session, guest: Guest, request: DiskRequest, disks: Sequence[Disk]
) -> tuple[DiskRequest, list[str]]:
    """Return the request with the format that each of the disks can get, and warnings of those that keep theirs."""
    request = replace(request, other_formats={})
    unmet = [disk for disk in disks if not request.is_met_by(disk)]
    formats: dict[str, str | None] = {}
    warnings = []
    for disk in unmet:
        if disk.kind is DiskKind.CLOUDINIT and _would_be_qcow2_on_lvm(session, request, disk):
            formats[disk.key] = "raw"
        elif disk.kind is DiskKind.TPMSTATE and request.format not in (None, disk.format):
            why = _why_tpm_keeps_format(session, guest, request, disk, others_move=len(unmet) > 1)
            if why:
                formats[disk.key] = None
                warnings.append(f"{disk.key} of {guest.label} stays {disk.format}, because {why}.")
    return replace(request, other_formats=formats), warnings


def _would_be_qcow2_on_lvm(session: Session, request: DiskRequest, disk: Disk) -> bool:
    """Proxmox VE names such a cloud-init drive without its extension, and LVM then refuses it."""
    if (request.format or disk.format) != "qcow2":
        return False
    return any(item.id == request.storage and item.chained and not item.can.files for item in read.storages(session))


def _why_tpm_keeps_format(
    session: Session, guest: Guest, request: DiskRequest, disk: Disk, *, others_move: bool
) -> str:
    """Return why a TPM state is not converted, and how to change that; empty if it is converted."""
    needed = f"qemu-server {format_version(TPM_FORMATS_SINCE)}"
    if not request.disks and disk.storage == request.storage:
        # The list of guests lags, but a task with nothing else to do spends no request on a warning.
        is_running = (guest.running and not others_move) or read.is_running(session, guest)
        if is_running:
            return (
                f"the VM is running. To convert it with a shutdown, set disk: {disk.key} and allow_stop: true; that"
                f" needs {needed} or later"
            )
    if request.format == "raw":
        return ""
    is_able = _takes_tpm_formats(session, guest.node)
    if is_able is None:
        return f"it is unknown whether {guest.node} has {needed} or later. Grant Sys.Audit on /nodes/{guest.node}"
    if not is_able:
        return f"a TPM state can only be raw before {needed}. Upgrade {guest.node}, and run this again"
    if not request.disks and disk.format == "raw" and (older := _find_older_node(session)):
        return (
            f"{older} could not start the VM otherwise. Upgrade it to {needed} or later, or convert it anyway with"
            f" disk: {disk.key}"
        )
    return ""


def _takes_tpm_formats(session: Session, node: str) -> bool | None:
    """Return whether a node can use a TPM state that is not raw; None if that is unknown."""
    release = release_of(session, node)
    if release < (9, 0):
        return False
    if release >= (9, 1):
        return True
    version = qemu_server_version(session, node)
    return version >= TPM_FORMATS_SINCE if version else None


def _find_older_node(session: Session) -> str | None:
    """Return a node that is known to need a raw TPM state. A migration or HA may bring the VM there."""
    for node in read_resources(session, fresh=60.0).nodes:
        with ignoring(ApiError):
            if node.online and _takes_tpm_formats(session, node.name) is False:
                return node.name
    return None
