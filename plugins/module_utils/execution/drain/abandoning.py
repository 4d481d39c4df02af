# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Giving a drain or an upgrade up ends the way back, so its guests are judged as if ``migrate`` had moved them."""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import replace

from ...checks.finding import Finding
from ...checks.protection import check_protection_for_move
from ...model.guests.precondition import Precondition
from ...model.moves.move import Mode, MoveFacts
from ...model.records.offsite import noted_offsite_jobs
from ...model.records.record import FAILBACK_OFF, MAINTENANCE_MODE, WorkRecord
from ...planning.loans.loan import Loan, loans_of_kind
from ...planning.placement.options import Options
from ...work.record import Records
from ..changes import refuse_blocking, warnings_of
from ..loans.surroundings import read_surroundings, with_ha_config
from ..locate import read_resources
from ..snapshot.collect import SnapshotParts, collect_snapshot

_PARTS = SnapshotParts(frozenset({"nodes", "guests", "storages", "backup"}))


def require_protection_kept(
    records: Records, record: WorkRecord, accept: frozenset[str], kept_failback: Callable[[], Collection[Loan]] = tuple
) -> list[str]:
    """Refuse to forget the homes of guests that lose backups or offsite copies where they are.

    A node that is offline can always be given up. Return warnings about its guests.

    :param kept_failback: returns the loans of failback that giving up does not give back.
    :raises Blocked: such a loss is not accepted.
    """
    losses = Options(accept).blocking(_losses_away_from_home(records, record))
    if not losses:
        return []
    by_ha = _brought_home_by_ha(records, record, kept_failback())
    online = {node.name for node in read_resources(records.session).nodes if node.online}
    reachable = {vmid for vmid, home in record.homes.items() if home in online}
    lasting = [found for found in losses if found.guest not in by_ha]
    avoidable = [found for found in lasting if found.guest in reachable]
    refuse_blocking(f"The {record.title} cannot be given up before its guests are back", avoidable, accept, "enforce")
    return warnings_of([found.in_plan(with_offer=False) for found in lasting])


def _losses_away_from_home(records: Records, record: WorkRecord) -> list[Finding]:
    """Return the findings about the protection of each guest for a migration from its home to where it is."""
    session, homes = records.session, record.homes
    if not homes:
        return []
    state = collect_snapshot(session, _PARTS)
    state = replace(state, offsite=noted_offsite_jobs(session.retry(records.all)))
    found = []
    for guest in state.guests:
        home, node = homes.get(guest.vmid, guest.node), state.node(guest.node)
        if home == guest.node or node is None:
            continue
        move = MoveFacts(
            guest=replace(guest, node=home),
            target=node,
            mode=Mode.OFFLINE,
            precondition=Precondition(running=False),
            state=state,
            must_stay=True,
        )
        found += [replace(item, guest=guest.vmid) for item in check_protection_for_move(move)]
    return found


def _brought_home_by_ha(records: Records, record: WorkRecord, kept: Collection[Loan]) -> set[int]:
    """Return the guests that HA migrates home by itself, once it has their failback and their node again."""
    failback, modes = loans_of_kind(record, FAILBACK_OFF), loans_of_kind(record, MAINTENANCE_MODE)
    if not failback and not modes:
        return set()
    homes = record.homes
    now = with_ha_config(records.session, read_surroundings(records, modes or failback))
    now = replace(now, released=frozenset(homes.values()) & now.online)
    found = set()
    for guest in filter(None, (now.guest(loan.subject) for loan in failback if loan not in kept)):
        if homes.get(guest.vmid) in now.failback_targets(guest):
            found.add(guest.vmid)
    for node in now.released.intersection(loan.subject for loan in modes):
        found |= {guest.vmid for guest in now.returning_to(node) if homes.get(guest.vmid) == node}
    return found
