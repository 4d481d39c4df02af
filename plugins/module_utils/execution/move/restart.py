# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Follows a restart migration: what happens while the guest is off. ``power`` shuts it down and starts it.

Each step first looks at how things stand, so that another process can go on from the same handle.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import Any

from ...api import read
from ...api.errors import ApiError, MaybeSent, MobilityError, PermissionDenied, TaskFailed, TimedOut, TransientError
from ...api.task_list import STOPS, guest_history
from ...api.upid import Upid
from ...common.ignoring import ignoring
from ...model.cluster.resources import Guest
from ...model.moves.move import Mode
from ...work.steps import ClusterSteps, StepRunner, Steps, error_of
from ..guest.find import read_guest_now
from ..locate import read_resources
from ..power.comeback import commands_to_start, may_go_off_warning
from ..power.owed import OwedStarts
from ..power.reading import is_stuck_container, read_power
from ..power.shutdown import MORE_TIME, may_set_limit
from ..power.span import Span
from ..power.start import QUEUED_S, await_power, failed_start_error, request_start
from .follow import POLL, MoveFollower
from .handle import MoveHandle
from .outage import restart_outage_s
from .start import ask_ha_manager, send_migration
from .verdict import MoveState, MoveVerdict
from .way_back import migrate_back

_UNLOCK_S = 60.0
"""Seconds to wait for a failed migration to let go of its guest."""


def make_follower(owed: OwedStarts, moving: MoveHandle, **settings: Any) -> MoveFollower:
    """Return the follower of a move that this run is responsible for."""
    session = owed.records.session
    if moving.restarted_by_us and not moving.shutdowns:
        # The handle is from a journal of 1.4.0.
        moving.shutdowns = {moving.sid: moving.stop_timeout}
    is_own_restart = moving.mode == Mode.RESTART.value and not moving.adopted
    if moving.shutdowns or is_own_restart:
        return RestartFollower(session, moving, owed=owed, **settings)
    return MoveFollower(session, moving, **settings)


@dataclass(slots=True, kw_only=True)
class RestartFollower(MoveFollower):
    """Carries a guest through its shutdown, its migration and its boot. After a failure, it starts the guest."""

    owed: OwedStarts
    _span: Span = field(init=False)
    _is_started: bool = False
    _waits_for_ha: bool = True

    def __post_init__(self) -> None:
        MoveFollower.__post_init__(self)
        self._span = Span(ClusterSteps(self.session), self.owed, self.moving.guest, agent=self.moving.agent)
        if self.moving.shutdowns:
            self._steps = StepRunner(self._send(self._span.cluster))

    @property
    def over(self) -> bool:
        return self._is_up

    @property
    def holds_guest_off(self) -> bool:
        is_recovering = self._steps is not None and self.verdict.state is not MoveState.DONE
        return not self._is_started and (self.moving.restarted_by_us or is_recovering)

    def call_off(self, why: str) -> None:
        """Start the guest where it is, unless its migration has come to its end."""
        if self.moving.restarted_by_us and not self.called_off:
            self._danger = why

    def stop_waiting(self, why: str) -> None:
        """Ask for the start of the guests wherever they are, and fail. HA starts them as soon as it lets go of them."""
        if self._waits_for_ha:
            self._waits_for_ha = False
            self._steps = StepRunner(self._give_up(self._span.cluster, why))

    def _give_up(self, cluster: ClusterSteps, why: str) -> Steps:
        guest = yield from self._await_unlocked(cluster)
        error = TimedOut(why, task=self.moving.task, guest=self.moving.vmid, retry=False)
        yield from self._start_and_fail(cluster, guest, error)

    def _next_steps(self) -> StepRunner | None:
        try:
            return MoveFollower._next_steps(self)
        except TransientError:
            raise
        except MobilityError as error:
            return StepRunner(self._recover(self._span.cluster, error))

    # ------------------------------------------------------------ before the migration

    def _send(self, cluster: ClusterSteps) -> Steps:
        if error := (yield from error_of(self._shut_down_and_request(cluster))):
            yield from self._recover(cluster, self._error(error.message, **error.details))

    def _shut_down_and_request(self, cluster: ClusterSteps) -> Steps:
        """Shut the guests down and request the migration, unless an earlier run has."""
        moving = self.moving
        guests = yield from cluster.ask(self._read_guests)
        if not (yield from cluster.ask(self._was_sent)):
            self.waiting_for = "its shutdown"
            yield from self._shut_down(cluster, guests)
            self.waiting_for = ""
            yield from cluster.ask(self._request_migration)
        if moving.ha and not any(self.owed.discs_due(replace(guest, node=moving.target)) for guest in guests):
            if moving.request_task is not None:
                yield from cluster.follow(moving.request_task)
            # If that fails, the guests are started after their arrival.
            yield from error_of(self._leave_start_to_ha(cluster, guests))

    def _read_guests(self) -> list[Guest]:
        """Return the guests that are shut down for the move, wherever they are."""
        return [guest for guest in read_resources(self.session).guests if guest.sid in self.moving.shutdowns]

    def _was_sent(self) -> bool:
        moving = self.moving
        if moving.task is None:
            self._find_migration_task(0)
        if moving.task is not None or not moving.ha:
            return moving.task is not None
        service = read.ha_manager(self.session).services.get(moving.sid)
        return service is not None and moving.target in (service.node, service.destination)

    def _shut_down(self, cluster: ClusterSteps, guests: list[Guest]) -> Steps:
        moving = self.moving
        self.notes += yield from self._span.go_down({guest: moving.shutdowns[guest.sid] for guest in guests})
        moving.agent |= self._span.agent and not moving.proof
        if moving.ha:
            # HA forgets a request that it gets before it has noticed the end of the shutdown.
            for guest in guests:
                yield from await_power(cluster, guest, lambda now: now.guest.hastate != "request_stop", QUEUED_S)
        if self._danger:
            raise TaskFailed(f"it was cancelled, because {self._danger}")

    def _request_migration(self) -> None:
        moving = self.moving
        self.owed.check()
        if moving.ha and moving.restarts_vm:
            ask_ha_manager(self.session, moving, "relocate", {})
        else:
            send_migration(self.session, moving, moving.parameters, frozenset())

    def _leave_start_to_ha(self, cluster: ClusterSteps, guests: list[Guest]) -> Steps:
        """Set the HA state to started while the migration is queued. HA then starts without rebalancing first."""
        for guest in guests:
            if task := (yield from cluster.ask(request_start, self.session, replace(guest, status="stopped"))):
                yield from cluster.follow(task)
        self.moving.ha_starts = True
        for guest in guests:
            self.owed.settle(guest)

    # ------------------------------------------------------------ after it

    def _arrive(self, cluster: ClusterSteps) -> Steps:
        """Start the guest on its target if nobody else does, and wait until it has booted."""
        if self.moving.restarted_by_us:
            yield from self._start_or_go_back(cluster, self.arrived_guest)
        yield from self._await_boot()

    def _await_boot(self) -> Steps:
        moving = self.moving
        self._is_started = True
        if moving.restarted_by_us:
            self.outage_s = restart_outage_s(self.session, moving)
        self._span.guest = self.arrived_guest
        self.waiting_for = f"the health check {moving.proof}" if moving.proof else "its guest agent"
        self.boot_s = yield from self._span.await_boot(self.proofs, in_budget=moving.in_budget)
        self.notes += self._span.warnings
        self._is_up = True

    def _start(self, guest: Guest) -> Steps:
        """Start the guest where it is, and return why it does not start; None if it does."""
        self._span.guest = guest
        discs = self.moving.discs if guest.node == self.moving.source else {}
        self.waiting_for = f"its start on {guest.node}"
        return (yield from error_of(self._span.start(discs)))

    def _start_partners(self, cluster: ClusterSteps) -> Steps:
        """Start the guests that were shut down to move along, once HA has moved them."""
        if len(self.moving.shutdowns) < 2:
            return
        partners = [guest for guest in (yield from cluster.ask(self._read_guests)) if guest.vmid != self.moving.vmid]
        errors = yield from cluster.side_by_side({guest: self._start_partner(cluster, guest) for guest in partners})
        for guest, error in errors.items():
            self._span.warnings += yield from cluster.ask(self.owed.keep, guest)
            commands = commands_to_start(self.session, [guest])
            self._span.warnings.append(f"{guest.label} does not start: {error.message} {commands}".strip())

    def _start_partner(self, cluster: ClusterSteps, guest: Guest) -> Steps:
        guest = (yield from cluster.ask(read_power, self.session, guest)).guest
        while guest.hastate == "relocate" and self._waits_for_ha:
            yield POLL
            guest = (yield from cluster.ask(read_power, self.session, guest)).guest
        yield from Span(cluster, self.owed, guest, warnings=self._span.warnings).start()

    def _recover(self, cluster: ClusterSteps, error: MobilityError) -> Steps:
        """Start the guest after a failure, and raise that. Return instead if the guest serves on its target."""
        moving = self.moving
        if moving.type == "lxc" and (yield from cluster.ask(self._is_container_late)):
            yield from self._report_late_container(cluster, error)
        if moving.ha and not moving.shutdowns:
            # HA starts its own containers.
            raise error
        guest = yield from self._await_unlocked(cluster)
        if guest is not None and guest.node != moving.source and guest.status == "stopped" and not guest.lock:
            yield from self._start_after_arrival(cluster, guest)
            return
        yield from self._start_and_fail(cluster, guest, error)

    def _start_and_fail(self, cluster: ClusterSteps, guest: Guest | None, error: MobilityError) -> Steps:
        """Start the guest and its partners where they are, and raise the error."""
        if guest is not None and not guest.lock and guest.status != "unknown":
            yield from self._start_after_failure(guest)
        yield from self._start_partners(cluster)
        yield from self._fail(cluster, error)

    def _is_container_late(self) -> bool:
        """Whether the migration has failed at its container's shutdown. HA has a task of its own for that."""
        moving = self.moving
        if moving.ha and not moving.shutdowns:
            with ignoring(ApiError):
                shutdowns = guest_history(self.session, moving.vmid, moving.source).of_type(*STOPS).since(moving.since)
                return any(is_stuck_container(task.exitstatus or "") for task in shutdowns)
        return any(map(is_stuck_container, self.lines))

    def _report_late_container(self, cluster: ClusterSteps, error: MobilityError) -> Steps:
        """Add to the error that a container has not shut down in time. Another target would not help."""
        error.message += f" It did not shut down in time. {MORE_TIME}."
        if self.moving.ha and not (yield from cluster.ask(may_set_limit, self.session, self.moving.guest)):
            error.message += " For an HA-managed guest, that needs a token with the feature stop."
        error.details["retry"] = False
        guest = yield from cluster.ask(read_guest_now, self.session, self.moving.vmid)
        if guest is not None and guest.running and not self.moving.ha and self.moving.task:
            warnings = yield from cluster.ask(self.owed.keep, guest, Upid.parse(self.moving.task).start)
            error.message = " ".join([error.message, may_go_off_warning(guest), *warnings])
            raise error

    def _await_unlocked(self, cluster: ClusterSteps) -> Steps:
        """Return the guest once nothing holds it, or when that takes too long; None if nobody says where it is."""
        until = self.session.clock.monotonic() + (_UNLOCK_S if self.moving.shutdowns else 0.0)
        while True:
            guest = yield from cluster.ask(read_guest_now, self.session, self.moving.vmid)
            is_free = guest is not None and not guest.lock and guest.status != "unknown"
            if is_free or self.session.clock.monotonic() >= until:
                return guest
            yield POLL

    def _start_after_failure(self, guest: Guest) -> Steps:
        """Start the guest where it is, and note for the error how that went."""
        if guest.running and not self.moving.shutdowns:
            return
        if problem := (yield from self._start(guest)):
            self._span.warnings.append(f"It does not start on {guest.node}: {problem.message}")
            return
        if not guest.running:
            self._span.warnings.append(f"It was started again on {guest.node}.")
        self.waiting_for = "its guest agent"
        with ignoring(TaskFailed):
            yield from self._span.await_boot(self.proofs)

    def _start_after_arrival(self, cluster: ClusterSteps, guest: Guest) -> Steps:
        """Handle a guest that has left its node, but that Proxmox VE or HA has not started."""
        target = self.moving.target
        if guest.hastate == "error":
            yield from self._go_back(cluster, failed_start_error(self.session, guest.vmid, {target, guest.node}))
        yield from self._start_or_go_back(cluster, guest)
        now = yield from cluster.ask(read_guest_now, self.session, guest.vmid)
        if now is None or now.node != target:
            cause = failed_start_error(self.session, guest.vmid, {target})
            yield from self._fail(cluster, self._not_started_error(cause))
        self.verdict = MoveVerdict(MoveState.DONE, "it only ran after another start", problem=True)
        yield from self._await_boot()

    def _start_or_go_back(self, cluster: ClusterSteps, guest: Guest) -> Steps:
        """Start a guest that has left its node, with its partners."""
        problem = yield from self._start(guest)
        if isinstance(problem, PermissionDenied):
            cause = failed_start_error(self.session, guest.vmid, {guest.node})
            if cause.setback.task:
                problem.message = f"{cause.message} It was not tried again: {problem.message}"
        if problem is not None:
            yield from self._go_back(cluster, problem)
        yield from self._start_partners(cluster)

    def _go_back(self, cluster: ClusterSteps, cause: MobilityError) -> Steps:
        """Bring a guest that does not start on its target back to its node, start it there, and raise the failure."""
        moving = self.moving
        guest = yield from cluster.ask(read_guest_now, self.session, moving.vmid)
        # An account that may not start the guest could not start it at home either.
        if guest is not None and guest.status == "stopped" and not isinstance(cause, PermissionDenied):
            self.waiting_for = f"its way back to {moving.source}"
            problem = yield from error_of(migrate_back(cluster, moving, guest, self.owed))
            if problem is None:
                yield from self._start_after_failure(replace(guest, node=moving.source))
            else:
                self._span.warnings.append(f"It could not go back to {moving.source}: {problem.message}")
        yield from self._start_partners(cluster)
        yield from self._fail(cluster, self._not_started_error(cause))

    def _not_started_error(self, cause: MobilityError) -> TaskFailed:
        error = self._error(f"it does not start there: {cause.message}")
        error.details["no_start"] = not isinstance(cause, PermissionDenied)
        return error

    def _error(self, why: str, **details: Any) -> TaskFailed:
        """Return the error for a step before or after the migration. Another target would only cost another restart."""
        moving = self.moving
        message = f"The migration of {moving.label} to {moving.target} failed: {why.rstrip('.')}."
        return TaskFailed(message, **details | {"task": moving.task, "guest": moving.vmid, "retry": False})

    def _fail(self, cluster: ClusterSteps, error: MobilityError) -> Steps:
        """Raise the error with the guest's present state. The start of a guest that is off stays owed."""
        guest = yield from cluster.ask(read_guest_now, self.session, self.moving.vmid)
        sentences = self._span.warnings
        facts: dict[str, Any] = {"node": None, "status": None, "lock": None}
        if guest is not None:
            facts = {"node": guest.node, "status": guest.status, "lock": guest.lock}
            if "status" not in error.details:
                sentences.append(f"The guest is {guest.condition.value} on {guest.node}.")
        if guest is None or guest.status in ("stopped", "unknown"):
            facts |= {"left_off": True, "retry": False}
            with ignoring(MaybeSent, TransientError):
                sentences += self.owed.keep(self.moving.guest)
        error.message = " ".join([error.message, *sentences])
        error.details |= facts
        raise error
