# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Starts the guests again that work has shut down, in the order of ``startup``. Its record says which they are."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from ...api import read
from ...api.errors import ApiError, MaybeSent, PermissionDenied, TaskFailed
from ...api.session import Session
from ...api.task_list import (
    STOPS,
    newest_tasks,
)
from ...common.ignoring import ignoring, log_ignored
from ...common.quantity import format_short_list, singular_or_plural
from ...model.cluster.condition import guest_status
from ...model.cluster.resources import Guest
from ...model.guests.startup import Startup, parse_startup, start_groups
from ...work.engine import WorkGroup, wait
from ...work.owner import NotOwner
from ...work.record import Lease
from ...work.report import Report
from ...work.steps import ClusterSteps, StepRunner, Steps
from ..locate import LIST_LAG_S, read_resources
from ..rights import read_rights, require_privileges
from .disk_note import remove_notes
from .find import locate_with_status
from .halted import halted_by
from .proofs import NO_PROOFS, Proofs
from .start import POLL, QUEUED_S, start_guest


def guest_row(guest: Guest, state: str) -> dict[str, Any]:
    return {
        "vmid": guest.vmid,
        "name": guest.name,
        "type": guest.type,
        "node": guest.node,
        "ha": guest.managed,
        "state": state,
    }


def start_stopped(
    session: Session,
    lease: Lease,
    nodes: Collection[str] | None = None,
    *,
    but: Collection[int] = (),
    proofs: Proofs = NO_PROOFS,
) -> list[dict[str, Any]]:
    """Start the guests that the record lists as shut down, wherever they are now, and return their rows.

    :param nodes: the nodes whose shut down guests are to be started; None for all.
    :param but: guests that stay off for now.
    :raises TaskFailed: some guests do not run; they stay in the record.
    """
    due = {item.vmid for item in lease.record.stopped if nodes is None or item.node in nodes} - set(but)
    if not due:
        return []
    guests = [guest for guest in session.retry(lambda: read_resources(session)).guests if guest.vmid in due]
    failed = _start_in_order(session, guests, lease, proofs)
    remove_notes(session, [guest for guest in guests if guest.vmid not in failed])
    if len(guests) < len(due):
        # The others were deleted, unless this user may not see them.
        require_privileges(read_rights(session), ["drain"], "to find the guests that were shut down")
    lease.save(stopped=tuple(item for item in lease.record.stopped if item.vmid not in due or item.vmid in failed))
    _require_started(guests, failed)
    _wait_until_listed_as_running(session, due)
    if any(guest.managed for guest in guests):
        guests = [guest for guest in session.retry(lambda: read_resources(session)).guests if guest.vmid in due]
    return [guest_row(guest, "started") for guest in guests]


def _wait_until_listed_as_running(session: Session, vmids: Collection[int]) -> None:
    """Wait for the list of guests. The next plan would take them for stopped, and count them against their budgets."""

    def are_listed() -> bool:
        return not vmids or all(guest.running for guest in read_resources(session).guests if guest.vmid in vmids)

    wait(are_listed, session.clock, session.clock.monotonic() + LIST_LAG_S, POLL, "the list of guests")


def _start_in_order(session: Session, guests: Sequence[Guest], lease: Lease, proofs: Proofs) -> dict[int, str]:
    """Start guests as a node does when it boots, also after one has failed. Return by ID why some do not serve."""
    startups = {guest.vmid: _read_startup(session, guest) for guest in guests} if len(guests) > 1 else {}
    groups = start_groups(guests, lambda guest: startups.get(guest.vmid, Startup()))
    failed: dict[int, str] = {}
    for group in groups:
        failed |= start_all(session, group, lease, proofs)
        if group is not groups[-1]:
            delays = {guest: startups[guest.vmid].up_s for guest in group if guest.vmid not in failed}
            _wait_for_delays(session, lease, delays)
    return failed


def _read_startup(session: Session, guest: Guest) -> Startup:
    """Return a guest's place in the order. If that cannot be read, it starts last."""
    with ignoring(ApiError):
        return parse_startup(read.config(session, guest).startup)
    return Startup()


def _wait_for_delays(session: Session, lease: Lease, delays: Mapping[Guest, int]) -> None:
    """Wait until each guest has run for its seconds. The boot of its node may have started it a while ago."""
    left = {guest: up_s - read_uptime(session, guest) for guest, up_s in delays.items() if up_s}
    if not left:
        return
    until = session.clock.monotonic() + max(left.values())

    def is_over() -> bool:
        lease.keep_alive()
        return session.clock.monotonic() >= until

    labels = format_short_list([guest.label for guest in left])
    wait(is_over, session.clock, None, POLL, f"the startup delay of {labels}")


def read_uptime(session: Session, guest: Guest) -> int:
    """Return the seconds since a guest was started; 0 if it is off, or that is unknown."""
    with ignoring(ApiError):
        return int(read.current_status(session, guest).get("uptime") or 0)
    return 0


def start_left_off(session: Session, lease: Lease, report: Report) -> None:
    """Start the guests that an interrupted run has left off in the middle of a move with a restart.

    :raises TaskFailed: some of them do not run afterwards.
    """
    vmids = {debt.vmid for debt in lease.record.away}.intersection(lease.record.ran)
    if not vmids:
        return
    restarting_vms = {changes.vmid for changes in lease.record.changes if changes.restarted}
    guests = []
    for guest in read_resources(session).guests:
        if guest.vmid not in vmids or guest.managed or guest.lock:
            continue
        if guest.type == "qemu":
            # Its shutdown is a request like a user's, and may still be in progress.
            if guest.vmid in restarting_vms and (is_stopping(session, guest) or not read.is_running(session, guest)):
                guests.append(guest)
            continue
        now = replace(guest, status=read_status(session, guest_row(guest, "")))
        # A user who has shut the container down meanwhile wants it to stay off.
        if now.status == "stopped" and not halted_by(session, now, [guest.node]):
            guests.append(guest)
    _require_started(guests, start_all(session, guests, lease))
    _wait_until_listed_as_running(session, {guest.vmid for guest in guests} | (restarting_vms & vmids))
    for guest in guests:
        report.say(f"  {guest.label}  is running again; an interrupted move had left it off")


def start_all(
    session: Session, guests: Iterable[Guest], lease: Lease | None, proofs: Proofs = NO_PROOFS
) -> dict[int, str]:
    """Start guests, all at a time, and wait until they serve. Return by ID why some do not."""
    group: WorkGroup[Guest, StepRunner] = WorkGroup(session.clock)
    for guest in guests:
        group.add(guest, StepRunner(_restart(ClusterSteps(session), guest, lease, proofs)))
    failed: dict[int, str] = {}

    def poll_starts() -> bool:
        if lease is not None:
            lease.keep_alive()
        for guest, _lane, error in group.poll():
            if isinstance(error, PermissionDenied | NotOwner):
                raise error
            if error is not None:
                failed[guest.vmid] = error.message
        return not group.items

    def describe_wait() -> str:
        labels = [guest.label for guest in group.items]
        return f"{format_short_list(labels)} to start"

    wait(poll_starts, session.clock, None, 1.0, describe_wait)
    return failed


def _restart(cluster: ClusterSteps, guest: Guest, lease: Lease | None, proofs: Proofs) -> Steps:
    """Wait for a running shutdown to end, start the guest, and wait for its proof."""
    session = cluster.session

    def ask() -> Any:
        if lease is not None:
            lease.check()
        if guest.managed:
            return session.put(f"/cluster/ha/resources/{guest.sid}", {"state": "started"})
        return session.post(f"{guest.path}/status/start")

    # The guest may still run, but not for long.
    until = session.clock.monotonic() + QUEUED_S
    while (yield from cluster.ask(is_stopping, session, guest)):
        if session.clock.monotonic() > until:
            raise TaskFailed("It is still being shut down.")
        yield POLL
    was_asked = yield from start_guest(cluster, guest.path, ask=ask, ha=guest.managed)
    if guest.managed and not was_asked:
        # The HA manager may have yet to act on the request to stop it.
        with ignoring(MaybeSent):
            yield from cluster.ask(ask)
    if proofs.is_possible(guest):
        yield from proofs.require(cluster, guest)


def is_stopping(session: Session, guest: Guest) -> bool:
    """Return whether a task is shutting the guest down."""
    return bool(newest_tasks(session, guest.node).of_guest(guest.vmid).of_type(*STOPS).running())


def _require_started(guests: Iterable[Guest], failed: Mapping[int, str]) -> None:
    """Raise :class:`TaskFailed` if any of the guests has failed to start."""
    if names := [guest.label for guest in guests if guest.vmid in failed]:
        raise TaskFailed(
            f"{', '.join(names)} {singular_or_plural(names, 'was', 'were')} stopped earlier and did not start again:"
            f" {failed[min(failed)]}",
            guests=sorted(failed),
        )


def read_status(session: Session, row: Mapping[str, Any]) -> str:
    """Read the status of the guest in a row, as :func:`guest_status` gives it; empty if unknown."""
    try:
        _path, answer = locate_with_status(session, f"/nodes/{row['node']}/{row['type']}/{row['vmid']}")
    except ApiError as error:
        log_ignored(error)
        return ""
    return guest_status(answer)
