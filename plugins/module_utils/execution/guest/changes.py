# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Undoes what was changed about guests that are at home again, and says what is different about the others."""

from __future__ import annotations

from collections.abc import Container, Iterable, Iterator, Mapping
from dataclasses import replace
from typing import Any

from ...api import read
from ...api.errors import ApiError, Locked, MobilityError, PermissionDenied, TransientError
from ...api.session import Session
from ...common.ignoring import ignoring
from ...common.quantity import join_with_and
from ...model.cluster.resources import Guest, Resources
from ...model.guests.guest_config import GuestConfig
from ...model.ha.manager import MOVING
from ...model.records.guest_changes import GuestChanges
from ...model.records.record import WorkRecord
from ...work.owner import NotOwner
from ...work.record import Lease
from ...work.report import Report
from ..locate import read_resources
from .discs import describe_discs, discs_still_out, put_back
from .paused import Repairs


def undo_changes(lease: Lease, report: Report, *, but: Container[int] = ()) -> Repairs:
    """Put the discs back into the guests that are at home, and settle their changes. No request without changes.

    :param but: guests that are still to leave.
    """
    session, record, repairs = lease.records.session, lease.record, Repairs()
    if not record.owed_changes:
        return repairs
    owed = []
    for changes, guest in _changed_guests(record, session.retry(lambda: read_resources(session))):
        is_moving = guest.lock == "migrate" or guest.hastate in MOVING
        # Only these changes say that a restart migration may still owe the guest its start.
        is_restarting = changes.restarted and guest.vmid in record.ran and not guest.running
        if guest.node != record.homes[guest.vmid] or is_moving or is_restarting or guest.vmid in but:
            owed.append(changes)
            continue
        lease.check()
        if not _undo(session, guest, changes, repairs, report):
            owed.append(changes)
    lease.save(changes=tuple(owed))
    return repairs


def _undo(session: Session, guest: Guest, changes: GuestChanges, repairs: Repairs, report: Report) -> bool:
    """Put the discs of a guest back, and warn of what stays different. Return False if a later run has to try again."""
    try:
        if inserted := session.retry(lambda: put_back(session, guest, changes.discs)):
            repairs.changed = True
            report.say(f"  {guest.label}  has {describe_discs(inserted)} again")
        if changes.storages and (other := _differences(read.config(session, guest), replace(changes, discs={}))):
            repairs.warnings.append(f"{guest.label} is on {guest.node} again, but {other}. move_disk can change that.")
    except NotOwner:
        raise
    except MobilityError as error:
        lacks = f"lacks {describe_discs(changes.discs)}" if changes.discs else "may have its disks on other storages"
        repairs.warnings.append(f"{guest.label} is on {guest.node} again, but {lacks}: {error.message}")
        return not isinstance(error, Locked | PermissionDenied | TransientError)
    return True


def describe_changes(session: Session, record: WorkRecord, seen: Resources | None = None) -> dict[int, str]:
    """Return by VMID a sentence for each guest that is not as it was before the work. One request for each."""
    if not record.owed_changes:
        return {}
    found = {}
    for changes, guest in _changed_guests(record, seen or session.retry(lambda: read_resources(session))):
        if not (changes.discs or changes.storages):
            continue
        different = "it could not be read whether it has the ISOs and storages that it had"
        with ignoring(ApiError):
            different = _differences(read.config(session, guest), changes)
        if different:
            found[guest.vmid] = f"{guest.label} is on {guest.node}, and {different}."
    return found


def read_isos(
    session: Session, changes: Iterable[GuestChanges], moves: Iterable[Mapping[str, Any]] = ()
) -> list[dict[str, Any]]:
    """Return a row for each ISO that was ejected, with what its drive holds now. No request without ISOs.

    :param moves: rows of a result, for the ISOs that the record no longer has.
    """
    ejected = {item.vmid: dict(item.discs) for item in changes if item.discs}
    for move in moves:
        if move.get("ejected") and move["state"] in ("moved", "maintenance"):
            ejected.setdefault(move["vmid"], {}).update(move["ejected"])
    seen = Resources((), ())
    if ejected:
        with ignoring(ApiError):
            seen = read_resources(session)
    return [row for vmid in sorted(ejected) for row in _iso_rows(session, vmid, seen.guest(vmid), ejected[vmid])]


def _iso_rows(session: Session, vmid: int, guest: Guest | None, discs: Mapping[str, str]) -> Iterator[dict[str, Any]]:
    config = None
    if guest is not None:
        with ignoring(ApiError):
            config = read.config(session, guest)
    for drive, volid in discs.items():
        state = _iso_state(config, drive, volid)
        yield {"vmid": vmid, "name": guest.name if guest else "", "drive": drive, "volid": volid, "state": state}


def _iso_state(config: GuestConfig | None, drive: str, volid: str) -> str:
    if config is None:
        return "unknown"
    if discs_still_out(config, {drive: volid}):
        return "ejected"
    disk = config.disk(drive)
    return "inserted" if disk is not None and disk.volid == volid else "replaced"


def _changed_guests(record: WorkRecord, seen: Resources) -> Iterator[tuple[GuestChanges, Guest]]:
    guests = {guest.vmid: guest for guest in seen.guests}
    return ((changes, guests[changes.vmid]) for changes in record.owed_changes if changes.vmid in guests)


def _differences(config: GuestConfig, changes: GuestChanges) -> str:
    """Return how a guest differs from what it was, as a clause; empty if it does not."""
    parts = []
    if out := discs_still_out(config, changes.discs):
        parts.append(f"it lacks {describe_discs(out)}")
    for disk in config.disks:
        before = changes.storages.get(disk.key, disk.storage)
        if disk.storage != before:
            parts.append(f"{disk.key} is on {disk.storage} instead of {before}")
    return join_with_and(parts) if parts else ""
