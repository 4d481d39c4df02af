# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which ISOs their VMs are using. Two requests each, so only for VMs that an ISO may keep on their node."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from ...api import read
from ...api.errors import ApiError, MaybeSent, MobilityError
from ...api.session import Session
from ...common.grouped import group_by_key
from ...common.ignoring import ignoring
from ...model.cluster.resources import Guest
from ...model.guests.guest_config import GuestConfig
from ...model.moves.discs import drives_in_use, inserted_images, may_hold_vm, parse_tray_locks
from ...model.storage.storages import Storage
from .reader import Reader

ATTEMPTS = 4
_INFO_BLOCK = "info block"

TrayLocks = dict[str, bool]
"""Whether the tray of each drive is locked; empty if QEMU could not be asked."""


def read_drives_in_use(session: Session, guest: Guest, config: GuestConfig) -> tuple[str, ...]:
    """Return the drives that a VM uses, or may use."""
    status = _read_status(session, guest)
    if status.get("status") != "running":
        return ()
    locks = _read_locks_by_api(session, guest)
    if not locks:
        locks = _read_locks_by_shell(session, guest.node, [guest]).get(guest.vmid, {})
    return drives_in_use(config, status, locks)


class DiscReading:
    """Reads which drives are in use. The VM is asked again before an ISO is ejected, so a gap does no harm."""

    def __init__(self, reader: Reader, storages: Sequence[Storage]) -> None:
        self._reader, self._storages = reader, storages
        self._statuses: dict[int, Mapping[str, Any]] = {}
        self._locks: dict[int, TrayLocks] = {}
        self._unanswered: list[Guest] = []

    def steps(self, guests: Iterable[Guest], configs: Mapping[int, GuestConfig]) -> Iterator[Callable[[], None]]:
        """Yield a function for each running VM with an ISO that some node may lack."""
        for guest in guests:
            config = configs.get(guest.vmid)
            if config is None or not guest.running:
                continue
            if any(may_hold_vm(disc, self._storages) for disc in inserted_images(config)):
                yield partial(self._read, guest)

    def ask_shells(self, session: Session) -> None:
        """Ask the shells of their nodes about the trays that the API has not shown. The threads have no shells."""
        for node, guests in group_by_key((guest.node, guest) for guest in self._unanswered).items():
            self._locks |= _read_locks_by_shell(session, node, guests)

    def completed(self, config: GuestConfig) -> GuestConfig:
        """Return the configuration with its drives that are in use."""
        if config.vmid not in self._statuses:
            return config
        in_use = drives_in_use(config, self._statuses[config.vmid], self._locks.get(config.vmid, {}))
        return replace(config, discs_in_use=in_use)

    def _read(self, guest: Guest) -> None:
        session = self._reader.session()
        with ignoring(ApiError):
            self._statuses[guest.vmid] = _read_status(session, guest)
            self._locks[guest.vmid] = _read_locks_by_api(session, guest)
            if not self._locks[guest.vmid]:
                self._unanswered.append(guest)


def _read_status(session: Session, guest: Guest) -> Mapping[str, Any]:
    """Return the status of a VM. Proxmox VE leaves the counters out if QEMU is slow, so it is asked again."""
    for _attempt in range(ATTEMPTS):
        status = read.current_status(session, guest)
        if status.get("status") != "running" or "blockstat" in status:
            break
    return status


def _read_locks_by_api(session: Session, guest: Guest) -> TrayLocks:
    """Ask QEMU's monitor. That needs Sys.Audit on the VM, or VM.Monitor before Proxmox VE 9."""
    with ignoring(ApiError, MaybeSent):
        return parse_tray_locks(str(session.post(f"{guest.path}/monitor", {"command": _INFO_BLOCK})))
    return {}


def _read_locks_by_shell(session: Session, node: str, guests: Sequence[Guest]) -> dict[int, TrayLocks]:
    """Ask the monitors of VMs as root on their node, and return the answers by VMID."""
    found: dict[int, TrayLocks] = {}
    if session.host_of is None:
        return found
    with ignoring(MobilityError):
        outputs = session.host_of(session, node).run_on(session, node, *map(_monitor_command, guests))
        for guest, output in zip(guests, outputs, strict=True):
            # Warnings of Perl come before the answer.
            answer = output.text.strip().rpartition("\n")[2]
            with ignoring(ValueError):
                found[guest.vmid] = parse_tray_locks(str(json.loads(answer)))
    return found


def _monitor_command(guest: Guest) -> tuple[str, ...]:
    return ("pvesh", "create", f"{guest.path}/monitor", "--command", _INFO_BLOCK, "--output-format", "json")
