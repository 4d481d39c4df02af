# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a copy that ran out of space has done to others: QEMU halts each VM that writes to a full pool."""

from __future__ import annotations

import re
from collections.abc import Collection, Sequence
from dataclasses import dataclass

from ...api.errors import ApiError
from ...api.session import Session
from ...common.ignoring import ignoring
from ...common.quantity import format_short_list, singular_or_plural
from ...model.cluster.condition import IO_ERROR, guest_status

_NO_SPACE = "No space left on device"
_MAY_BE_FULL = re.compile(f"{_NO_SPACE}|Input/output error")
_TARGET_STORAGE = re.compile(r"is '([\w.-]+):[^']*' on the target|storage migration for '[^']*' to storage '([\w.-]+)'")


@dataclass(frozen=True, slots=True)
class FullPool:
    """The storages that a failed copy wrote to.

    :ivar halted: the label of each VM on their node that QEMU has halted, by VMID; None if that could not be read.
    """

    node: str
    storages: Sequence[str]
    halted: dict[int, str] | None

    @property
    def sentences(self) -> str:
        """The cause and what to do, with a leading space."""
        storage = f"storage {' or '.join(self.storages)}" if self.storages else "a storage"
        cause = f" The copy has filled {storage} on {self.node}."
        if self.halted is None:
            return f"{cause} It is unknown whether that has halted VMs there: look for the status {IO_ERROR}."
        if not self.halted:
            return f"{cause} No VM there is halted now."
        them = singular_or_plural(list(self.halted), "it", "them")
        commands = "; ".join(f"qm resume {vmid}" for vmid in self.halted)
        return (
            f"{cause} That has halted {format_short_list(list(self.halted.values()))} ({IO_ERROR}). When the storage"
            f" has space again, resume {them} on {self.node} (`{commands}`)."
        )

    @property
    def details(self) -> dict[str, list[int]]:
        return {"halted": list(self.halted)} if self.halted is not None else {}


def target_storages_in_log(lines: Sequence[str]) -> list[str]:
    """Return the storages to which a migration has written, according to its log."""
    return sorted({live or offline for live, offline in _TARGET_STORAGE.findall("\n".join(lines))})


def find_full_pool(session: Session, node: str, storages: Sequence[str], lines: Sequence[str]) -> FullPool | None:
    """Return what a failed copy has filled; None if its log, and the VMs of the node, do not show that."""
    log = "\n".join(lines)
    if not _MAY_BE_FULL.search(log):
        return None
    halted = None
    with ignoring(ApiError):
        halted = _halted_vms(session, node, storages)
    if _NO_SPACE not in log and not halted:
        return None
    return FullPool(node, storages, halted)


def _halted_vms(session: Session, node: str, storages: Collection[str]) -> dict[int, str]:
    """Return the halted VMs of a node that have a disk on one of the storages, or on any if these are unknown."""
    found = {}
    for row in session.get(f"/nodes/{node}/qemu", {"full": True}) or ():
        if guest_status(row) != IO_ERROR:
            continue
        vmid = int(row["vmid"])
        config = session.get(f"/nodes/{node}/qemu/{vmid}/config") or {}
        if not storages or any(str(value).partition(":")[0] in storages for value in config.values()):
            found[vmid] = f"{vmid} {row.get('name', '')}".strip()
    return dict(sorted(found.items()))
