# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which guests of a plan may take their steps at the same time, and how long all of them need."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass

from ...model.moves.room import Place, Room
from .outlook import UNTIL_A_RUN_S, JudgedStep
from .steps import Operation

MOST_AT_ONCE = 32
"""Each guest asks for its own progress."""


@dataclass(frozen=True, slots=True, eq=False)
class Turn:
    """All steps of one guest. It holds what they need from the first to the last, so it never waits without failover.

    :ivar holds: what it cannot share, each with its user: the guest, or the node that runs its jobs.
    :ivar after: the earlier turns that make room for it.
    """

    vmid: int
    steps: Sequence[JudgedStep]
    holds: Mapping[str, object]
    after: frozenset[Turn]

    @property
    def moves(self) -> bool:
        return any(judged.step.moves for judged in self.steps)

    @property
    def exposes(self) -> bool:
        """Whether the guest is without its failover for a while."""
        return any(judged.exposed_s for judged in self.steps)


def plan_turns(
    guests: Iterable[tuple[int, Sequence[JudgedStep], Sequence[Room]]], narrow: Collection[str]
) -> list[Turn]:
    """Return a turn for each guest.

    :param guests: in the order of the plan: the VMID, the steps, and its room before them and after each.
    :param narrow: the nodes whose only link corosync needs.
    """
    turns: list[Turn] = []
    givers: dict[Place, list[Turn]] = defaultdict(list)
    earlier: dict[int, list[Turn]] = defaultdict(list)
    for vmid, steps, rooms in guests:
        ever = set().union(*rooms)
        takes = {place for place, _disk in ever - rooms[0].keys()}
        after = frozenset(earlier[vmid]).union(*(givers[place] for place in takes))
        turns.append(Turn(vmid, steps, _holds(vmid, steps, narrow), after=after))
        earlier[vmid].append(turns[-1])
        for given in {place for place, _disk in ever - rooms[-1].keys()}:
            givers[given].append(turns[-1])
    return turns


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


def next_turns(left: Collection[Turn], running: Collection[Turn], parallel: int) -> Iterator[Turn]:
    """Yield the turns that may begin now.

    :param left: all that have not ended, in the order of the plan.
    :param parallel: the most guests that migrate or move disks at a time; 0 for no limit.
    """
    held = {name: user for turn in running for name, user in turn.holds.items()}
    count, moving = len(running), sum(turn.moves for turn in running)
    for turn in left:
        if count == MOST_AT_ONCE:
            return
        if turn in running or any(held.get(name, user) != user for name, user in turn.holds.items()):
            continue
        if (parallel and moving >= parallel and turn.moves) or any(other in left for other in turn.after):
            continue
        held |= turn.holds
        count, moving = count + 1, moving + turn.moves
        yield turn


def expected_ends(turns: Sequence[Turn], parallel: int) -> list[float]:
    """Return the seconds after which the first, the second and each further turn has ended."""
    left, now, found = dict.fromkeys(turns), 0.0, []
    ends: dict[Turn, float] = {}
    while left:
        for turn in list(next_turns(left, ends, parallel)):
            node = turn.steps[0].node
            queued = (end - UNTIL_A_RUN_S for other, end in ends.items() if other.steps[0].node == node)
            ends[turn] = max([now, *queued]) + sum(judged.cost.seconds for judged in turn.steps)
        first = min(ends, key=ends.__getitem__)
        now = ends.pop(first)
        found.append(now)
        del left[first]
    return found
