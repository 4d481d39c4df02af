# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Starts the guests again that work has shut down, all at a time. Its record says which they are."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from dataclasses import replace
from typing import Any

from ...api.errors import ApiError, MaybeSent, PermissionDenied, TaskFailed
from ...api.session import Session
from ...api.task_list import (
    STOPS,
    newest_tasks,
)
from ...model.cluster import Guest
from ...model.condition import guest_status
from ...model.ignoring import ignoring, log_ignored
from ...model.quantity import format_short_list, singular_or_plural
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
    failed = start_all(session, guests, lease, proofs)
    remove_notes(session, [guest for guest in guests if guest.vmid not in failed])
    if len(guests) < len(due):
        # The others were deleted, unless this user may not see them.
        require_privileges(read_rights(session), ["drain"], "to find the guests that were shut down")
    lease.save(stopped=tuple(item for item in lease.record.stopped if item.vmid not in due or item.vmid in failed))
    _require_started(guests, failed)

    def all_listed_as_running() -> bool:
        return all(guest.running for guest in read_resources(session).guests if guest.vmid in due)

    # The next plan would take them for stopped, and count them against their disruption budgets.
    wait(all_listed_as_running, session.clock, session.clock.monotonic() + LIST_LAG_S, POLL, "the list of guests")
    if any(guest.managed for guest in guests):
        guests = [guest for guest in session.retry(lambda: read_resources(session)).guests if guest.vmid in due]
    return [guest_row(guest, "started") for guest in guests]


def restart_containers(session: Session, lease: Lease, report: Report) -> None:
    """Start containers that a move of an interrupted run has left off.

    :raises TaskFailed: some containers do not run afterwards.
    """
    vmids = {debt.vmid for debt in lease.record.away}.intersection(lease.record.ran)
    if not vmids:
        return
    guests = []
    for guest in read_resources(session).guests:
        if guest.vmid not in vmids or guest.type != "lxc" or guest.managed or guest.lock:
            continue
        now = replace(guest, status=read_status(session, guest_row(guest, "")))
        # A user who has shut the container down meanwhile wants it to stay off.
        if now.status == "stopped" and not halted_by(session, now, [guest.node]):
            guests.append(guest)
    _require_started(guests, start_all(session, guests, lease))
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

    def is_stopping() -> bool:
        return bool(newest_tasks(session, guest.node).of_guest(guest.vmid).of_type(*STOPS).running())

    # The guest may still run, but not for long.
    until = session.clock.monotonic() + QUEUED_S
    while (yield from cluster.ask(is_stopping)):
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
