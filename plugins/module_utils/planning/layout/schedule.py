# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which guests of a plan may take their steps at the same time, and how long all of them need."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from ...model.moves.footprint import Footprint, Place
from .outlook import UNTIL_A_RUN_S, JudgedStep
from .steps import Operation

MOST_AT_ONCE = 32
"""Each guest asks for its own progress."""


@dataclass(frozen=True, slots=True, eq=False)
class GuestSteps:
    """All steps of one guest. It holds what they need from the first to the last, so it never waits without failover.

    :ivar holds: what it cannot share, each with its user: the guest, or the node that runs its jobs.
    :ivar moves: whether it migrates or moves disks.
    :ivar after: the earlier guests that make room for it, or on which it depends.
    """

    vmid: int
    steps: Sequence[JudgedStep]
    holds: Mapping[str, object]
    moves: bool
    after: frozenset[GuestSteps]

    @property
    def exposes(self) -> bool:
        """Whether the guest is without its failover for a while."""
        return any(judged.exposed_s for judged in self.steps)


class JudgedGuest(NamedTuple):
    """A guest at its place in the plan.

    :ivar footprints: what it takes before its steps, and after each.
    :ivar relatives: the VMIDs of the guests with which it has to keep the order of the plan.
    """

    vmid: int
    steps: Sequence[JudgedStep]
    footprints: Sequence[Footprint]
    relatives: Collection[int]


def schedule_guests(guests: Iterable[JudgedGuest], narrow: Collection[str]) -> list[GuestSteps]:
    """Return the steps of each guest, with what they wait for.

    :param guests: in the order of the plan.
    :param narrow: the nodes whose only link corosync needs.
    """
    planned: list[GuestSteps] = []
    givers: dict[Place, list[GuestSteps]] = defaultdict(list)
    earlier: dict[int, list[GuestSteps]] = defaultdict(list)
    for vmid, steps, footprints, relatives in guests:
        ever = set().union(*footprints)
        takes = {place for place, _disk in ever - footprints[0].keys()}
        after = frozenset(earlier[vmid]).union(*(givers[place] for place in takes))
        after = after.union(*(earlier[relative] for relative in relatives))
        moves = any(judged.step.moves for judged in steps)
        planned.append(GuestSteps(vmid, steps, _holds(vmid, steps, narrow), moves=moves, after=after))
        earlier[vmid].append(planned[-1])
        for given in {place for place, _disk in ever - footprints[-1].keys()}:
            givers[given].append(planned[-1])
    return planned


def _holds(vmid: int, steps: Sequence[JudgedStep], narrow: Collection[str]) -> dict[str, object]:
    """Return what the steps of a guest cannot share.

    A node runs its jobs one after the other, so short copies may all queue there. Any other guest has its node to
    itself: its first copy is the next, and its timeout does not count the copies of others. A node receives from one
    other at a time. On corosync's only link, a disk move counts as receiving too.
    """
    is_alone = any(item.step.moves or item.exposed_s or item.cost.seconds > 2 * UNTIL_A_RUN_S for item in steps)
    holds: dict[str, object] = {}
    for judged in steps:
        step, user = judged.step, vmid if is_alone else judged.node
        holds[judged.node] = user
        if step.action is Operation.MIGRATE:
            holds[step.nodes[0]] = user
        if judged.cost.bytes:
            holds |= {f"link to {node}": user for node in step.nodes}
        if step.action is Operation.MOVE_DISKS and judged.node in narrow:
            holds[f"link to {judged.node}"] = user
        if judged.cost.downtime_s:
            # Only its end shows whether it starts again.
            holds["shutdown"] = vmid
    return holds


def next_guests(left: Collection[GuestSteps], running: Collection[GuestSteps], parallel: int) -> Iterator[GuestSteps]:
    """Yield the guests that may begin now.

    :param left: all that have not ended, in the order of the plan.
    :param parallel: the most guests that migrate or move disks at a time; 0 for no limit.
    """
    held = {name: user for entry in running for name, user in entry.holds.items()}
    count, moving = len(running), sum(entry.moves for entry in running)
    for entry in left:
        if count == MOST_AT_ONCE:
            return
        if entry in running or (parallel and moving >= parallel and entry.moves):
            continue
        if any(held.get(name, user) != user for name, user in entry.holds.items()):
            continue
        if any(other in left for other in entry.after):
            continue
        held |= entry.holds
        count, moving = count + 1, moving + entry.moves
        yield entry


def expected_ends(planned: Sequence[GuestSteps], parallel: int) -> list[float]:
    """Return the seconds after which the first, the second and each further guest has ended."""
    left, now, found = dict.fromkeys(planned), 0.0, []
    ends: dict[GuestSteps, float] = {}
    while left:
        for entry in list(next_guests(left, ends, parallel)):
            node = entry.steps[0].node
            queued = (end - UNTIL_A_RUN_S for other, end in ends.items() if other.steps[0].node == node)
            ends[entry] = max([now, *queued]) + sum(judged.cost.seconds for judged in entry.steps)
        first = min(ends, key=ends.__getitem__)
        now = ends.pop(first)
        found.append(now)
        del left[first]
    return found
