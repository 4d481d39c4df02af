# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which disk moves can break a replication job for good (docs/proxmox-ve.md §6.4).

A run lists its volumes once, and sends them in the order of their IDs. If one is deleted meanwhile, the run fails. A
first copy that it has made before that stays on the target without a common snapshot, and fails each later run.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field

from ...model.guests.guest_config import GuestConfig
from ...model.storage.disk import Disk


@dataclass(frozen=True, slots=True)
class SendOrder:
    """What the jobs of a guest send before a source that its moves delete.

    :ivar storages: the storages whose volumes the jobs send; none if the guest has no job, or no source is deleted.
    :ivar targets: the storage to which each disk moves, by key.
    """

    storages: Collection[str] = ()
    targets: Mapping[str, str] = field(default_factory=dict)

    def has_new_volume_first(self, disks: Sequence[Disk]) -> bool:
        """Return whether the copy of one of these disks, which move in this order, is sent before a later source."""
        for number, disk in enumerate(disks, 1):
            target = self.targets.get(disk.key)
            if disk.replicable and target in self.storages and f"{target}:" < self._last_sent(disks[number:]):
                return True
        return False

    def disks_sent_first(self, config: GuestConfig, disks: Sequence[Disk]) -> list[Disk]:
        """Return the guest's disks that are sent before the source of one of these disks, and outlast it."""
        present, found = [disk for disk in config.disks if self.is_sent(disk)], []
        for moving in disks:
            present = [disk for disk in present if disk.volid != moving.volid]
            found += [disk for disk in present if disk.volid < self._last_sent([moving]) and disk not in found]
        return found

    def is_sent(self, disk: Disk) -> bool:
        return disk.replicable and disk.storage in self.storages

    def _last_sent(self, disks: Sequence[Disk]) -> str:
        return max((disk.volid for disk in disks if self.is_sent(disk)), default="")
