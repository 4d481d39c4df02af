# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Moves the disks of one guest: stop it if needed, move one disk after the other, start it again.

A disk has moved when the configuration names the new volume; the exit code of its task is not enough.
Only reads are repeated: a write whose answer is lost is looked for, and never sent again.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import Any

from ...api import tasks
from ...api.errors import (
    ApiError,
    Blocked,
    Conflict,
    Locked,
    Lost,
    MaybeSent,
    MobilityError,
    NotFound,
    TransientError,
)
from ...api.progress import Progress
from ...api.read import cluster_time
from ...api.session import Session
from ...api.task_list import DISK_MOVES, TaskStatus
from ...api.upid import Upid
from ...common.ignoring import log_ignored
from ...model.guests.guest_config import GuestConfig, parse_guest_config
from ...model.guests.startup import chosen_limit_s, parse_startup
from ...model.ha.manager import MAY_START
from ...model.storage.disk import Disk
from ...work.owner import require_controller
from ...work.record import Records
from ...work.report import Row
from ...work.steps import ClusterSteps, StepRunner, Steps
from ..guest.find import locate_with_status
from ..move.start import find_started_task
from ..power.booting import await_ready
from ..power.owed import OwedStarts
from ..power.reading import read_power
from ..power.span import Span
from . import outcome as disk_outcome
from .in_progress import adopt_or_await_task, find_running_disk_move, ha_conflict_error
from .new_id import StorageIdChange, describe_current_ids
from .old_disks import require_sources_unneeded
from .work import DiskStep, DiskWork

SETTLE = 10.0
"""Seconds for which a configuration may lag behind a task that has ended well."""
QUIET = 20
"""Seconds to wait after a guest's last task before starting the guest: a live run does its next step sooner."""
TRIES = 3
"""How often another change of the guest may come first."""
WRITES = TRIES + 2
"""The most writes that are sent for each disk that gets a new storage ID."""
SHORT, POLL = 1.0, 2.0
"""Shortest pause between polls, and the pause when it is unknown how long the copy will take."""

_DOING = {"look": "waiting", "foreign": "waiting", "stop": "shutting down", "start": "starting"}


@dataclass(slots=True)
class DiskMover:
    """Moves the disks of one guest, one step at each poll; see :class:`Work`.

    :ivar progress: the progress of the copy of the current disk.
    :ivar longest: maximum pause in seconds while it is known how long the copy will take.
    """

    session: Session
    work: DiskWork
    progress: Progress = field(default_factory=Progress)
    longest: float = POLL
    _log: tasks.TaskLog | None = None
    _seen: GuestConfig | None = None
    _power: StepRunner | None = None
    _span: Span | None = None

    @property
    def lines(self) -> list[str]:
        return self._log.lines if self._log is not None else []

    @property
    def over(self) -> bool:
        return self.work.over

    def pause(self) -> float:
        """Return the seconds until the next poll: for a long copy, until it should be finished."""
        if self.work.phase != "move":
            return POLL
        return max(SHORT, min(self.longest, self.progress.eta or POLL))

    def rows(self) -> list[Row]:
        """Return progress rows for the disks that have arrived, and for the current one."""
        work, guest, step = self.work, self.work.guest, self.work.step
        base = {"vmid": guest.vmid, "name": guest.name, "target": work.request.storage, "node": guest.node}
        rows: list[Row] = [
            base
            | {
                "state": "done",
                "disk": row["disk"],
                "source": row["from"].partition(":")[0],
                "duration_s": row["duration_s"],
            }
            for row in work.moves
        ]
        if rows and work.over and self._span is not None and self._span.off_s:
            downtime = {"mode": "restart", "downtime_ms": 1000 * self._span.off_s}
            rows.append({**rows[0], "disk": None, "duration_s": None, **downtime})
        doing = "waiting" if work.phase == "stop" and not work.is_stopping else _DOING.get(work.phase)
        if work.over or (step is None and doing is None):
            return rows
        count = len(work.moves) + len(work.steps)
        row: dict[str, Any] = base | {
            "state": "running",
            "doing": doing,
            "number": min(len(work.moves) + 1, count),
            "count": count,
            "elapsed_s": round(max(0.0, self.session.clock.monotonic() - work.asked_at), 1),
            "progress": self.progress.values(),
        }
        if step is not None:
            row |= {"disk": step.disk.key, "source": step.disk.storage, "task": step.task, "size": step.disk.size}
        return [*rows, row]

    def poll(self) -> None:
        """Do the next step of the current phase.

        :raises MobilityError: a step has failed for good; the error says where the disks are now.
        """
        work = self.work
        if self._power is None and work.restart and work.phase not in ("look", "foreign"):
            self._power = StepRunner(self._with_guest_off(ClusterSteps(self.session)))
        if self._power is not None:
            self._power.poll()
        else:
            self._poll_phase()

    def _poll_phase(self) -> None:
        match self.work.phase:
            case "look":
                self._check_for_running_move()
            case "foreign":
                self._poll_foreign_task()
            case "move":
                self._poll_current_disk()
            case "undo":
                self._undo()

    # ------------------------------------------------------------ moves by others

    def _check_for_running_move(self) -> None:
        """Adopt or wait for a disk move that is running already; otherwise enter the next phase."""
        work = self.work
        history, upid = find_running_disk_move(self.session, work.guest)
        work.known = [task.upid for task in history]
        if not work.steps:
            now = cluster_time(self.session, work.guest.node)
            last_end = max((task.end for task in history), default=0)
            if upid is None and (now is None or now - last_end >= QUIET):
                work.phase = "start"
            return
        if upid is None:
            work.phase = "move"
            self._adopt_moved_disks(self.config())
            return
        try:
            adopt_or_await_task(self.session, work, upid)
        except Conflict as conflict:
            self._give_up(conflict)

    def _poll_foreign_task(self) -> None:
        """Check the task of someone else that locks the guest, and go on once it has ended."""
        work = self.work
        if self._status(Upid.parse(work.foreign or "")).running:
            return
        work.phase = "move"
        self._adopt_moved_disks(self.config(), work.foreign)
        work.foreign = None
        if work.phase == "move" and work.restart and not work.moves and self._power is None:
            work.phase = "stop"

    def _adopt_moved_disks(self, config: GuestConfig, task: str | None = None) -> None:
        """Note the disks that were moved by others. Give up if one is neither where it was nor where it should be."""
        work = self.work
        work.digest = config.digest
        for step in [item for item in work.steps if item.task is None]:
            key, disk = step.disk.key, config.disk(step.disk.key)
            if step.renamed or (disk is not None and disk.volid == step.disk.volid):
                continue
            if disk is None or not work.request.is_met_by(disk):
                where = f"is {disk.volid} now" if disk is not None else "is gone"
                self._give_up(
                    Conflict(
                        f"{key} of {work.guest.label} was {step.disk.volid} and {where}: another user has changed it."
                        " Run this again."
                    )
                )
                return
            step.adopted, step.task = True, task
            self._record_moved_disk(step, disk, config)

    def _record_moved_disk(self, step: DiskStep, disk: Disk, config: GuestConfig) -> None:
        """Remove a step from the work, and add its row to the finished moves."""
        self.work.steps.remove(step)
        self.work.moves.append(disk_outcome.move_row(step, disk, config, self.progress, self.session.clock.monotonic()))

    # ------------------------------------------------------------ stop and start

    def _with_guest_off(self, cluster: ClusterSteps) -> Steps:
        """Do the rest of the work while the guest is off, and end it once the guest has booted."""
        work = self.work
        span = self._span = Span(cluster, OwedStarts(Records(self.session)), work.guest, warnings=work.warnings)
        try:
            if work.phase == "stop" and not work.is_stopping:
                yield from self._await_ready(cluster)
            yield from span.while_off(self._move_while_off(span))
        except MobilityError as error:
            error.details = disk_outcome.failure_details(work) | error.details
            raise
        finally:
            work.phase = "over"
            work.was_started = span.was_off

    def _await_ready(self, cluster: ClusterSteps) -> Steps:
        guest = self.work.guest
        has_waited = yield from await_ready(cluster, [guest])
        power = yield from cluster.ask(read_power, self.session, guest)
        if has_waited and (power.is_going_down or not power.guest.running):
            raise Conflict(f"{guest.label} was shut down by another user. Run this again.")
        if not power.guest.running and power.guest.hastate in MAY_START:
            raise ha_conflict_error(guest)

    def _move_while_off(self, span: Span) -> Steps:
        work = self.work
        if work.phase == "stop":
            yield from self._shut_down(span)
        while work.phase != "start":
            yield from span.cluster.ask(self._poll_phase)
            yield POLL
        if work.trouble is not None:
            raise work.trouble

    def _shut_down(self, span: Span) -> Steps:
        """Shut the guest down, and go on to moving once it is off."""
        cluster, work = span.cluster, self.work
        work.is_stopping = True
        startup = parse_startup((yield from cluster.ask(self.config)).startup)
        try:
            yield from span.go_down({work.guest: chosen_limit_s(startup, work.request.stop_timeout)})
        except MobilityError as error:
            rest = "No further volume" if work.moves else "No volume"
            error.message = f"{rest} of {work.guest.label} was moved, because {error.message}"
            raise
        work.phase = "move"
        if (yield from cluster.ask(locate_with_status, self.session, work.guest.path))[0] != work.guest.path:
            raise Conflict(f"HA has just migrated {work.guest.label} to another node. Run this again.")
        # A shutdown applies pending changes.
        self._adopt_moved_disks((yield from cluster.ask(self.config)))

    def _is_guest_running(self) -> bool:
        return locate_with_status(self.session, self.work.guest.path)[1].get("status") == "running"

    def _end(self) -> None:
        """Mark the work as over, and raise the failure that was held back, if any."""
        self.work.phase = "over"
        if self.work.trouble is not None:
            raise self.work.trouble

    # ------------------------------------------------------------ moving

    def _poll_current_disk(self) -> None:
        """Start or poll the move of the current disk, or complete the work if none is left."""
        step = self.work.step
        if step is None:
            self._complete()
        elif self.work.is_cut_short and step.task is None and not step.renamed:
            self._restart_or_end()
        elif step.offline and not self.work.restart:
            self.work.restart = True
            self.work.phase = "stop"
        elif step.task is None and step.renamed:
            self._rename(step)
        elif step.task is None:
            self._request_move(step)
        else:
            status = self._poll_copy_task(Upid.parse(step.task))
            if not status.running:
                self._handle_ended_task(step, status)

    def _complete(self) -> None:
        """Call the ``afterwards`` callback once, then leave the phase of moving."""
        afterwards, self.work.afterwards = self.work.afterwards, None
        try:
            if afterwards is not None:
                afterwards()
        except MobilityError as failure:
            self._give_up(failure)
        else:
            self._restart_or_end()

    def _restart_or_end(self) -> None:
        work = self.work
        if work.restart:
            work.phase = "start"
        else:
            self._end()

    def _request_move(self, step: DiskStep) -> None:
        """Send the request that moves a disk, and store its task in the step."""
        require_controller()
        work, guest = self.work, self.work.guest
        try:
            require_sources_unneeded(self.session, work, [step])
        except Blocked as refusal:
            return self._give_up(disk_outcome.add_disk_location(work, step, refusal))
        step.asked_at = self.session.clock.monotonic()
        call, name = ("move_disk", "disk") if guest.type == "qemu" else ("move_volume", "volume")
        params = {name: step.disk.key, **disk_move_parameters(work, step)}
        try:
            upid = Upid.parse(str(self.session.post(f"{guest.path}/{call}", params)))
        except MaybeSent as doubt:
            try:
                upid = find_started_task(self.session, guest, doubt, types=DISK_MOVES, known=work.known)
            except Lost as unknown:
                return self._give_up(unknown)
        except TransientError:
            raise
        except ApiError as refusal:
            if self._retry_or_give_up(step, refusal):
                work.phase = "look"
            return None
        step.task = upid.text
        self.progress = Progress()
        work.known.append(upid.text)
        return None

    def _retry_or_give_up(self, step: DiskStep, refusal: ApiError) -> bool:
        """Whether to try again, because another change of the guest came first. Otherwise give up."""
        step.tries += 1
        again = step.tries <= TRIES and (isinstance(refusal, Locked) or _is_lost_race(refusal.reason))
        if not again:
            self._give_up(disk_outcome.add_disk_location(self.work, step, refusal))
        return again

    def _rename(self, step: DiskStep) -> None:
        """Give the disk the other ID of its storage: one write per poll, until the old ID is gone."""
        work, change = self.work, StorageIdChange.of(step.disk, self.work.request.storage)
        step.asked_at = step.asked_at or self.session.clock.monotonic()
        row, config = self._read_config()
        disk = config.disk(change.key)
        values = change.next_write(row, config)
        if change not in work.new_ids:
            work.new_ids.append(change)
            work.writes = 0
        if disk is None or not change.applies_to(config):
            self._give_up(Conflict(f"{change.key} of {work.guest.label} was changed by another user. Run this again."))
        elif not values:
            self._finish_step(step, disk, config)
        elif failure := self._write_storage_id(values, config):
            self._give_up(failure)

    def _undo(self) -> None:
        """Write the old IDs back, one write per poll. Then add to the failure what the configuration has."""
        work = self.work
        row, config = self._read_config()
        writes = (change.back.next_write(row, config) for change in work.new_ids if change.applies_to(config))
        values = next(filter(None, writes), None)
        if values is not None and self._write_storage_id(values, config) is None:
            return
        if work.trouble is not None:
            work.trouble.message += describe_current_ids(config, work.new_ids)
            disk_outcome.note_undone(work, work.trouble, config)
        self._restart_or_end()

    def _write_storage_id(self, values: dict[str, str], config: GuestConfig) -> MobilityError | None:
        """Change the storage ID of a disk. Return why that is not possible; the next poll shows whether it worked."""
        work = self.work
        work.writes += 1
        if self._is_guest_running():
            # A running VM would lose the disk for a moment.
            return Conflict(f"{work.guest.label} was started by another user. Run this again.")
        if work.writes > WRITES * len(work.new_ids):
            return Conflict(
                f"The configuration of {work.guest.label} has not kept the new {', '.join(values)}. Run this again."
            )
        try:
            self.session.put(f"{work.guest.path}/config", {**values, "digest": config.digest or None})
        except MaybeSent as error:
            log_ignored(error)
            return None
        except TransientError:
            raise
        except ApiError as refusal:
            return None if isinstance(refusal, Locked) or _is_lost_race(refusal.reason) else refusal
        return None

    def _finish_step(self, step: DiskStep, disk: Disk, config: GuestConfig) -> None:
        """Record a disk as moved, and any that others have moved meanwhile."""
        self._record_moved_disk(step, disk, config)
        self.work.calm_since = None
        self._adopt_moved_disks(config)

    def _handle_ended_task(self, step: DiskStep, status: TaskStatus) -> None:
        """Record the disk as moved, try again or give up, now that its task has ended.

        What counts is which volume the configuration names.
        """
        work = self.work
        config = self.config()
        disk = config.disk(step.disk.key)
        why = tasks.failure_cause(self.lines, status.exitstatus) if status.bad else ""
        if disk is not None and disk.volid != step.disk.volid and disk.storage == work.request.storage:
            if _is_lost_race(why):
                # Another move of the disk has finished while this one waited for the lock.
                step.adopted, step.task = True, None
                status = replace(status, exitstatus="OK")
            work.warnings += disk_outcome.moved_disk_warnings(work, step, disk, config, status, self.lines)
            self._finish_step(step, disk, config)
            return
        if status.good:
            now = self.session.clock.monotonic()
            if work.calm_since is None:
                work.calm_since = now
            if now - work.calm_since < SETTLE:
                return
        work.calm_since = None
        if step.tries < TRIES and _is_lost_race(why):
            # The other task locks the configuration, and may be doing the same.
            step.tries += 1
            step.task = None
            work.phase = "look"
            return
        why = why or "its task succeeded, but nothing has changed"
        self._give_up(disk_outcome.failed_disk_error(self.session, work, step, config, why, self.lines))

    def _give_up(self, error: MobilityError) -> None:
        """Raise the error, after writing old storage IDs back and starting a guest that was stopped for the work."""
        work = self.work
        error.details = disk_outcome.failure_details(work) | error.details
        if work.new_ids:
            work.trouble, work.phase, work.writes = error, "undo", 0
            return
        if not work.restart:
            raise error
        work.trouble = error
        work.phase = "start"

    # ------------------------------------------------------------ reading

    def _poll_copy_task(self, upid: Upid) -> TaskStatus:
        """Update the progress from the log of the task, and return its status.

        That takes one request while the log grows; its last line has the exit status.
        """
        if self._log is None or self._log.upid.text != upid.text:
            self._log = tasks.TaskLog(upid)
        log = self._log
        now = self.session.clock.monotonic()
        lines = log.read_on(self.session)
        self.progress.feed(lines, now)
        if lines:
            return TaskStatus(upid.text, log.exitstatus is None, log.exitstatus)
        status = self._status(upid)
        if not status.running:
            self.progress.feed(log.read_on(self.session), now)
        return status

    def _status(self, upid: Upid) -> TaskStatus:
        try:
            return tasks.status(self.session, upid)
        except NotFound as error:
            log_ignored(error)
            return TaskStatus(upid.text, False, "the node no longer has the task")

    def config(self) -> GuestConfig:
        """Return the current configuration of the guest."""
        return self._read_config()[1]

    def last_config(self) -> GuestConfig:
        """Return the configuration after the last disk: nothing was written since."""
        return self._seen or self.config()

    def _read_config(self) -> tuple[dict[str, Any], GuestConfig]:
        """Return the guest's configuration, both raw and parsed."""
        guest = self.work.guest
        row = self.session.get(f"{guest.path}/config", {"current": True} if guest.type == "qemu" else None)
        self._seen = parse_guest_config(guest.vmid, guest.type, guest.node, row)
        return row, self._seen


def disk_move_parameters(work: DiskWork, step: DiskStep) -> dict[str, Any]:
    """Return the parameters of a move besides the disk, without defaults.

    The digest prevents a second move when another user was faster.
    """
    request = work.request
    return {
        "storage": request.storage,
        "delete": True if request.delete else None,
        "bwlimit": request.bwlimit,
        "digest": work.digest or None,
        "format": request.format_of(step.disk),
    }


def _is_lost_race(why: str) -> bool:
    """Whether something failed because another task locked the configuration, or has changed it."""
    return "got timeout" in why or "by other user" in why
