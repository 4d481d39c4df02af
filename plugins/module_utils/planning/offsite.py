# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Offsite copies: what to change in the jobs of a node, and which copies a host has (docs/proxmox-ve.md §11)."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from ..model.cluster import Guest
from ..model.disk import DiskKind
from ..model.state import ClusterState
from .replication.freshness import AgeLimits, JobState, by_age

USUAL = AgeLimits(26 * 3600, 50 * 3600)
"""For copies whose schedule is unknown: one and two missed nights."""
_SNAPSHOT = re.compile(r"^rep_(.+)_(\d{4}-\d\d-\d\d_\d\d:\d\d:\d\d)$")
_VOLUME = re.compile(r"^(?:vm|subvol)-(\d+)-")


@dataclass(frozen=True, slots=True, kw_only=True)
class OffsiteJob:
    """What a job is to do. ``keep`` and ``keep_offsite``: numbers of snapshots; ``limit`` in KiB/s, 0 for none."""

    name: str
    destination: str
    schedule: str
    keep: int
    keep_offsite: int
    limit: int

    def options(self, vmid: int) -> list[str]:
        """What pve-zsync takes."""
        words = ["--source", str(vmid), "--dest", self.destination, "--name", self.name]
        words += ["--maxsnap", str(self.keep), "--dest-maxsnap", str(self.keep_offsite)]
        return words + (["--limit", str(self.limit)] if self.limit else [])

    def line(self, vmid: int) -> str:
        """Its line in the cron file, as pve-zsync writes it."""
        ending = "--method ssh --source-user root --dest-user root"
        return f"{self.schedule} root pve-zsync sync {' '.join(self.options(vmid))} {ending}"

    def matches(self, row: Mapping[str, Any]) -> bool:
        """Whether a job of ``zfs_info`` does all of it, enabled or not."""
        has = (row["destination"], row["schedule"], row["maxsnap"], row["dest_maxsnap"], row["limit"] or 0)
        return has == (self.destination, self.schedule, self.keep, self.keep_offsite, self.limit)


@dataclass(frozen=True, slots=True)
class JobStep:
    """``action``: remove, create, change, enable or copy; ``why`` completes "because"."""

    action: str
    vmid: int
    why: str


def steps(rows: Iterable[Mapping[str, Any]], wanted: OffsiteJob, vmids: Collection[int]) -> Iterator[JobStep]:
    """Return what is missing on a node, and nothing else.

    :param rows: its jobs. :param vmids: guests that are on it and are to be copied. Jobs of the same name for other
        guests are removed: those guests have moved away.
    """
    own = {int(row["source"]): row for row in rows if row["name"] == wanted.name and str(row["source"]).isdigit()}
    for vmid in sorted(own.keys() - set(vmids)):
        yield JobStep("remove", vmid, "the guest is not on this node or not to be copied")
    for vmid in sorted(set(vmids)):
        row = own.get(vmid)
        if row is None:
            yield JobStep("create", vmid, "there was no job")
        elif not wanted.matches(row):
            yield JobStep("change", vmid, "its settings differ")
        if row is not None and not row["enabled"]:
            yield JobStep("enable", vmid, "it was disabled")
        if row is None or not row["last_sync"]:
            yield JobStep("copy", vmid, "there was no copy from this node yet")
        elif row["state"] != "ok":
            yield JobStep("copy", vmid, f"the state of the last one is {row['state'] or 'unknown'}")


# ---------------------------------------------------------------- what the other host has


@dataclass(frozen=True, slots=True, kw_only=True)
class OffsiteCopy:
    """Copies of a guest on a host.

    :ivar copies: how many have all disks. :ivar last: Unix time of the newest of them, 0 for none.
    :ivar missing: keys of disks that the newest one lacks. :ivar foreign: a snapshot that makes the next copy fail.
    """

    guest: Guest
    host: str
    dataset: str
    name: str
    copies: int
    last: int
    missing: tuple[str, ...]
    foreign: str | None

    def row(self, now: int | None, limits: AgeLimits) -> dict[str, Any]:
        """For results."""
        age = max(0, now - self.last) if now is not None and self.last else None
        problems = [f"it lacks {', '.join(self.missing)}"] if self.missing else []
        if self.foreign:
            problems.append(f"the next copy will fail, because pve-zsync did not make {self.foreign}")
        state = JobState.UNKNOWN if self.last else JobState.NEVER
        if age is not None:
            limits = AgeLimits(limits.warn or USUAL.warn, limits.crit or max(limits.warn or 0, USUAL.crit or 0))
            state = by_age(age, limits.warn, limits.crit, failing=self.foreign is not None)
        return {
            "guest": self.guest.vmid,
            "label": self.guest.label,
            "host": self.host,
            "dataset": self.dataset,
            "name": self.name,
            "state": state.value,
            "copies": self.copies,
            "last_sync": self.last,
            "age_s": age,
            "problems": problems,
        }


def offsite_guests(facts: Mapping[str, Mapping[str, Any]]) -> set[int]:
    """Return the IDs of guests that have copies, from results of ``zfs_info`` by host."""
    return {vmid for _host, _dataset, vmid, _leaf, _row in _snapshots(facts)}


def _snapshots(facts: Mapping[str, Mapping[str, Any]]) -> Iterator[tuple[str, str, int, str, Mapping[str, Any]]]:
    for host, found in facts.items():
        for row in found.get("snapshots") or ():
            dataset, _slash, leaf = str(row["dataset"]).rpartition("/")
            if match := _VOLUME.match(leaf):
                yield host, dataset, int(match[1]), leaf, row


def offsite_copies(facts: Mapping[str, Mapping[str, Any]], state: ClusterState) -> Iterator[OffsiteCopy]:
    """Return the copies of each guest on each host.

    :param facts: results of ``zfs_info`` by host, with all snapshots, oldest first.
    """
    runs: dict[tuple[int, str, str, str], dict[str, dict[str, int]]] = defaultdict(lambda: defaultdict(dict))
    newest: dict[tuple[str, str, str], Mapping[str, Any]] = {}
    for host, dataset, vmid, leaf, row in _snapshots(facts):
        newest[host, dataset, leaf] = row
        if match := _SNAPSHOT.match(row["name"]):
            runs[vmid, host, dataset, match[1]][match[2]][leaf] = int(row["creation"] or 0)
    for (vmid, host, dataset, name), by_stamp in sorted(runs.items()):
        guest = state.guest(vmid)
        if guest is None:
            continue
        last = by_stamp[max(by_stamp)]
        needed = _disks(state, vmid) or {leaf: leaf for leaf in last}
        complete = [max(held.values()) for held in by_stamp.values() if needed.keys() <= held.keys()]
        tops = (newest[host, dataset, leaf] for leaf in last)
        foreign = next((f"{row['dataset']}@{row['name']}" for row in tops if not _SNAPSHOT.match(row["name"])), None)
        yield OffsiteCopy(
            guest=guest,
            host=host,
            dataset=dataset,
            name=name,
            copies=len(complete),
            last=max(complete, default=0),
            missing=tuple(key for leaf, key in needed.items() if leaf not in last),
            foreign=foreign,
        )


def _disks(state: ClusterState, vmid: int) -> dict[str, str]:
    """Keys of the disks that backups include, by the last part of their volume. pve-zsync leaves out the same ones."""
    config = state.config(vmid)
    disks = [disk for disk in config.disks if disk.attached and disk.backup] if config is not None else []
    return {disk.volid.rpartition(":")[2].rpartition("/")[2]: disk.key for disk in disks if disk.kind not in _NO_DATA}


_NO_DATA = frozenset({DiskKind.CLOUDINIT, DiskKind.BIND, DiskKind.DEVICE})
