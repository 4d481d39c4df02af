# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the listing of a node's datasets does not show: the tags of holds, and whether files have changed."""

from __future__ import annotations

import itertools
import shlex
from collections.abc import Collection, Iterator
from dataclasses import replace

from ...planning.recovery.datasets import Dataset, NodeDatasets
from ..zfs.output import holds
from .shell import ClusterShell

DIFF_S = 20
"""A filesystem counts as changed if it takes longer to compare."""
_AT_A_TIME = 200


def with_details(shell: ClusterShell, node: str, datasets: NodeDatasets, vmids: Collection[int]) -> dict[str, Dataset]:
    """Return the datasets, with the details for the disks of guests that are on other nodes.

    Reading the files of a container's replica writes access times. They do not count as ``written``.
    """
    disks = [disk for disk in datasets.values() if disk.owner in vmids]
    held = [f"{disk.name}@{item.name}" for disk in disks for item in disk.snapshots if item.held]
    listings = [("zfs", "holds", "-H", *held[start : start + _AT_A_TIME]) for start in range(0, len(held), _AT_A_TIME)]
    tags = holds("\n".join(output.text for output in shell.run(node, *listings)))
    steps = [step for disk in disks for step in _steps_to_compare(disk)]
    outputs = shell.run(node, *(_first_change(*step) for step in steps))
    same = {end for (_start, end), output in zip(steps, outputs, strict=True) if not (output.rc or output.text.strip())}
    found = dict(datasets)
    for disk in disks:
        snapshots = []
        for item in disk.snapshots:
            name = f"{disk.name}@{item.name}"
            snapshots.append(
                replace(item, holds=tuple(tags.get(name, ())), written=0 if name in same else item.written)
            )
        found[disk.name] = replace(disk, snapshots=tuple(snapshots), written=0 if disk.name in same else disk.written)
    return found


def _steps_to_compare(disk: Dataset) -> Iterator[tuple[str, str]]:
    """Yield the start and the end of each step after the last replication in which something was written."""
    last = next((item for item in reversed(disk.snapshots) if item.time), None)
    if last is None or not disk.filesystem or disk.locked_by:
        return
    states = [(f"{disk.name}@{item.name}", item.written) for item in (last, *disk.after(last.name))]
    for (start, _before), (end, written) in itertools.pairwise([*states, (disk.name, disk.written)]):
        if written != 0:
            yield start, end


def _first_change(start: str, end: str) -> tuple[str, ...]:
    compare = shlex.join(["timeout", str(DIFF_S), "zfs", "diff", "-H", start, end])
    return "bash", "-o", "pipefail", "-c", f"{compare} | head -n 1"
