# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which offsite copies a host has, and whether they have all disks of their guests (docs/proxmox-ve.md §11)."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from ...model.cluster.resources import Guest
from ...model.guests.backup import match_copy_to_guest
from ...model.guests.identity import Sameness
from ...model.state import ClusterState
from ...model.storage.disk import Disk
from ...model.zfs.zfs_facts import pool_errors
from ..replication.freshness import AgeLimits, JobState, state_by_age, worst_state
from .layout import SNAPSHOT, dataset_owner, holds_data, leaf_name, locate_copies, names_collide

USUAL = AgeLimits(26 * 3600, 50 * 3600)
"""The age limits for copies whose schedule is unknown: one and two missed nights."""


@dataclass(frozen=True, slots=True, kw_only=True)
class OffsiteCopy:
    """Copies of a guest on a host.

    :ivar copies: the number of copies that have all disks except the ``uncopied`` ones, which no copy has.
    :ivar last: the Unix time of the newest such copy; 0 for none.
    :ivar missing: the keys of the disks that the newest copy lacks.
    :ivar foreign: a snapshot that makes the next copy fail.
    :ivar errors: the errors of the pool that holds the copies.
    :ivar job_node: the node that has the guest's job, if the guest has left that node.
    """

    guest: Guest
    host: str
    dataset: str
    name: str
    copies: int
    last: int
    missing: tuple[str, ...]
    uncopied: tuple[str, ...] = ()
    foreign: str | None
    errors: str | None = None
    job_node: str = ""

    def row(self, now: int | None, limits: AgeLimits) -> dict[str, Any]:
        """Return the copies as a row of a result, with their state, age and problems."""
        age = max(0, now - self.last) if now is not None and self.last else None
        problems = [f"it lacks {', '.join(self.missing)}"] if self.missing else []
        if self.foreign:
            problems.append(f"the next copy will fail, because pve-zsync did not make {self.foreign}")
        state = JobState.UNKNOWN if self.last else JobState.NEVER
        if age is not None:
            limits = AgeLimits(limits.warn or USUAL.warn, limits.crit or max(limits.warn or 0, USUAL.crit or 0))
            state = state_by_age(age, limits.warn, limits.crit, failing=self.foreign is not None)
        if self.uncopied:
            state = worst_state((state, JobState.FAILING))
        if self.job_node:
            problems.append(f"its job is on {self.job_node}, and it is on {self.guest.node}: run offsite_copies again")
            state = worst_state((state, JobState.FAILING))
        if self.errors:
            problems.append(f"its pool has {self.errors}")
            state = worst_state((state, JobState.WARN))
        return {
            "guest": self.guest.vmid,
            "label": self.guest.label,
            "host": self.host,
            "dataset": self.dataset,
            "name": self.name,
            "state": state.value,
            "copies": self.copies,
            "uncopied": list(self.uncopied),
            "last_sync": self.last,
            "age_s": age,
            "problems": problems,
        }


def offsite_guests(facts: Mapping[str, Mapping[str, Any]]) -> set[int]:
    """Return the IDs of guests that have copies, from results of ``zfs_info`` by host."""
    return {vmid for _host, vmid, _row in _guest_snapshots(facts)}


def unread_servers(facts: Mapping[str, Mapping[str, Any]]) -> list[str]:
    """Return the hosts that did not answer, or have no ZFS pool any more."""
    return sorted(host for host, found in facts.items() if "snapshots" not in found or found.get("pools") == [])


def _guest_snapshots(facts: Mapping[str, Mapping[str, Any]]) -> Iterator[tuple[str, int, Mapping[str, Any]]]:
    """Yield the host, the VMID and the row of each snapshot of a guest's dataset."""
    for host, found in facts.items():
        for row in found.get("snapshots") or ():
            if (vmid := dataset_owner(str(row["dataset"]))) is not None:
                yield host, vmid, row


def offsite_copies(
    facts: Mapping[str, Mapping[str, Any]], state: ClusterState, deleted_at: Mapping[int, int] | None = None
) -> Iterator[OffsiteCopy]:
    """Return the copies of each guest on each host.

    :param facts: results of ``zfs_info`` by host, with all snapshots, oldest first.
    :param deleted_at: when each ID last lost its guest. Copies that may be of an earlier guest do not count.
    """
    created: dict[tuple[int, str, str], dict[str, dict[str, int]]] = defaultdict(lambda: defaultdict(dict))
    newest: dict[tuple[str, str], str] = {}
    for host, vmid, row in _guest_snapshots(facts):
        newest[host, row["dataset"]] = row["name"]
        sameness = match_copy_to_guest(state.config(vmid), int(row["creation"] or 0), (deleted_at or {}).get(vmid, 0))
        if sameness is Sameness.SAME and (match := SNAPSHOT.match(row["name"])):
            created[vmid, host, match[1]][row["dataset"]][match[2]] = int(row["creation"] or 0)
    for (vmid, host, name), volumes in sorted(created.items()):
        guest, config = state.guest(vmid), state.config(vmid)
        if guest is None:
            continue
        nodes = sorted(place.node for place in state.offsite_of(vmid) if place.job == name)
        disks = [disk for disk in config.disks if holds_data(disk) and disk.backup] if config is not None else []
        for dataset, by_time in sorted(_group_by_run(volumes, disks).items()):
            last = by_time[max(by_time)]
            # A disk that was added later does not make the earlier copies worthless.
            located = {key for held in by_time.values() for key in locate_copies(disks, held)}
            copied = [disk for disk in disks if disk.key in located]
            complete = [held for held in by_time.values() if len(locate_copies(disks, held)) == len(copied or disks)]
            if not disks:
                # The guest's node does not answer. An interrupted copy has fewer disks than the one before.
                needed = {volume for time in sorted(by_time)[-2:] for volume in by_time[time]}
                complete = [held for held in complete if needed <= held.keys()]
            newest_snapshots = {f"{dataset}/{volume}": newest[host, f"{dataset}/{volume}"] for volume in last}
            foreign = [
                f"{volume}@{snapshot}" for volume, snapshot in newest_snapshots.items() if not SNAPSHOT.match(snapshot)
            ]
            yield OffsiteCopy(
                guest=guest,
                host=host,
                dataset=dataset,
                name=name,
                copies=len(complete),
                last=max((max(held.values()) for held in complete), default=0),
                missing=tuple(disk.key for disk in disks if disk.key not in locate_copies(disks, last)),
                uncopied=tuple(disk.key for disk in disks if disk not in copied),
                foreign=foreign[0] if foreign else None,
                errors=pool_errors(facts[host]).get(dataset.partition("/")[0]),
                job_node=nodes[0] if nodes and guest.node not in nodes else "",
            )


def _group_by_run(
    volumes: Mapping[str, Mapping[str, int]], disks: Collection[Disk]
) -> dict[str, dict[str, dict[str, int]]]:
    """Group the creation times of a job's snapshots by destination, time of the copy and dataset."""
    folders = {_parent_dataset(volume) for volume in volumes}
    storages = {disk.storage for disk in disks}
    found: dict[str, dict[str, dict[str, int]]] = defaultdict(lambda: defaultdict(dict))
    for volume, snapshots in volumes.items():
        folder = _parent_dataset(volume)
        siblings = {
            leaf_name(item) for item in folders if "/" in item and _parent_dataset(item) == _parent_dataset(folder)
        }
        # Without the configuration, a copy that is spread over several folders is the only sign.
        spread = any(
            _parent_dataset(other) != folder and snapshots.keys() & held.keys() for other, held in volumes.items()
        )
        named = bool(siblings & storages)
        by_storage = (named or spread) if len(siblings) > 1 else (named and names_collide(disks))
        destination = _parent_dataset(folder) if by_storage else folder
        for time, creation in snapshots.items():
            found[destination][time][volume.removeprefix(f"{destination}/")] = creation
    return found


def _parent_dataset(dataset: str) -> str:
    return dataset.rpartition("/")[0]
