# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the disks that failed and finished moves have left behind."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator

from ..storage.disk import volume_name
from ..storage.storages import SeenVolume, storage_aliases
from .unused import VolumeUsers, VolumeVerdict

_DISK = re.compile(r"(?:vm|base|subvol|basevol)-(\d+)-(?:disk-\d+|cloudinit|state-[\w-]+)(?:\.\w+)?")
"""The names that Proxmox VE gives to disks. Other tools, as those of Kubernetes, keep unattached volumes on purpose."""


def judge_disks(users: VolumeUsers, volumes: Iterable[SeenVolume]) -> Iterator[VolumeVerdict]:
    """Yield whether anything uses each volume that has a standard Proxmox VE disk name.

    A volume of a storage with several IDs is judged once.
    """
    storages = users.state.storages
    aliases = {storage.id: storage_aliases(storages, storage.id) for storage in storages}
    judged = set()
    for volume in sorted(volumes, key=lambda item: (item.node, item.volid)):
        name = volume_name(volume.volid)
        key = (volume.node, aliases.get(volume.volid.partition(":")[0]), name)
        if _DISK.fullmatch(name) and key not in judged:
            judged.add(key)
            yield users.judge(volume)
