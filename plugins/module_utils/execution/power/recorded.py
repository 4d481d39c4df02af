# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Starts the guests again that work has shut down, in the order of ``startup``. Its record says which they are."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Any, NamedTuple

from ...api import read
from ...api.errors import ApiError, MobilityError, PermissionDenied, TaskFailed
from ...api.session import Session
from ...common.ignoring import ignoring
from ...common.quantity import format_short_list, singular_or_plural
from ...model.cluster.resources import Guest, Resources
from ...model.guests.startup import Startup, parse_startup, start_groups
from ...model.records.notes import NoteKind
from ...model.records.record import RecordedGuest, WorkRecord
from ...work.engine import wait
from ...work.record import Lease, Records
from ...work.report import Report
from ...work.steps import ClusterSteps, Steps
from ..guest.down_note import note_guests
from ..guest.proofs import NO_PROOFS, Proofs
from ..locate import LIST_LAG_S, read_resources
from ..rights import read_rights, require_privileges
from .booted import read_uptime
from .comeback import commands_to_start
from .debts import is_owed_after_migration, stopped_by_owners
from .in_order import start_in_turn
from .owed import OwedStarts
from .reading import POLL
from .span import Span


class Started(NamedTuple):
    """The outcome of starts, by VMID.

    :ivar failed: why guests do not serve.
    :ivar boots: the seconds that the others have needed to boot; None if that could not be seen.
    """

    failed: dict[int, str]
    boots: dict[int, int | None]


def guest_row(guest: Guest, state: str) -> dict[str, Any]:
    return {
        "vmid": guest.vmid,
        "name": guest.name,
        "type": guest.type,
        "node": guest.node,
        "ha": guest.managed,
        "state": state,
    }


def start_stopped(
    session: Session,
    lease: Lease,
    nodes: Collection[str] | None = None,
    *,
    but: Collection[int] = (),
    proofs: Proofs = NO_PROOFS,
) -> list[dict[str, Any]]:
    """Start the guests that the record lists as shut down, wherever they are now, and return their rows.

    :param nodes: the nodes whose shut down guests are to be started; None for all.
    :param but: guests that stay off for now.
    :raises TaskFailed: some guests do not run; they stay in the record. ``started`` has the rows of the others.
    """
    due = {item.vmid for item in lease.record.stopped if nodes is None or item.node in nodes} - set(but)
    if not due:
        return []
    guests = [guest for guest in session.retry(lambda: read_resources(session)).guests if guest.vmid in due]
    unwanted = stopped_by_owners(lease.records, lease.record, guests)
    failed, boots = start_in_order(session, [guest for guest in guests if guest.vmid not in unwanted], lease, proofs)
    if len(guests) < len(due):
        # The others were deleted, unless this user may not see them.
        require_privileges(read_rights(session), ["drain"], "to find the guests that were shut down")
    lease.save(stopped=tuple(item for item in lease.record.stopped if item.vmid not in due or item.vmid in failed))
    running = due - failed.keys() - unwanted
    wait_until_listed_as_running(session, running)
    if any(guest.managed for guest in guests):
        guests = [guest for guest in session.retry(lambda: read_resources(session)).guests if guest.vmid in due]
    rows = [
        guest_row(guest, "started") | {"boot_s": boots.get(guest.vmid)} for guest in guests if guest.vmid in running
    ]
    require_started(session, guests, failed, started=rows)
    return rows


def wait_until_listed_as_running(session: Session, vmids: Collection[int]) -> None:
    """Wait for the list of guests. The next plan would take them for stopped, and count them against their budgets."""

    def are_listed() -> bool:
        return not vmids or all(guest.running for guest in read_resources(session).guests if guest.vmid in vmids)

    wait(are_listed, session.clock, session.clock.monotonic() + LIST_LAG_S, POLL, "the list of guests")


def start_in_order(session: Session, guests: Sequence[Guest], lease: Lease, proofs: Proofs) -> Started:
    """Start guests as a node does when it boots, also after one has failed."""
    startups = {guest.vmid: _read_startup(session, guest) for guest in guests} if len(guests) > 1 else {}
    servers = {debt.vmid: debt.servers for debt in lease.record.stopped if debt.servers}
    groups = start_groups(guests, lambda guest: startups.get(guest.vmid, Startup()), servers)
    outcome = Started({}, {})

    def start(group: Sequence[Guest]) -> float:
        started = start_all(OwedStarts(lease.records, lease), group, proofs)
        outcome.failed.update(started.failed)
        outcome.boots.update(started.boots)
        # The boot of its node may have started a guest a while ago.
        delays = {guest: startups.get(guest.vmid, Startup()).up_s for guest in group if guest.vmid in started.boots}
        left_s = max((up_s - read_uptime(session, guest) for guest, up_s in delays.items() if up_s), default=0)
        return session.clock.monotonic() + left_s

    start_in_turn(session.clock, groups, start, lease.keep_alive)
    return outcome


def _read_startup(session: Session, guest: Guest) -> Startup:
    """Return a guest's place in the order. If that cannot be read, it starts last."""
    with ignoring(ApiError):
        return parse_startup(read.config(session, guest).startup)
    return Startup()


def left_off_by_migrations(records: Records, record: WorkRecord, found: WorkRecord | None) -> list[Guest]:
    """Return the guests of a record for which :func:`is_owed_after_migration` holds."""
    if record.homes.keys().isdisjoint(record.ran):
        return []
    seen = read_resources(records.session)
    restarting = (guest for guest in _restarting_guests(record, seen) if not guest.lock)
    return [guest for guest in restarting if is_owed_after_migration(records, record, found, guest, seen)]


def _restarting_guests(record: WorkRecord, seen: Resources) -> list[Guest]:
    """Return the guests that ran when the record's moves began, and that migrate with a restart."""
    vmids = record.homes.keys() & record.ran
    restarting_vms = {changes.vmid for changes in record.changes if changes.restarted}
    moved = (guest for guest in seen.guests if guest.vmid in vmids)
    return [guest for guest in moved if guest.type == "lxc" or guest.vmid in restarting_vms]


class UnpaidStarts(NamedTuple):
    """The starts that abandoned work still owes.

    :ivar failure: the sentence about the guests that are off although their node is online; empty if there is none.
    """

    warnings: list[str]
    failure: str = ""


def hand_over_starts(lease: Lease) -> UnpaidStarts:
    """Note the starts that abandoned work still owes, so that ``status`` names these guests."""
    records, record = lease.records, lease.record
    if not (record.stopped or record.ran):
        return UnpaidStarts([])
    seen = records.session.retry(lambda: read_resources(records.session))
    online = {node.name for node in seen.nodes if node.online}
    owed = {debt.vmid for debt in record.stopped} - stopped_by_owners(records, record, seen.guests)
    owed |= {guest.vmid for guest in left_off_by_migrations(records, record, lease.previous)}
    # Nobody knows how far the migration has come on a node that is away.
    owed |= {guest.vmid for guest in _restarting_guests(record, seen) if guest.node not in online}
    entries = [RecordedGuest(guest.vmid, guest.node) for guest in seen.guests if guest.vmid in owed]
    warnings = note_guests(records, NoteKind.GUESTS_OFF, entries, "abandoned work could not start guests again")
    off = [guest for guest in seen.guests if guest.vmid in owed and guest.node in online and not guest.running]
    if not off:
        return UnpaidStarts(warnings)
    labels = [f"{guest.label} on {guest.node}" for guest in off]
    return UnpaidStarts(warnings, f"{format_short_list(labels)} {singular_or_plural(labels)} still off.")


def start_left_off(session: Session, lease: Lease, report: Report) -> None:
    """Start the guests that an interrupted run has left off in the middle of a move with a restart.

    :raises TaskFailed: some of them do not run afterwards.
    """
    guests = left_off_by_migrations(lease.records, lease.record, lease.previous)
    require_started(session, guests, start_all(OwedStarts(lease.records, lease), guests).failed)
    restarted = {changes.vmid for changes in lease.record.changes if changes.restarted}.intersection(lease.record.ran)
    wait_until_listed_as_running(session, restarted | {guest.vmid for guest in guests})
    for guest in guests:
        report.say(f"  {guest.label}  is running again; an interrupted migration had left it off")


def start_all(owed: OwedStarts, guests: Sequence[Guest], proofs: Proofs = NO_PROOFS) -> Started:
    """Start guests, all at a time, and wait until they have booted."""
    cluster = ClusterSteps(owed.records.session)
    debts = {debt.vmid: debt for debt in owed.lease.record.stopped} if owed.lease is not None else {}
    boots: dict[int, int | None] = {}

    def lane(guest: Guest) -> Steps:
        boots[guest.vmid] = yield from _start(cluster, guest, owed, debts.get(guest.vmid), proofs)

    lanes = {guest.vmid: lane(guest) for guest in guests}
    what = f"{format_short_list([guest.label for guest in guests])} to start"
    keep_alive = owed.lease.keep_alive if owed.lease is not None else lambda: None
    errors: dict[int, MobilityError] = cluster.run(cluster.side_by_side(lanes), what, keep_alive)
    for error in errors.values():
        if isinstance(error, PermissionDenied):
            raise error
    return Started({vmid: error.message for vmid, error in errors.items()}, boots)


def _start(cluster: ClusterSteps, guest: Guest, owed: OwedStarts, debt: RecordedGuest | None, proofs: Proofs) -> Steps:
    """Wait for the storages that guests serve, start the guest, and return the seconds of its boot."""
    clock = cluster.session.clock
    until = clock.monotonic() + proofs.timeout
    if debt is not None and debt.servers:
        while not (yield from cluster.ask(_has_its_storages, cluster.session, guest)) and clock.monotonic() < until:
            yield POLL
    span = Span(cluster, owed, guest, agent=debt is not None and debt.agent)
    yield from span.start()
    boot_s = yield from span.await_boot(proofs, in_budget=proofs.is_in_budget(guest))
    if span.warnings and clock.announce is not None:
        clock.announce(f"  {' '.join(span.warnings)}")
    return boot_s


def _has_its_storages(session: Session, guest: Guest) -> bool:
    """Return whether no storage of a guest is known to be inactive on its node."""
    needed = read.config(session, guest).storages
    rows = session.get(f"/nodes/{guest.node}/storage") or ()
    return all(int(row.get("active") or 0) for row in rows if row["storage"] in needed)


def require_started(session: Session, guests: Iterable[Guest], failed: Mapping[int, str], **details: Any) -> None:
    """Raise :class:`TaskFailed` with these details if any of the guests has failed to start."""
    if down := [guest for guest in guests if guest.vmid in failed]:
        names = [guest.label for guest in down]
        raise TaskFailed(
            f"{', '.join(names)} {singular_or_plural(names, 'was', 'were')} stopped earlier and did not start again:"
            f" {failed[min(failed)].rstrip('.')}. {commands_to_start(session, down)}".strip(),
            guests=sorted(failed),
            **details,
        )
