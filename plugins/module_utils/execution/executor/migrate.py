# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``migrate`` from start to end: choose the guests, migrate them, and start those that an earlier run has left off."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

from ...api.errors import Invalid, MobilityError
from ...api.session import Session
from ...inputs.guests import select_guests, single_guests
from ...planning.placement.policy import Policy
from ...work.report import Report
from ..locate import read_resources
from ..move.owed_drops import make_owed_drops
from ..move.request import MoveRequest
from ..power.noted import await_noted_shutdowns, start_noted_after_failure, with_noted_starts
from .batch import migrate_all, migrate_one
from .batch_result import Result


@dataclass(frozen=True, slots=True)
class ChosenGuests:
    """The guests that the option ``guest`` stands for.

    :ivar names: their VMIDs or names.
    :ivar names_one_guest: whether the result is that of one guest. A selector gets a list, even if it matches one.
    """

    names: Sequence[str]
    names_one_guest: bool


def choose_guests(session: Session, typed: Sequence[str]) -> ChosenGuests:
    """Return the guests that are named or selected. Only a selector costs a request."""
    names = single_guests(typed, "guest")
    if names == []:
        raise Invalid("guest is empty. Set it to the ID or name of a guest.")
    if names is not None:
        return ChosenGuests(names, names_one_guest=len(names) == 1)
    selected = select_guests(typed, read_resources(session).guests, "guest")
    return ChosenGuests([str(guest.vmid) for guest in selected], names_one_guest=False)


def migrate(
    session: Session,
    guests: ChosenGuests,
    request: MoveRequest,
    policy: Policy,
    report: Report,
    *,
    check: bool,
    wait: bool,
) -> Result:
    """Migrate the guests, and return the module's result.

    :param wait: whether to follow the migration of a single guest to its end. Several are always followed.
    :raises MobilityError: the migration of a single guest was refused or has failed.
    """
    if guests.names_one_guest and request.trim and not wait:
        raise Invalid("trim needs the end of the migration, so it does not work with wait: false. Omit one of them.")
    if request.mode == "restart" and not check:
        await_noted_shutdowns(session, guests.names)
    try:
        if guests.names_one_guest:
            request = replace(request, guest=guests.names[0])
            result = migrate_one(session, request, report, check=check, wait=wait, policy=policy)
        else:
            result = migrate_all(session, request, report, guests.names, policy, check)
    except MobilityError as error:
        if not check:
            start_noted_after_failure(session, error)
        raise
    if check:
        return result
    if warnings := make_owed_drops(session):
        result["warnings"] = [*result["warnings"], *warnings]
    return with_noted_starts(session, result)
