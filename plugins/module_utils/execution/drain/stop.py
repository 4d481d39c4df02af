# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Shutting down guests that cannot leave a node.

They stop in the reverse order of ``startup``, those of one order at once. The record keeps what to start again.
"""

from __future__ import annotations

from dataclasses import dataclass, field

from ...api.errors import MaybeSent, MobilityError, TransientError
from ...api.session import Session
from ...common.ignoring import ignoring
from ...model.cluster.condition import Condition
from ...model.cluster.resources import Guest
from ...model.guests.startup import Startup, parse_startup, start_groups
from ...model.records.record import merge_recorded_guests
from ...planning.placement.budgets import budgets_of
from ...planning.placement.plan import Fate
from ...work.engine import WaitNotice
from ...work.owner import NotOwner
from ...work.record import Lease
from ..executor.moves import TASK_PATIENCE
from ..executor.state import RunState
from ..executor.view import ClusterView
from ..guest.debts import make_debt
from ..guest.stopped import guest_row, read_status, start_all
from ..move.in_progress import locked_error

POLL = 3.0
SLACK = 60.0
"""Seconds to wait beyond a guest's shutdown timeout; the HA manager acts every 10 s."""


@dataclass(slots=True)
class Shutdowns:
    """Shuts down the guests that cannot leave a node, and waits until they are off.

    :ivar waiting: the monotonic time by which each guest must have stopped, by VMID.
    """

    session: Session
    lease: Lease
    state: RunState
    view: ClusterView
    timeout: int = 180
    waiting: dict[int, float] = field(default_factory=dict)
    _begun: bool = False
    _groups: list[list[Guest]] = field(default_factory=list)
    _notice: WaitNotice | None = None

    @property
    def over(self) -> bool:
        return self._begun and not self.waiting and not self._groups

    def poll(self) -> None:
        """Request the shutdowns once no task is in the way, and check which guests are off."""
        if not self._begun and not self._waits_for_task():
            self._begin()
        self._check_stopped()
        while self._groups and not self.waiting:
            self._shut_down_next_group()

    def _locked_by_task(self) -> dict[int, str]:
        """Return the guests that cannot be shut down now, because a task such as a backup holds their lock."""
        errors = {
            guest.vmid: locked_error(self.session, guest, guest.lock) for guest in self._guests_to_stop() if guest.lock
        }
        return {vmid: error.message for vmid, error in errors.items() if error.details["task"]}

    def _waits_for_task(self) -> bool:
        """Return whether a task locks a guest that is to be shut down; give up if that lasts too long."""
        if not (busy := self._locked_by_task()):
            return False
        clock = self.session.clock
        self._notice = self._notice or WaitNotice(clock, clock.monotonic())
        self._notice.waiting_for(busy[min(busy)])
        if self._notice.waited > TASK_PATIENCE:
            self.state.not_stopped |= busy
            self._begun = True
        return True

    def _begin(self) -> None:
        """Put the guests in order. None is shut down if they would exceed a disruption budget."""
        guests = self._guests_to_stop()
        if why := next(filter(None, self._budget_excess(guests)), ""):
            self.state.not_stopped |= {guest.vmid: why for guest in guests}
            guests = []
        self._groups = start_groups(guests, self._startup_of)
        self._begun = True

    def _startup_of(self, guest: Guest) -> Startup:
        config = self.view.cached_state().config(guest.vmid)
        return parse_startup(config.startup if config is not None else None)

    def _shut_down_next_group(self) -> None:
        """Record and request the shutdowns of the guests that start last, unless a guest before them still runs."""
        guests = self._groups[-1]
        if still_running := self.state.not_stopped.keys() - {guest.vmid for guest in guests}:
            why = f"guest {min(still_running)} has to stop before it (startup), and still runs"
            self.state.not_stopped |= {guest.vmid: why for group in self._groups for guest in group}
            self._groups = []
            return
        debts = (make_debt(guest.vmid, guest.node, self.view.cached_state().config(guest.vmid)) for guest in guests)
        self.lease.save(stopped=merge_recorded_guests(self.lease.record.stopped, debts))
        while guests:
            self._shut_down(guests[0])
            del guests[0]
        self._groups.pop()

    def _guests_to_stop(self) -> list[Guest]:
        """Return the guests to shut down. One that somebody else has stopped is not ours to start again."""
        found = []
        for stay in self.state.stays:
            guest = self.view.guest(stay.guest)
            if stay.fate is not Fate.STOP or guest is None or guest.node != stay.node or guest.vmid in self.waiting:
                continue
            if guest.running or self.state.stopped.get(guest.vmid, {}).get("state") == "stopping":
                found.append(guest)
        return found

    def _budget_excess(self, guests: list[Guest]) -> list[str]:
        """Return for each budget why stopping the guests would exceed it; empty text where it would not."""
        policy = self.view.policy
        budgets = budgets_of(self.view.guests(), policy.max_down, policy.failing) if guests else ()
        return [budget.excess(guest.vmid for guest in guests) for budget in budgets]

    def _shut_down(self, guest: Guest) -> None:
        """Ask for a guest to be shut down, and note its deadline or why the request has failed."""
        self.lease.check()
        self.state.note("stopping", row=guest_row(guest, "stopping"))
        timeout = self._timeout_of(guest)
        try:
            _request_power_off(self.session, guest, timeout)
        except TransientError:
            raise
        except MobilityError as error:
            if read_status(self.session, guest_row(guest, "")) != "stopped":
                self.state.not_stopped[guest.vmid] = error.message
                return
        self.waiting[guest.vmid] = self.session.clock.monotonic() + timeout + SLACK
        try:
            self.lease.check()
        except NotOwner:
            # This run was paused just before its request. If the debt was settled meanwhile, nobody else knows of it.
            if all(item.vmid != guest.vmid for record in self.lease.records.all() for item in record.stopped):
                start_all(self.session, [guest], None)
            raise

    def _timeout_of(self, guest: Guest) -> int:
        """Return the seconds that a guest may take to shut down. Its own setting can only give it more."""
        return max(self.timeout, self._startup_of(guest).down_s)

    def _check_stopped(self) -> None:
        """Note the guests that are off now, and those whose time to shut down is up."""
        now = self.session.clock.monotonic()
        for vmid, limit in list(self.waiting.items()):
            row = self.state.stopped[vmid]
            if read_status(self.session, row) == "stopped":
                del self.waiting[vmid]
                self.state.note("stopped", row={**row, "state": "stopped"})
            elif now >= limit:
                del self.waiting[vmid]
                timeout = self._timeout_of(Guest(vmid, row["type"], row["node"]))
                self.state.not_stopped[vmid] = f"it did not shut down within {timeout} s"


def _request_power_off(session: Session, guest: Guest, timeout: int) -> None:
    """Ask for a guest to be shut down, or stopped if it is stranded.

    For a guest under HA the request goes to the HA manager, which would undo anything else.
    """
    # The status of the guest is read afterwards, so it does not matter whether the request has arrived.
    with ignoring(MaybeSent):
        if guest.managed:
            session.put(f"/cluster/ha/resources/{guest.sid}", {"state": "stopped"})
        elif guest.condition is Condition.STRANDED:
            session.post(f"{guest.path}/status/stop")
        else:
            session.post(f"{guest.path}/status/shutdown", {"timeout": timeout})
