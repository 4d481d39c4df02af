# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""One run of ``apply``: what it may do, its steps, and its record."""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any, TypeVar

from ...api.errors import Blocked, Invalid, MobilityError, TransientError
from ...api.session import Session
from ...checks.disks import SNAPSHOTS_STAY
from ...common.failures import GIVEN_UP, general_cause, keeps_failing
from ...common.ignoring import ignoring
from ...common.spelling import suggest_name
from ...inputs.values import names_in
from ...model.verdicts.final_state import GuestStart
from ...planning.placement.policy import Policy
from ...work.owner import NotOwner
from ...work.record import Lease, Records
from ...work.report import Report, Row
from ..guest.debts import review_own_record
from ..guest.proofs import Proofs
from ..time_limit import TimeLimit
from .debts import KIND
from .resolve import Comparison

MOVES, STOPS, REMOVALS, REPAIRS = ALLOWANCES = ("moves", "stops", "removals", "repairs")
PLANNED, DONE, FAILED, NOT_ALLOWED, IMPOSSIBLE = "planned", "done", "failed", "not allowed", "impossible"
_Value = TypeVar("_Value")


def parse_allow(typed: Any) -> frozenset[str]:
    """Parse the option ``allow``.

    :raises Invalid: a word is unknown.
    """
    # The singular is accepted too.
    found = {word.lower().removesuffix("s") + "s": word for word in names_in(typed or (), "allow")}
    unknown = found.keys() - set(ALLOWANCES)
    if unknown:
        word = min(unknown)
        raise Invalid(f"allow takes {', '.join(ALLOWANCES)}, not {found[word]}.{suggest_name(word, ALLOWANCES)}")
    return frozenset(found)


@dataclass(slots=True, eq=False)
class ApplyStep:
    """A change, as it is listed. A run takes no other steps than those of its plan.

    :ivar what: a description for people.
    :ivar facts: the kind of the step, and all that it changes, before and after. The ID of the plan is made of these.
    :ivar needs: the words that ``allow`` must have.
    :ivar why: the reason why the step is impossible, or has failed.
    :ivar after: the steps without which this one is not taken.
    :ivar bytes: an estimate of the bytes that the step copies.
    :ivar seconds: an estimate of how long the step takes.
    :ivar downtime_s: an estimate of how long its guests are down in total.
    :ivar replicas: the number of replicas that the step removes.
    """

    area: str
    what: str
    action: Callable[[], Any] = field(repr=False)
    facts: tuple[Any, ...] = field(kw_only=True, repr=False)
    needs: frozenset[str] = field(default=frozenset(), kw_only=True)
    why: str = field(default="", kw_only=True)
    after: list[ApplyStep] = field(default_factory=list, kw_only=True, repr=False)
    warnings: list[str] = field(default_factory=list, kw_only=True)
    bytes: int = field(default=0, kw_only=True)
    seconds: float = field(default=0.0, kw_only=True)
    downtime_s: float = field(default=0.0, kw_only=True)
    moves_disks: bool = field(default=False, kw_only=True)
    replicas: int = field(default=0, kw_only=True)
    state: str = field(default=PLANNED, kw_only=True)

    def depend_on(self, steps: Iterable[ApplyStep]) -> ApplyStep:
        """Make this step wait for earlier ones, and return it.

        It needs their consent too, and is impossible if one of them is.
        """
        for step in steps:
            self.after.append(step)
            self.needs |= step.needs
            if step.why and not self.why:
                self.why = f"It needs a step that is not possible: {step.what}."
        return self

    @property
    def unmet_dependency(self) -> ApplyStep | None:
        """The first step that this one waits for and that is not done, or None."""
        return next((step for step in self.after if step.state != DONE), None)

    @property
    def is_due(self) -> bool:
        """Whether the step is planned, and all steps that it waits for are done."""
        return self.state == PLANNED and self.unmet_dependency is None

    def as_dict(self) -> dict[str, Any]:
        needs = [word for word in ALLOWANCES if word in self.needs]
        facts = {name: getattr(self, name) for name in ("area", "what", "state", "why", "bytes")}
        return facts | {"needs": needs, "duration_s": round(self.seconds)}


def impossible_step(area: str, what: str, why: str) -> ApplyStep:
    """Return a step that is only listed with the reason why it cannot be taken."""

    def refuse() -> None:
        raise Blocked(why)

    return ApplyStep(area, what, refuse, facts=(), why=why)


@dataclass(kw_only=True)
class ApplyRun(Report):
    """The shared state of one run of ``apply``.

    As a report, it shows the progress of a step and keeps the lease meanwhile.

    :ivar options: the options of the module.
    :ivar accept: the IDs of the accepted findings about guests and about disks.
    :ivar seen: the cluster when the plan was made.
    :ivar moved: the guests that steps have moved, or whose disks they have moved, as those steps have left them, by
        VMID.
    """

    session: Session
    options: Mapping[str, Any]
    accept: frozenset[str]
    policy: Policy
    seen: Comparison
    report: Report
    exits: contextlib.ExitStack
    warnings: list[str] = field(default_factory=list)
    lease: Lease | None = None
    moved: dict[int, GuestStart] = field(default_factory=dict)
    _failed_moves: list[str] = field(default_factory=list)

    @property
    def proofs(self) -> Proofs:
        return Proofs.from_options(self.options)

    @property
    def deadline(self) -> float | None:
        """The clock time at which a wait without a copy that starts now times out; None without a timeout."""
        return self.session.clock.monotonic() + self.options["timeout"] if self.options["timeout"] else None

    def time_limit(self) -> TimeLimit:
        """Return the time of a wait for copies."""
        return TimeLimit(self.options["timeout"], bool(self.options.get("has_default_timeout")))

    def require_lease(self) -> Lease:
        """Acquire the record if needed, check that this run still owns it, and return its lease.

        Only a run that moves something needs a record.
        """
        if self.lease is None:
            records = Records(self.session, place=self.options.get("record"))
            take_over = bool(self.options.get("take_over"))
            self.lease = self.exits.enter_context(records.acquire(KIND, take_over=take_over, discard=take_over))
            self.warnings += [*self.lease.warnings, *review_own_record(self.lease)]
        self.session.retry(self.lease.check)
        return self.lease

    def rehearse(self, step: ApplyStep, check: Callable[[], _Value]) -> _Value | None:
        """Return the result of a check that writes nothing. If it refuses, the step is impossible."""
        try:
            return self.session.retry(check)
        except TransientError:
            raise
        except MobilityError as refusal:
            step.why = step.why or refusal.message
            return None

    def take(self, step: ApplyStep) -> None:
        """Carry out a planned step, and set its state. One failure only stops the steps that depend on it."""
        if step.unmet_dependency is not None:
            step.state, step.why = IMPOSSIBLE, f"It needs a step that was not done: {step.unmet_dependency.what}."
            return
        if step.moves_disks and keeps_failing(self._failed_moves):
            step.state, step.why = IMPOSSIBLE, f"It was not tried: {GIVEN_UP}."
            return
        self.say(step.what)
        try:
            result = step.action()
        except NotOwner:
            raise
        except MobilityError as error:
            step.state, step.why = FAILED, error.message
            is_repeated = general_cause(step.why) in map(general_cause, self._failed_moves)
            self.say("  It has failed with the same error." if is_repeated else f"  {step.why}", "red")
            if step.moves_disks and not error.is_refusal:
                self._failed_moves.append(step.why)
            return
        step.state = DONE
        if isinstance(result, Mapping):
            self.warnings += result.get("warnings", ())

    def say(self, text: str, colour: str | None = None) -> None:
        # Steps quote the comments of jobs.
        self.report.say("".join(char if char.isprintable() else " " for char in text), colour)

    def findings(self, findings: Iterable[Mapping[str, Any]]) -> None:
        """Print the findings, except that snapshots stay behind."""
        # Snapshots get the new storage ID too, and a guest whose snapshots would stay behind does not move.
        self.report.findings(item for item in findings if item["id"] != SNAPSHOTS_STAY.id)

    def show(self, rows: Iterable[Row]) -> None:
        """Show the rows of progress, and renew the lease."""
        self.report.show(rows)
        if self.lease is not None:
            with ignoring(TransientError):
                self.lease.keep_alive()
