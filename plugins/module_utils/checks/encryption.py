# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A disk that is copied to another node gets the encryption of the dataset there (docs/proxmox-ve.md §6.8)."""

from __future__ import annotations

from collections.abc import Iterator

from ..model.move import MoveFacts
from ..model.storage import Storage
from ..model.storage_types import ZFS
from ..model.travel import travelling
from .disks import DECRYPTED, ENCRYPTION_UNKNOWN
from .finding import Finding, Severity


def by_move(move: MoveFacts) -> Iterator[Finding]:
    """Only where the shells of the nodes can be asked."""
    ask, guest, target = move.encrypted, move.guest, move.target.name
    if ask is None or move.config is None:
        return
    for volume in travelling(move.state, move.config, target, move.storage_map):
        source, there = _dataset(volume.storage), _dataset(move.state.storage(volume.to))
        if source is None:
            continue
        before = ask(guest.node, source, volume.disk.volid)
        after = ask(target, there, None) if before and there is not None else False
        what = f"{volume.disk.key} of {guest.label}"
        if before and after is False:
            yield DECRYPTED.found(
                f"{what} is encrypted on {volume.disk.storage}, but ZFS would not encrypt its copy on {volume.to} of"
                f" {target}",
                node=target,
                storage=volume.to,
            )
        elif after is None or (before is None and volume.to != volume.disk.storage):
            yield ENCRYPTION_UNKNOWN.found(
                f"it is unknown whether {what} would lose its encryption on {volume.to} of {target}",
                severity=Severity.WARN,
                node=target,
                storage=volume.to,
            )


def _dataset(storage: Storage | None) -> str | None:
    return storage.where if storage is not None and storage.type == ZFS else None
