# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a move needs and leaves when it takes discs out, or restarts a VM."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from ...api.errors import MobilityError
from ...api.session import Session
from ...model.cluster.resources import Guest
from ...model.moves.move import MoveFacts
from ...planning.placement.plan import Move
from ..guest.discs import describe_discs, put_back
from ..replication.read import check_rights
from ..rights import missing_privileges, read_rights, recent_rights, require_privileges
from .handle import MoveHandle
from .request import MoveRequest
from .sync import job_to_sync


def require_rights_for_way(session: Session, facts: MoveFacts) -> None:
    """Require the privileges for all steps of a move, before the first one leaves the guest changed or off.

    :raises PermissionDenied: one is missing.
    """
    uses = []
    if facts.discs:
        uses.append("migrate.eject")
    if facts.restarts_vm:
        uses.append("migrate.restart_ha" if facts.managed else "migrate.restart")
    storages = sorted(set(facts.needed_storage_map.values()))
    if uses and storages:
        uses.append("migrate.target_storage")
    if uses:
        why = f"to migrate {facts.guest.label} in this way"
        require_privileges(read_rights(session), uses, why, vmid=[facts.guest.vmid], storage=storages)


def may_lack_rights(session: Session, request: MoveRequest, guest: Guest) -> bool:
    """Return whether the account lacks a privilege that the options could need for a guest."""
    uses = []
    if request.eject:
        uses.append("migrate.eject")
    if request.mode == "restart":
        uses.append("migrate.restart_ha" if guest.managed else "migrate.restart")
    if request.storage_map:
        uses.append("migrate.target_storage")
    if not uses:
        return False
    storages = sorted(set(request.storage_map.values()))
    return bool(missing_privileges(recent_rights(session), uses, vmid=[guest.vmid], storage=storages))


def uses_of_move(move: Move) -> Iterator[str]:
    """Yield the uses of the table of privileges that a planned move has besides ``drain``."""
    if move.storage_map:
        yield "drain.target_storage"
    if move.discs:
        yield "drain.eject"
    if move.restarts_vm:
        yield "drain.stop_ha" if move.ha else "drain.stop"


def check_sync_and_storage_rights(session: Session, request: MoveRequest, facts: MoveFacts) -> None:
    """Raise the error that updating the replica or mapping storages would end in, without writing.

    :raises MobilityError: Proxmox VE would refuse to update the replica, or to map the storages.
    """
    guest, mapped = facts.guest, sorted(set(facts.needed_storage_map.values()))
    if request.sync_first:
        job_to_sync(request, guest, facts.target.name, facts.replication, 0)
        check_rights(session, [guest])
    if mapped:
        why = f"to move disks of {guest.label} to other storages"
        require_privileges(read_rights(session), ["migrate.target_storage"], why, vmid=[guest.vmid], storage=mapped)


def put_discs_back(session: Session, failed: Iterable[MoveHandle]) -> Iterator[str]:
    """Put the discs back into VMs that have not left. Yield a sentence for each that stays without them."""
    for moving in failed:
        try:
            put_back(session, moving.guest, moving.discs)
        except MobilityError as error:
            yield f"{moving.label} may lack {describe_discs(moving.discs)}: {error.message}"
