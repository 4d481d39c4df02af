# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds wanted replicas on a node from which the same file removes their storage."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from ...common.propstring import parse_list
from ...model.storage.zfs_storage import ZfsDefinition
from ...model.verdicts.replica import replicated_disks
from .found import FoundCluster
from .replicas import Rules, compare_replicas


def may_remove_nodes(row: Mapping[str, Any], wishes: Sequence[ZfsDefinition]) -> bool:
    """Return whether the file may take a storage from a node, so that the disks of guests have to be read."""
    present = set(parse_list(row.get("nodes")))
    for want in wishes:
        if want.id == row["storage"] and want.nodes:
            return not present or not present <= set(want.nodes)
    return False


def cut_off_replicas(found: FoundCluster, wishes: Sequence[ZfsDefinition], rules: Rules) -> Iterator[str]:
    """Yield a sentence for each wanted replica on a node that a wanted storage leaves out."""
    narrowed = {want.id: want.nodes for want in wishes if want.nodes and want.id in found.zfs}
    for item in compare_replicas(found, rules, exact=False):
        storages = {str(disk.storage) for disk in replicated_disks(found.state, item.guest.vmid)}
        for name in sorted(storages & narrowed.keys()):
            for node in sorted(item.wanted.keys() - set(narrowed[name])):
                yield (
                    f"The file contradicts itself: it wants a replica of {item.guest.label} on {node}, but the storage"
                    f" {name} without {node}. Add the node to the storage, or remove it from the replication rule."
                )
