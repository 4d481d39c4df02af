# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``state=returned``: the node is back, and gets its replicas and its guests again."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace
from functools import partial

from ...api.errors import ApiError, Blocked
from ...checks.devices import FORCED
from ...checks.media import CLOUDINIT_NAME
from ...checks.nodes import CORDONED
from ...checks.receiving_pool import HEADROOM
from ...checks.replication import HELD
from ...common.quantity import format_short_list, join_with_and, singular_or_plural
from ...model.cluster.resources import Guest
from ...model.ha.ha_config import partner_groups
from ...model.records.record import cordoned_nodes
from ...model.records.recovery import awaited_jobs, holding_recovery_node, unsaved_copies
from ...model.replication.jobs import ReplicationJob
from ...model.verdicts.pending_undo import deferred_returns
from ...planning.loans.loan import held_jobs
from ...work.report import SILENT
from ..executor.batch import migrate_all
from ..locate import read_resources
from ..move.policy import resolve_placement
from . import holds
from .context import Recovery
from .ha import give_back_to_ha
from .receivers import WaitingReceivers
from .replicas import await_copies
from .reunion import move_guests_to_their_disks
from .standstill import guests_failing_back, release_ha
from .starts import Starter, owed_starts, run_inside, unsettled_starts
from .takeover import removed_devices

_ENDED_BY_RELEASE = frozenset(kind.id for kind in (HELD, CLOUDINIT_NAME, HEADROOM))
"""Findings that only check mode sees, because it leaves the holds, the old disks and their reservations in place."""


def reintegrate_node(run: Recovery) -> None:
    """Keep what the returned node wrote last, resume replication, and move its guests home.

    :raises Blocked: the node is not back, the record of its recovery cannot be seen, or a recovered guest still runs on
        the node too.
    """
    node, chosen = run.node, run.selected_vmids()
    online = {item.name for item in run.state.nodes if item.online}
    if node not in online:
        raise Blocked(f"{node} is not back yet. Run this again when it is online, or use state=retired if it is lost.")
    marked = []
    if run.record.settled:
        marked = [job.id for job in run.state.replication_jobs if holding_recovery_node(job) == node]
    if marked:
        raise Blocked(
            f"A recovery of {node} holds replication ({format_short_list(marked)}), but its record cannot be seen from"
            " here. Run this with the token and on the controller that started it, or give it up with state=abandoned."
        )
    receivers = WaitingReceivers(run)
    receivers.end()
    recorded = not run.record.settled
    misplaced = {one.guest.vmid for one in move_guests_to_their_disks(run)}
    if not recorded and not misplaced:
        run.result.headline = f"No recovery of {node} is recorded, so nothing is known to be held or away."
        return
    run.result.headline = f"{node} is back."
    starter = Starter(run)
    owed = receivers.safe_to_start(owed_starts(run, chosen - misplaced))
    starter.start(sorted(owed, key=lambda item: item.turn))
    starter.finish()
    guests = list(filter(None, (run.state.guest(debt.vmid) for debt in run.record.away)))
    away = [guest for guest in guests if guest.node != node]
    away += [guest for guest in guests_failing_back(run) if guest.vmid not in run.record.homes]
    twins = sorted(run.shell.running_on(node, (guest.vmid for guest in away if not guest.lock)))
    if twins:
        vmids = format_short_list([str(vmid) for vmid in twins])
        raise Blocked(
            f"{vmids} still {singular_or_plural(twins, 'runs', 'run')} on {node} too: it was never off. Reboot {node}"
            " now, check the disks on shared storage, and run this again."
        )
    resumed = holds.release(run, online)
    going = [guest for guest in away if guest.vmid in chosen - misplaced]
    jobs = [job for guest in going for job in holds.jobs_of(run, guest) if job.target == node]
    held = {job.guest for job in jobs if job.id in held_jobs(run.record)}
    unsaved = {copy.vmid for copy in unsaved_copies(run.record) if copy.node == node}
    waiting = held | unsaved | _await_copies(run, [*resumed, *jobs])
    resolved = resolve_placement(run.request.policy, run.state.guests, run.state.nodes, lenient=True)
    kept_home = resolved.judge.placement.home
    homeward = [guest for guest in going if run.request.move_home or guest.vmid in kept_home]
    visitors = {debt.vmid: debt.home for debt in run.record.away if debt.home not in ("", node)}
    homeward = [guest for guest in homeward if guest.vmid not in visitors]
    for guest in going:
        run.result.of(guest).state = "away"
        if guest.vmid in visitors:
            run.result.of(guest).notes.append(
                f"its home is {visitors[guest.vmid]}; it was only on {node} for other work"
            )
    others = run.other_records()
    obstacles = deferred_returns(run.state, {guest.vmid: node for guest in homeward}, others)
    if work := cordoned_nodes(others).get(node):
        why = f"{node} takes no guests during its {work}; finish that first (see pve.mobility.status)"
        obstacles |= {guest.vmid: why for guest in homeward}
    obstacles |= dict.fromkeys(waiting, f"replication to {node} has to work first")
    for guest in homeward:
        if guest.vmid in obstacles:
            run.result.of(guest).problem = obstacles[guest.vmid]
    ready = _without_held_partners(
        run, [guest for guest in homeward if guest.vmid not in obstacles], chosen - obstacles.keys() - unsaved
    )
    leaders = _recovered_with_devices(run, ready)
    _move_home(run, leaders, FORCED.id)
    _move_home(run, [guest for guest in ready if guest not in leaders])
    give_back_to_ha(run)
    left = {guest.vmid for guest in away if guest.vmid not in chosen or run.result.of(guest).problem}
    release_ha(run, is_finished=not left)
    _warn_of_removed_devices(run, {guest.vmid for guest in guests})
    run.save(
        away=[debt for debt in run.record.away if debt.vmid in left],
        stopped=unsettled_starts(run) if run.request.start != "none" else (),
    )
    _note_kept_datasets(run)
    run.note_held_jobs()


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


def _without_held_partners(run: Recovery, guests: Sequence[Guest], free: Collection[int]) -> list[Guest]:
    """Return the guests whose HA partners may all go home too, and note why the others wait."""
    together = partner_groups(run.state.ha_rules)
    found = []
    for guest in guests:
        partners = filter(None, map(run.state.guest_of, sorted(together.get(guest.sid, ()))))
        held = [one for one in partners if one.managed and one.node != run.node and one.vmid not in free]
        if held:
            run.result.of(guest).problem = f"HA would take {held[0].label} along, which is not to return yet"
        else:
            found.append(guest)
    return found


def _recovered_with_devices(run: Recovery, guests: Sequence[Guest]) -> list[Guest]:
    """Return those of the guests and their partners that HA has recovered with devices of the node.

    They lead the way home, because the consent to their migration does not cover a guest that HA takes along.
    """
    together = partner_groups(run.state.ha_rules)
    sids = {sid for guest in guests for sid in together.get(guest.sid, [guest.sid])}
    away = (guest for guest in run.state.guests if guest.sid in sids and guest.managed and guest.node != run.node)
    by_ha = [guest for guest in away if guest.vmid not in run.record.homes]
    stored = filter(None, (run.stored_guest(guest.vmid) for guest in by_ha))
    with_devices = {item.guest.vmid for item in run.read_configs(stored) if item.config.devices}
    return [guest for guest in by_ha if guest.vmid in with_devices]


def _move_home(run: Recovery, guests: Sequence[Guest], *accepted: str) -> None:
    if not guests:
        return
    request = replace(run.request.move, targets=(run.node,), timeout=run.request.timeout)
    request = replace(request, proofs=replace(request.proofs, inside=partial(run_inside, run)))
    # The cordon of this recovery only protects guests whose old disks are still in the way, and none of those moves.
    accept = frozenset({CORDONED.id, *accepted})
    request = replace(request, accept=accept | _ENDED_BY_RELEASE if run.check else accept)
    if not run.check:
        run.require_lease()
    vmids = [str(guest.vmid) for guest in guests]
    moves = migrate_all(
        run.session, request, SILENT if run.check else run, vmids, run.request.policy, run.check, lenient=True
    )
    for guest, move in zip(guests, moves["guests"], strict=True):
        row = run.result.of(guest)
        if move.get("failed"):
            row.problem = move["msg"].rstrip(".")
            continue
        row.state = "returning" if run.check else "home"
        row.target, row.problem = run.node, None
        if run.check and guest.type == "lxc" and guest.running:
            row.notes.append("a container restarts when it migrates")
