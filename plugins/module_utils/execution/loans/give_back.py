# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The one loop in which every command gives back what work has borrowed."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace

from ...api.errors import MobilityError
from ...common.grouped import group_by_key
from ...model.ha.timing import HA_OVERDUE_S
from ...model.records.record import NOOUT, WorkRecord
from ...planning.loans.kinds import KINDS, Objection, judge_loans
from ...planning.loans.loan import Loan
from ...planning.loans.surroundings import Surroundings
from ...work.engine import wait
from ...work.owner import NotOwner
from ...work.record import Records
from .lender import Lender
from .surroundings import read_surroundings, with_noout
from .writes import WRITES

_POLL = 3.0


@dataclass(frozen=True, slots=True)
class KeptLoans:
    """Loans of one kind that stay in force for one reason.

    :ivar advice: a clause for each thing that is borrowed, with the command that gives it back.
    """

    loans: Sequence[Loan]
    objection: Objection | None
    advice: dict[str, str]

    def sentences(self, *, with_commands: bool = True) -> Iterator[str]:
        """Yield what is borrowed, why, and what to do. Without commands, that is to run the work again."""
        for what, command in self.advice.items():
            what = f"{what[0].upper()}{what[1:]}" if what.startswith("the ") else what
            action = f"run: {command}" if with_commands else "run this again."
            if self.objection is None:
                yield f"{what}. To end that, {action}"
            else:
                yield f"{what}, because {self.objection.why}. When {self.objection.first}, {action}"


@dataclass(slots=True)
class Returns:
    """What has become of some loans.

    :ivar settled: the loans that were given back, or were no longer in force. Their record can forget them.
    :ivar given: the loans that were given back, or would be in check mode.
    :ivar errors: the failures that a tolerant call has passed over, by kind.
    """

    settled: list[Loan] = field(default_factory=list)
    given: list[Loan] = field(default_factory=list)
    owed: list[KeptLoans] = field(default_factory=list)
    errors: dict[str, MobilityError] = field(default_factory=dict)

    @property
    def kept(self) -> list[Loan]:
        return [loan for item in self.owed for loan in item.loans]

    def add(self, other: Returns) -> None:
        self.settled += other.settled
        self.given += other.given
        self.owed += other.owed
        self.errors |= other.errors

    def sentences(self, *, with_commands: bool = True) -> list[str]:
        return [text for item in self.owed for text in item.sentences(with_commands=with_commands)]


def give_back(
    lender: Lender,
    loans: Iterable[Loan],
    *,
    own: WorkRecord | None = None,
    released: Collection[str] = (),
    is_ending: bool = False,
    tolerated: Collection[str] = (),
) -> Returns:
    """Give back each of the loans for which that is safe now. The caller takes the settled ones out of its record.

    :param own: the caller's record, if check mode has changed it without writing.
    :param released: the nodes that the caller returns to service.
    :param is_ending: whether the work migrates and reboots nothing more.
    :param tolerated: the kinds that stay owed if their write fails. Other failures are raised.
    """
    returns = Returns()
    for kind, of_kind in _by_kind(loans):
        now, verdicts = _judge_when_calm(lender, of_kind, own, frozenset(released), is_ending)
        returns.settled += [loan for loan in of_kind if loan not in verdicts]
        due = [loan for loan, objection in verdicts.items() if objection is None]
        try:
            if due and lender.require_lease is not None:
                WRITES[kind](lender, due, now)
        except MobilityError as error:
            if kind not in tolerated or isinstance(error, NotOwner):
                raise
            returns.errors[kind] = error
            verdicts |= dict.fromkeys(
                due, Objection(f"its change has failed ({error.message.rstrip('.')})", "that is fixed")
            )
        else:
            returns.given += due
            returns.settled += due
        returns.owed += _owed({loan: why for loan, why in verdicts.items() if why is not None}, now)
    return returns


def still_owed(records: Records, loans: Iterable[Loan], *, asks_ceph: bool = False) -> list[KeptLoans]:
    """Return those of the loans that are in force, in the order in which to give them back. Writes nothing.

    :param asks_ceph: whether ``noout`` only counts if Ceph reports it. That is for loans that are not new.
    """
    found: list[KeptLoans] = []
    for kind, of_kind in _by_kind(loans):
        now = replace(read_surroundings(records, of_kind), is_ending=True)
        if kind == NOOUT and asks_ceph:
            now = with_noout(records.session, now)
        found += _owed(judge_loans(KINDS[kind], of_kind, now), now)
    return found


def _by_kind(loans: Iterable[Loan]) -> list[tuple[str, list[Loan]]]:
    grouped = group_by_key((loan.kind, loan) for loan in loans)
    return [(kind, grouped[kind]) for kind in KINDS if kind in grouped]


def _judge_when_calm(
    lender: Lender, loans: Sequence[Loan], own: WorkRecord | None, released: frozenset[str], is_ending: bool
) -> tuple[Surroundings, dict[Loan, Objection | None]]:
    """Judge loans of one kind, after a short wait for the objections that pass by themselves."""
    kind, clock = KINDS[loans[0].kind], lender.session.clock
    looks = []

    def is_calm() -> bool:
        now = replace(read_surroundings(lender.records, loans, own), released=released, is_ending=is_ending)
        looks.append((now, judge_loans(kind, loans, now)))
        return lender.require_lease is None or not any(why.passes for why in looks[-1][1].values() if why)

    wait(is_calm, clock, clock.monotonic() + HA_OVERDUE_S, _POLL, "HA and migrations to settle")
    if not looks:
        # The wait has passed over each failed read. This one raises its error.
        is_calm()
    return looks[-1]


def _owed(verdicts: dict[Loan, Objection | None], now: Surroundings) -> Iterator[KeptLoans]:
    for objection, loans in group_by_key((why, loan) for loan, why in verdicts.items()).items():
        yield KeptLoans(loans, objection, KINDS[loans[0].kind].advice(loans, now))
