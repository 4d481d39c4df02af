# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which ISOs their VMs are using. Up to three requests each, so only for VMs that an ISO may keep on their node."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any

from ...api import read
from ...api.errors import ApiError, MaybeSent, MobilityError, PermissionDenied
from ...api.session import Session
from ...common.grouped import group_by_key
from ...common.ignoring import ignoring, log_ignored
from ...model.cluster.resources import Guest
from ...model.guests.guest_config import GuestConfig
from ...model.moves.discs import drives_in_use, inserted_images, may_hold_vm, parse_disc_mounted, parse_tray_locks
from ...model.storage.storages import Storage
from .reader import Reader

ATTEMPTS = 4
_INFO_BLOCK = "info block"


@dataclass(slots=True)
class _Answers:
    """What a VM has told about its drives.

    :ivar locks: whether the tray of each drive is locked; empty if QEMU could not be asked.
    :ivar mounted: whether its agent lists a mounted disc; None if that is unknown.
    """

    guest: Guest
    config: GuestConfig
    status: Mapping[str, Any]
    locks: dict[str, bool] = field(default_factory=dict)
    mounted: bool | None = None
    is_agent_denied: bool = False

    @property
    def doubtful(self) -> list[str]:
        """The drives that only the agent knows about: udev locks each loaded tray, mounted or not."""
        return [disc.key for disc in inserted_images(self.config) if self.locks.get(disc.key, True)]

    @property
    def in_use(self) -> tuple[str, ...]:
        by_agent = {} if self.mounted is None else dict.fromkeys(self.doubtful, self.mounted)
        return drives_in_use(self.config, self.status, self.locks | by_agent)


def read_drives_in_use(session: Session, guest: Guest, config: GuestConfig) -> tuple[str, ...]:
    """Return the drives that a VM uses, or may use."""
    answers = _ask_api(session, guest, config)
    if answers is None:
        return ()
    _ask_shells(session, [answers])
    return answers.in_use


class DiscReading:
    """Reads which drives are in use. The VM is asked again before an ISO is ejected, so a gap does no harm."""

    def __init__(self, reader: Reader, storages: Sequence[Storage]) -> None:
        self._reader, self._storages = reader, storages
        self._answers: dict[int, _Answers] = {}

    def steps(self, guests: Iterable[Guest], configs: Mapping[int, GuestConfig]) -> Iterator[Callable[[], None]]:
        """Yield a function for each running VM with an ISO that some node may lack."""
        for guest in guests:
            config = configs.get(guest.vmid)
            if config is None or not guest.running:
                continue
            if any(may_hold_vm(disc, self._storages) for disc in inserted_images(config)):
                yield partial(self._read, guest, config)

    def ask_shells(self, session: Session) -> None:
        """Ask the shells of their nodes what the API has not shown. The threads have no shells."""
        _ask_shells(session, list(self._answers.values()))

    def completed(self, config: GuestConfig) -> GuestConfig:
        """Return the configuration with its drives that are in use."""
        answers = self._answers.get(config.vmid)
        return config if answers is None else replace(config, discs_in_use=answers.in_use)

    def _read(self, guest: Guest, config: GuestConfig) -> None:
        with ignoring(ApiError):
            if answers := _ask_api(self._reader.session(), guest, config):
                self._answers[guest.vmid] = answers


def _read_status(session: Session, guest: Guest) -> Mapping[str, Any]:
    """Return the status of a VM. Proxmox VE leaves the counters out if QEMU is slow, so it is asked again."""
    for _attempt in range(ATTEMPTS):
        status = read.current_status(session, guest)
        if status.get("status") != "running" or "blockstat" in status:
            break
    return status


def _ask_api(session: Session, guest: Guest, config: GuestConfig) -> _Answers | None:
    """Ask QEMU and the guest agent as far as the token may. Return None if the VM does not run."""
    answers = _Answers(guest, config, _read_status(session, guest))
    if answers.status.get("status") != "running":
        return None
    with ignoring(ApiError, MaybeSent):
        answers.locks = parse_tray_locks(str(session.post(f"{guest.path}/monitor", {"command": _INFO_BLOCK})))
    if config.agent and answers.doubtful:
        try:
            answers.mounted = parse_disc_mounted(session.get(f"{guest.path}/agent/get-fsinfo"))
        except ApiError as error:
            log_ignored(error)
            answers.is_agent_denied = isinstance(error, PermissionDenied)
    return answers


def _ask_shells(session: Session, vms: Sequence[_Answers]) -> None:
    """Complete the answers of VMs as root on their nodes."""
    without_locks = [vm for vm in vms if not vm.locks]
    for vm, answer in _run_for_each(session, without_locks, monitor_command):
        vm.locks = parse_tray_locks(str(answer))
    without_mounts = [vm for vm in vms if vm.is_agent_denied and vm.doubtful]
    for vm, answer in _run_for_each(session, without_mounts, mounts_command):
        vm.mounted = parse_disc_mounted(answer)


def _run_for_each(
    session: Session, vms: Sequence[_Answers], command: Callable[[Guest], tuple[str, ...]]
) -> Iterator[tuple[_Answers, Any]]:
    """Yield each VM for which the command prints JSON, with that value."""
    if not vms or session.host_of is None:
        return
    for node, here in group_by_key((vm.guest.node, vm) for vm in vms).items():
        with ignoring(MobilityError):
            outputs = session.host_of(session, node).run_on(session, node, *(command(vm.guest) for vm in here))
            for vm, output in zip(here, outputs, strict=True):
                # Warnings of Perl come before the answer.
                answer = output.text.strip().rpartition("\n")[2]
                with ignoring(ValueError):
                    yield vm, json.loads(answer)


def mounts_command(guest: Guest) -> tuple[str, ...]:
    return ("pvesh", "get", f"{guest.path}/agent/get-fsinfo", "--output-format", "json")


def monitor_command(guest: Guest) -> tuple[str, ...]:
    return ("pvesh", "create", f"{guest.path}/monitor", "--command", _INFO_BLOCK, "--output-format", "json")
