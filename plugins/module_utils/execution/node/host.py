# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The machine on which a task runs commands as root. It needs a shell there, and no Python."""

from __future__ import annotations

import logging
import re
import secrets
import shlex
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cache
from typing import TypeVar

from ...api.errors import ApiError, MobilityError, NodeUnreachable, NotFound, TaskFailed
from ...api.session import Session
from ...common.ignoring import ignoring, log_ignored
from .identity import WHO_ARE_YOU, identify_node
from .shell import ssh_command_to_node

Argv = Sequence[str]
Value = TypeVar("Value")
FAILED_LOGINS = 2
"""The number of failed logins after which no further node is tried: each may cost the timeout of SSH."""
NOT_FOUND = 127
"""The exit status of a command that is not installed."""
BATCH = 20
"""The most commands in one round trip. A script has to fit into one argument."""
_MARK = "pve-mobility-"
_OUTPUT = re.compile(rf"{_MARK}[0-9a-f]{{16}}:\d.*", re.DOTALL)
"""What a script of :class:`ScriptHost` has printed, from its first mark on."""
log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class Output:
    """Exit status of a command, and what it wrote to standard output and standard error."""

    rc: int
    text: str

    @property
    def reason(self) -> str:
        """The last lines, as part of a sentence."""
        return " ".join(" ".join(self.text.strip().splitlines()[-3:]).split()).rstrip(".") or f"exit status {self.rc}"


class Host(ABC):
    """A machine on which commands run as root.

    :ivar name: the name of the host in the inventory.
    """

    def __init__(self, name: str) -> None:
        self.name = name
        self._node: str | None = None

    @abstractmethod
    def run(self, *commands: Argv) -> list[Output]:
        """Run the commands one after the other, also after one has failed.

        :raises NodeUnreachable: the connection failed. Some of the commands may have run.
        """

    @abstractmethod
    def run_line(self, line: str) -> Output:
        """Run a line of the shell.

        :raises NodeUnreachable: the connection failed.
        """

    def read(self, *command: str) -> str:
        """Run a command, and return its output.

        :raises MobilityError: the command has failed.
        """
        output = self.run(command)[0]
        if output.rc:
            raise MobilityError(f"A command failed on {self.name}: {output.reason}.")
        return output.text

    def run_on(self, session: Session, node: str, *commands: Argv) -> list[Output]:
        """Run commands on any node of the cluster that this host is a node of. Nodes know each other's keys."""
        if self.prove(session, None) != node:
            commands = tuple(ssh_command_to_node(session, node, shlex.join(command)) for command in commands)
        batches = (commands[start : start + BATCH] for start in range(0, len(commands), BATCH))
        return [output for batch in batches for output in self.run(*batch)]

    def query(self, command: Argv) -> Output:
        """Run a command whose output is parsed: standard error is included only if it fails."""
        return self.run_line(query_line(command))

    def prove(self, session: Session, node: str | None) -> str:
        """Verify that the host is the given node, or any node of this cluster, and return its node name.

        :raises MobilityError: the host is not ``node``, or not a node of this cluster.
        """
        if self._node is None or node not in (None, self._node):
            self._node = identify_node(session, self.name, self.run_line(WHO_ARE_YOU).text, node)
        return self._node

    def shell(self, session: Session, node: str | None, line: str) -> str:
        """Verify the host, run a line on it as a write, and return its node name. An empty line only verifies."""
        name = self.prove(session, node)
        if not line:
            return name
        session.written.made = True
        if (output := self.run_line(line)).rc:
            raise MobilityError(f"{line} failed on {self.name}: {output.reason}.", why=output.reason)
        return name


HostOf = Callable[[Session, str], Host]
"""Returns the host of a node. It raises :class:`MobilityError` if none answers as that node."""


class ScriptHost(Host):
    """Sends all commands of a call as one script. ``send`` runs it, and returns its output or why it did not start."""

    def __init__(self, name: str, send: Callable[[str], Output]) -> None:
        super().__init__(name)
        self._send = send

    def run(self, *commands: Argv) -> list[Output]:
        # Without a terminal a command cannot ask questions, and a lost connection sends it no SIGHUP.
        return self.run_lines([shlex.join(("setsid", "-w", *command)) for command in commands])

    def run_line(self, line: str) -> Output:
        return self.run_lines([line])[0]

    def run_lines(self, lines: Sequence[str]) -> list[Output]:
        """Run lines of the shell as one script, and return the exit status and output of each."""
        mark = f"{_MARK}{secrets.token_hex(8)}:"
        # ps and pgrep list the shell that runs this script, so its own text must have no mark with a number.
        script = f'export LC_ALL=C PATH="$PATH:/usr/sbin:/sbin"; echo {mark}$?'
        for line in lines:
            script += f'; printf "%s\\n" "$( ( {line} ) 2>&1 </dev/null; echo {mark}$?)"'
        for line in lines:
            log.info("on %s: %s", self.name, line)
        answer = self._send(script)
        # Login scripts may print something before the first mark.
        parts = re.split(rf"{mark}(\d+)\n?", answer.text.replace("\r\n", "\n"))[2:]
        if not parts:
            raise MobilityError(
                f"{self.name} does not run commands ({answer.reason}): check its user in the inventory."
            )
        outputs = [Output(int(rc), text) for text, rc in zip(parts[::2], parts[1::2], strict=False)]
        for line, output in zip(lines, outputs, strict=False):
            if output.rc:
                log.info("on %s: exit status %d (%s) of %s", self.name, output.rc, output.reason, line)
        if len(outputs) < len(lines):
            raise NodeUnreachable(f"The connection to {self.name} ended during a command: check its network and SSH.")
        return outputs


def without_script_output(text: str) -> str:
    """Return a text up to the output of a script of :class:`ScriptHost`."""
    return _OUTPUT.sub("(output not shown)", text)


class LateHost(Host):
    """Only logs in when it gets its first command."""

    def __init__(self, name: str, log_in: Callable[[], Host]) -> None:
        super().__init__(name)
        self._host = cache(log_in)

    def run(self, *commands: Argv) -> list[Output]:
        return self._host().run(*commands)

    def run_line(self, line: str) -> Output:
        return self._host().run_line(line)

    def prove(self, session: Session, node: str | None) -> str:
        self.name = self._host().name
        return self._host().prove(session, node)


def query_line(command: Argv) -> str:
    """Return a line of the shell that runs a command, and shows its standard error only if it fails."""
    return f'{{ why=$({shlex.join(command)} 2>&1 >&3); }} 3>&1 || {{ echo "$why"; false; }}'


def fall_back_to_shell(
    refusal: ApiError, session: Session, host: Host | None, command: str, node: str | None = None
) -> None:
    """Run a command on a node instead of the request that was refused.

    An empty command only makes sure that the shell is there.

    :raises ApiError: the command cannot be run either; the error is ``refusal``.
    :raises TaskFailed: the command has run, and failed.
    """
    if host is None:
        raise refusal
    try:
        host.shell(session, node, command)
    except MobilityError as problem:
        if "why" in problem.details:
            # The shell works, and the command has failed. Another API host or privilege would not help.
            raise TaskFailed(f"{problem.message} Fix that, and run this again.", **problem.details) from None
        refusal.message += f" The shell of a node cannot be used instead: {problem.message}"
        raise refusal from None


def ask_nodes(
    session: Session, nodes: Iterable[str], ask: Callable[[Host, str], Value], host_of: HostOf | None = None
) -> Iterator[tuple[str, Value]]:
    """Yield each node whose shell answers, with the value of ``ask`` for that shell and the node's name.

    :param host_of: finds the shell of a node; by default that of the session.
    """
    host_of = host_of or session.host_of
    failures = 0
    for node in nodes:
        if host_of is None or failures == FAILED_LOGINS:
            return
        try:
            yield node, ask(host_of(session, node), node)
        except MobilityError as error:
            log_ignored(error)
            # A node that the inventory lacks has cost no time.
            failures += not isinstance(error, NotFound)


def usable_host(host: Host | None, session: Session) -> Host | None:
    """Return the host if it answers and is a node of the cluster."""
    with ignoring(MobilityError):
        return host if host is not None and host.prove(session, None) else None
    return None
