# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``pve-zsync`` on a node (docs/proxmox-ve.md §11): its files, its snapshots, and how it fails."""

from __future__ import annotations

import json
import re
import shlex
from dataclasses import dataclass, replace
from typing import Any

from pve_lab.control import shell_command
from pve_lab.errors import Exit
from pve_lab.guests.drives import Drive, drives
from pve_lab.guests.migrate.copy import take_snapshot
from pve_lab.pve.cluster import Cluster
from pve_lab.pve.node import Node
from pve_lab.pve.pmxcfs import VmEntry
from pve_lab.pve.storage import Backing
from pve_lab.remote_shell import reach
from pve_lab.zfs_shell import zfs_create
from pve_lab.zfs_stream import OutOfSpace, dataset_place, receive

CRON, STATE = "/etc/cron.d/pve-zsync", "/var/lib/pve-zsync/sync_state"
HEADER = "SHELL=/bin/sh\nPATH=/usr/local/sbin:/usr/local/bin:/sbin:/bin:/usr/sbin:/usr/bin\n\n"
SYNC_SECONDS = 3.0
_PLACE = re.compile(r"(?:(\[[^\]]+\]|[\w.-]+):)?(\d+|[\w-]+(?:/.+)?)")
_SKIPPED = re.compile(r"backup=(?:0|no|off|false)")


@dataclass(slots=True)
class Job:
    """What is typed, or in a line of the cron file."""

    options: dict[str, str]

    @property
    def source(self) -> str:
        return self.options.get("source", "")

    @property
    def name(self) -> str:
        return self.options.get("name", "default")

    @property
    def host(self) -> str:
        match = _PLACE.fullmatch(self.options.get("dest", ""))
        return (match[1] or "").strip("[]") if match else ""

    @property
    def dataset(self) -> str:
        match = _PLACE.fullmatch(self.options.get("dest", ""))
        return match[2] if match else ""

    def keeps(self, option: str) -> int:
        return int(self.options.get(option) or self.options.get("maxsnap") or 1)

    def line(self, schedule: str = "*/15 * * * *") -> str:
        words = f"{schedule} root pve-zsync sync --source {self.source} --dest {self.options['dest']}"
        words += f" --name {self.name} --maxsnap {self.options.get('maxsnap', '1')}"
        words += "".join(f" --{key} {self.options[key]}" for key in ("dest-maxsnap", "limit") if key in self.options)
        prepend = " --prepend-storage-id" if "prepend-storage-id" in self.options else ""
        return f"{words} --method {'ssh' if self.host else 'local'} --source-user root --dest-user root{prepend}\n"


def _typed(words: list[str]) -> Job:
    options: dict[str, str] = {}
    for word, following in zip(words, [*words[1:], ""], strict=True):
        if word.startswith("--"):
            name, equals, value = word[2:].partition("=")
            options[name] = value if equals else "" if following.startswith("--") else following
    return Job(options)


def _lines(node: Node) -> list[str]:
    if "pve-zsync" not in node.packages:
        raise Exit(127, "sh: 1: pve-zsync: not found\n")
    return node.files.setdefault(CRON, "").splitlines(keepends=True)


def _jobs(node: Node) -> dict[tuple[str, str], Job]:
    found = [_typed(shlex.split(line.lstrip("#"))) for line in _lines(node) if "--source" in line]
    return {(job.source, job.name): job for job in sorted(found, key=lambda job: (job.source, job.name))}


def _states(node: Node) -> dict[str, Any]:
    states: dict[str, Any] = json.loads(node.files.setdefault(STATE, "{}"))
    return states


def _note(node: Node, job: Job, **values: Any) -> None:
    """Only jobs in the cron file have a state: an ad-hoc copy leaves no trace there."""
    if (job.source, job.name) in _jobs(node):
        states = _states(node)
        row = states.setdefault(job.source, {}).setdefault(job.name, {})
        row |= {"instance_id": None, **values}
        node.files[STATE] = json.dumps(states, separators=(",", ":"))


def _known(node: Node, job: Job) -> None:
    if (job.source, job.name) not in _jobs(node):
        raise Exit(255, f"Job  with source {job.source} and name {job.name} does not exist\n")


def _is(line: str, job: Job) -> bool:
    return f"source {job.source} " in line and f"name {job.name} " in line


# ---------------------------------------------------------------- commands


@shell_command("pve-zsync create")
def create(cluster: Cluster, node: Node, words: list[str]) -> str:
    """With ``--skip`` no first copy is made. If that fails, the job is removed again, and the exit code is 0."""
    job = _typed(words)
    if not _PLACE.fullmatch(job.options.get("dest", "")):
        place = job.options.get("dest", "")
        raise Exit(22, f"{place} : is not a valid input! Use [IP:]<VMID> or [IP:]<ZFSPool>[/Path]\n")
    host = _other(cluster, node, job, f"ssh-copy-id -i ~/.ssh/id_rsa.pub root@{job.host}", 1)
    if dataset_place(cluster, host, job.dataset) is None:
        raise Exit(1, f"Pool {job.dataset} does not exist\n")
    guest = _guest(cluster, node, job, 2)
    if (job.source, job.name) in _jobs(node):
        raise Exit(255, "Config already exists\n")
    _disks(cluster, node, guest)
    node.files[CRON] = ("" if "SHELL=" in node.files[CRON] else HEADER) + node.files[CRON] + job.line()
    _note(node, job, state="ok", lsync=0, vm_type=guest.type)
    if "skip" in job.options:
        return ""
    try:
        sync(cluster, node, words)
    except Exit as failure:
        destroy(cluster, node, words)
        return failure.reason
    return ""


@shell_command("pve-zsync destroy")
def destroy(_cluster: Cluster, node: Node, words: list[str]) -> None:
    """Snapshots and copies stay."""
    job = _typed(words)
    _known(node, job)
    states = _states(node)
    states.get(job.source, {}).pop(job.name, None)
    node.files[STATE] = json.dumps({key: row for key, row in states.items() if row}, separators=(",", ":"))
    node.files[CRON] = "".join(line for line in _lines(node) if not _is(line, job))


@shell_command("pve-zsync enable")
def enable(_cluster: Cluster, node: Node, words: list[str]) -> None:
    _switch(node, _typed(words), "ok", "")


@shell_command("pve-zsync disable")
def disable(_cluster: Cluster, node: Node, words: list[str]) -> None:
    _switch(node, _typed(words), "stopped", "#")


def _switch(node: Node, job: Job, state: str, mark: str) -> None:
    _known(node, job)
    _note(node, job, state=state)
    node.files[CRON] = "".join(mark + line.lstrip("#") if _is(line, job) else line for line in _lines(node))


@shell_command("pve-zsync list")
def show(_cluster: Cluster, node: Node, _words: list[str]) -> str:
    text = "".join(f"{title:<{width}}" for title, width in _COLUMNS) + "\n"
    states = _states(node)
    for (source, name), job in _jobs(node).items():
        row = states.get(source, {}).get(name, {})
        values = (source, name, row.get("state", ""), row.get("lsync", ""), row.get("vm_type") or "undef")
        text += "".join(f"{value!s:<{width}}" for value, (_title, width) in zip(values, _COLUMNS[:-1], strict=True))
        text += f"{'ssh' if job.host else 'local':<5}\n"
    return text


@shell_command("pve-zsync status")
def status(_cluster: Cluster, node: Node, _words: list[str]) -> str:
    states = _states(node)
    rows = [
        ("SOURCE", "NAME", "STATUS"),
        *((*key, states.get(key[0], {}).get(key[1], {}).get("state", "")) for key in _jobs(node)),
    ]
    return "".join(f"{source:<25}{name:<25}{state}\n" for source, name, state in rows)


_COLUMNS = (("SOURCE", 25), ("NAME", 25), ("STATE", 10), ("LAST SYNC", 20), ("TYPE", 6), ("CON", 5))


# ---------------------------------------------------------------- a copy


@shell_command("pve-zsync sync")
def sync(cluster: Cluster, node: Node, words: list[str]) -> None:
    """Copy now, also for a job that is disabled, whose state becomes ``ok`` again."""
    job = _typed(words)
    if _states(node).get(job.source, {}).get(job.name, {}).get("state") in {"syncing", "waiting"}:
        raise Exit(25, f"Job --source {job.source} --name {job.name} is already scheduled to sync\n")
    cluster.engine.advance(SYNC_SECONDS)
    stamp = cluster.when().strftime("%Y-%m-%d_%H:%M:%S")
    try:
        guest = _guest(cluster, node, job, 25)
        for place, drive in _disks(cluster, node, guest):
            _copy(cluster, node, job, place, drive, f"rep_{job.name}_{stamp}")
    except Exit as failure:
        _note(node, job, state="error")
        said = f"Job --source {job.source} --name {job.name} got an ERROR!!!\nERROR Message:\n{failure.reason}\n"
        raise Exit(25, said) from failure
    host = _other(cluster, node, job, "scp", 25)
    folder = f"/var/lib/pve-zsync/{job.dataset.rpartition('/')[2]}" if "/" in job.dataset else "/var/lib/pve-zsync"
    saved = f"{folder}/{job.source}.conf.{guest.type}.rep_{job.name}_"
    host.files[saved + stamp] = cluster.fs.read(guest.path) or ""
    if job.host:
        for old in sorted(path for path in host.files if path.startswith(saved))[: -job.keeps("dest-maxsnap")]:
            del host.files[old]
    _note(node, job, state="ok", lsync=stamp, vm_type=guest.type)


def _failure(command: str, said: str, code: int) -> Exit:
    return Exit(code, f"COMMAND:\n\t{command}\nGET ERROR:\n\t{said}")


def _other(cluster: Cluster, node: Node, job: Job, command: str, code: int) -> Node:
    """The host that gets the copies. :param command: what needs it."""
    try:
        return reach(cluster, node, job.host) if job.host else node
    except Exit as problem:
        raise _failure(command, problem.reason, code) from problem


def _guest(cluster: Cluster, node: Node, job: Job, code: int) -> VmEntry:
    entry = cluster.guest(int(job.source))
    if entry is None or entry.node != node.name:
        raise Exit(code, f"VM {job.source} doesn't exist\n")
    return entry


def _disks(cluster: Cluster, node: Node, guest: VmEntry) -> list[tuple[Backing, Drive]]:
    """Disks in files and linked clones are left out without an error, as long as one is left."""
    found, skipped_files = [], ""
    for drive in drives(cluster.config(guest).current, guest.type):
        place = cluster.storages.backing(drive.storage, node.name) if drive.storage else None
        wanted = guest.type == "qemu" or drive.key == "rootfs" or drive.options.get("backup") == "1"
        skipped = drive.cdrom or (guest.type == "qemu" and _SKIPPED.search(drive.print())) or not wanted
        if place is not None and place.kind == "zfspool" and not skipped and "/" not in drive.volid:
            found.append((place, drive))
        elif not skipped and "/" in drive.volid:
            skipped_files += (
                f'Disk: "{drive.key}: {drive.print()}" has no valid zfs dataset format and will be skipped\n'
            )
        elif not skipped:
            raise Exit(25, f"unexpected path '{drive.volid}'\n")
    if not found:
        raise Exit(
            255, f"{skipped_files}Guest does not include any ZFS volumes (or all are excluded by the backup flag).\n"
        )
    return found


def _copy(cluster: Cluster, node: Node, job: Job, place: Backing, drive: Drive, name: str) -> None:
    """One disk. The base is the newest snapshot on the target, whoever made it, if the source has it."""
    volume, folder = place.volumes[drive.volid.partition(":")[2]], job.dataset
    if "prepend-storage-id" in job.options:
        folder += f"/{drive.storage}"
        zfs_create(cluster, _other(cluster, node, job, f"zfs create {folder}", 25), ["-p", folder])
    own, target = f"{place.name}/{volume.name}", f"{folder}/{volume.name}"
    snapshot = take_snapshot(cluster, volume, name)
    way = f"ssh -o 'BatchMode=yes' root@{job.host} -- " if job.host else ""
    command = f"zfs send -- {own}@{name} | {way}zfs recv -F -- {target}"
    try:
        there = dataset_place(cluster, _other(cluster, node, job, command, 25), folder)
        if there is None:
            raise _failure(command, f"cannot open '{target}': dataset does not exist\n", 25)
        held = there.volumes.get(volume.name)
        newest = held.snapshots[-1] if held is not None and held.snapshots else None
        if held is not None and newest is not None and not volume.has_snapshot(newest.name):
            absent = f"cannot open '{own}@{newest.name}': dataset does not exist\n"
            warning = _failure(f"zfs list -rt snapshot -Ho name {own}@{newest.name}", absent, 1).reason
            refusal = f"destination has snapshots (eg. {target}@{held.snapshots[0].name})\nmust destroy them"
            refused = _failure(command, f"cannot receive new filesystem stream: {refusal} to overwrite it\n", 25)
            raise Exit(25, f"WARN: {warning}{refused.reason}")
        if newest is not None and newest.guid not in {item.guid for item in volume.snapshots}:
            refusal = f"most recent snapshot of {target} does not\nmatch incremental source\n"
            raise _failure(command, f"cannot receive incremental stream: {refusal}", 25)
        if newest is None:
            # With -F, a dataset without snapshots is replaced.
            there.volumes.pop(volume.name, None)
        try:
            receive(there, replace(volume, snapshots=[]), snapshot)
        except OutOfSpace as problem:
            raise _failure(command, "cannot receive new filesystem stream: out of space\n", 25) from problem
    except Exit:
        volume.snapshots.remove(snapshot)
        raise
    for side, keep in ((volume, job.keeps("maxsnap")), (there.volumes[volume.name], job.keeps("dest-maxsnap"))):
        mine = [item for item in side.snapshots if item.name.startswith(f"rep_{job.name}_")]
        for old in mine[:-keep] if keep else []:
            side.snapshots.remove(old)
