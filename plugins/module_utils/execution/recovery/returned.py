# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``state=returned``: the node is back, and gets its replicas and its guests again."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from functools import partial

from ...api.errors import ApiError, Blocked
from ...common.quantity import format_short_list, join_with_and, singular_or_plural
from ...model.cluster.resources import Guest
from ...model.records.recovery import awaited_jobs, holding_recovery_node, unsaved_copies
from ...model.replication.jobs import ReplicationJob
from ...planning.loans.loan import held_jobs
from ..locate import read_resources
from . import holds
from .context import Recovery
from .ha import give_back_to_ha
from .homecoming import bring_guests_home
from .receivers import WaitingReceivers
from .replicas import await_copies
from .reunion import move_guests_to_their_disks
from .standstill import guests_failing_back, release_ha
from .starts import Starter, owed_starts, unsettled_starts
from .takeover import removed_devices


def reintegrate_node(run: Recovery) -> None:
    """Keep what the returned node wrote last, resume replication, and move its guests home.

    :raises Blocked: the node is not back, the record of its recovery cannot be seen, or a recovered guest still runs on
        the node too.
    """
    node, chosen = run.node, run.selected_vmids()
    online = {item.name for item in run.state.nodes if item.online}
    if node not in online:
        raise Blocked(f"{node} is not back yet. Run this again when it is online, or use state=retired if it is lost.")
    _require_record_of_holds(run)

    receivers = WaitingReceivers(run)
    receivers.end()
    recorded = not run.record.settled
    misplaced = {one.guest.vmid for one in move_guests_to_their_disks(run)}
    if not recorded and not misplaced:
        run.result.headline = f"No recovery of {node} is recorded, so nothing is known to be held or away."
        return
    run.result.headline = f"{node} is back."
    _start_owed_guests(run, receivers, chosen - misplaced)

    recovered = list(filter(None, (run.state.guest(debt.vmid) for debt in run.record.away)))
    away = _guests_away(run, recovered)
    _require_not_running_twice(run, away)

    resumed = holds.release(run, online)
    going = [guest for guest in away if guest.vmid in chosen - misplaced]
    waiting = _await_replication_home(run, going, resumed)
    bring_guests_home(run, going, chosen, waiting)

    _close_recovery(run, recovered, away, chosen)
    _note_kept_datasets(run)
    run.note_held_jobs()


def _require_record_of_holds(run: Recovery) -> None:
    """Refuse to go on if the comments of jobs show a recovery of the node, and there is no record of it."""
    if not run.record.settled:
        return
    marked = [job.id for job in run.state.replication_jobs if holding_recovery_node(job) == run.node]
    if marked:
        raise Blocked(
            f"A recovery of {run.node} holds replication ({format_short_list(marked)}), but its record cannot be seen"
            " from here. Run this with the token and on the controller that started it, or give it up with"
            " state=abandoned."
        )


def _start_owed_guests(run: Recovery, receivers: WaitingReceivers, vmids: frozenset[int]) -> None:
    """Start those of the guests that an earlier run was to start, in their start order."""
    starter = Starter(run)
    owed = receivers.safe_to_start(owed_starts(run, vmids))
    starter.start(sorted(owed, key=lambda item: item.turn))
    starter.finish()


def _guests_away(run: Recovery, recovered: Sequence[Guest]) -> list[Guest]:
    """Return the recovered guests that are on other nodes, and those that HA's failback would bring to the node."""
    away = [guest for guest in recovered if guest.node != run.node]
    away += [guest for guest in guests_failing_back(run) if guest.vmid not in run.record.homes]
    return away


def _require_not_running_twice(run: Recovery, away: Sequence[Guest]) -> None:
    """Refuse to go on if a guest that belongs to another node still runs on the returned one."""
    node = run.node
    twins = sorted(run.shell.running_on(node, (guest.vmid for guest in away if not guest.lock)))
    if twins:
        vmids = format_short_list([str(vmid) for vmid in twins])
        raise Blocked(
            f"{vmids} still {singular_or_plural(twins, 'runs', 'run')} on {node} too: it was never off. Reboot {node}"
            " now, check the disks on shared storage, and run this again."
        )


def _await_replication_home(run: Recovery, going: Sequence[Guest], resumed: Sequence[ReplicationJob]) -> set[int]:
    """Wait for new copies, and return the guests that have none, a held job to the node, or unsaved data on it."""
    jobs = [job for guest in going for job in holds.jobs_of(run, guest) if job.target == run.node]
    held = {job.guest for job in jobs if job.id in held_jobs(run.record)}
    unsaved = {copy.vmid for copy in unsaved_copies(run.record) if copy.node == run.node}
    without_copy = _await_copies(run, [*resumed, *jobs])
    return held | unsaved | without_copy


def _close_recovery(run: Recovery, recovered: Sequence[Guest], away: Sequence[Guest], chosen: frozenset[int]) -> None:
    """Give back what was borrowed from HA, and keep in the record only what a later run has to do."""
    give_back_to_ha(run)
    left = {guest.vmid for guest in away if guest.vmid not in chosen or run.result.of(guest).problem}
    release_ha(run, is_finished=not left)
    _warn_of_removed_devices(run, {guest.vmid for guest in recovered})

    run.save(
        away=[debt for debt in run.record.away if debt.vmid in left],
        stopped=unsettled_starts(run) if run.request.start != "none" else (),
    )


def _await_copies(run: Recovery, jobs: Sequence[ReplicationJob]) -> set[int]:
    """Wait for the jobs to make a new copy, and return the guests that have none.

    Their jobs stay in the record, so that the next run waits for them.
    """
    awaited = awaited_jobs(run.record)
    earlier = [job for guest in run.state.guests for job in holds.jobs_of(run, guest) if job.id in awaited]
    reachable = [job for job in earlier if not run.state.offline & {job.source, job.target}]
    failed = await_copies(run, {job.id: job for job in (*reachable, *jobs)}.values())
    run.save(awaited={job.id for job in earlier if job.guest in failed})
    return failed


def _warn_of_removed_devices(run: Recovery, vmids: Collection[int]) -> None:
    """Name what the recovery has removed from guests, and nobody has added again."""
    session = run.session
    for guest in session.retry(partial(read_resources, session)).guests:
        if guest.vmid not in vmids:
            continue
        try:
            removed = removed_devices(session.get(f"{guest.path}/config"))
        except ApiError as error:
            run.result.warnings.append(f"It is unknown whether {guest.label} has all its devices: {error.message}")
            continue
        if removed:
            run.result.warnings.append(
                f"{guest.label} still lacks {join_with_and(removed)}, which the recovery has removed. Its notes have"
                f" the old settings; add them again when it is on {run.node}."
            )


def _note_kept_datasets(run: Recovery) -> None:
    """Add notes to the result about the datasets that were kept.

    Only a disk that shares a snapshot with one of the guest is known to have a successor.
    """
    kept = [row for row in run.result.old_disks if row["kept_as"]]
    if without_successor := [row["kept_as"] for row in kept if not row["since"]]:
        run.result.notes.append(
            f"No guest has a disk in place of {format_short_list(without_successor)}, so that may be the only copy"
            " of its data."
        )
    if with_successor := [row for row in kept if row["since"]]:
        which = "The other kept" if without_successor else "Kept"
        note = (
            f"{which} datasets stay until you remove them, and their disks are replicated in full. pve.mobility.status"
            " lists them."
        )
        if run.check and any(row["beyond_bytes"] != 0 for row in with_successor):
            note += " With discard=all, only changes are sent, and that data is lost."
        run.result.notes.append(note)
