# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Move the guests of a dead node to the nodes that their plans name, and start them.

The order makes every interruption safe: record, hold replication, set the disks back, move the configuration, start.
So a guest that has left the node has disks of one time, and replication cannot reach its old disks.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial

from ...api import read
from ...api.errors import Conflict, PermissionDenied
from ...common.grouped import group_by_key
from ...common.quantity import join_with_and
from ...model.records.record import RecordedGuest
from ...model.records.recovery import recover_node_command, unsaved_copies
from ...model.state import ClusterState
from ...planning.recovery.misplaced import Misplaced, with_guests_on
from ...planning.recovery.plan import Casualty, Rescue
from ..guest.debts import debts_for_departures, make_debt
from ..locate import read_resources
from ..power.in_order import start_in_turn
from . import holds
from .context import Recovery
from .ha import give_back_to_ha
from .misplaced import move_back_to_dead_node
from .other_holds import hold_for_ha, hold_for_others
from .parked import take_parked
from .proof import require_fit_to_fence, require_off, require_quorum
from .receivers import WaitingReceivers
from .rescue_plans import plan_rescues
from .standstill import hold_ha_still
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


def rescue_guests(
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
