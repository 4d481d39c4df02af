# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The time for which a guest is off: from the debt and the shutdown to the start and the boot.

After any failure, the guest is started where it is, even if the run has timed out.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from ...api.errors import MobilityError, TaskFailed
from ...common.quantity import format_duration
from ...model.cluster.resources import Guest
from ...work.steps import ClusterSteps, Steps, error_of
from ..guest.boot import Boot
from ..guest.discs import describe_discs, put_back
from ..guest.proofs import NO_PROOFS, Proofs
from .booted import agent_answers, note_boot
from .comeback import may_go_off_warning
from .left_off import note_left_off
from .owed import OwedStarts
from .reading import read_power
from .shutdown import shut_down
from .start import start_again


@dataclass(slots=True)
class Span:
    """Takes one guest down, and brings it back whatever happens in between.

    :ivar warnings: the sentences about how the guest has come back.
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
        """Write the debts, shut the guest down with its partners, and return warnings. They have to be ready.

        :param limits: the value of ``chosen_limit_s`` for each of them.
        :raises MobilityError: one still runs, or was killed. The message is a clause.
        """
        cluster, session = self.cluster, self.cluster.session
        power = yield from cluster.ask(read_power, session, self.guest)
        self.agent |= power.has_agent and agent_answers(session, power.guest)
        warnings = []
        for guest in limits:
            warnings += yield from cluster.ask(self.owed.add, guest)
        if warnings and session.clock.announce is not None:
            # A run that is killed has no result.
            session.clock.announce(" ".join(warnings))
        self._asked_at = session.clock.monotonic()
        errors = yield from cluster.side_by_side(
            {guest.vmid: shut_down(cluster, guest, limits[guest]) for guest in limits}
        )
        for guest in limits:
            if error := errors.get(guest.vmid):
                partner = "" if guest.vmid == self.guest.vmid else f"{guest.label} has to migrate along, but "
                error.message = partner + error.message
                raise error
        return warnings

    def while_off(self, steps: Steps) -> Steps:
        """Run steps that shut the guest down or find it off. Then start it, also if they fail, and wait for its boot.

        :raises MobilityError: the steps or the start have failed.
        """
        failure = yield from error_of(steps)
        if problem := (yield from error_of(self._come_back())):
            self.warnings.append(f"{self.guest.label} could not be started again: {problem.message}")
            failure = failure or TaskFailed("", task=problem.setback.task)
            failure.details["left_off"] = True
        if failure is not None:
            failure.message = " ".join([failure.message, *self.warnings]).strip()
            raise failure

    def _come_back(self) -> Steps:
        power = yield from self.cluster.ask(read_power, self.cluster.session, self.guest)
        self.was_off = not power.guest.running
        yield from self.start()
        yield from self.await_boot(NO_PROOFS)

    def start(self, discs: Mapping[str, str] | None = None) -> Steps:
        """Start the guest, and settle its debt unless it may still go off.

        :param discs: ISOs to put back before the start, besides those that the record owes, by drive.
        :raises MobilityError: the guest does not run. Its start is still owed.
        """
        cluster, guest = self.cluster, self.guest
        discs = {**self.owed.discs_due(guest), **(discs or {})}
        if discs and (error := (yield from error_of(self._put_back(discs)))):
            self.warnings.append(f"{guest.label} may start without {describe_discs(discs)}: {error.message}")
        try:
            power = yield from start_again(cluster, guest, self.owed.check)
        except MobilityError:
            note_left_off(cluster.session, guest.vmid)
            raise
        if self._asked_at is not None:
            self.off_s = cluster.session.clock.monotonic() - self._asked_at
        # HA starts its guests again by itself, unless the failed shutdown has made it give them up.
        if power.unfinished_shutdown_at and power.guest.hastate in (None, "ignored", "error"):
            self.warnings += yield from cluster.ask(self.owed.keep, power.guest, power.unfinished_shutdown_at)
            self.warnings.append(may_go_off_warning(power.guest))
        else:
            self.owed.settle(guest)

    def _put_back(self, discs: Mapping[str, str]) -> Steps:
        session = self.cluster.session
        inserted = yield from self.cluster.ask(put_back, session, self.guest, discs)
        if inserted and session.clock.announce is not None:
            session.clock.announce(f"  {self.guest.label}  has {describe_discs(inserted)} again")

    def await_boot(self, proofs: Proofs, *, in_budget: bool = False) -> Steps:
        """Wait until the guest has booted, and return the seconds since its start; None if that cannot be seen.

        :param in_budget: whether ``max_down`` counts on the guest. Only then is a silent agent a failure.
        :raises TaskFailed: the guest has not booted.
        """
        guest, session = self.guest, self.cluster.session
        if proofs.of(guest) and proofs.is_possible(guest):
            was_booting = yield from proofs.require(self.cluster, guest)
            return note_boot(session, guest, was_booting=was_booting)
        if not self.agent:
            return None
        boot = Boot(cluster=self.cluster, path=guest.path, timeout=proofs.timeout, agent=True)
        result = yield from boot.watch(session.clock.monotonic())
        if result.state == "booted":
            return note_boot(session, guest, was_booting=result.was_booting)
        message = (
            f"{guest.label} runs on {guest.node}, but may not have booted: its guest agent answered before, and does"
            f" not after {format_duration(proofs.timeout)}. Look at its console"
        )
        if in_budget:
            message += ", or raise boot_timeout."
            raise TaskFailed(message, guest=guest.vmid, node=guest.node, proof="guest agent", retry=False)
        self.warnings.append(f"{message}.")
        return None
