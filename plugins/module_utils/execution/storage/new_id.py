# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Giving a disk another ID of its storage: which writes that takes, and who may send them.

Proxmox VE keeps the old volume ID as an unused disk, and whoever deletes that deletes the disk itself. An unused entry
that names a volume in use vanishes, so it is given the new ID too.
"""

from __future__ import annotations

import itertools
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from ...api.errors import PermissionDenied
from ...model.cluster.resources import Guest
from ...model.guests.guest_config import GuestConfig
from ...model.storage.disk import Disk, DiskKind, is_foreign, owner_of
from ..rights import Rights, require_privileges

_USES = {DiskKind.MOUNTPOINT: "move_disk.mount_point", DiskKind.CLOUDINIT: "move_disk.cloudinit"}


@dataclass(frozen=True, slots=True)
class StorageIdChange:
    """The volume of the disk ``key`` is to be called ``new`` instead of ``old``."""

    key: str
    old: str
    new: str

    @classmethod
    def of(cls, disk: Disk, storage: str) -> StorageIdChange:
        """Return the change that gives a disk's volume the ID of ``storage``."""
        return cls(disk.key, disk.volid, f"{storage}:{disk.volid.partition(':')[2]}")

    @property
    def back(self) -> StorageIdChange:
        """The change that undoes this one."""
        return StorageIdChange(self.key, self.new, self.old)

    def applies_to(self, config: GuestConfig) -> bool:
        """Whether the disk still is this volume, by one of its two IDs."""
        disk = config.disk(self.key)
        return disk is not None and disk.volid in (self.old, self.new)

    def next_write(self, row: Mapping[str, Any], config: GuestConfig) -> dict[str, str]:
        """Return the keys to set, nothing if the old ID is gone.

        :param row: the configuration as the API gives it.
        """
        naming = {disk.key: disk for disk in config.disks if disk.volid == self.old}
        if not naming:
            return {}
        disk = naming.get(self.key) or next(iter(naming.values()))
        values = {disk.key: str(row[disk.key]).replace(self.old, self.new, 1)}
        if disk.kind is DiskKind.MOUNTPOINT:
            # A container's keys are applied in the order of the alphabet, so the unused entry never gets to exist.
            values[_key_of_unused(config, self.old)] = self.new
        return values


def _key_of_unused(config: GuestConfig, volid: str) -> str:
    """Return the key that Proxmox VE will give a volume that is no longer in use."""
    taken_keys = {disk.key for disk in config.disks if disk.volid != volid}
    current_keys = [disk.key for disk in config.disks if disk.kind is DiskKind.UNUSED and disk.volid == volid]
    keys = itertools.chain(current_keys, (f"unused{number}" for number in itertools.count()))
    return next(key for key in keys if key not in taken_keys)


def require_rights(rights: Rights, guest: Guest, disks: Iterable[Disk]) -> None:
    """Require the privileges for giving these disks another storage ID.

    :raises PermissionDenied: one of the writes that give these disks a new storage ID would be refused.
    """
    for disk in disks:
        uses = [_USES[disk.kind]] if disk.kind in _USES else []
        why = f"to change the storage ID of {disk.key} of {guest.label}"
        try:
            require_privileges(rights, uses, why, vmid=[guest.vmid])
        except PermissionDenied as error:
            error.message += " If the playbook api_access has made the token, run that again with the same features."
            raise
        if is_foreign(disk.volid, guest.vmid):
            require_privileges(rights, ["move_disk"], why, vmid=[owner_of(disk.volid)])


def describe_current_ids(config: GuestConfig, changes: Iterable[StorageIdChange]) -> str:
    """Return sentences that name each disk's volume, and warn of unused entries for the same one."""
    places, dangers = [], []
    for change in changes:
        disk = config.disk(change.key)
        if disk is None:
            places.append(f"{change.key} is gone")
            continue
        places.append(f"{change.key} is {disk.volid}")
        for other in config.disks:
            if other.kind is DiskKind.UNUSED and other.key != disk.key and other.volid in (change.old, change.new):
                dangers.append(
                    f" Do not remove {other.key} ({other.volid}): it is the same volume as {disk.key}, which would be"
                    " destroyed. Run this again instead."
                )
    return f" Now {', '.join(places)}.{''.join(dangers)}"
