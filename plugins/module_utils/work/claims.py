# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lets the tasks of one controller take turns between the check of a move and its request.

A task that has passed its checks leaves a claim: a file that says what it is about to move. The claim counts for as
long as its task holds a lock on it, so it ends with the process and needs no cleaning up. Without a state folder that
can be written, there are neither turns nor claims, and only what the cluster shows counts.
"""

from __future__ import annotations

import fcntl
import hashlib
import json
import os
import uuid
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import asdict, dataclass, field
from pathlib import Path

from ..api.clock import Clock
from ..common.ignoring import ignoring, log_ignored
from .engine import WaitNotice
from .stores import state_folder

POLL_S = 0.2
STUCK_S = 120.0
"""Seconds after which a task that keeps its turn is taken to be suspended. The others go on without it."""


@dataclass(frozen=True, slots=True)
class Claim:
    """A move that a task has checked and is about to make, as other tasks see it.

    :ivar target: the node that the guest moves to; for a move of disks, the node that the guest is on.
    :ivar storages: the target storage for each source storage, and under ``""`` the target for all others.
    :ivar ran: whether the guest will run after the move.
    :ivar stops: whether the guest is out of service during the move.
    """

    vmid: int
    name: str
    source: str
    target: str
    ran: bool
    stops: bool
    storages: dict[str, str] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class ReplicaClaim:
    """The bytes of a replica whose job does not exist yet, because the guest's disks have to move first."""

    vmid: int
    node: str
    storage: str
    least: int
    most: int


class Claims:
    """The turn and the claims of one task.

    :param nodes: the names of the cluster's nodes. Clusters whose nodes have the same names share the turn, which only
        costs time.
    """

    def __init__(self, clock: Clock, nodes: Iterable[str]) -> None:
        self._clock = clock
        key = hashlib.sha256(" ".join(sorted(nodes)).encode()).hexdigest()[:16]
        self._folder = state_folder() / f"turns-{key}"
        self._own: dict[int, tuple[Path, int]] = {}
        self._last_holder = self._read_last_holder()

    @contextmanager
    def turn(self) -> Iterator[bool]:
        """Hold the lock under which one task at a time checks its moves.

        Yield whether another task has held it since this one last looked.
        """
        try:
            self._folder.mkdir(mode=0o700, parents=True, exist_ok=True)
            descriptor = os.open(self._folder / "turn", os.O_RDWR | os.O_CREAT, 0o600)
        except OSError as error:
            log_ignored(error)
            yield False
            return
        try:
            self._await_turn(descriptor)
            others_were_here = self._read_last_holder() != self._last_holder
            self._last_holder = uuid.uuid4().hex
            with ignoring(OSError):
                os.pwrite(descriptor, self._last_holder.encode(), 0)
            yield others_were_here
        finally:
            os.close(descriptor)

    def add(self, claim: Claim) -> None:
        """Write and lock the file that tells the other tasks of a move.

        Call it only in this task's turn.
        """
        self._write("claim", claim.vmid, asdict(claim))

    def add_replicas(self, vmid: int, replicas: Sequence[ReplicaClaim]) -> None:
        """Tell the other tasks of the replicas that a guest will get. Call it only in this task's turn."""
        for path in self._folder.glob("replicas-*"):
            with ignoring(OSError), path.open("r+", encoding="utf-8") as file:
                if _try_lock(file.fileno()):
                    path.unlink()
        if replicas:
            self._write("replicas", vmid, [asdict(replica) for replica in replicas])

    def replicas(self) -> list[ReplicaClaim]:
        """Return the replicas that living tasks have claimed. This needs no turn."""
        found = []
        for path in sorted(self._folder.glob("replicas-*")):
            with ignoring(OSError, TypeError, ValueError), path.open("r+", encoding="utf-8") as file:
                if not _try_lock(file.fileno(), fcntl.LOCK_SH):
                    found += [ReplicaClaim(**row) for row in json.load(file)]
        return found

    def _write(self, kind: str, vmid: int, content: object) -> None:
        self.drop(vmid)
        path = self._folder / f"{kind}-{vmid}-{uuid.uuid4().hex}"
        with ignoring(OSError):
            descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
            self._own[vmid] = path, descriptor
            fcntl.flock(descriptor, fcntl.LOCK_EX)
            os.write(descriptor, json.dumps(content).encode())

    def drop(self, vmid: int) -> None:
        """Withdraw this task's claim on a guest, if it has one."""
        if vmid in self._own:
            path, descriptor = self._own.pop(vmid)
            with ignoring(OSError):
                path.unlink()
            os.close(descriptor)

    def close(self) -> None:
        """Withdraw all claims of this task."""
        for vmid in list(self._own):
            self.drop(vmid)

    def may_have(self, vmid: int) -> bool:
        """Return whether there is a claim on a guest, perhaps of a dead task. This needs no turn."""
        with ignoring(OSError):
            return any(self._folder.glob(f"claim-{vmid}-*"))
        return False

    def of_others(self) -> list[Claim]:
        """Return the claims of other tasks that are alive, and delete those of dead ones.

        Call it only in this task's turn.
        """
        own = {path for path, _descriptor in self._own.values()}
        found = []
        for path in sorted(set(self._folder.glob("claim-*")) - own):
            # The claim's task may end at this moment, or be of another release. NFS only locks files that are open for
            # writing.
            with ignoring(OSError, TypeError, ValueError), path.open("r+", encoding="utf-8") as file:
                if _try_lock(file.fileno()):
                    path.unlink()
                else:
                    found.append(Claim(**json.load(file)))
        return found

    def _await_turn(self, descriptor: int) -> None:
        """Wait for the lock of the turn, or until its holder seems to be suspended."""
        notice = WaitNotice(self._clock, self._clock.monotonic())
        holder = ""
        since = self._clock.monotonic()
        while not _try_lock(descriptor):
            now = self._clock.monotonic()
            if holder != self._read_last_holder():
                holder, since = self._read_last_holder(), now
            if now - since > STUCK_S * self._clock.speed:
                return
            notice.waiting_for("other tasks of this machine to finish their checks")
            self._clock.sleep(POLL_S)

    def _read_last_holder(self) -> str:
        """Return the token that the last holder of the turn has written; empty if there is none."""
        try:
            return (self._folder / "turn").read_text("ascii", "replace")
        except FileNotFoundError:
            return ""
        except OSError as error:
            log_ignored(error)
            return ""


def _try_lock(descriptor: int, kind: int = fcntl.LOCK_EX) -> bool:
    """Return whether the file could be locked at once. A file system without locks keeps nobody waiting."""
    try:
        fcntl.flock(descriptor, kind | fcntl.LOCK_NB)
    except OSError as error:
        return not isinstance(error, BlockingIOError)
    return True
