# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Notes in the cluster which guests a node copies offsite, so that a move can say what it ends."""

from __future__ import annotations

from collections.abc import Container, Mapping
from typing import Any

from ...api.errors import Conflict, Invalid
from ...api.session import Session
from ...model.cluster.privileges import RECORDS
from ...model.records.notes import NoteKind
from ...model.records.offsite import OffsitePlace, noted_offsite_jobs, serialize_offsite_jobs
from ...model.records.record import REMINDER
from ...work.record import Records
from ..snapshot.offsite import offsite_places_with_moves
from .hosts import validate_option

MOST = 2000
"""The most guests that fit into the record beside other work."""


def run(
    session: Session,
    job: str,
    guests: Mapping[str, Any],
    *,
    check: bool,
    copied: bool = False,
    unchecked: Container[int] = (),
) -> dict[str, Any]:
    """Save in the cluster which guests each node copies offsite, and return the module's result.

    :param guests: the VMIDs that each node copies, by node. Other nodes keep their entries.
    :param copied: whether these jobs are known to work, so that disks that were moved until now have ended none of
        them.
    :param unchecked: the VMIDs of the guests whose jobs are not known to work, despite ``copied``.
    """
    job = validate_option("name", job)
    records = Records(session)
    found = records.all()
    # Later runs only look for disks that have moved since this note, so it has to keep what is known now.
    before = set(offsite_places_with_moves(session, found, {place.node for place in noted_offsite_jobs(found)}))
    disk_moved = {place.vmid for place in before if place.disk_moved and place.job == job}
    after = {place for place in before if place.job != job or place.node not in guests}
    for node, vmids in guests.items():
        if not isinstance(vmids, list) or not all(str(vmid).isdecimal() for vmid in vmids):
            raise Invalid(f"guests: {node} must have a list of IDs, such as [100, 101].")
        for vmid in map(int, vmids):
            works = copied and vmid not in unchecked
            after.add(
                OffsitePlace(vmid, validate_option("name", node), job, disk_moved=vmid in disk_moved and not works)
            )
    if after == before:
        return {"changed": False}
    if len(after) > MOST:
        return _result_without_note(f"there is only room for {MOST} guests")
    if records.place == "cluster" and not records.pools.writable():
        return _result_without_note(f"that needs Pool.Allocate on {RECORDS}")
    if records.place == "cluster" and (newer := records.pools.missing_host()):
        return _result_without_note(f"that needs a node of Proxmox VE 9 in api_host, such as {newer}")
    if not check:
        try:
            with records.acquire(REMINDER, NoteKind.OFFSITE.subject(), discard=True) as lease:
                lease.save(step="kept up to date by offsite_copies", data=serialize_offsite_jobs(after))
        except Conflict as error:
            return _result_without_note(error.message.rstrip("."))
    return {"changed": True}


def _result_without_note(why: str) -> dict[str, Any]:
    """Return an unchanged result with a warning that says why the jobs were not noted."""
    warning = f"The jobs are not noted in the cluster, so migrations cannot warn that they end offsite copies: {why}."
    return {"changed": False, "warnings": [warning]}
