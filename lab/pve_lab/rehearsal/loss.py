# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Whether guests or disks were lost: compares the state of a cluster with an earlier one, and trusts nothing else."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from pve_lab.guests.drives import drives
from pve_lab.pve.cluster import Cluster


@dataclass(frozen=True, slots=True)
class Belongings:
    """A guest, its disks whose volumes exist (key → volume), and the nodes on which it runs."""

    label: str
    node: str
    disks: dict[str, str]
    runs_on: tuple[str, ...]


def take_stock(cluster: Cluster) -> dict[int, Belongings]:
    """Return all guests by their number."""
    runs: dict[int, list[str]] = {}
    for node in cluster.nodes.values():
        for process in node.running.values():
            # A process that waits for the memory of a migration, or has sent it, is not the guest.
            if process.qmpstatus not in {"inmigrate", "postmigrate"}:
                runs.setdefault(process.vmid, []).append(node.name)
    found = {}
    for vmid, entry in cluster.fs.vmlist.items():
        config = cluster.config(entry).current
        disks = {
            drive.key: drive.volid
            for drive in drives(config, entry.type, unused=True)
            if not drive.cdrom and cluster.storages.find(drive.volid, entry.node) is not None
        }
        label = f"{vmid} {config.get('name') or config.get('hostname') or ''}".rstrip()
        found[vmid] = Belongings(label, entry.node, disks, tuple(runs.pop(vmid, ())))
    for vmid, nodes in runs.items():
        found[vmid] = Belongings(str(vmid), "", {}, tuple(nodes))
    return found


def losses(before: Mapping[int, Belongings], after: Mapping[int, Belongings]) -> Iterator[str]:
    """A sentence for each guest that is gone or runs twice, and for each disk that is gone."""
    for vmid, old in before.items():
        new = after.get(vmid)
        if new is None or not new.node:
            yield f"{old.label} is gone. It was on {old.node}."
            continue
        for key, volume in old.disks.items():
            if key not in new.disks:
                yield f"{key} of {old.label} is gone. It was {volume} on {old.node}."
    for new in after.values():
        if len(new.runs_on) > 1:
            yield f"{new.label} runs on {' and '.join(new.runs_on)} at the same time."
        elif new.runs_on and new.node and new.runs_on[0] != new.node:
            yield f"{new.label} runs on {new.runs_on[0]}, but belongs to {new.node}."
