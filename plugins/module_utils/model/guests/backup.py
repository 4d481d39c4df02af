# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Backup jobs: which guests they cover."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from ...common.codec import from_api_row
from ...common.names import JobName, NodeName, PoolName, StorageName
from ...common.propstring import parse_bool, parse_list, parse_properties
from .guest_config import GuestConfig
from .identity import Identity, Sameness, compare_identities


@dataclass(frozen=True, slots=True)
class BackupJob:
    """A backup job and the guests that it selects.

    :ivar everything: whether the job selects all guests but those in ``exclude``. Otherwise it selects ``vmids``, or
        the members of ``pool``.
    :ivar fleecing: the storage on which the job first creates temporary images for a VM; None without fleecing.
    """

    id: JobName = ""
    enabled: bool = True
    schedule: str | None = None
    storage: StorageName | None = None
    node: NodeName | None = None
    everything: bool = False
    vmids: frozenset[int] = frozenset()
    exclude: frozenset[int] = frozenset()
    pool: PoolName | None = None
    fleecing: StorageName | None = None

    def covers(self, vmid: int, node: str, pool: str | None) -> bool:
        """Return whether the job is enabled and backs up the guest on this node."""
        if not self.enabled or vmid in self.exclude or (self.node is not None and self.node != node):
            return False
        return self.everything or vmid in self.vmids or (self.pool is not None and self.pool == pool)


def parse_backup_job(row: Mapping[str, Any]) -> BackupJob:
    """Read a row of ``GET /cluster/backup``."""
    fleecing = row.get("fleecing") or {}
    if not isinstance(fleecing, Mapping):
        fleecing = parse_properties(str(fleecing), "enabled")
    return from_api_row(
        BackupJob,
        row,
        fleecing=fleecing.get("storage") if parse_bool(fleecing.get("enabled")) else None,
        everything=parse_bool(row.get("all")),
        vmids=_parse_vmids(row.get("vmid")),
        exclude=_parse_vmids(row.get("exclude")),
    )


def _parse_vmids(value: Any) -> frozenset[int]:
    return frozenset(int(word) for word in parse_list(value) if word.isdigit())


def guest_type_of_backup(volid: str) -> str:
    """Return the type of the guest in a backup; empty if its name does not tell."""
    if re.search(":backup/(ct/|vzdump-(lxc|openvz)-)", volid):
        return "lxc"
    return "qemu" if re.search(":backup/(vm/|vzdump-qemu-)", volid) else ""


def match_copy_to_guest(config: GuestConfig | None, time: int, deleted_at: int, kind: str = "") -> Sameness:
    """Judge whether a backup or copy belongs to the guest that has its ID now.

    :param time: the Unix time of the copy.
    :param kind: the type of the guest in the copy.
    """
    return compare_identities(Identity(type=kind, seen=time), config.identity if config else Identity(), deleted_at)
