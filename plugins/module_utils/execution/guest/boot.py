# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Waits until a guest that was started proves that it has booted."""

from __future__ import annotations

import socket
from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any

from ...api.errors import ApiError, MobilityError, PermissionDenied, TaskFailed
from ...common.ignoring import ignoring, log_ignored
from ...model.guests.boot import boot_problem, disk_counter, found_no_system
from ...work.steps import ClusterSteps, Steps
from .find import locate_with_status

POLL = 3.0
STILL = 60.0
"""Seconds for which a guest is watched that has nothing to prove that it has booted."""
_NO_SYSTEMD = "[ ! -d /run/systemd/system ]"
SERVICES = (
    "systemctl is-system-running | grep -Eq 'running|degraded'",
    (
        f"{_NO_SYSTEMD} && ! grep -Eqsx 'openrc|rc|rcS' /proc/[0-9]*/comm"
        " && { rc-status -r | grep -qx default || runlevel | grep -q ' [2-5]$'; }"
    ),
)
"""Commands of which one succeeds in a container whose services have started: for systemd, and for OpenRC or SysV."""
OTHER_INIT = f"{_NO_SYSTEMD} && [ ! -d /run/openrc ] && ! runlevel"
"""A command that succeeds in a container without systemd, OpenRC and SysV init, such as one with a single program."""


def container_command(vmid: int, command: str) -> list[str]:
    """Return the words that run the command of a proof in a container, from the shell of its node."""
    return ["timeout", "10", "pct", "exec", str(vmid), "--", "sh", "-c", command]


@dataclass(frozen=True, slots=True, kw_only=True)
class BootResult:
    """What was observed when a guest was started.

    :ivar state: ``booted`` if the guest has passed a proof, ``started`` if it only runs.
    :ivar proof: words for what was observed, such as ``the guest agent answers``.
    :ivar seconds: the seconds from the start until the proof.
    :ivar read: the bytes that the guest has read from its disks; None if unknown.
    :ivar was_booting: whether the proof was seen to fail while the guest was within its time to boot.
    """

    state: str
    proof: str
    problem: str | None = None
    seconds: int | None = None
    read: int | None = None
    was_booting: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class Boot:
    """Watches whether one guest boots.

    :ivar path: the API path of the guest.
    :ivar proof: a port, or a command that must succeed in it; by default the guest agent has to answer, or the services
        of a container have to be started.
    :ivar timeout: the seconds that the guest has to pass the proof.
    :ivar outside: whether ``proof`` is ``HOST:PORT``, where only this guest can answer.
    :ivar inside: a function that runs a command in the container, and raises an error if it fails; None for a VM.
    """

    cluster: ClusterSteps
    path: str
    proof: str = ""
    timeout: float = 300.0
    outside: bool = False
    agent: bool = False
    windows: bool = False
    inside: Callable[[str], None] | None = None

    def watch(self, began: float) -> Steps:
        """Poll the guest until it proves that it has booted or time is up; return a :class:`BootResult`.

        :param began: the time on the session's clock at which the guest was started.
        :raises TaskFailed: the guest has stopped running.
        """
        session = self.cluster.session
        provable = bool(self.proof) or self.agent or self.inside is not None
        limit = self.timeout if provable else STILL
        was_booting = False
        while True:
            path, status = yield from self.cluster.ask(locate_with_status, session, self.path)
            if path != self.path and self.inside is None:
                return (yield from replace(self, path=path).watch(began))
            seconds = round(session.clock.monotonic() - began)
            if status.get("qmpstatus", status["status"]) != "running":
                raise TaskFailed(f"It started, but did not run any more after {seconds} s.")
            if proof := (yield from self._prove()):
                return BootResult(state="booted", proof=proof, seconds=seconds, was_booting=was_booting)
            was_booting |= int(status.get("uptime") or 0) <= limit
            if seconds >= min(limit, STILL) and self._has_other_init():
                return BootResult(
                    state="started", proof=f"still running after {seconds} s, without a known init system"
                )
            if seconds >= limit:
                break
            yield POLL
        reads = disk_counter(status, "diskread")
        problem = None if self.inside else boot_problem(reads, disk_counter(status, "diskwrite"))
        empty = self.inside is None and found_no_system(reads)
        seen = f"still running after {seconds} s"
        if not empty and self.inside is None:
            seen += ", with disk reads" if reads is not None else ", with unknown disk activity"
        if provable and not empty:
            if self.proof:
                problem = f"{self.proof} did not succeed, {seen}"
            elif self.inside:
                problem = f"its services have not started, {seen}"
            else:
                problem = f"the guest agent does not answer, {seen}"
        return BootResult(state="started", proof=seen, problem=problem, read=reads)

    def _has_other_init(self) -> bool:
        """Return whether the guest is a container that cannot report that its services have started."""
        if self.inside is None or self.proof:
            return False
        try:
            self.inside(OTHER_INIT)
        except MobilityError as error:
            # Images of single programs may have no shell.
            return 'Failed to exec "sh"' in error.message
        return True

    def _prove(self) -> Steps:
        """Try the proof once, and return words for what has succeeded; None if nothing has yet."""
        session = self.cluster.session
        if self.outside:
            host, _colon, port = self.proof.rpartition(":")
            with ignoring(OSError), socket.create_connection((host, int(port)), 1.0):
                return f"{self.proof} accepts connections"
            return None
        what = f"port {self.proof} is open" if self.proof.isdigit() else f"{self.proof} succeeded"
        if self.inside is not None:
            commands = [_proof_command(self.proof)] if self.proof else SERVICES
            for command in commands:
                with ignoring(MobilityError):
                    self.inside(command)
                    return what if self.proof else "its services have started"
            return None
        try:
            if not self.proof:
                if not self.agent:
                    return None
                session.post(f"{self.path}/agent/ping")
                return "the guest agent answers"
            words = ["sh", "-c", _proof_command(self.proof)]
            if self.windows:
                words = ["powershell", "-Command", _proof_command(self.proof, windows=True)]
            pid = session.post(f"{self.path}/agent/exec", {"command": words})["pid"]
            for _second in range(10):
                yield 1.0
                done: dict[str, Any] = session.get(f"{self.path}/agent/exec-status", {"pid": pid})
                if int(done["exited"]):
                    # A command that was killed has no exit code.
                    return what if done.get("exitcode") == 0 else None
        except PermissionDenied:
            raise
        except ApiError as error:
            log_ignored(error)
            # The agent does not answer before it has started.
        return None


def _proof_command(proof: str, windows: bool = False) -> str:
    """Return the command of a proof; for a port number, one that tests whether the port is open."""
    if not proof.isdigit():
        return proof
    if windows:
        return f"Get-NetTCPConnection -State Listen -LocalPort {proof} -ErrorAction Stop"
    return f"ss -Hltn sport = :{proof} | grep -q ."
