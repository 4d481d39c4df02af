# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the listing of a node's datasets does not show: the tags of holds, and whether data has changed."""

from __future__ import annotations

import itertools
import shlex
from collections.abc import Collection, Iterator
from dataclasses import replace
from typing import NamedTuple

from ...model.zfs.datasets import Dataset, NodeDatasets
from ..zfs.output import parse_holds
from .shell import ClusterShell

DIFF_S = 20
"""Seconds that a comparison of two ZFS states may take. If it takes longer, the data counts as changed."""
FEW_BLOCKS = 2**17
"""The most bytes written to a volume for which it is still compared. With more, the volume counts as changed."""
EMPTY_STREAM = "624"
"""The bytes of a ZFS stream that has only its first and its last record, as ``wc -c`` prints them."""
_AT_A_TIME = 200


def with_details(shell: ClusterShell, node: str, datasets: NodeDatasets, vmids: Collection[int]) -> dict[str, Dataset]:
    """Return the datasets with the hold tags, and the real changes, of these guests' disks.

    Reading the files of a container's replica writes access times, and a rollback may write a header. Neither counts as
    ``written``.

    :param vmids: guests that are on other nodes.
    """
    disks = [disk for disk in datasets.values() if disk.owner in vmids]
    held = [f"{disk.name}@{item.name}" for disk in disks for item in disk.snapshots if item.held]
    listings = [("zfs", "holds", "-H", *held[start : start + _AT_A_TIME]) for start in range(0, len(held), _AT_A_TIME)]
    tags = parse_holds("\n".join(output.text for output in shell.run(node, *listings)))
    steps = [step for disk in disks for step in _comparisons(disk)]
    outputs = shell.run(node, *(("bash", "-o", "pipefail", "-c", step.line) for step in steps))
    answers = zip(steps, outputs, strict=True)
    same = {step.end for step, output in answers if not output.rc and output.text.strip() == step.if_same}
    found = dict(datasets)
    for disk in disks:
        snapshots = []
        for item in disk.snapshots:
            name = f"{disk.name}@{item.name}"
            snapshots.append(
                replace(item, holds=tuple(tags.get(name, ())), written=0 if name in same else item.written)
            )
        touched = disk.name in same
        written = 0 if touched else disk.written
        found[disk.name] = replace(disk, snapshots=tuple(snapshots), written=written, only_touched=touched)
    return found


class _Comparison(NamedTuple):
    """A shell command that tells whether a snapshot or disk differs from the state before it.

    :ivar end: the name of the snapshot or disk that is compared with the state before it.
    :ivar if_same: the output of the command if the data is the same.
    """

    end: str
    line: str
    if_same: str


def _comparisons(disk: Dataset) -> Iterator[_Comparison]:
    """Yield a comparison for each state after the last replication in which something was written."""
    last = next((item for item in reversed(disk.snapshots) if item.time), None)
    if last is None or disk.locked_by:
        return
    states = [(f"{disk.name}@{item.name}", item.written) for item in (last, *disk.after(last.name))]
    for (start, _before), (end, written) in itertools.pairwise([*states, (disk.name, disk.written)]):
        ends = shlex.join([start, end])
        if written and disk.filesystem:
            yield _Comparison(end, f"timeout {DIFF_S} zfs diff -H {ends} | head -n 1", "")
        elif written and written <= FEW_BLOCKS:
            yield _Comparison(end, f"timeout {DIFF_S} zfs send -i {ends} | wc -c", EMPTY_STREAM)
