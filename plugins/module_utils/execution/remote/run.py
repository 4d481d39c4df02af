# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``remote_migrate``: settles earlier moves, checks all remaining guests, and only then moves them."""

from __future__ import annotations

import contextlib
from collections import deque
from collections.abc import Iterable, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from ...api.errors import Blocked, MobilityError, NodeUnreachable, NoQuorum, TaskFailed, TimedOut, TransientError
from ...api.session import Session
from ...checks.finding import Finding
from ...checks.remote import SOURCE_KEPT
from ...common.failures import GIVEN_UP, keeps_failing
from ...common.ignoring import ignoring
from ...common.quantity import format_count
from ...model.cluster.resources import Guest
from ...model.verdicts.final_state import End, GuestStart, start_instructions
from ...planning.placement.options import Options
from ...planning.remote.plan import PlannedTransfer, RemotePlanner
from ...planning.remote.rebuild import TOGETHER_OR_APART
from ...work.engine import WorkGroup, poll_until_over
from ...work.owner import NotOwner
from ...work.report import Report, Row
from ..guest.closing import take_closing_look
from ..node.host import HostOf
from .debts import TransferRecord
from .mover import RemoteMover
from .recognize import earlier_move, select
from .request import RemoteRequest
from .result import TransferResult, summarize
from .side import Side
from .survey import Survey

MOST_LINES = 40
"""The most lines in the message of a failure. The result and the report have everything."""


def remote_migrate(
    session: Session, request: RemoteRequest, report: Report, *, check: bool, host_of: HostOf | None = None
) -> dict[str, Any]:
    """Move guests to another cluster, and return the result, which has all guests after a failure too."""
    with contextlib.ExitStack() as stack:
        debts = TransferRecord(session, request, stack)
        target_session = session.copy(request.target_cluster)
        target_session.forget_cluster()
        source = Side(session, host_of, guard=debts.guard)
        target = Side(target_session, host_of, guard=debts.guard)
        work = RemoteMoves(request, debts, report, source=source, target=target, check=check)
        try:
            work.run()
        except MobilityError as error:
            work.close()
            return work.result(error)
        work.close()
        return work.result(None)


class RemoteMoves:
    """Plan and run the moves of all selected guests to another cluster.

    A guest that fails does not stop the others, unless a few fail with the same error. See :class:`Work`.
    """

    def __init__(
        self, request: RemoteRequest, debts: TransferRecord, report: Report, *, source: Side, target: Side, check: bool
    ) -> None:
        self.request, self.debts, self.report, self.check = request, debts, report, check
        self.source, self.target, self.clock = source, target, source.session.clock
        self.until = self.clock.monotonic() + request.timeout if request.timeout else None
        self.results: dict[int, TransferResult] = {}
        self.findings: list[Finding] = []
        self.queue: deque[RemoteMover] = deque()
        self.group: WorkGroup[int, RemoteMover] = WorkGroup(self.clock)
        self._printed: set[str] = set()
        self._failures: list[str] = []

    def run(self) -> None:
        """Settle earlier moves, then check and move the remaining guests, and save the record."""
        request, debts, session = self.request, self.debts, self.source.session
        survey = self._survey()
        debts.bind(self.target.name, survey.there.state.ca_fingerprint or "")
        guests, gone = ([], {}) if request.abandon else session.retry(lambda: select(survey, bool(debts.rules)))
        for old, new in gone.items():
            self._note_already_moved(survey, old, new)
        self._resume(survey, guests)
        waiting = [guest for guest in guests if self._has_to_move(guest)]
        if any(guest.vmid in self.results for guest in waiting):
            survey = self._survey()
            waiting = [survey.here.state.guest(guest.vmid) or guest for guest in waiting]
        if waiting:
            self._move(survey, self._plan(survey, waiting, self._arrived([*guests, *gone])))
        # A rule is remembered while some of its guests have moved and others have failed to.
        arrived = self._arrived([*guests, *gone]).keys()
        behind = {guest.sid for guest in guests} - arrived
        debts.rules = {rule.id: rule for rule in debts.rules.values() if arrived & rule.sids and behind & {*rule.sids}}
        for rule in debts.rules.values():
            self._note_postponed_rule(rule.id, arrived & rule.sids)
        if request.abandon:
            self._give_up()
        if not self.check:
            session.retry(debts.save)

    def close(self) -> None:
        """Check once more that the guests that this run has brought to the other cluster run there."""
        rows = [row for row in self.results.values() if row.state == "moved" and row.runs_on == "target"]
        if self.check or not rows:
            return
        starts = [GuestStart(Guest(row.target_vmid, "", row.target, name=row.name), ran=True) for row in rows]
        look = take_closing_look(self.target.session, starts)
        for row, end in zip(rows, map(look.end_of, starts), strict=True):
            if end.sentence:
                row.runs_on = "unknown" if end.end is End.UNKNOWN else "nowhere"
                sentence = f"In {self.target.name}, {end.sentence}.{start_instructions([end])}"
                if end.failed:
                    row.problems.append(sentence)
                else:
                    row.notes.append(sentence)

    def _survey(self) -> Survey:
        """Read both clusters, and require a quorum in each."""
        survey = Survey(self.source, self.target, self.request, rules=self.debts.rules)
        for cluster in (survey.here, survey.there):
            if cluster.state.quorate is False:
                raise NoQuorum(f"Cluster {cluster.name} has no quorum. Bring back a majority of its nodes.")
        return survey

    def _has_to_move(self, guest: Guest) -> bool:
        row = self.results.get(guest.vmid)
        return row is None or (row.state == "stayed" and not row.problems and not row.commands)

    def _arrived(self, guests: Iterable[Guest]) -> dict[str, Guest]:
        """Return those of the guests that are in the target, by their old HA service ID."""
        arrived = {}
        for guest in guests:
            row = self.results.get(guest.vmid)
            if row is not None and row.state in ("moved", "there"):
                arrived[guest.sid] = Guest(row.target_vmid, guest.type, row.target)
        return arrived

    def _note_already_moved(self, survey: Survey, old: Guest, new: Guest) -> None:
        """Add the result for a guest that has moved earlier and whose source is deleted."""
        status = self.target.session.retry(lambda: self.target.read_copy(new)).guest.status
        self.results[old.vmid] = TransferResult(
            vmid=abs(old.vmid),
            name=new.name,
            source=old.node,
            target=new.node,
            target_vmid=new.vmid,
            state="there",
            runs_on="target" if status == "running" else "nowhere",
            current_disks="target",
            source_copy="deleted",
        )
        for job in survey.here.state.backup_jobs:
            if job.everything and old.vmid in job.exclude:
                self.report.say(
                    f"  Backup job {job.id} of {self.source.name} still excludes ID {old.vmid}, so the next guest with"
                    " this ID gets no backup. Remove the exclusion.",
                    "yellow",
                )

    def _note_postponed_rule(self, rule: str, arrived: set[str]) -> None:
        """Note that an HA rule is not rebuilt yet if only one of its guests has arrived."""
        if len(arrived) == 1:
            row = self.results[int(min(arrived).partition(":")[2])]
            row.not_rebuilt.append(f"HA rule {rule}: it is created when a second of its guests arrives")

    def _give_up(self) -> None:
        """Drop all unfinished moves from the record, and report what each guest had on the source."""
        if not self.check:
            for vmid, transfer in self.debts.open.items():
                had = ", ".join(transfer.had.names()) or "nothing to restore"
                self.results[vmid].problems.append(f"Its migration was given up. On the source it had: {had}.")
        self.debts.open.clear()

    def _resume(self, survey: Survey, guests: Sequence[Guest]) -> None:
        """Settle all moves in the record, and those of the selected guests that are not in it."""
        transfers = dict(self.debts.open)
        for guest in guests:
            if guest.node in survey.here.state.offline:
                raise NodeUnreachable(f"{guest.label} is on {guest.node}, which is offline. Set exclude={guest.vmid}.")
            if guest.vmid not in transfers:
                found = self.source.session.retry(partial(earlier_move, survey, guest))
                if found:
                    transfers[guest.vmid] = found
            if self.request.delete:
                self.findings += self._findings_against_deletion(survey, guest)
        self.report.findings(item.as_dict() for item in self.findings)
        to_delete = {guest.vmid for guest in guests if self.request.delete}
        self._drive(
            RemoteMover(survey, self.debts, transfer, delete=vmid in to_delete, check=self.check)
            for vmid, transfer in transfers.items()
        )
        if transfers and not self.check and not self.request.abandon:
            self.source.session.retry(self.debts.save)

    def _findings_against_deletion(self, survey: Survey, guest: Guest) -> list[Finding]:
        """Return why ``delete`` will not remove the source."""
        if survey.copy(guest).config.protection:
            why = "it is protected"
            remedy = "remove its protection before the migration, or delete it yourself afterwards"
        else:
            why = self.source.shell_problem(guest.node)
            remedy = "a token cannot delete it: run the printed command"
        if not why:
            return []
        return [SOURCE_KEPT.found(f"the source of {guest.label} is kept: {why}", remedy, guest=guest.vmid)]

    def _plan(self, survey: Survey, guests: Sequence[Guest], arrived: dict[str, Guest]) -> list[PlannedTransfer]:
        """Choose targets for the guests, check their moves, and return the plan.

        :raises Blocked: any of the guests cannot move.
        """
        request, options = self.request, Options(self.request.accept)
        departures = [survey.departure(guest, request.vmid_for(guest.vmid)) for guest in guests]
        planner = RemotePlanner(departures, survey.here, survey.there, options=options, reach=survey.reach)
        plan = planner.plan(survey.candidates(), arrived, request.backup_job)
        for item in plan:
            state = "blocked" if options.blocking(item.findings) else "stayed"
            self.results[item.transfer.vmid] = TransferResult.untouched(item.transfer, state)
            self.findings += item.findings
        if blocking := options.blocking(self.findings):
            blocked = format_count(len({item.guest for item in blocking}), "guest")
            lines = dict.fromkeys(f"{item.message} ({item.id}); {item.remedy}." for item in blocking)
            raise Blocked(
                "\n".join([f"{blocked} cannot migrate to {self.target.name}. No migration was started.", *lines])
            )
        self.report.findings(finding.as_dict() for item in plan for finding in item.findings)
        return plan

    def _move(self, survey: Survey, plan: Sequence[PlannedTransfer]) -> None:
        """Carry out the planned moves, or in check mode only fill in their results."""
        delete = self.request.delete
        if self.check:
            kept = {item.guest for item in self.findings if item.id == SOURCE_KEPT.id}
            for item in plan:
                row = self.results[item.transfer.vmid]
                row.state = "planned"
                row.rebuilt = item.transfer.gets.names()
                row.not_rebuilt = list(item.transfer.omitted)
                row.source_copy = "deleted" if delete and row.vmid not in kept else "kept"
        else:
            rules = (rule for item in plan for rule in item.transfer.had.rules if rule.type == TOGETHER_OR_APART)
            self.debts.rules |= {rule.id: rule for rule in rules}
            self.source.session.retry(self.debts.lease)
            self._failures.clear()
            self._drive(
                RemoteMover(survey, self.debts, item.transfer, delete=delete, departure=item.departure) for item in plan
            )

    def _drive(self, movers: Iterable[RemoteMover]) -> None:
        """Run the moves to their end, or until the time limit, after which started tasks continue."""
        self.queue.extend(movers)
        if not poll_until_over(self, self.clock, self.until, self.report):
            # No guest is left detached without a task.
            self.queue.clear()
            for mover in self.group.items.values():
                mover.expired = True
            poll_until_over(self, self.clock, None, self.report)
            for mover in self.group.items.values():
                mover.result.state = "running"
            self.debts.save()
            raise TimedOut(
                "The time limit was reached. Started migrations continue. Run this again to finish them, or raise"
                " timeout."
            )

    @property
    def over(self) -> bool:
        return not self.queue and all(item.expired and item.progress is not None for item in self.group.items.values())

    def pause(self) -> float:
        """Return the seconds until the next poll."""
        return self.group.pause(0.0)

    def rows(self) -> list[Row]:
        return self.group.rows()

    def poll(self) -> None:
        """Advance the running moves, report those that have ended, and start more from the queue."""
        owed = len(self.debts.open)
        for _vmid, mover, error in self.group.poll():
            row = mover.result
            if isinstance(error, NotOwner):
                raise error
            if error is not None:
                row.problems.append(error.message)
            if row.task is not None and row.state == "moved":
                self.report.show(
                    [mover.row("done", duration_s=row.duration_s, downtime_ms=row.downtime_ms, mirrored=True)]
                )
            elif row.task is not None:
                self.report.show([mover.row("failed", msg="the cause follows at the end")])
                self._failures += row.problems[:1]
            if row.state == "moved" and not row.problems:
                # It leaves the record now, so a run that is interrupted later must have said what was not rebuilt.
                self._print(row)
        with ignoring(TransientError):
            # Otherwise the next guest writes the record anyway.
            if not self.queue and self.group.items and len(self.debts.open) < owed:
                self.debts.save()
            self.debts.keep_alive()
        while self.queue and len(self.group.items) < self.request.parallel:
            mover = self.queue.popleft()
            if mover.transfer.vmid not in self.debts.open and keeps_failing(self._failures):
                row = self.results.setdefault(mover.transfer.vmid, mover.result)
                row.problems.append(f"It was not tried: {GIVEN_UP}.")
                continue
            self.results[mover.transfer.vmid] = mover.result
            self.group.add(mover.transfer.vmid, mover)

    def _print(self, row: TransferResult) -> None:
        """Print the sentences about a guest that have not been printed yet."""
        for line in (f"  {row.label}  {sentence}" for sentence in row.sentences()):
            if line not in self._printed:
                self._printed.add(line)
                self.report.say(line)

    def result(self, error: MobilityError | None) -> dict[str, Any]:
        """Return the module's result, and print the guests that are fine.

        The others are in the message of the failure.
        """
        for transfer in self.debts.detached():
            row = self.results.setdefault(transfer.vmid, TransferResult.of(transfer))
            owed = transfer.gets if row.current_disks == "target" else transfer.had
            names = replace(owed, pool=None, backups=()).names()
            row.detached = [name for name in names if name not in (*row.rebuilt, *row.restored)]
        rows = sorted(self.results.values(), key=lambda row: row.vmid)
        lines: list[str] = []
        for row in rows:
            if row.problems or row.state in ("running", "unfinished") or (row.state == "stayed" and row.commands):
                lines += [f"{row.label}  {sentence}" for sentence in row.sentences()]
            elif error is None or row.state in ("moved", "there") or row.restored:
                self._print(row)
        pending = self.check and any(row.state == "planned" or row.notes for row in rows)
        given_up = self.request.abandon and self.debts.found is not None
        adopted = any(row.state == "moved" for row in rows)
        result = summarize(rows, self.source.name, self.target.name) | {
            "changed": self.source.changed or self.target.changed or pending or given_up or adopted,
            "findings": [item.as_dict() for item in self.findings],
            "warnings": self.debts.warnings,
        }
        if error is None and not lines:
            return result
        error = error or TaskFailed(result["summary"])
        lines = [*error.message.splitlines(), *lines]
        if len(lines) > MOST_LINES:
            more = f"{len(lines) - MOST_LINES} more lines are in the result and the report."
            lines = [*lines[:MOST_LINES], more]
        result |= {"failed": True, "msg": "\n".join(lines), "failure": error.failure()}
        if not rows:
            result["summary"] = "No guest was migrated."
        return result
