# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the steps of one run of ``recover_node`` share: the cluster, the record, and the result so far."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping
from contextlib import ExitStack
from dataclasses import dataclass, field, replace
from typing import Any

from ...api import read
from ...api.errors import Conflict, Lost
from ...api.session import Session
from ...common.codec import serialize
from ...common.quantity import format_short_list
from ...inputs.guests import select_guests
from ...model.cluster.resources import Guest
from ...model.guests.guest_config import config_path
from ...model.ha.ha_config import partner_groups
from ...model.records.record import (
    BALANCER_OFF,
    FAILBACK_OFF,
    FROM_HA,
    HELD,
    REMINDER,
    RecordedGuest,
    RecordFlag,
    WorkRecord,
    format_utc,
)
from ...model.records.recovery import AWAITED, KIND, RecoveryPhase, is_retiring, unsaved_copies
from ...model.state import ClusterState
from ...planning.loans.loan import Loan, held_jobs, loans_of_kind, without_loans
from ...planning.recovery.plan import Casualty, parse_casualty
from ...work.engine import wait
from ...work.record import Lease, Records
from ...work.report import Report, Row
from ..guest.debts import review
from ..guest.unsure_note import note_unsure
from ..loans.give_back import Returns, give_back
from ..loans.lender import Lender
from ..snapshot.collect import SnapshotParts, collect_snapshot
from .request import RecoveryRequest
from .result import RecoveryResult
from .shell import ClusterShell

_PARTS = frozenset({"nodes", "guests", "cluster", "node_facts", "storages", "network", "mappings", "ha"})


def read_state(session: Session, *more: str) -> ClusterState:
    """Read the cluster. Jobs come without their state, which nodes do not report without a quorum."""

    def read_once() -> ClusterState:
        """Read the cluster state once, with the replication jobs as configured."""
        state = collect_snapshot(session, SnapshotParts(_PARTS.union(more), health=True))
        return replace(state, replication_jobs=read.replication_jobs(session))

    state = session.retry(read_once)
    for item in state.unknown:
        if item.node is None and item.part in ("cluster", "storages", "ha"):
            raise Lost(f"The cluster cannot be read ({item.part}: {item.why.rstrip('.')}). Run this again.")
    return state


@dataclass(kw_only=True)
class Recovery(Report):
    """The shared state of one run of ``recover_node``.

    As the report of long work, it renews the lease. The record is acquired with the first change.
    """

    session: Session
    request: RecoveryRequest
    shell: ClusterShell
    report: Report
    check: bool
    state: ClusterState
    records: Records
    record: WorkRecord
    stack: ExitStack
    result: RecoveryResult = field(default_factory=RecoveryResult)
    lease: Lease | None = None
    unmoved: dict[int, Guest] = field(default_factory=dict)
    """Guests that check mode only pretends to have moved, on the nodes that have their configurations."""
    unheld: str = ""
    """Why the last attempt to hold HA still has failed."""
    has_paused_balancer: bool = False
    parked: dict[int, str] = field(default_factory=dict)
    """The requested HA state of the guests that HA leaves on the dead node, by VMID."""

    @property
    def node(self) -> str:
        return self.request.node

    @property
    def has_quorum(self) -> bool:
        """Whether the cluster had a quorum, or this run has given it one."""
        return self.state.quorate is not False or self.result.needs_proof

    def say(self, text: str, colour: str | None = None) -> None:
        self.report.say(text, colour)

    def show(self, rows: Iterable[Row]) -> None:
        """Renew the lease, and show the rows of progress."""
        if self.lease is not None:
            self.lease.keep_alive()
        self.report.show(rows)

    def wait(self, is_done: Callable[[], bool], seconds: float, every: float, what: str | Callable[[], str]) -> bool:
        """Keep the lease and poll until ``is_done``. Return False after ``seconds``, unless these are 0."""

        def look() -> bool:
            self.show(())
            return is_done()

        clock = self.session.clock
        return bool(wait(look, clock, clock.monotonic() + seconds if seconds else None, every, what))

    def other_records(self) -> list[WorkRecord]:
        """Return the records of all other unfinished work."""
        return [record for record in self.session.retry(self.records.all) if record.title != self.record.title]

    @property
    def lender(self) -> Lender:
        return Lender(self.records, None if self.check else self.require_lease, self.report, host=self.shell.host)

    def loans_of_ha(self, kind: str) -> list[Loan]:
        """Return the loans of this recovery, and those that stopped or abandoned work has for its guests."""
        concerned = {debt.vmid for debt in self.record.away} | {copy.vmid for copy in unsaved_copies(self.record)}
        concerned |= {job.guest for job in self.state.replication_jobs if self.node in (job.source, job.target)}
        sids = {guest.sid for guest in self.state.guests if guest.vmid in concerned or guest.node == self.node}
        together = partner_groups(self.state.ha_rules)
        subjects = sids.union(*(together.get(sid, ()) for sid in sids))
        found = loans_of_kind(self.record, kind)
        for record in self.other_records():
            if record.kind not in ("upgrade", REMINDER):
                continue
            # Work that has ended meanwhile could not resume the balancer, because this recovery kept data.
            takes_all = kind == BALANCER_OFF and record.kind == REMINDER
            loans = [loan for loan in loans_of_kind(record, kind) if takes_all or loan.subject in subjects]
            if loans and not self.records.is_running(record):
                found += loans
        return found

    def give_back(self, loans: Iterable[Loan]) -> Returns:
        """Give loans back where that is safe now, and forget those of this recovery that are settled."""
        returns = give_back(self.lender, loans, own=self.record, tolerated=(FROM_HA, FAILBACK_OFF, BALANCER_OFF))
        self.result.changed |= bool(returns.given)
        self.save(flags=without_loans(self.record.flags, (loan for loan in returns.settled if loan.work == KIND)))
        return returns

    def review_debts(self) -> None:
        """Forget the guests that were deleted. Without a quorum nothing can be written, and nothing is started."""
        reviewed = review(self.records, self.record)
        if reviewed.notes and self.state.quorate is not False:
            self.result.warnings += reviewed.notes
            if not self.check:
                self.result.warnings += note_unsure(self.records, reviewed.unsure)
            self.save(away=reviewed.record.away, stopped=reviewed.record.stopped)

    def require_lease(self) -> Lease:
        """Acquire the record if needed, check that this run still owns it, and return its lease.

        Call this before each action.

        :raises Conflict: another run is at work, or has changed the record since the plan was made.
        """
        if self.lease is None:
            lease = self.records.acquire(
                KIND, self.node, take_over=self.request.take_over, options=self.request.repeated
            )
            self.lease = self.stack.enter_context(lease)
            self.result.warnings += lease.warnings
            if _open_items(lease.record) != _open_items(self.record):
                raise Conflict(f"Another run has worked on the {self.record.title} meanwhile. Run this again.")
        self.session.retry(self.lease.check)
        return self.lease

    def save(
        self,
        *,
        held: Collection[str] | None = None,
        awaited: Collection[str] | None = None,
        from_ha: Mapping[str, str] | None = None,
        unsaved: Collection[RecordedGuest] | None = None,
        **changes: Any,
    ) -> None:
        """Update the record, and write it unless in check mode.

        The node takes no guests while it has unsaved data.
        """
        services = None if from_ha is None else [f"{sid} {state}" for sid, state in from_ha.items()]
        for kind, subjects in ((HELD, held), (AWAITED, awaited), (FROM_HA, services)):
            if subjects is not None:
                flags = [flag for flag in changes.get("flags", self.record.flags) if flag.kind != kind]
                flags += [RecordFlag(kind, subject) for subject in subjects]
                changes["flags"] = tuple(sorted(flags, key=lambda flag: (flag.kind, flag.subject)))
        if unsaved is not None:
            changes["data"] = {"unsaved": serialize(_sorted(unsaved))} if unsaved else {}
            changes["cordoned"] = (self.node,) if any(copy.node == self.node for copy in unsaved) else ()
        for name in ("away", "stopped"):
            if name in changes:
                changes[name] = _sorted(changes[name])
        record = replace(self.record, **changes)
        record = replace(record, step=self._phase(record).step(self.node))
        retiring = not record.settled and is_retiring(record) != is_retiring(self.record)
        if retiring or _open_items(record) != _open_items(self.record):
            if not self.check:
                self.require_lease().save(step=record.step, **changes)
            self.record, self.result.changed = record, True

    def _phase(self, record: WorkRecord) -> RecoveryPhase:
        """Return the phase that the recovery is in with this record."""
        if self.request.state == "returned":
            return RecoveryPhase.RETURNING
        if self.request.state == "retired" or is_retiring(self.record):
            return RecoveryPhase.RETIRING
        if set(record.stopped) & set(record.away) or any(flag.kind == FROM_HA for flag in record.flags):
            return RecoveryPhase.STARTING
        return RecoveryPhase.WAITING

    def note_death(self, time: int | None) -> None:
        """Set in the result until when the dead node has worked, from which the loss of each guest is counted."""
        self.result.died_at = time
        since = f"has been offline since {format_utc(time)}" if time else "is offline"
        self.result.headline = f"{self.node} {since}."

    def note_held_jobs(self) -> None:
        """Add a note to the result about replication jobs that stay disabled."""
        held = sorted(held_jobs(self.record))
        if held and not self.result.failures:
            self.result.notes.append(
                f"Replication stays held ({format_short_list(held)}). Run this again when all nodes of those jobs are"
                " online."
            )

    def is_back(self) -> bool:
        """Whether the node is a member of the cluster at this moment."""
        rows = self.session.retry(lambda: self.session.get("/cluster/status"))
        return any(row["type"] == "node" and row["name"] == self.node and row.get("online") for row in rows)

    def selected_vmids(self) -> frozenset[int]:
        """Return the guests of the whole cluster that ``guests`` and ``exclude`` select."""
        everyone = self.state.guests
        wanted = {guest.vmid for guest in select_guests(self.request.guests, everyone) or everyone}
        return frozenset(wanted - {guest.vmid for guest in select_guests(self.request.exclude, everyone, "exclude")})

    def vmids_to_discard(self) -> frozenset[int]:
        """Return the guests whose old data the option ``discard`` gives up."""
        discard = self.request.discard
        word = str(discard).lower()
        if word in ("false", "no"):
            return frozenset()
        guests = self.state.guests
        if word not in ("true", "yes", "all"):
            guests = select_guests(discard, guests, "discard")
        return frozenset(guest.vmid for guest in guests)

    def vmids_accepting_old_copy(self) -> frozenset[int]:
        """Return the guests that the option ``accept_old_copy`` names."""
        named = select_guests(self.request.accept_old_copy, self.state.guests, "accept_old_copy")
        return frozenset(guest.vmid for guest in named)

    def note_moves(self, places: Mapping[int, str]) -> None:
        """Put guests of ``state`` on their new nodes."""
        moved = [guest for guest in self.state.guests if places.get(guest.vmid, guest.node) != guest.node]
        self.remember_places(moved)
        guests = tuple(replace(guest, node=places.get(guest.vmid, guest.node)) for guest in self.state.guests)
        self.state = replace(self.state, guests=guests)

    def remember_places(self, guests: Iterable[Guest]) -> None:
        """In check mode, remember the nodes on which the guests really are."""
        if not self.check:
            return
        for guest in guests:
            self.unmoved.setdefault(guest.vmid, guest)

    def stored_guest(self, vmid: int) -> Guest | None:
        """Return a guest on the node that has its configuration."""
        return self.unmoved.get(vmid) or self.state.guest(vmid)

    def read_configs(self, guests: Iterable[Guest]) -> list[Casualty]:
        """Read configurations from /etc/pve: the API only has those of nodes that answer."""
        wanted = list(guests)
        commands = [("cat", config_path(guest.node, guest.type, guest.vmid)) for guest in wanted]
        found = []
        outputs = self.shell.run(self.shell.here, *commands) if wanted else []
        for guest, output in zip(wanted, outputs, strict=True):
            if not output.rc:
                found.append(parse_casualty(guest, output.text, self.request.boot_order))
            # The HA manager may have taken it just now.
            elif not self.state.managed(guest):
                raise Lost(f"The configuration of {guest.label} cannot be read: {output.reason}. Run this again.")
        return found


def _sorted(guests: Iterable[RecordedGuest]) -> tuple[RecordedGuest, ...]:
    return tuple(sorted(set(guests), key=lambda item: (item.vmid, item.node)))


def _open_items(record: WorkRecord) -> tuple[object, ...]:
    """Return the fields of a record that say what is left to do, for comparing records."""
    return record.away, record.stopped, record.flags, record.cordoned, record.data
