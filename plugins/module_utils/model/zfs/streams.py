# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Processes that receive ZFS streams into the disks of guests, and those that send them (docs/proxmox-ve.md §13)."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from ...common.codec import from_api_row

LIST_STREAMS = ("sh", "-c", "ps -e -ww -o pid,ppid,etimes,args | grep -E '^ *PID |[ /]zfs |import '")
"""The command that lists the processes of ZFS streams.

It leaves out other command lines, which may have passwords. The heading shows that ``ps`` has worked.
"""

_DISK = r"(?:vm|base|subvol|basevol)-\d+-[^\s@/'\"]+"
_PROCESS = re.compile(r"^ *(\d+) +(\d+) +(\d+) +(.*)$", re.M)
_RECEIVE = re.compile(rf"(?:\S*/)?zfs (?:recv|receive) -F .*?(\S+/({_DISK}))")
_CLEAN_UP = re.compile(rf"(?:\S*/)?zfs (?:rollback|destroy) -r -- (\S+/({_DISK}))(?:@\S+)?")
_IMPORT = re.compile(rf"\S*perl\S* (?:-\w+ )*\S*(?:pvesm |-)import .*?[ :/]({_DISK}) .*")
_SEND = re.compile(rf"(?:\S*/)?(?:zfs send|ssh .*? pvesm import) (?:.*?[ :/])?({_DISK})[@ ].*")


@dataclass(frozen=True, slots=True, kw_only=True)
class StreamReceiver:
    """A ``zfs recv -F`` process, with the ``pvesm import`` that rolls back if the stream fails.

    :ivar disk: the name of the disk that is received, such as ``vm-100-disk-0``.
    :ivar dataset: the dataset that is received; empty while only ``pvesm import`` runs.
    :ivar pids: the IDs of the processes, the parent first.
    """

    disk: str
    dataset: str = ""
    pids: tuple[int, ...] = ()
    age_s: int = 0

    @property
    def vmid(self) -> int:
        return int(self.disk.split("-")[1])


def parse_receivers(text: str) -> list[StreamReceiver]:
    """Return the processes that receive ZFS streams, from the output of :data:`LIST_STREAMS`."""
    rows = [(int(pid), int(parent), int(age), line.strip()) for pid, parent, age, line in _PROCESS.findall(text)]
    imports = {}
    for pid, _parent, age, line in rows:
        if match := _IMPORT.fullmatch(line):
            imports[pid] = StreamReceiver(disk=match[1], pids=(pid,), age_s=age)
    found = []
    for pid, parent, age, line in rows:
        match = _RECEIVE.fullmatch(line) or (_CLEAN_UP.fullmatch(line) if parent in imports else None)
        if match:
            pids = (parent, pid) if imports.pop(parent, None) else (pid,)
            found.append(StreamReceiver(disk=match[2], dataset=match[1], pids=pids, age_s=age))
    return [*found, *imports.values()]


def reported_receivers(result: Mapping[str, Any]) -> tuple[StreamReceiver, ...]:
    """Return the receivers of ZFS streams that a result of ``zfs_info`` lists."""
    rows = (row for row in result.get("receivers") or () if re.fullmatch(_DISK, str(row.get("disk"))))
    return tuple(from_api_row(StreamReceiver, row) for row in rows)


def has_sender(receiver: StreamReceiver, text: str) -> bool:
    """Return whether a node has a process that sends to the receiver.

    A sender starts before its receiver. A younger one is a new attempt, which fails because the disk is busy.

    :param text: the output of :data:`LIST_STREAMS` on the node, read after that of the receiver's node.
    """
    for _pid, _parent, age, line in _PROCESS.findall(text):
        match = _SEND.fullmatch(line.strip())
        if match and match[1] == receiver.disk and int(age) + 1 >= receiver.age_s:
            return True
    return False


def process_ids(text: str) -> set[int]:
    """Return the process IDs in the output of :data:`LIST_STREAMS`."""
    return {int(row[0]) for row in _PROCESS.findall(text)}


def disks_being_rolled_back(text: str) -> set[str]:
    """Return the disks on which Proxmox VE is undoing a failed stream."""
    return {match[2] for row in _PROCESS.findall(text) if (match := _CLEAN_UP.fullmatch(row[3].strip()))}


def busy_disk(cause: str) -> str:
    """Return the disk whose stream has failed because another receiver holds it; empty for other causes."""
    match = re.search(rf"({_DISK}).*cannot receive .*dataset is busy", cause)
    return match[1] if match else ""


def kill_receiver_command(disk: str, *, any_number: bool = False) -> str:
    """Return the command that kills the processes that receive into a disk.

    The parent goes first, or it would roll the disk back.

    :param any_number: whether the command is for all disks of that guest, whatever their number.
    """
    name = re.escape(disk).replace("\\-", "-")
    if any_number:
        name = re.sub(r"\d+$", "[0-9]+", name)
    return f"pkill -KILL -f '^[^ ]*perl.*import .*[:/]{name} '; pkill -f '^zfs recv .*/{name}$'"


def receiver_advice(disk: str, target: str, *, any_number: bool = False) -> str:
    """Return sentences that tell the user how to end a receiver left by an interrupted copy.

    The target does not notice that the source of a stream has died.
    """
    command = kill_receiver_command(disk, any_number=any_number)
    return f" A receiver of an interrupted copy may still wait on {target}. End it there: {command}"
