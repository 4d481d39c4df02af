# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The time for which guests are off for one move: from the debt and the shutdown to the start and the boot."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from ...api.errors import MobilityError, TaskFailed
from ...model.cluster.resources import Guest
from ...work.owner import NotOwner
from ...work.steps import ClusterSteps, Steps
from ..guest.proofs import NO_PROOFS
from .booted import agent_answers, await_boot
from .comeback import bring_back
from .owed import OwedStarts
from .reading import read_power
from .shutdown import shut_down


@dataclass(slots=True)
class Span:
    """Takes one guest down, and brings it back whatever happens in between.

    :ivar agent: whether its guest agent has answered before the shutdown.
    :ivar was_off: whether it was off when its start was due.
    :ivar off_s: the seconds from the request to shut down until it ran again.
    """

    cluster: ClusterSteps
    owed: OwedStarts
    guest: Guest
    warnings: list[str] = field(default_factory=list)
    agent: bool = False
    was_off: bool = False
    off_s: float = 0.0
    _asked_at: float | None = None

    def go_down(self, limits: Mapping[Guest, int]) -> Steps:
        """Write the debts, and shut the guest down with its partners. The caller has waited until they are ready.

        :param limits: the value of ``chosen_limit_s`` for each of them.
        :raises MobilityError: one still runs, or was killed. The message is a clause.
        """
        cluster, session = self.cluster, self.cluster.session
        power = yield from cluster.ask(read_power, session, self.guest)
        self.agent = power.has_agent and agent_answers(session, power.guest)
        for guest in limits:
            warnings = yield from cluster.ask(self.owed.add, guest)
            if warnings and session.clock.announce is not None:
                # A run that is killed has no result.
                session.clock.announce(warnings[0])
            self.warnings += warnings
        self._asked_at = session.clock.monotonic()
        errors = yield from cluster.side_by_side(
            {guest.vmid: shut_down(cluster, guest, limits[guest]) for guest in limits}
        )
        for guest in limits:
            if error := errors.get(guest.vmid):
                partner = "" if guest.vmid == self.guest.vmid else f"{guest.label} has to migrate along, but "
                error.message = partner + error.message
                raise error

    def while_off(self, steps: Steps) -> Steps:
        """Run steps that shut the guest down or find it off. Then start it, also if they fail, and wait for its boot.

        :raises MobilityError: the steps or the start have failed.
        """
        failure = None
        try:
            yield from steps
        except NotOwner:
            raise
        except MobilityError as error:
            failure = error
        try:
            sentences = yield from self._come_back()
        except MobilityError as error:
            sentences = [f"{self.guest.label} could not be started again: {error.message}"]
            failure = failure or TaskFailed("", task=error.setback.task)
            failure.details["left_off"] = True
        if failure is not None:
            failure.message = " ".join([failure.message, *sentences]).strip()
            raise failure
        self.warnings += sentences

    def _come_back(self) -> Steps:
        cluster, session = self.cluster, self.cluster.session
        self.was_off = not (yield from cluster.ask(read_power, session, self.guest)).guest.running
        warnings = yield from bring_back(cluster, self.guest, self.owed)
        if self._asked_at is not None:
            self.off_s = session.clock.monotonic() - self._asked_at
        booted = yield from await_boot(cluster, self.guest, NO_PROOFS, agent=self.agent, in_budget=False)
        return warnings + booted.warnings
