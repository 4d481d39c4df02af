# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Takes discs out of the drives of a VM, and puts them back."""

from __future__ import annotations

import shlex
from collections.abc import Collection, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from typing import Any

from ...api import read
from ...api.errors import Locked, MaybeSent, PermissionDenied, TaskFailed
from ...api.session import Session
from ...common.ignoring import ignoring
from ...model.cluster.resources import Guest
from ...model.guests.guest_config import GuestConfig, parse_guest_config
from ...model.moves.discs import EMPTY, why_disc_stays
from ...model.storage.disk import DiskKind
from ...work.report import Report
from ..snapshot.discs import read_drives_in_use


def take_out(session: Session, guest: Guest, discs: Mapping[str, str]) -> dict[str, str]:
    """Eject those of the ISOs that are in their drives, after asking the VM whether it uses them, and return them.

    :raises Locked: a disc is in use. It may not be in a while.
    :raises MobilityError: a disc is still in its drive.
    """
    if not discs:
        return {}
    values, config = _read_config(session, guest)
    inserted = [disk.key for disk in config.disks if discs.get(disk.key) == disk.volid]
    config = replace(config, discs_in_use=read_drives_in_use(session, guest, config))
    for drive in inserted:
        if why := why_disc_stays(config, drive):
            raise Locked(f"{discs[drive]} stays in {drive} of {guest.label}: {why}. Run this again when it is done.")
    _change_discs(session, guest, values, dict.fromkeys(inserted, EMPTY))
    return {drive: discs[drive] for drive in inserted}


def report_ejected(report: Report, guest: Guest, discs: Mapping[str, str], *, is_recorded: bool) -> None:
    """Print which ISOs were ejected, and when they are put back.

    :param is_recorded: whether a record of work has them. Nothing else puts them back.
    """
    if discs:
        later = "to be put back when it returns home" if is_recorded else "not put back after the migration"
        report.say(f"  {guest.label}  ejected {describe_discs(discs)}, {later}")


def put_back(session: Session, guest: Guest, discs: Mapping[str, str]) -> dict[str, str]:
    """Insert the discs whose drives are still empty, and return them. What somebody has inserted meanwhile stays.

    :raises MobilityError: a disc is not in its drive.
    """
    if not discs:
        return {}
    values, config = _read_config(session, guest)
    missing = discs_still_out(config, discs)
    _change_discs(session, guest, values, missing)
    return missing


def discs_still_out(config: GuestConfig, discs: Mapping[str, str]) -> dict[str, str]:
    """Return those of the discs whose drives are empty."""
    empty = (disk.key for disk in config.disks if disk.kind is DiskKind.CDROM and disk.empty)
    return {drive: discs[drive] for drive in empty if drive in discs}


def describe_discs(discs: Mapping[str, str]) -> str:
    """Return words such as ``local:iso/virtio-win.iso (ide2)``."""
    return ", ".join(f"{volid} ({drive})" for drive, volid in discs.items())


def _read_config(session: Session, guest: Guest) -> tuple[Mapping[str, Any], GuestConfig]:
    values = session.get(f"{guest.path}/config", {"current": True})
    return values, parse_guest_config(guest.vmid, guest.type, guest.node, values)


def _change_discs(session: Session, guest: Guest, values: Mapping[str, Any], wanted: Mapping[str, str]) -> None:
    """Give drives other contents, and check that the VM has them.

    :param values: the configuration, as it was read a moment ago.
    """
    if not wanted:
        return
    lines = {drive: _drive_with(volid, str(values[drive])) for drive, volid in wanted.items()}
    # The configuration shows whether the request has arrived.
    with _keeping_boot_order(session, guest, values, wanted), ignoring(MaybeSent):
        session.put(f"{guest.path}/config", {**lines, "digest": values.get("digest")})
    if unchanged := _drives_without(read.config(session, guest), wanted):
        raise TaskFailed(
            f"The ISO in {', '.join(unchanged)} of {guest.label} was not changed. Look at its hardware for a pending"
            " change, and run this again."
        )


@contextmanager
def _keeping_boot_order(
    session: Session, guest: Guest, values: Mapping[str, Any], drives: Collection[str]
) -> Iterator[None]:
    """Take drives out of the boot order again. Proxmox VE appends each CD drive to it whose disc is changed.

    :param values: the configuration without pending changes, before the discs are changed.
    :raises TaskFailed: the token may not do that. It needs no privilege for a running VM without a pending order.
    """
    path, boot = f"{guest.path}/config", str(values.get("boot", ""))
    order = parse_guest_config(guest.vmid, guest.type, guest.node, values).boot_order
    if "order=" not in boot or set(drives) <= set(order):
        yield
        return
    wanted = session.get(path).get("boot", boot)
    yield
    if wanted == boot and session.get(path, {"current": True}).get("boot") == boot:
        session.put(path, {"revert": "boot"})
        return
    try:
        session.put(path, {"boot": wanted})
    except PermissionDenied:
        raise TaskFailed(
            f"Proxmox VE has added {', '.join(drives)} to the boot order of {guest.label}, and undoing that needs"
            f" VM.Config.Disk. On {guest.node}, run: qm set {guest.vmid} --boot {shlex.quote(wanted)}"
        ) from None


def _drive_with(volid: str, line: str) -> str:
    """Return the line of a drive with another disc. The guest keeps seeing the same drive."""
    options = [part for part in line.split(",") if "=" in part and not part.startswith(("file=", "volume=", "size="))]
    return ",".join([volid, *(part for part in options if ":iso/" not in part)])


def _drives_without(config: GuestConfig, wanted: Mapping[str, str]) -> Collection[str]:
    return [disk.key for disk in config.disks if disk.key in wanted and disk.volid != wanted[disk.key]]
