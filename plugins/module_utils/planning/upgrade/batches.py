# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The moves of an upgrade that empty no node, in parts around which the user's own tasks can run."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

from ..placement.plan import How, Move, Plan, Proof, Step


@dataclass(frozen=True, slots=True, kw_only=True)
class Batch:
    """Moves that are carried out together, as a plan with at most one step.

    :ivar row: the name of the report's row for these moves.
    :ivar node: the node that the guests leave for a new QEMU, or else the node that they go to; empty for several.
    """

    plan: Plan
    row: str
    heading: str
    node: str = ""

    @property
    def renews(self) -> bool:
        """Whether the moves are there to give VMs a newer QEMU."""
        return any(step.renews for step in self.plan.steps)


def as_one_step(plan: Plan, steps: Sequence[Step]) -> Plan:
    """Return a plan with the steps as one, so that their moves share the limits and the room on their targets."""
    numbers = {step.number for step in steps}
    moves = {move.id: move for move in plan.moves if move.step in numbers and move.how is not How.FAILBACK}
    step = replace(
        steps[0],
        number=1,
        node=steps[0].node if len(steps) == 1 else "",
        moves=tuple(moves),
        seconds=max(step.seconds for step in steps),
        bytes=sum(move.bytes for move in moves.values()),
    )
    renumbered = []
    for move in sorted(moves.values(), key=lambda move: move.start):
        after = tuple(other for other in move.after if other in moves)
        renumbered.append(replace(move, step=1, after=after))
    stays = tuple(replace(stay, step=1) for stay in plan.stays if stay.step in numbers)
    return replace(plan, steps=(step,), moves=tuple(renumbered), stays=stays)


def split_by_node(batch: Batch) -> list[Batch]:
    """Split a batch, so that the user's tasks get the guests of one node at a time, as they do in a drain."""
    plan = replace(batch.plan, proof=Proof())
    if batch.node or not plan.moves:
        return [replace(batch, plan=plan)]
    parts = []
    for number, moves in enumerate(_group_by_target(plan.moves), 1):
        seconds = max(move.end for move in moves) - moves[0].start
        part = as_one_step(replace(plan, moves=tuple(moves), stays=()), [replace(plan.steps[0], seconds=seconds)])
        parts.append(replace(batch, plan=part, row=f"{batch.row}.{number}", node=moves[0].target))
    # The last part reports on the whole.
    last = parts[-1]
    parts[-1] = replace(last, plan=replace(last.plan, stays=plan.stays), row=batch.row)
    return parts


def _group_by_target(moves: Sequence[Move]) -> Iterator[list[Move]]:
    """Yield the moves in groups with one target, in an order that keeps their dependencies.

    A node has several groups if some of its guests have to wait for others to make room.
    """
    waiting = {move.id: move for move in sorted(moves, key=lambda move: (move.start, move.id))}
    while waiting:
        first, *others = waiting.values()
        part = [waiting.pop(first.id)]
        for move in others:
            if move.target == first.target and waiting.keys().isdisjoint(move.after):
                part.append(waiting.pop(move.id))
        yield part
