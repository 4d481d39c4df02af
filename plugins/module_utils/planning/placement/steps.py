# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Turns targets into moves with an order, sizes and times."""

from __future__ import annotations

import math
from bisect import bisect
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import chain

from ...checks.consent import allowed_losses, describe_allowed
from ...checks.corosync_link import SafeRates
from ...checks.ha import PREFERRED
from ...checks.pinned import as_reason, by_weight
from ...checks.planned import plan_warnings
from ...checks.restarts import HA_LIMIT
from ...common.grouped import group_by_key
from ...model.moves.move import Mode, MoveFacts
from ...model.moves.storage_map import is_same_pool
from .budgets import DisruptionBudget
from .cost import cost_of_migration
from .downtime import power_times
from .estimate import HA_OVERHEAD, Estimate, Rates, configured_limit, estimate_move, seen_shutdown_s
from .home import Homes
from .placed import PlacedGuest
from .plan import How, Move, ParallelLimits
from .schedule import Job, Slot, schedule
from .shares import LONG_S, Demand, may_be_outrun
from .shutdowns import ha_limit_s, pending_keys

_HA_LEAD = 2 / 3
"""The share of the HA manager's overhead that comes before the copying: it takes most of its time to begin."""
_CROWDED = 0.8
"""The share of a node's memory from which the order of its arrivals and departures is kept."""
LAST = 8
"""How many of the shortest moves are kept for the end, the shortest last, so that all slots are used until then."""


@dataclass(frozen=True, slots=True)
class TimedMoves:
    """Scheduled moves, in the order in which they begin.

    :ivar end: the time at which the last move ends, in seconds since the plan began.
    :ivar blind_bytes: the bytes that the moves would send without replicas.
    """

    moves: tuple[Move, ...]
    end: float
    blind_bytes: int


def job_of(facts: MoveFacts, estimate: Estimate, rates: Rates) -> Job:
    """Return the scheduler's job for a move, with its overhead before and after copying."""
    overhead = rates.overhead_seconds(facts.mode, any(volume.replica for volume in facts.volumes))
    ha = HA_OVERHEAD if facts.managed else 0.0
    return Job(
        facts.guest.vmid,
        source=facts.guest.node,
        target=facts.target.name,
        bytes=estimate.bytes,
        lead=overhead + ha * _HA_LEAD + seen_shutdown_s(facts),
        tail=overhead + ha * (1 - _HA_LEAD),
        limit=estimate.rate,
        ha=facts.managed,
    )


def _bytes_saved_by_replicas(facts: MoveFacts) -> int:
    """Return the bytes that the move would also send without any replica."""
    return sum(volume.disk.size or 0 for volume in facts.volumes if volume.replica)


def order_moves(placed: Iterable[PlacedGuest], seconds_of: Mapping[int, float]) -> list[PlacedGuest]:
    """Return the guests in the order in which their moves should start.

    Replicas come first, because their copies are fresh; then those under HA, so that the HA manager is waited for once;
    then all others, the shortest last. Guests that are taken along follow the one that takes them.
    """
    longest_first = sorted(placed, key=lambda item: (-seconds_of[item.guest.vmid], item.guest.vmid))
    kinds = group_by_key(
        ((not item.replica, not item.judged.facts.managed), item) for item in longest_first if item.leader is None
    )
    behind = group_by_key((item.leader, item) for item in longest_first if item.leader is not None)
    *others, last = [kinds[key] for key in sorted(kinds)] or [[]]
    middle = max(0, len(last) - LAST)
    found: list[PlacedGuest] = []
    for item in [*chain.from_iterable(map(interleave, others)), *interleave(last[:middle]), *last[middle:]]:
        found.append(item)
        found += sorted(behind.pop(item.guest.vmid, ()), key=lambda other: other.guest.vmid)
    for left in behind.values():
        found += left
    return found


def interleave(items: Sequence[PlacedGuest]) -> list[PlacedGuest]:
    """Spread sorted moves so that neighbours differ: moves that are alike would all send at once, and then none.

    Steps of the golden ratio visit all of a range evenly.
    """
    order = sorted(range(len(items)), key=lambda number: number * 0.618034 % 1)
    return [items[number] for number in order]


def _restart_limits(item: PlacedGuest, budgets: Sequence[DisruptionBudget]) -> tuple[tuple[str, int], ...]:
    """Return the tags for which the move takes its guest down, each with how many such moves may run at once."""
    if item.judged.facts.mode is not Mode.RESTART:
        return ()
    affected = (budget for budget in budgets if item.guest.vmid in budget.members)
    return tuple((budget.tag, max(1, budget.limit - len(budget.down))) for budget in affected)


def _needs_link(item: PlacedGuest, estimate: Estimate) -> bool:
    """Return whether a guest is off for long enough, while it is copied, that other moves should wait."""
    return item.how is How.REQUEST and cost_of_migration(item.judged.facts, estimate).needs_link


def _demand_of(facts: MoveFacts, estimate: Estimate, rates: Rates, lowest: int, *, is_alone: bool) -> Demand | None:
    """Return what a move asks of the safe rates; None if it has no limit, or sends too little to count.

    :param lowest: the lowest limit of the moves beside it. Such a copy leaves a part of a faster link free.
    """
    if not facts.safe_limit or not estimate.bytes:
        return None
    rates = rates.between(facts.guest.node, facts.target.name)
    most = min(rates.link, rates.connection, configured_limit(facts).rate)
    is_long = estimate.bytes >= LONG_S * min(rates.link, rates.connection)
    if facts.managed and not is_long:
        return None
    useful = min(facts.safe_limit, most / 1024)
    runs_alone = is_alone or facts.managed or (is_long and useful == facts.safe_limit == lowest)
    kib = estimate.bytes / 1024
    may_share = not runs_alone and not (facts.live and may_be_outrun(kib, useful))
    return Demand(kib, facts.safe_limit, useful, may_share=may_share)


def _departures_to_await(began: Sequence[PlacedGuest], slots: Mapping[int, Slot]) -> dict[int, set[int]]:
    """Return for each guest that goes to a crowded node the guest that has left it last by then, by VMID.

    If it came sooner than that, the node would get fuller than the plan shows.
    """
    leaving = group_by_key((item.guest.node, item.guest.vmid) for item in began)
    found = {}
    for target, arrivals in group_by_key((item.target, item) for item in began if item.target in leaving).items():
        facts = arrivals[0].judged.facts
        memory = facts.state.memory_of(facts.target)
        if memory.needed + sum(item.guest.memory_in_use for item in arrivals) < _CROWDED * memory.total:
            continue
        ends = sorted((slots[vmid].end, vmid) for vmid in leaving[target])
        for item in arrivals:
            if count := bisect(ends, (slots[item.guest.vmid].start, math.inf)):
                found[item.guest.vmid] = {ends[count - 1][1]}
    return found


def _homes_that_go_down(items: Iterable[PlacedGuest], homes: Homes) -> dict[int, str]:
    """Return the home of each guest whose move restarts it, or a guest that it takes along, by VMID."""
    found = {}
    for item in items:
        if item.judged.facts.mode is Mode.RESTART:
            leader = item.leader or item.guest.vmid
            found[leader] = homes.of(leader, item.guest.node)
    return found


def schedule_moves(
    placed: Iterable[PlacedGuest],
    rates: Rates,
    limits: ParallelLimits,
    step: int = 1,
    first: int = 1,
    start: float = 0.0,
    budgets: Sequence[DisruptionBudget] = (),
    *,
    homes: Homes | None = None,
    safe_rates: SafeRates | None = None,
) -> TimedMoves:
    """Estimate, order and schedule the moves of placed guests.

    :param first: ID of the first move.
    :param homes: the homes of the guests; None if each is at home.
    """
    items = list(placed)
    estimates = {item.guest.vmid: estimate_move(item.judged.facts, rates) for item in items}
    ordered = order_moves(items, {vmid: found.seconds for vmid, found in estimates.items()})
    alone = {item.guest.vmid for item in items if _needs_link(item, estimates[item.guest.vmid])}
    restarting = [item for item in items if item.judged.facts.mode is Mode.RESTART]
    boots = {item.guest.vmid: power_times(item.judged.facts.state, item.guest).boot_wait_s for item in restarting}
    down = _homes_that_go_down(items, homes or Homes())
    lowest = min(filter(None, (item.judged.facts.safe_limit for item in items)), default=0)
    jobs = [
        replace(
            job_of(item.judged.facts, estimates[item.guest.vmid], rates),
            after=tuple(other for other in item.after if other in estimates),
            beside=item.leader if item.leader in estimates else None,
            budgets=_restart_limits(item, budgets),
            home=down.get(item.leader or item.guest.vmid, ""),
            boot=boots.get(item.guest.vmid, 0.0),
            exclusive=item.guest.vmid in alone,
            demand=_demand_of(
                item.judged.facts, estimates[item.guest.vmid], rates, lowest, is_alone=item.guest.vmid in alone
            ),
        )
        for item in ordered
    ]
    slots = schedule(jobs, rates, limits, start, safe_rates)
    began = [item for item in ordered if item.guest.vmid in slots]
    began.sort(key=lambda item: slots[item.guest.vmid].start)
    ids = {item.guest.vmid: number for number, item in enumerate(began, first)}
    explained: set[str] = set()
    departed = _departures_to_await(began, slots)

    def move(item: PlacedGuest) -> Move:
        """Return the plan's entry for one scheduled guest."""
        facts, guest = item.judged.facts, item.guest
        blocking = item.judged.blocking
        warnings = {found.id: found for found in item.judged.findings if found not in blocking}
        warnings.pop(HA_LIMIT.id, None)
        if item.steered:
            warnings.pop(PREFERRED.id, None)
        texts = {found.id: found.with_remedy for found in plan_warnings(warnings.values()) if found.id not in explained}
        for loss in allowed_losses(warnings.values(), item.judged.options.accept):
            texts[loss.id] = describe_allowed(loss)
        explained.update(texts)
        slot = slots[guest.vmid]
        begins, ends = round(slot.start, 3), round(slot.end, 3)
        storage_map = facts.changed_storages
        storage = facts.state.storage
        outage = round(ends - begins, 3) if facts.mode is Mode.RESTART else 0.0
        times = power_times(facts.state, guest) if outage else None
        return Move(
            id=ids[guest.vmid],
            step=step,
            guest=guest.vmid,
            name=guest.name,
            type=guest.type,
            source=guest.node,
            target=item.target,
            mode=facts.mode,
            bytes=estimates[guest.vmid].bytes,
            seconds=round(ends - begins, 3),
            start=begins,
            after=tuple(sorted(ids[vmid] for vmid in {*item.after, *departed.get(guest.vmid, ())} if vmid in ids)),
            replica=item.replica,
            sync=item.replica and item.how is How.REQUEST,
            ha=facts.managed,
            steered=item.steered,
            how=item.how,
            along=item.leader,
            memory=item.need.memory,
            disks=dict(item.need.disks),
            warnings=tuple(sorted(warnings)),
            warning_texts=texts,
            others=item.others,
            discs=facts.discs,
            storage_map=storage_map,
            same_pool=bool(storage_map) and all(is_same_pool(storage(a), storage(b)) for a, b in storage_map.items()),
            why_restart=as_reason(guest, by_weight(guest, item.not_live)[0].message) if item.not_live else "",
            outage=outage,
            downtime=outage + times.beyond_move_s if times else 0.0,
            assumed=times.assumed if times else (),
            alone=guest.vmid in alone,
            share=slot.share,
            pending=pending_keys(item.judged.findings),
            killed_after=ha_limit_s(item.judged.findings),
            boot=boots.get(guest.vmid, 0.0),
            reason=item.reason,
        )

    return TimedMoves(
        tuple(move(item) for item in began),
        end=round(max((slot.end for slot in slots.values()), default=start), 3),
        blind_bytes=sum(
            estimates[item.guest.vmid].bytes + _bytes_saved_by_replicas(item.judged.facts) for item in began
        ),
    )
