# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``state=recovered``: take the guests from a dead node, and start them.

The order makes every interruption safe: record, hold replication, set the disks back, move the configuration, start.
So a guest that has left the node has disks of one time, and replication cannot reach its old disks.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial

from ...api import read
from ...api.errors import Blocked, Conflict, PermissionDenied
from ...common.grouped import group_by_key
from ...common.quantity import format_count, format_short_list, join_with_and
from ...model.cluster.resources import Guest
from ...model.records.record import RecordedGuest
from ...model.records.recovery import recover_node_command, unsaved_copies
from ...model.state import ClusterState
from ...planning.loans.loan import held_jobs
from ...planning.recovery.ha import stuck_manager_messages
from ...planning.recovery.misplaced import Misplaced, with_guests_on
from ...planning.recovery.plan import Casualty, Rescue
from ..guest.debts import debts_for_departures, make_debt
from ..locate import read_resources
from ..node.last_seen import died_at, were_running
from ..power.in_order import start_in_turn
from . import holds
from .backups import report_newest_backups
from .context import Recovery, read_state
from .finder import DiskFinder
from .ha import await_recovery, give_back_to_ha, report_places, will_recover
from .misplaced import guests_ha_may_misplace, move_back_to_dead_node
from .other_holds import hold_for_ha, hold_for_others
from .parked import find_parked, owed_by_upgrade, plan_without_ha, take_parked
from .proof import require_fit_to_fence, require_off, require_quorum
from .receivers import WaitingReceivers
from .redundancy import restore_redundancy
from .rescue_plans import plan_rescues
from .reunion import misplaced_from_dead_node, move_guests_to_their_disks
from .standstill import describe_standstill, hold_ha_still
from .starts import Starter, unsettled_starts
from .takeover import may_take_over, take_over


@dataclass(frozen=True, slots=True, kw_only=True)
class _GuestsToRescue:
    """The guests that one pass of a recovery plans for.

    :ivar items: those of the dead node, and the movable ones as if they were there.
    :ivar movable: the misplaced guests that can be moved back to the dead node, by VMID.
    :ivar fenced: the guests that need no proof that the node is off.
    :ivar tried: the guests that are not to be started where they are.
    :ivar state_before: the cluster with the misplaced guests where they really are.
    """

    items: Sequence[Casualty]
    movable: Mapping[int, Misplaced]
    fenced: set[int]
    tried: Collection[int]
    state_before: ClusterState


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
    owed = owed_by_upgrade(run) if dead else set()
    run.parked = find_parked(run, owed) if dead else {}
    items = _decide_starts(run, run.read_configs(run.state.guests_on(node) if dead else ()), {*owed, *run.parked})
    _fill_in_guest_names(run, [item.guest for item in items])
    has_ha_guests = any(map(run.state.managed, run.state.guests_on(node)))
    if dead:
        misplaced = misplaced_from_dead_node(run)
    else:
        misplaced = []
        move_guests_to_their_disks(run)
    plan_without_ha(run, run.parked)
    rescues = _rescue(run, items, misplaced)
    if run.request.fencing == "planned":
        return
    if dead:
        if run.check and ha_works:
            _foretell_misplaced(run, [rescue.item for rescue in rescues if rescue.state == "ha"])
        elif not run.check and has_ha_guests:
            awaited = _guests_to_await(run) if ha_works else []
            rescues += _rescue_after_ha(run, awaited, {one.guest.vmid for one in misplaced})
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
    lost = [rescue.item for rescue in rescues if rescue.state in ("no_copy", "blocked") and not rescue.target]
    report_newest_backups(run, [item for item in lost if not item.elsewhere or "moved-away" in run.request.accept])
    if dead and run.request.restore_redundancy:
        restore_redundancy(run)
    _note_next_steps(run)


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
    return _rescue(run, [], misplaced, again=True) if misplaced else []


def _rescue(
    run: Recovery, items: Sequence[Casualty], misplaced: Sequence[Misplaced], *, again: bool = False
) -> list[Rescue]:
    """Plan the guests' recovery, prove that the node is off, then move and start them. Return the plans.

    :param misplaced: guests that HA has put on nodes without their disks.
    :param again: whether this run has tried the recorded starts already.
    """
    guests = _gather_guests(run, items, misplaced, again=again)
    receivers = WaitingReceivers(run)
    rescues, owed = _plan_and_prove(run, guests, receivers)
    if run.request.fencing == "planned":
        if run.result.needs_proof:
            require_fit_to_fence(run, (rescue.target for rescue in rescues if rescue.state == "planned"))
        return rescues

    if receivers.end(spare=_guests_still_sent(run, guests)):
        rescues, owed = _plan_and_prove(run, guests, receivers)
    _describe_misplaced(run, misplaced)
    _carry_out_rescues(run, guests, rescues, owed, receivers)

    # The command that restores a guest needs the node that has its configuration.
    staying = {vmid: one.item for vmid, one in guests.movable.items()}
    return [replace(rescue, item=staying.get(rescue.guest.vmid, rescue.item)) for rescue in rescues]


def _gather_guests(
    run: Recovery, items: Sequence[Casualty], misplaced: Sequence[Misplaced], *, again: bool
) -> _GuestsToRescue:
    """Return the guests to plan for. In ``run.state``, put the misplaced ones that can move on the dead node."""
    before = run.state
    movable = {one.guest.vmid: one for one in misplaced if not one.obstacle}
    run.remember_places(one.guest for one in movable.values())
    run.state = with_guests_on(before, list(movable.values()), run.node)
    items = [*items, *(one.as_if_on(run.node) for one in movable.values())]

    # HA has fenced the node before it took these guests.
    fenced = {vmid for vmid, one in movable.items() if one.ha_state}
    tried = run.selected_vmids() if again else {*run.result.guests, *(one.guest.vmid for one in misplaced)}
    return _GuestsToRescue(items=items, movable=movable, fenced=fenced, tried=tried, state_before=before)


def _plan_and_prove(
    run: Recovery, guests: _GuestsToRescue, receivers: WaitingReceivers
) -> tuple[list[Rescue], list[Casualty]]:
    """Return the plans and the guests that only have to be started, with the node proven off if they need that."""
    rescues, owed = plan_rescues(run, guests.items, receivers.unsafe, guests.tried)
    unfenced = [rescue for rescue in rescues if rescue.guest.vmid not in guests.fenced]
    _require_off_and_quorum(run, unfenced, owed)
    return rescues, owed


def _guests_still_sent(run: Recovery, guests: _GuestsToRescue) -> set[int]:
    """Return the guests whose disks the node may still be sending, so that their receivers must not be ended."""
    # A node that is only cut off may still finish its stream. HA does not wait for that.
    if run.result.needs_proof or run.request.powered_off:
        return set()
    unmanaged = {item.guest.vmid for item in guests.items if not run.state.managed(item.guest)}
    return unmanaged - guests.fenced


def _carry_out_rescues(
    run: Recovery,
    guests: _GuestsToRescue,
    rescues: Sequence[Rescue],
    owed: Sequence[Casualty],
    receivers: WaitingReceivers,
) -> None:
    """Record the planned moves, hold replication, then move and start the guests.

    :raises PermissionDenied: a hold was refused. The guests that need none are started first.
    """
    planned = [rescue for rescue in rescues if rescue.state == "planned"]
    on_dead_node = [item for item in guests.items if item.guest.vmid not in guests.movable]
    _record_planned_moves(run, planned, on_dead_node, owed)

    refusal = None
    if run.node in run.state.offline:
        refusal = _protect_old_data(run, rescues, guests.movable)
    if refusal is not None:
        planned = [rescue for rescue in planned if not holds.holds_for(run, rescue)]

    planned = _free_for_takeover(run, guests, planned)
    _start_in_rounds(run, planned, receivers.safe_to_start(owed))

    if run.node in run.state.offline:
        _update_guest_locations(run, planned, with_jobs=bool(guests.movable))
    give_back_to_ha(run)
    if refusal is not None:
        raise refusal


def _free_for_takeover(run: Recovery, guests: _GuestsToRescue, planned: Sequence[Rescue]) -> list[Rescue]:
    """Move misplaced guests back to the dead node, and take parked ones from HA. Return the plans that can go on."""
    misplaced = [guests.movable[rescue.guest.vmid] for rescue in planned if rescue.guest.vmid in guests.movable]
    stuck = move_back_to_dead_node(run, misplaced, guests.state_before)
    stuck |= take_parked(run, planned)
    return [rescue for rescue in planned if rescue.guest.vmid not in stuck]


def _protect_old_data(run: Recovery, rescues: Sequence[Rescue], movable: Collection[int]) -> PermissionDenied | None:
    """Hold the jobs and HA. Return the refusal of a hold, which cannot be foreseen before Proxmox VE 9."""
    try:
        holds.hold_jobs(run, [hold for rescue in rescues for hold in holds.holds_for(run, rescue)])
        hold_for_ha(run, but=movable)
        # The node may return while guests boot. What cannot be read now is tried again, and reported, at the end.
        hold_for_others(run)
    except PermissionDenied as refusal:
        return refusal
    hold_ha_still(run)
    return None


def _describe_misplaced(run: Recovery, misplaced: Sequence[Misplaced]) -> None:
    """Add to the result of each misplaced guest where it was put and what stands in its way."""
    for one in misplaced:
        row = run.result.of(one.guest)
        if one.obstacle:
            row.state, row.start = "blocked", one.item.start
            row.problem = f"{one.situation}, and {one.obstacle}"
        elif row.problem:
            row.problem = f"{one.situation}, and {row.problem}"
            row.notes.append(
                f"when {run.node} is back, this brings it there: {recover_node_command(run.node, 'returned')}"
            )
        else:
            row.notes.append(f"it was put on {one.guest.node}, which lacks {join_with_and(one.lacking)}")


def _require_off_and_quorum(run: Recovery, rescues: Sequence[Rescue], owed: Sequence[Casualty]) -> None:
    """Require that the node is off and that there is a quorum, if the plan needs that.

    :raises MobilityError: the node is not proven to be off, or there is no quorum.
    """
    planned = [rescue for rescue in rescues if rescue.state == "planned"]
    # Without a quorum, the HA manager waits too.
    waiting = [rescue for rescue in rescues if rescue.state == "ha"] if run.state.quorate is False else []
    # Restoring a backup needs a quorum too, but that is no reason to fence.
    stated = bool(rescues and run.state.quorate is False and run.request.powered_off and not run.request.fencing)
    plan_needs_proof = planned or owed or waiting or stated
    if plan_needs_proof and not run.result.needs_proof and run.node in run.state.offline:
        run.result.needs_proof = True
        require_off(run)
        require_quorum(run)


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


def _record_planned_moves(
    run: Recovery, planned: Sequence[Rescue], items: Sequence[Casualty], owed: Sequence[Casualty]
) -> None:
    """Save in the record which guests leave the node, have to be started, and leave unsaved data.

    A guest that is left on the node has to be started too, when the node returns.
    """
    record = run.record
    if not run.has_quorum:
        return
    left = [item for item in items if item.missed and not run.state.managed(item.guest)]
    stopped = {*unsettled_starts(run), *(make_debt(item.guest.vmid, run.node, item.config) for item in (*left, *owed))}
    configs = {rescue.guest.vmid: rescue.item.config for rescue in planned}
    leaving = debts_for_departures(run.records, record, dict.fromkeys(configs, run.node), configs.get)
    debts = dict(zip(leaving, planned, strict=True))
    to_start = {debt for debt, rescue in debts.items() if rescue.item.start}
    unsaved = set(unsaved_copies(record))
    for debt, rescue in debts.items():
        if rescue.disks or rescue.missing or rescue.create:
            unsaved.add(RecordedGuest(debt.vmid, debt.node))
    run.save(away={*record.away, *debts}, stopped=(stopped - debts.keys()) | to_start, unsaved=unsaved)


def _start_in_rounds(run: Recovery, planned: Sequence[Rescue], owed: Sequence[Casualty]) -> None:
    """Move the guests to their targets, and start them in groups by their boot order."""
    starter = Starter(run)
    running = [rescue for rescue in planned if rescue.item.start]
    to_start = [*owed, *(rescue.item for rescue in running)]
    rounds = sorted(group_by_key((item.turn, item) for item in to_start).items())

    def start(number: int) -> float:
        turn, items = rounds[number - 1]
        for item in items:
            run.result.of(item.guest).start_order = number
        in_round = [rescue for rescue in running if rescue.item.turn == turn]
        ready = [item for item in owed if item.turn == turn]
        starter.start(ready + _take_over_guests(run, [rescue for rescue in in_round if not rescue.keep]))
        for rescue in in_round:
            if rescue.keep:
                starter.start(_take_over_guests(run, [rescue]))
        return starter.end_round(items) if number < len(rounds) else 0.0

    start_in_turn(run.session.clock, range(1, len(rounds) + 1), start, lambda: run.show(()))
    starter.give_back_running(_take_over_guests(run, [rescue for rescue in planned if not rescue.item.start]))
    starter.finish()


def _take_over_guests(run: Recovery, rescues: Sequence[Rescue]) -> list[Casualty]:
    """Move guests to their targets, and return those that have arrived."""
    taken = []
    possible = [rescue for rescue in rescues if may_take_over(run, rescue)]
    for target, group in group_by_key((rescue.target, rescue) for rescue in possible).items():
        now = run.records.now()
        arrived = group if run.check else _move_to_target(run, target, group, now)
        for rescue in arrived:
            taken.append(replace(rescue.item, guest=replace(rescue.guest, node=target)))
            run.result.add_set_back(rescue, now)
    return taken


def _move_to_target(run: Recovery, target: str, rescues: Sequence[Rescue], now: int) -> list[Rescue]:
    """Take guests from the node unless it is back, and return the plans for which that succeeded."""
    lease = run.require_lease()
    if run.is_back():
        raise Conflict(
            f"{run.node} is back, so no more guests are taken from it. Run:"
            f" {recover_node_command(run.node, 'returned')}"
        )
    for rescue in rescues:
        if rescue.stale_lock == "migrate" and rescue.guest.type == "qemu":
            # The target of the migration still has a process that waits for the VM, with its disks open.
            for node in (node.name for node in run.state.nodes if node.online):
                run.shell.run(node, ("qm", "stop", str(rescue.guest.vmid), "--skiplock", "--migratedfrom", run.node))
    arrived = take_over(run, lease, target, rescues, now)
    run.require_lease()
    return arrived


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


def _update_guest_locations(run: Recovery, planned: Sequence[Rescue], *, with_jobs: bool) -> None:
    """Put the guests of ``run.state`` where they are now, or would be."""
    if with_jobs and not run.check:
        jobs = run.session.retry(partial(read.replication_jobs, run.session))
        run.state = replace(run.state, replication_jobs=jobs)
    if run.check:
        places = {rescue.guest.vmid: rescue.target for rescue in planned}
    else:
        places = {guest.vmid: guest.node for guest in run.session.retry(lambda: read_resources(run.session)).guests}
    run.note_moves(places)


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
