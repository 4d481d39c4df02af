# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which of the clones that are in the way of a recovery the operator may be told to destroy."""

from __future__ import annotations

from collections.abc import Iterable

from ...model.storage.storage_types import ZFS
from ...model.storage.storages import SeenVolume
from ...model.verdicts.unused import VolumeUse, VolumeUsers
from ...model.zfs.datasets import Dataset, NodeDatasets
from .context import Recovery, read_state


def unused_clones(run: Recovery, node: str, datasets: NodeDatasets, disks: Iterable[Dataset]) -> frozenset[str]:
    """Return the clones of these disks that are proven to be unused. One may be the disk of a guest."""
    clones = sorted({name for disk in disks for item in disk.snapshots for name in item.clones})
    if not clones:
        return frozenset()
    state = read_state(run.session, "guest_configs", "tasks", "replication")
    storages = {item.where: item.id for item in state.storages if item.type == ZFS}
    users = VolumeUsers(state)
    unused = set()
    for clone in clones:
        parent, _slash, name = clone.rpartition("/")
        if parent in storages and clone in datasets:
            verdict = users.judge(SeenVolume(node, f"{storages[parent]}:{name}"))
            if verdict.use is VolumeUse.UNUSED:
                unused.add(clone)
    return frozenset(unused)
