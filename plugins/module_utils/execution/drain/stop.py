# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decides which guests of a drain are shut down, and when. ``power`` does it."""

from __future__ import annotations

from dataclasses import dataclass

from ...api.errors import Locked
from ...model.cluster.resources import Guest
from ...planning.placement.budgets import budgets_of
from ...planning.placement.plan import Fate
from ...work.record import Lease
from ...work.steps import ClusterSteps, Steps
from ..executor.state import RunState
from ..executor.view import ClusterView
from ..power.booting import await_ready
from ..power.reading import read_power
from ..power.recorded import guest_row
from ..power.together import Shutdown, plan_shutdowns, shut_down_in_order


@dataclass(frozen=True, slots=True)
class Shutdowns:
    """The shutdowns of the guests that cannot leave a node. ``state.not_stopped`` gets those that fail."""

    lease: Lease
    state: RunState
    view: ClusterView
    timeout: int

    @property
    def cluster(self) -> ClusterSteps:
        return ClusterSteps(self.view.session)

    def carry_out(self) -> Steps:
        """Shut the guests down in their order."""
        groups = yield from self.admit()
        self.state.not_stopped |= yield from shut_down_in_order(self.cluster, self.lease, groups, self._note)

    def admit(self) -> Steps:
        """Return the groups of guests in their order, once they can shut down; none if they must keep running."""
        guests = yield from self.cluster.ask(self.guests_to_stop)
        try:
            yield from await_ready(self.cluster, [guest for guest in guests if guest.vmid not in self.state.stopped])
        except Locked as error:
            self.state.not_stopped |= {guest.vmid: error.message for guest in guests}
            return []
        return (yield from self.cluster.ask(self.plan_groups))

    def plan_groups(self) -> list[list[Shutdown]]:
        # The list of guests shows late that a user has stopped one.
        guests = [guest for guest in self.guests_to_stop() if self._is_due(read_power(self.view.session, guest).guest)]
        if why := next(filter(None, self.budget_excess(guests)), ""):
            self.state.not_stopped |= {guest.vmid: why for guest in guests}
            return []
        return plan_shutdowns(self.view.cached_state(), guests, self.timeout)

    def _note(self, guest: Guest, state: str) -> None:
        self.state.note(state, row=guest_row(guest, state))

    def guests_to_stop(self) -> list[Guest]:
        """Return the guests to shut down."""
        found = []
        for stay in self.state.stays:
            guest = self.view.guest(stay.guest)
            if stay.fate is not Fate.STOP or guest is None or guest.node != stay.node:
                continue
            if self._is_due(guest):
                found.append(guest)
        return found

    def _is_due(self, guest: Guest) -> bool:
        """Whether it runs, or this work has asked it to stop. One that a user has stopped is not ours to start."""
        return guest.running or self.state.stopped.get(guest.vmid, {}).get("state") == "stopping"

    def budget_excess(self, guests: list[Guest]) -> list[str]:
        """Return for each budget why stopping the guests would exceed it; empty text where it would not."""
        policy = self.view.policy
        budgets = budgets_of(self.view.guests(), policy.max_down, policy.failing) if guests else ()
        return [budget.excess(guest.vmid for guest in guests) for budget in budgets]
