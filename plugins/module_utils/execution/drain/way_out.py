# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Takes a node out of service for the role ``drain_node``: the guests first, and maintenance mode second.

What HA was asked to migrate stays where it was sent, and what it migrates for the mode comes back.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from ...api.errors import Blocked, MobilityError
from ...api.session import Session
from ...model.records.record import MAINTENANCE_MODE
from ...planning.loans.loan import Loan
from ...planning.placement.plan import Fate
from ...planning.placement.policy import Pinned
from ...work.record import Records
from ...work.report import Report
from ..executor import maintenance
from ..guest.closing import take_closing_look
from ..loans.surroundings import read_surroundings
from ..node.host import Host
from . import drain
from .maintenance_mode import with_switch
from .request import DrainRequest, ModeOptions


def leave_service(session: Session, request: DrainRequest, report: Report, *, check: bool) -> dict[str, Any]:
    """Drain the node, turn maintenance mode on if the role wants that, and return the result of both."""
    mode = request.mode
    if mode is None or not _uses_mode(session, request, mode):
        return drain.run(session, request, report, check=check)
    wish = maintenance.MaintenanceRequest(request.node, active=True, timeout=mode.timeout)
    host = mode.shell(session, request.node)
    foreseen = maintenance.run(session, wish, host, check=True)
    result = drain.run(session, replace(request, maintenance=True), report, check=check)
    _require_kept_data_safe(session, request, result)
    if check:
        return result | {"changed": result["changed"] or foreseen["changed"]}
    try:
        switch = maintenance.run(session, wish, host, report=report)
    except MobilityError as error:
        # After a switch that has worked, the guests would migrate once more, and a live migration has just killed one.
        if not error.details.get("switched"):
            error.message += _switch_off(session, wish, host, report)
        error.details |= with_switch(result, {"switched": False} | error.details, report, returning=False)
        raise
    result = with_switch(result, switch, report, returning=False)
    if stuck := _still_running(session, request.node, switch):
        result |= {"empty": False, "in_the_way": list(dict.fromkeys([*result["in_the_way"], *stuck]))}
    return result


def _require_kept_data_safe(session: Session, request: DrainRequest, result: dict[str, Any]) -> None:
    """Refuse the mode if HA could take a guest that the drain leaves over data that a recovery keeps.

    :raises Blocked: it could.
    """
    left = {row["vmid"] for row in result["left"] if row.get("fate") != Fate.STOP.value}.union(result["maintenance"])
    if not left:
        return
    now = read_surroundings(Records(session, place=request.record), [Loan(MAINTENANCE_MODE, request.node)])
    for guest in now.seen.guests:
        is_exposed = guest.vmid in left and guest.managed and guest.running
        if not is_exposed:
            continue
        for node in now.kept_elsewhere(guest):
            if node in now.online:
                raise Blocked(
                    f"In maintenance mode, HA could migrate {guest.label} to {node}, over the data that its recovery"
                    f" keeps. End that recovery first, or set maintenance=false.",
                    **result,
                )


def _still_running(session: Session, node: str, switch: dict[str, Any]) -> list[str]:
    """Return the labels of the guests that the mode has left running: they shut down, or are frozen or in error."""
    sids = {row["sid"] for row in switch["services"] if row["state"] != "stopped"}
    guests = take_closing_look(session, (), [node]).guests.values() if sids else ()
    return [guest.label for guest in guests if guest.sid in sids and guest.node == node and guest.running]


def _uses_mode(session: Session, request: DrainRequest, mode: ModeOptions) -> bool:
    """Return what the user wants, or else whether ``pinned=auto`` needs the mode to empty the node."""
    if mode.wanted is not None:
        return mode.wanted
    if request.policy.pinned is not Pinned.AUTO or not request.require_empty:
        return False
    try:
        trial = drain.run(session, request, check=True)
    except MobilityError as refusal:
        # The drain itself reports a refusal that the mode does not lift.
        trial = refusal.details
    return bool(trial.get("maintenance"))


def _switch_off(session: Session, wish: maintenance.MaintenanceRequest, host: Host | None, report: Report) -> str:
    """Take a failed switch back, and return what to add to its message."""
    try:
        switch = maintenance.run(session, maintenance.MaintenanceRequest(wish.node, active=False), host, report=report)
    except MobilityError as error:
        return f" Maintenance mode could not be switched off again: {error.message}"
    return " Maintenance mode was switched off again." if switch["changed"] else ""
