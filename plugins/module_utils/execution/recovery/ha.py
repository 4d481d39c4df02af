# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Working beside the HA manager: waiting for its recoveries, taking a guest out of its hands, and giving it back."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace
from functools import partial

from ...api import read
from ...api.task_list import (
    STARTS,
    guest_history,
)
from ...common.grouped import group_by_key
from ...common.quantity import format_duration, format_short_list
from ...model.cluster.resources import Guest
from ...model.ha.ha_config import allowed_nodes
from ...model.ha.manager import RECOVERING, Service
from ...model.ha.timing import HA_NOTICES_S
from ...model.records.record import FROM_HA
from ...model.records.recovery import unsaved_copies
from ...model.state import ClusterState
from ...planning.loans.loan import taken_from_ha
from ...planning.recovery.misplaced import Misplaced
from ..locate import read_resources
from .context import Recovery
from .standstill import hold_ha_still

RECOVERY_S = 600.0
"""Seconds to wait for HA to recover guests. The HA manager needs two or three minutes."""
LET_GO_S = 420.0
"""Seconds to wait for HA to let go of guests. A start that cannot be cancelled waits 300 s for a missing disk."""
POLL = 3.0
_LEFT_ALONE = ("freeze", "error")


def services_not_started(run: Recovery) -> set[str]:
    """Return the HA services that are not in the state ``started``.

    The list of guests may still show what the dead node reported last.
    """
    if not run.state.ha_resources:
        return set()
    rows = run.session.retry(partial(run.session.get, "/cluster/ha/status/current"))
    return {str(row["sid"]) for row in rows if row.get("type") == "service" and row.get("state") != "started"}


def will_recover(state: ClusterState, guest: Guest) -> bool:
    """Return whether HA is going to take a guest from its dead node, as far as its state and its node rules tell."""
    resource = state.ha_resource(guest.sid)
    if state.ha is None or state.ha.disarm_mode or resource is None or resource.state not in ("started", "stopped"):
        return False
    service = state.ha.services.get(guest.sid)
    if service is None or service.state in _LEFT_ALONE:
        return False
    if service.state == "stopped" and state.ha.node_state(guest.node) == "maintenance":
        return False
    nodes = [node.name for node in state.nodes if node.name not in state.offline and not node.maintenance]
    return bool(allowed_nodes(state.rules_of(guest.sid), nodes))


def await_recovery(run: Recovery, guests: Sequence[Guest]) -> None:
    """Wait until HA has taken these guests from the dead node, as far as it is going to."""
    waiting = list(guests)
    searching_since: dict[str, float] = {}

    def is_finished(service: Service | None) -> bool:
        if service is None or service.state in _LEFT_ALONE:
            return True
        if service.state == "recovery":
            # A service only stays in this state if HA finds no node for it.
            now = run.session.clock.monotonic()
            return now - searching_since.setdefault(service.sid, now) > HA_NOTICES_S
        return service.node != run.node and service.state not in RECOVERING

    def done() -> bool:
        """Drop the guests that HA is finished with; return whether none is left or the node is back."""
        services = read.ha_manager(run.session).services
        waiting[:] = [guest for guest in waiting if not is_finished(services.get(guest.sid))]
        return not waiting or run.is_back()

    if not run.wait(done, RECOVERY_S, POLL, lambda: f"HA to recover {_labels(waiting)}"):
        for guest in waiting:
            run.result.of(guest).fail(
                f"HA has not taken it from {run.node} within {format_duration(RECOVERY_S)}: keep {run.node} off, see"
                " ha-manager status, and run this again"
            )


def report_places(run: Recovery) -> None:
    """Add to the result where HA has put its guests, and which of them it has left on the dead node."""
    result = run.result
    for row in result.guests.values():
        guest = run.state.guest(row.vmid)
        if row.state != "ha" or guest is None:
            continue
        if guest.node != run.node:
            row.target = guest.node
        elif run.node in run.state.offline and not (run.check and will_recover(run.state, guest)):
            row.notes.append(f"HA does not recover it now, so it stays on {run.node}: see ha-manager status")
    earlier = {copy.vmid for copy in unsaved_copies(run.record)} - result.guests.keys() - run.record.homes.keys()
    guests = filter(None, map(run.state.guest, sorted(earlier)))
    moved = [guest for guest in guests if guest.managed and guest.node not in run.state.offline]
    for node, there in group_by_key((guest.node, guest) for guest in moved).items():
        result.notes.append(f"HA has {_labels(there)} on {node}.")


def take_from_ha(run: Recovery, misplaced: Sequence[Misplaced]) -> list[Misplaced]:
    """Make HA ignore the guests, and return those that nothing works on any more. The others have failed.

    HA cannot move them itself: a migration needs the disks on its source.
    """
    managed = {one.guest.sid: one.ha_state for one in misplaced if one.ha_state}
    run.save(from_ha=taken_from_ha(run.record) | managed)
    if run.check or not misplaced:
        return list(misplaced)
    run.require_lease()
    obstacles: dict[int, str] = {one.guest.vmid: "HA still manages it" for one in misplaced}
    guests = [one.guest for one in misplaced]

    def done() -> bool:
        """Try once more to take each guest from HA and end its tasks; return whether all are free."""
        services = read.ha_manager(run.session).services
        for guest in [guest for guest in guests if obstacles[guest.vmid]]:
            service = services.get(guest.sid)
            if service is not None:
                # A service in error can only be disabled.
                refusal = set_state(run, guest.sid, "disabled" if service.state == "error" else "ignored")
                obstacles[guest.vmid] = f"HA still manages it ({refusal or service.state})"
            else:
                obstacles[guest.vmid] = end_tasks(run, guest)
        return not any(obstacles.values())

    run.wait(done, LET_GO_S, POLL, f"HA to let go of {_labels(guests)}")
    now = {guest.vmid: guest for guest in run.session.retry(partial(read_resources, run.session)).guests}
    free = []
    for one in misplaced:
        if why := obstacles[one.guest.vmid] or why_in_use(run, one.guest, now.get(one.guest.vmid)):
            run.result.of(one.guest).fail(f"{one.situation}, but {why}: run this again")
        else:
            free.append(one)
    return free


def end_tasks(run: Recovery, guest: Guest) -> str:
    """Cancel the starts that wait for a missing disk, and return what still works on the guest."""
    active = guest_history(run.session, guest.vmid, guest.node).running()
    for start in active.of_type(*STARTS):
        # The token may not cancel the tasks of HA.
        run.shell.run(guest.node, ("pvesh", "delete", f"/nodes/{guest.node}/tasks/{start.upid}"))
    return f"its task {active[0].type} does not end" if active else ""


def why_in_use(run: Recovery, planned: Guest, now: Guest | None) -> str:
    """Return why the guest's configuration must not be moved now; empty if it may."""
    if now is None or now.node != planned.node:
        return "it has been moved or deleted meanwhile"
    status = run.session.retry(partial(read.current_status, run.session, now))
    if status.get("status") != "stopped":
        return "it has been started meanwhile"
    if status.get("lock") not in (None, "suspended"):
        return f"it is locked ({status['lock']})"
    return ""


def give_back_to_ha(run: Recovery) -> None:
    """Let HA manage the guests again that this recovery, or an upgrade that has stopped, has taken from it.

    Those of a node that is offline stay ignored.
    """
    loans = run.loans_of_ha(FROM_HA)
    if not loans:
        return
    if run.check:
        waiting = {guest.sid for guest in run.state.guests if guest.node in run.state.offline}
        given = {loan.subject: loan.detail for loan in loans if loan.subject not in waiting}
        run.save(from_ha={sid: state for sid, state in taken_from_ha(run.record).items() if sid not in given})
    else:
        hold_ha_still(run)
        returns = run.give_back(loans)
        if returns.errors:
            run.result.failures += returns.sentences(with_commands=False)
        given = {loan.subject: loan.detail for loan in returns.given}
    resources = tuple(replace(one, state=given.get(one.sid, one.state)) for one in run.state.ha_resources)
    run.state = replace(run.state, ha_resources=resources)


def set_state(run: Recovery, sid: str, state: str) -> str:
    """Set the state of an HA service with ``ha-manager``; return why that was refused, if so.

    The API would ask for Sys.Console, which the token of a recovery does not have.
    """
    (output,) = run.shell.run(run.shell.here, ("ha-manager", "set", sid, "--state", state))
    return output.reason if output.rc else ""


def _labels(guests: Collection[Guest]) -> str:
    """Return the guests' labels as a short list for a message."""
    return format_short_list([guest.label for guest in guests])
