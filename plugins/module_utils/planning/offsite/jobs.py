# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What to change in the pve-zsync jobs of a node, and what must not be copied (docs/proxmox-ve.md §11)."""

from __future__ import annotations

from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from ...model.storage.disk import Disk
from .layout import Datasets, holds_data, is_sent, job_snapshot_times, leaf_name, names_collide


@dataclass(frozen=True, slots=True, kw_only=True)
class OffsiteJob:
    """What a job is to do. ``keep`` and ``keep_offsite``: numbers of snapshots; ``limit`` in KiB/s, 0 for none."""

    name: str
    destination: str
    schedule: str
    keep: int
    keep_offsite: int
    limit: int
    by_storage: bool = False

    def options(self, vmid: int) -> list[str]:
        """Return the arguments of ``pve-zsync`` for a guest's job."""
        arguments = ["--source", str(vmid), "--dest", self.destination, "--name", self.name]
        arguments += ["--maxsnap", str(self.keep), "--dest-maxsnap", str(self.keep_offsite)]
        if self.limit:
            arguments += ["--limit", str(self.limit)]
        arguments += ["--method", "ssh", "--source-user", "root", "--dest-user", "root"]
        if self.by_storage:
            arguments.append("--prepend-storage-id")
        return arguments

    def line(self, vmid: int) -> str:
        """Return a guest's line in the cron file, as pve-zsync writes it."""
        return f"{self.schedule} root pve-zsync sync {' '.join(self.options(vmid))}"

    def matches(self, row: Mapping[str, Any]) -> bool:
        """Return whether a job from ``zfs_info`` has all of these settings, enabled or not."""
        has = (row["destination"], row["schedule"], row["maxsnap"], row["dest_maxsnap"], row["limit"] or 0)
        wants = (self.destination, self.schedule, self.keep, self.keep_offsite, self.limit)
        return has == wants and row["prepend_storage_id"] == self.by_storage


@dataclass(frozen=True, slots=True)
class JobStep:
    """One step for a guest's offsite job.

    :ivar action: ``remove``, ``create``, ``change``, ``rename``, ``enable``, ``disable`` or ``copy``.
    :ivar why: the reason for the step, as a clause that follows "because".
    """

    action: str
    vmid: int
    why: str


@dataclass(frozen=True, slots=True)
class CopyObstacle:
    """Why a guest cannot be copied. ``harmful`` says that its job could overwrite data that is not a copy."""

    kind: str
    cause: str
    harmful: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class CopyLayout:
    """Where the offsite copies of a guest go.

    :ivar renames: old and new names of copies, so that they continue incrementally.
    :ivar skipped: keys of disks that belong in a backup, but that pve-zsync leaves out.
    :ivar uncopied: keys of disks that the server does not have yet.
    :ivar sources: the dataset of each disk that is sent.
    """

    by_storage: bool = False
    renames: tuple[tuple[str, str], ...] = ()
    obstacle: CopyObstacle | None = None
    skipped: tuple[str, ...] = ()
    uncopied: tuple[str, ...] = ()
    sources: Mapping[str, str] = field(default_factory=dict, compare=False)


@dataclass(frozen=True, slots=True)
class JobScope:
    """Which jobs a run may remove.

    :ivar selected: the guests that the run is about, on whichever node they are.
    :ivar others: what becomes of the jobs of all other guests: ``keep``, ``warn`` or ``remove``.
    """

    selected: Container[int] = ()
    others: str = "remove"

    def may_remove(self, vmid: int, existing: Container[int]) -> bool:
        """Return whether this run may remove a guest's job.

        :param existing: all guests of the cluster, as root sees them.
        """
        if vmid in self.selected or self.others == "remove":
            return True
        return self.others == "warn" and vmid not in existing


def own_jobs(rows: Iterable[Mapping[str, Any]], name: str) -> dict[int, Mapping[str, Any]]:
    """Return the jobs of that name by guest. Jobs can also have a dataset as their source."""
    return {int(row["source"]): row for row in rows if row["name"] == name and str(row["source"]).isdigit()}


def offsite_job_steps(
    row: Mapping[str, Any] | None, wanted: OffsiteJob, vmid: int, layout: CopyLayout
) -> Iterator[JobStep]:
    """Yield the steps that bring a guest's offsite job and its copies up to date.

    :param row: the guest's existing job, from ``zfs_info``; None if it has none.
    """
    rename = bool(layout.renames)
    if row is None:
        yield JobStep("create", vmid, "there was no job")
    elif not wanted.matches(row):
        yield JobStep("change", vmid, "its settings differ")
    # After the change: the old job would start new copies, and remove the snapshots that the renamed ones need.
    if rename:
        yield JobStep("rename", vmid, "its copies belong in another folder on the server")
    if row is not None and not row["enabled"]:
        yield JobStep("enable", vmid, "it was disabled")
    if row is None or not row["last_sync"]:
        yield JobStep("copy", vmid, "there was no copy from this node yet")
    elif row["state"] != "ok":
        yield JobStep("copy", vmid, f"the state of the last copy is {row['state'] or 'unknown'}")
    elif rename or row["prepend_storage_id"] != wanted.by_storage:
        yield JobStep("copy", vmid, "its disks have changed")
    elif layout.uncopied:
        yield JobStep("copy", vmid, f"the last copy lacks {', '.join(layout.uncopied)}")


def plan_layout(
    job: OffsiteJob, disks: Sequence[Disk], pools: Mapping[str, str], *, here: Datasets, there: Datasets, running: bool
) -> CopyLayout:
    """Decide where a guest's disks go on the server, what is renamed, and what prevents the copy.

    :param pools: the dataset of each ZFS storage.
    :param here: datasets of the node.
    :param there: the guest's datasets on the server, relative to the destination.
    :param running: whether the guest's job is copying now, so that snapshots come and go.
    """
    skipped = tuple(disk.key for disk in disks if holds_data(disk) and disk.backup and not is_sent(disk))
    disks = list(filter(is_sent, disks))
    not_on_zfs = [disk for disk in disks if disk.storage not in pools]
    if len(not_on_zfs) == len(disks):
        cause = "none of its disks is on a ZFS storage, or they are linked clones or have backup=0"
        return CopyLayout(obstacle=CopyObstacle("unsupported", cause))
    if not_on_zfs:
        cause = f"{not_on_zfs[0].key} is not on a ZFS storage ({not_on_zfs[0].volid}). Set backup=0 to leave it out"
        return CopyLayout(obstacle=CopyObstacle("unsupported", cause))
    copies = [
        name for name, snapshots in there.items() if job_snapshot_times(snapshots, job.name) and name.count("/") <= 1
    ]
    folders = {name.partition("/")[0] for name in copies if "/" in name}
    by_storage = names_collide(disks) or len(folders) > 1
    sources = {disk.key: f"{pools[str(disk.storage)]}/{leaf_name(disk.volid)}" for disk in disks}
    renames, obstacles, uncopied = [], [], []
    for disk in disks:
        volume = leaf_name(disk.volid)
        node_snapshots = here.get(sources[disk.key], {})
        target = f"{disk.storage}/{volume}" if by_storage else volume
        if target not in there:
            related = [
                name
                for name in copies
                if leaf_name(name) == volume and {*node_snapshots.values()} & {*there[name].values()}
            ]
            if related:
                renames.append((related[0], target))
            else:
                uncopied.append(disk.key)
        elif running and job_snapshot_times(node_snapshots, job.name):
            # A dataset has no snapshot until its first stream has arrived.
            continue
        elif found := _copy_conflict(job, disk, node_snapshots, target, there[target]):
            obstacles.append(found)
    worst = max(obstacles, key=lambda item: item.harmful, default=None)
    return CopyLayout(
        by_storage=by_storage,
        renames=tuple(renames),
        obstacle=worst,
        skipped=skipped,
        uncopied=tuple(uncopied),
        sources=sources,
    )


def _copy_conflict(
    job: OffsiteJob, disk: Disk, own: Mapping[str, str], target: str, held: Mapping[str, str]
) -> CopyObstacle | None:
    """Return why an existing dataset on the server cannot take the next copy of a disk, or None.

    :param own, held: the GUIDs of the snapshots by name, of the disk on the node and of the dataset on the server.
    """
    host, dataset = split_destination(job.destination)
    name = f"{dataset}/{target}"
    common = [snapshot for snapshot, guid in held.items() if guid in own.values()]
    if common:
        newest = list(held)[-1]
        cause = (
            f"{disk.key} does not have {name}@{newest}, the newest snapshot on {host}. Remove it, or rename the copy"
        )
        return None if newest in common else CopyObstacle("conflict", cause)
    if job_snapshot_times(held, job.name):
        return CopyObstacle(
            "conflict",
            f"{disk.key} lost its snapshots, as in a live migration, or the copy is of another guest with this ID."
            f" Rename {name} on {host} to copy all data again",
        )
    return CopyObstacle(
        "conflict",
        f"{name} exists on {host} and is not a copy of {disk.key}, so pve-zsync could overwrite it."
        " Choose another dataset, or rename it there",
        harmful=True,
    )


def split_destination(destination: str) -> tuple[str, str]:
    """Return the address and the dataset of ``backup1:vault/offsite`` or ``[2001:db8::9]:vault/offsite``."""
    host, _colon, dataset = destination.partition("]:" if destination.startswith("[") else ":")
    return host.removeprefix("["), dataset
