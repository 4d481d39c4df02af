# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which discs their VMs are using. One request each, so only for VMs that a disc may keep on their node."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial

from ...api import read
from ...api.errors import ApiError
from ...api.session import Session
from ...common.ignoring import ignoring
from ...model.cluster.resources import Guest
from ...model.guests.guest_config import GuestConfig
from ...model.moves.discs import drives_in_use, inserted_images, may_hold_vm
from ...model.storage.storages import Storage
from .reader import Reader

ATTEMPTS = 4


def read_drives_in_use(session: Session, guest: Guest, config: GuestConfig) -> tuple[str, ...]:
    """Return the drives that a VM uses. Proxmox VE leaves the counters out if QEMU is slow, so it is asked again."""
    for _attempt in range(ATTEMPTS):
        status = read.current_status(session, guest)
        if status.get("status") != "running" or "blockstat" in status:
            break
    return drives_in_use(config, status)


class DiscReading:
    """Reads which drives are in use. The VM is asked again before a disc is taken out, so a gap does no harm."""

    def __init__(self, reader: Reader, storages: Sequence[Storage]) -> None:
        self._reader, self._storages = reader, storages
        self._in_use: dict[int, tuple[str, ...]] = {}

    def steps(self, guests: Iterable[Guest], configs: Mapping[int, GuestConfig]) -> Iterator[Callable[[], None]]:
        """Yield a function for each running VM with a disc that some node may lack."""
        for guest in guests:
            config = configs.get(guest.vmid)
            if config is None or not guest.running:
                continue
            if any(may_hold_vm(disc, self._storages) for disc in inserted_images(config)):
                yield partial(self._read, guest, config)

    def completed(self, config: GuestConfig) -> GuestConfig:
        """Return the configuration with its drives that are in use."""
        in_use = self._in_use.get(config.vmid)
        return replace(config, discs_in_use=in_use) if in_use else config

    def _read(self, guest: Guest, config: GuestConfig) -> None:
        with ignoring(ApiError):
            self._in_use[guest.vmid] = read_drives_in_use(self._reader.session(), guest, config)
