# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The move of one guest: record, detach, start, follow, settle."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from typing import Any

from ...api.errors import Conflict, MaybeSent, MobilityError, TimedOut
from ...api.progress import Progress
from ...api.tasks import TaskLog
from ...api.upid import Upid
from ...model.moves.bandwidth import working_limit
from ...model.moves.remote import Departure, Transfer
from ...work.owner import NotOwner
from ...work.report import Row
from ...work.steps import StepRunner, Steps
from ..locate import read_resources
from ..node.cordon import require_uncordoned
from ..power.shutdown import restart_parameters
from . import belongings
from .attempt import Attempt, newest_attempt
from .debts import TransferRecord
from .result import TransferResult
from .settle import Settlement
from .survey import Survey

SHORTEST_POLL_S, LONGEST_POLL_S = 10.0, 60.0


class RemoteMover(StepRunner):
    """Carry out or resume the move of one guest to another cluster.

    :param departure: the facts about the guest for a new move; None to resume an earlier move.
    :param check: whether to only find out how an earlier move stands, as in check mode.
    """

    def __init__(
        self,
        survey: Survey,
        debts: TransferRecord,
        transfer: Transfer,
        *,
        delete: bool,
        departure: Departure | None = None,
        check: bool = False,
    ) -> None:
        self.survey, self.debts, self.transfer, self.source = survey, debts, transfer, survey.source
        self.result = TransferResult.of(transfer)
        self.settlement = Settlement(
            source=survey.source,
            target=survey.target,
            transfer=transfer,
            result=self.result,
            delete=delete,
            accept=survey.request.accept,
            backup_jobs=survey.here.state.backup_jobs,
        )
        self.progress: Progress | None = None
        self.doing = ""
        self.expired = False
        super().__init__(self._move(departure) if departure is not None else self._resume(check))

    def row(self, state: str, **values: Any) -> Row:
        """Return a row of progress for this guest, with the state and values given."""
        same = {name: getattr(self.result, name) for name in ("vmid", "name", "source", "target")}
        return {**same, "state": state, **values}

    def rows(self) -> Iterable[Row]:
        if self.progress is not None:
            return [self.row("running", progress=self.progress.values())]
        return [self.row("running", doing=self.doing)] if self.doing else []

    def _move(self, departure: Departure) -> Steps:
        """Record the move, detach the guest, start and follow its task, then complete or undo it."""
        guest, source, had = departure.guest, self.source, departure.had
        try:
            endpoint = yield from self._recheck(departure)
        except MobilityError:
            self.result.state, self.result.current_disks = "stayed", "source"
            raise
        self.debts.open[guest.vmid] = self.transfer
        yield from source.ask(self.debts.save)
        try:
            replicated = bool(self.survey.here.state.jobs_of(guest.vmid))
            parts = []
            if replicated:
                parts.append("replication")
            if had.ha is not None:
                parts.append("HA")
            self.doing = f"removing {' and '.join(parts)} on the source" if parts else ""
            for pause in belongings.detach(source, guest, had, replicated):
                yield pause
                if self.expired:
                    raise TimedOut("the time limit was reached")
            attempt = yield from self._start(departure, endpoint)
        except NotOwner:
            raise
        except MobilityError as error:
            attempt = yield from self._find_task(isinstance(error, MaybeSent))
            if attempt is None:
                self.result.problems.append(f"The migration did not start: {error.message.rstrip('.')}.")
        self.doing = ""
        if attempt is not None:
            yield from self._follow(attempt, guest.memory_in_use)
        yield from self._settle(attempt)

    def _recheck(self, departure: Departure) -> Steps:
        """Make sure that the checks still apply, perhaps hours later. Return the endpoint."""
        source, target, transfer = self.source, self.survey.target, self.transfer
        now = yield from source.ask(source.read_copy, departure.guest)
        self.result.runs_on = "source" if now.guest.status == "running" else "nowhere"
        if (now.config.digest, now.guest.status) != (departure.copy.config.digest, departure.guest.status):
            raise Conflict("Its configuration or status has changed since it was checked. Run this again.")
        resources = yield from target.ask(read_resources, target.session)
        if resources.guest(transfer.target_vmid) is not None:
            raise Conflict(f"The ID {transfer.target_vmid} is taken in cluster {target.name}. Set target_vmid.")
        yield from target.ask(require_uncordoned, target.session, transfer.target)
        endpoint = yield from target.ask(self.survey.endpoint, transfer.target)
        earlier = yield from source.ask(newest_attempt, source.session, departure.guest)
        self.transfer = replace(transfer, earlier_task=earlier.log.upid.text if earlier else "")
        self.result.runs_on = "unknown"
        return endpoint

    def _start(self, departure: Departure, endpoint: str) -> Steps:
        """Request the remote migration, and return its task.

        ``delete`` is never sent: Proxmox VE would ignore ``protection``, and a failed resume on the target.
        """
        guest, request, source = departure.guest, self.survey.request, self.source
        running: dict[str, Any] = {"online": 1}
        if guest.type == "lxc":
            running = restart_parameters(int(request.restart_timeout))
        params = {
            "target-endpoint": endpoint,
            "target-vmid": departure.target_vmid,
            # Both maps are required, even for a guest without disks or network.
            "target-storage": ",".join(map(":".join, departure.storages.items())) or "local:local",
            "target-bridge": ",".join(map(":".join, departure.bridges.items())) or "1",
            "bwlimit": working_limit(request.bwlimit),
            **(running if guest.running else {}),
        }
        upid = yield from source.ask(source.write, source.session.post, f"{guest.path}/remote_migrate", params)
        return Attempt(TaskLog(Upid.parse(str(upid))))

    def _find_task(self, patiently: bool = False) -> Steps:
        """Return the task of this move, or None if it has not started.

        :param patiently: whether to look again for 50 s, because a request without an answer may yet start the task.
        """
        pauses = [5.0, 15.0, 30.0, 0.0] if patiently else [0.0]
        for pause in pauses:
            attempt = yield from self.source.ask(newest_attempt, self.source.session, self.transfer.origin)
            if attempt is not None and attempt.log.upid.text != self.transfer.earlier_task:
                return attempt
            yield pause
        return None

    def _follow(self, attempt: Attempt, memory: int = 0) -> Steps:
        """Follow the task's log and progress until it ends. Long copies are polled less often."""
        session = self.source.session
        progress = Progress(memory=memory)
        self.progress = progress
        self.result.task = attempt.log.upid.text
        began = session.clock.monotonic()
        while attempt.exitstatus is None:
            elapsed = session.clock.monotonic() - began
            yield max(SHORTEST_POLL_S, min(elapsed, progress.eta or elapsed / 3, LONGEST_POLL_S))
            lines = yield from self.source.ask(attempt.read_on, session)
            progress.feed(lines, session.clock.monotonic())
        self.progress, self.result.downtime_ms = None, progress.downtime_ms
        self.result.duration_s = round(session.clock.monotonic() - began)

    def _resume(self, check: bool) -> Steps:
        """Follow and settle an earlier move, or in check mode only report how it stands."""
        result = self.result
        recorded = self.transfer.vmid in self.debts.open
        attempt = yield from self._find_task()
        if attempt is not None:
            yield from self.source.ask(attempt.read_on, self.source.session)
            result.adopted = attempt.exitstatus is None
        if check and result.adopted:
            result.state, result.notes = "planned", ["Its migration is in progress, and would be followed to its end."]
        elif check:
            self.settlement.attempt = attempt
            yield from self.settlement.observe()
            yield from self._predict(recorded)
        else:
            if result.adopted:
                yield from self._follow(attempt)
            yield from self._settle(attempt)
            if result.state == "moved" and not recorded and not result.adopted:
                result.state = "there"

    def _predict(self, recorded: bool) -> Steps:
        """Write to the result what a real run would do about an earlier move."""
        result, old = self.result, self.settlement.old
        if result.current_disks == "source":
            result.state = "stayed" if self.survey.request.abandon else "planned"
            result.notes.append("An earlier attempt would be undone. A new migration is only checked after that.")
        elif result.current_disks == "target":
            result.state = "there"
            result.source_copy = "deleted" if old is None else "kept"
            if recorded:
                result.notes.append("Its unfinished migration would be completed.")
            if not self.settlement.delete or old is None or old.config.protection:
                return
            if (yield from self.settlement.may_delete(old)) and not self.source.shell_problem(result.source):
                result.notes.append("The source would be deleted.")

    def _settle(self, attempt: Attempt | None) -> Steps:
        """Complete or undo the move after its task, and drop it from the record if nothing is left to do."""
        result = self.result
        self.settlement.attempt = attempt
        followed = result.task is not None
        cause = ""
        if attempt and followed and not attempt.good:
            cause = f"The task failed: {attempt.cause.rstrip('.')}."
        try:
            yield from self.settlement.run()
        finally:
            if cause:
                sentences = result.notes if result.state == "moved" else result.problems
                sentences.insert(0, cause)
            if not self.settlement.owed:
                self.debts.open.pop(self.transfer.vmid, None)
        if followed and result.state == "stayed" and not result.problems:
            result.problems.append("The task reported success, but the guest is not in the target cluster.")
