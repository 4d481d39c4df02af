# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``state=recovered``: take the guests from a dead node, and start them."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace

from ...api.errors import Blocked
from ...common.quantity import format_count, format_short_list
from ...model.cluster.resources import Guest
from ...model.records.recovery import recover_node_command
from ...planning.loans.loan import held_jobs
from ...planning.recovery.ha import stuck_manager_messages
from ...planning.recovery.misplaced import Misplaced
from ...planning.recovery.plan import Casualty, Rescue
from ..node.last_seen import died_at, were_running
from . import holds
from .backups import report_newest_backups
from .context import Recovery, read_state
from .finder import DiskFinder
from .ha import await_recovery, report_places, will_recover
from .misplaced import guests_ha_may_misplace
from .other_holds import hold_for_others
from .parked import find_parked, owed_by_upgrade, plan_without_ha
from .redundancy import restore_redundancy
from .rescue import rescue_guests
from .reunion import misplaced_from_dead_node, move_guests_to_their_disks
from .standstill import describe_standstill, hold_ha_still


def recover(run: Recovery) -> None:
    """Take the guests from a dead node, start them elsewhere, and hold their replication.

    :raises MobilityError: the node is not proven to be off, or has returned.
    """
    node, result = run.node, run.result
    dead = node in run.state.offline
    if not dead and run.record.settled:
        _recover_while_online(run)
        return
    if dead:
        run.note_death(died_at(run.session, run.state, node))
    else:
        result.headline = f"{node} is online again."
    result.failures += stuck_manager_messages(run.state)
    ha_works = not result.failures

    items = _read_casualties(run, dead=dead)
    has_ha_guests = any(map(run.state.managed, run.state.guests_on(node)))
    if dead:
        misplaced = misplaced_from_dead_node(run)
    else:
        misplaced = []
        move_guests_to_their_disks(run)

    plan_without_ha(run, run.parked)
    rescues = rescue_guests(run, items, misplaced)
    if run.request.fencing == "planned":
        return

    if dead:
        rescues += _follow_ha(run, rescues, misplaced, ha_works=ha_works, has_ha_guests=has_ha_guests)
        result.failures += hold_for_others(run)
        holds.release_harmless(run)
        report_places(run)
    else:
        _report_duplicate_guests(run)
    hold_ha_still(run)

    if not result.guests:
        which = "selected guest" if run.request.guests else "guest"
        result.headline += f" No {which} is left to recover."
    # Last, because a backup server that died with the node takes long not to answer.
    report_newest_backups(run, _guests_to_restore(run, rescues))
    if dead and run.request.restore_redundancy:
        restore_redundancy(run)
    _note_next_steps(run)


def _read_casualties(run: Recovery, *, dead: bool) -> list[Casualty]:
    """Return the guests of the node, each with whether to start it; none if the node is online again.

    Also note in the run which of them HA leaves there, and their names.
    """
    if dead:
        owed = owed_by_upgrade(run)
        run.parked = find_parked(run, owed)
        items = run.read_configs(run.state.guests_on(run.node))
    else:
        owed = set()
        run.parked = {}
        items = []

    items = _decide_starts(run, items, {*owed, *run.parked})
    _fill_in_guest_names(run, [item.guest for item in items])
    return items


def _follow_ha(
    run: Recovery, rescues: Sequence[Rescue], misplaced: Sequence[Misplaced], *, ha_works: bool, has_ha_guests: bool
) -> list[Rescue]:
    """Wait for HA to recover its guests, and return the plans for those that it misplaces. Check mode only warns."""
    if run.check:
        if ha_works:
            _foretell_misplaced(run, [rescue.item for rescue in rescues if rescue.state == "ha"])
        return []
    if not has_ha_guests:
        return []
    awaited = _guests_to_await(run) if ha_works else []
    return _rescue_after_ha(run, awaited, {one.guest.vmid for one in misplaced})


def _guests_to_restore(run: Recovery, rescues: Sequence[Rescue]) -> list[Casualty]:
    """Return the guests for which no node was found. One that may run in another cluster needs ``moved-away``."""
    lost = [rescue.item for rescue in rescues if rescue.state in ("no_copy", "blocked") and not rescue.target]
    return [item for item in lost if not item.elsewhere or "moved-away" in run.request.accept]


def _fill_in_guest_names(run: Recovery, known: Sequence[Guest]) -> None:
    """Fill in the missing names of guests in the run's state from ``known``.

    The list of guests forgets the names of those on a dead node, but the operator may select them by name.
    """
    names = {guest.vmid: guest.name for guest in known}
    guests = (replace(guest, name=guest.name or names.get(guest.vmid, "")) for guest in run.state.guests)
    run.state = replace(run.state, guests=tuple(guests))


def _recover_while_online(run: Recovery) -> None:
    """Bring guests to their disks, which is all there is to recover while the node is online.

    :raises Blocked: no guest is still on a node without its disks.
    """
    result = run.result
    result.headline = f"{run.node} is online."
    misplaced = move_guests_to_their_disks(run)
    if not misplaced and not result.failures:
        raise Blocked(
            f"{run.node} is online, so there is nothing to recover. Migrate its guests with pve.mobility.evacuate_node,"
            " or see what its failure would cost with pve.mobility.failover_check."
        )
    for row in result.guests.values():
        # This run has no other purpose, so it also fails for a guest that would stay off.
        if row.problem and not row.start:
            row.fail(row.problem)


def _foretell_misplaced(run: Recovery, left_to_ha: Sequence[Casualty]) -> None:
    for guest in guests_ha_may_misplace(run, DiskFinder(run), left_to_ha):
        run.result.of(guest).notes.append("HA may choose a node without its disks; the run waits, and corrects that")


def _guests_to_await(run: Recovery) -> list[Guest]:
    """Return the guests that HA is about to recover. Those with jobs to hold count even if they are not selected."""
    if not run.has_quorum:
        return []
    left_to_ha = {row.vmid for row in run.result.guests.values() if row.state == "ha"}
    guests = [guest for guest in run.state.guests_on(run.node) if will_recover(run.state, guest)]
    return [guest for guest in guests if guest.vmid in left_to_ha or run.state.jobs_of(guest.vmid)]


def _rescue_after_ha(run: Recovery, awaited: Sequence[Guest], judged: Collection[int]) -> list[Rescue]:
    """Wait for the HA manager, and recover the guests that it has misplaced meanwhile."""
    await_recovery(run, awaited)
    known = run.state.guests
    run.state = read_state(run.session)
    _fill_in_guest_names(run, known)
    if run.node not in run.state.offline:
        move_guests_to_their_disks(run)
        return []
    misplaced = misplaced_from_dead_node(run, skip=judged)
    return rescue_guests(run, [], misplaced, again=True) if misplaced else []


def _decide_starts(run: Recovery, items: Sequence[Casualty], rebooting: Collection[int]) -> list[Casualty]:
    """Return the guests with whether each was running and whether it is to be started.

    :param rebooting: the guests that were only shut down for a reboot of the node.
    """
    known = were_running(run.session, [item.guest for item in items], run.result.died_at)
    # Statistics grow coarser with time, and the others forget the tasks of the node.
    known |= {debt.vmid: True for debt in run.record.stopped}
    known |= dict.fromkeys(rebooting, True)
    found = []
    for item in items:
        ran = known[item.guest.vmid]
        probably_ran = item.config.onboot if ran is None else ran
        missed = probably_ran and not item.config.template
        start = {"auto": missed, "all": not item.config.template, "none": False}[run.request.start]
        found.append(replace(item, ran=bool(ran), missed=missed, start=start))
    return found


def _report_duplicate_guests(run: Recovery) -> None:
    """Add a failure for each recovered guest that also runs on its old node.

    The node may have started a guest just before an interrupted run took it, or it was never off.
    """
    guests = filter(None, (run.state.guest(debt.vmid) for debt in run.record.away))
    taken = {guest.vmid: guest for guest in guests if guest.node != run.node and not guest.lock}
    if not taken:
        return
    for vmid in sorted(run.shell.running_on(run.node, taken)):
        guest = taken[vmid]
        run.result.failures.append(
            f"{guest.label} belongs to {guest.node}, but runs on {run.node}. Reboot {run.node} now, and do not start"
            " the guest before."
        )


def _note_next_steps(run: Recovery) -> None:
    """Add notes to the result about held replication and what the operator does next."""
    node, notes = run.node, run.result.notes
    if held := sorted(held_jobs(run.record)):
        jobs = f"{format_count(len(held), 'job')}: {format_short_list(held)}"
        verb = "would be" if run.check else "is"
        notes.append(f"Replication {verb} held, to keep what {node} wrote last ({jobs}).")
    notes += describe_standstill(run)
    if run.check or run.record.settled:
        return
    off = [str(row.vmid) for row in run.result.guests.values() if row.state == "stopped" and not row.start]
    if off:
        notes.append(f"To start guests that stay off, run this again with -e start=all -e guests={off[0]}.")
    if node not in run.state.offline:
        notes.append(f"To end the recovery: {recover_node_command(node, 'returned')}")
        return
    has_majority_alone = run.state.voting.nodes.get(node, 0) >= run.state.voting.needed
    if has_majority_alone or (run.state.quorate and run.state.spare_votes() < 0):
        notes.append(
            f"Only switch {node} on when it can reach the others: with a quorum of its own, it would start its guests."
        )
    notes += [
        f"When {node} is back: {recover_node_command(node, 'returned')}",
        f"If it is lost for good: {recover_node_command(node, 'retired')}",
    ]
