# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What work has changed about a guest so that it could leave its node. The guest's return undoes that."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace

_KEY = re.compile(r"[a-z]{1,12}\d{0,3}")
_STORAGE = re.compile(r"[A-Za-z][\w.-]{0,99}")
_DRIVE = re.compile(r"(?:ide|sata|scsi)\d{1,2}")
IMAGE = re.compile(rf"{_STORAGE.pattern}:iso/[^,/\x00-\x1f]{{1,255}}")
"""The ID of an image on a storage. Only root could put back a path, or the drive of the node."""


@dataclass(frozen=True, slots=True)
class GuestChanges:
    """How a guest was before it left. It is written before the change, which may then never be made.

    :ivar discs: the disc that was in each drive.
    :ivar storages: the storage on which each local disk was, by key.
    :ivar restarted: whether the VM was shut down to leave, so that it may be shut down to return.
    """

    vmid: int
    discs: Mapping[str, str] = field(default_factory=dict)
    storages: Mapping[str, str] = field(default_factory=dict)
    restarted: bool = False

    def __bool__(self) -> bool:
        return bool(self.discs or self.storages or self.restarted)

    @property
    def is_valid(self) -> bool:
        """Whether it only names drives, images and storages. Whoever may edit pools can edit a record."""
        discs = all(_DRIVE.fullmatch(drive) and IMAGE.fullmatch(volid) for drive, volid in self.discs.items())
        return discs and all(_KEY.fullmatch(key) and _STORAGE.fullmatch(name) for key, name in self.storages.items())


def merge_changes(earlier: Iterable[GuestChanges], later: Iterable[GuestChanges]) -> tuple[GuestChanges, ...]:
    """Return one entry for each changed guest. A disk gets its first storage back, and a drive its last disc."""
    found = {item.vmid: item for item in earlier}
    for item in filter(None, later):
        known = found.get(item.vmid, item)
        found[item.vmid] = replace(
            item,
            discs={**known.discs, **item.discs},
            storages={**item.storages, **known.storages},
            restarted=known.restarted or item.restarted,
        )
    return tuple(found[vmid] for vmid in sorted(found))
