# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``systemd-run``: a script that a node carries out by itself. Its commands take their time, and it dies with its node.

The script can have ``;``, ``&``, ``&&``, ``||``, groups in braces, ``wait`` and ``exit``.
"""

from __future__ import annotations

import shlex
from dataclasses import dataclass, field
from fnmatch import fnmatch

import simpy

from pve_lab.api_shell import METHODS, method_steps
from pve_lab.control import BadOrder, execute, shell_command
from pve_lab.errors import ApiFault, Die, Exit
from pve_lab.pve.cluster import Cluster
from pve_lab.pve.daemons import transient_units
from pve_lab.pve.node import Node
from pve_lab.sim.engine import Sim

Script = list[tuple["list[str] | Group", str]]
"""Commands, each with the operator that follows it."""

_OPERATORS = (";", "&", "&&", "||")


@dataclass(frozen=True, slots=True)
class Group:
    """Commands in braces."""

    script: Script


def _parse(words: list[str]) -> Script:
    """Take the commands up to the end of their group out of ``words``."""
    script: Script = []
    while words and words[0] != "}":
        command: list[str] | Group = []
        if words[0] == "{":
            del words[0]
            command = Group(_parse(words))
            del words[0]
        while isinstance(command, list) and words and words[0] not in _OPERATORS:
            command.append(words.pop(0))
        script.append((command, words.pop(0) if words and words[0] in _OPERATORS else ";"))
    return script


@dataclass(slots=True)
class Unit:
    """One run of a script."""

    cluster: Cluster
    node: Node
    name: str
    states: dict[str, str]
    jobs: list[simpy.Process] = field(default_factory=list)
    exited: bool = False

    @property
    def over(self) -> bool:
        """Whether the script has exited, was stopped, or has gone down with its node."""
        same_boot = self.node.powered and self.states is transient_units(self.cluster, self.node)
        return self.exited or self.name not in self.states or not same_boot

    def run(self, script: Script, collect: bool) -> Sim:
        status = yield from self._run_script(script)
        if self.states.pop(self.name, None) and status and not collect:
            self.states[self.name] = "failed"

    def _run_script(self, script: Script) -> Sim:
        status, before = 0, ";"
        for command, after in script:
            if self.over:
                break
            if after == "&":
                self.jobs.append(self.cluster.engine.spawn(self._run_command(command)))
            elif before != ("&&" if status else "||"):
                status = yield from self._run_command(command)
            before = after
        return status

    def _run_command(self, command: list[str] | Group) -> Sim:
        if isinstance(command, Group):
            return (yield from self._run_script(command.script))
        try:
            yield from self._run_program(command)
        except Exit as end:
            return end.code
        except ApiFault:
            return 255
        except BadOrder:
            return 127
        return 0

    def _run_program(self, words: list[str]) -> Sim:
        cluster, node = self.cluster, self.node
        if cluster.faults.shell(node.name, " ".join(words)) is not None:
            raise Exit(100, "")
        usage = " ".join([*words[:2], "<vmid>"])
        match words:
            case ["exit", code]:
                self.exited = True
                raise Exit(int(code), "")
            case ["wait"]:
                yield cluster.engine.env.all_of(self.jobs)
            case ["sleep", seconds]:
                yield cluster.engine.sleep(float(seconds))
            case ["qm", "wait", vmid, "--timeout", seconds] | ["lxc-wait", "-n", vmid, "-s", "STOPPED", "-t", seconds]:
                yield from self._wait_until_off(int(vmid), int(seconds))
            case ["systemctl", "stop", "pve-ha-lrm"]:
                if (lrm := cluster.ha.lrms.get(node.name)) is not None:
                    lrm.request_stop()
                    yield lrm.ended
            case ["systemctl", "start", "pve-ha-lrm"]:
                cluster.ha.restart_lrm(node)
            case _ if usage in METHODS:
                yield from method_steps(usage, METHODS[usage], cluster, node, words[2:])
            case _:
                done = execute(cluster, node, words, connected=False)
                raise Exit(done["exit"], done["output"])

    def _wait_until_off(self, vmid: int, seconds: int) -> Sim:
        for _second in range(seconds):
            if vmid not in self.node.running or self.over:
                return
            yield self.cluster.engine.sleep(1.0)
        if vmid in self.node.running:
            raise Die("wait failed - got timeout")


@shell_command("systemd-run")
def systemd_run(cluster: Cluster, node: Node, words: list[str]) -> str:
    """``systemd-run --unit=NAME [--collect] sh -c SCRIPT``."""
    names = [word.removeprefix("--unit=") for word in words if word.startswith("--unit=")]
    if len(names) != 1 or words[-3:-1] != ["sh", "-c"]:
        raise BadOrder("The lab's systemd-run only takes --unit=NAME [--collect] sh -c SCRIPT.")
    name, states = names[0], transient_units(cluster, node)
    if name in states:
        raise Exit(1, f"Failed to start transient service unit: Unit {name}.service was already loaded.\n")
    lexer = shlex.shlex(words[-1], posix=True, punctuation_chars=";&|")
    lexer.whitespace_split, lexer.commenters = True, ""
    states[name] = "active"
    cluster.engine.spawn(Unit(cluster, node, name, states).run(_parse(list(lexer)), "--collect" in words))
    return f"Running as unit: {name}.service\n"


def _forget(cluster: Cluster, node: Node, patterns: list[str], state: str) -> None:
    states = transient_units(cluster, node)
    for name in list(states):
        if states[name] == state and any(fnmatch(name, pattern.removesuffix(".service")) for pattern in patterns):
            del states[name]


@shell_command("systemctl stop")
def stop_units(cluster: Cluster, node: Node, patterns: list[str]) -> None:
    """Only the units of ``systemd-run``, by name or by a pattern."""
    if not all("*" in pattern or pattern in transient_units(cluster, node) for pattern in patterns):
        raise BadOrder(f"The lab only stops units of systemd-run, so nothing was stopped on {node.name}.")
    _forget(cluster, node, patterns, "active")


@shell_command("systemctl reset-failed")
def reset_failed(cluster: Cluster, node: Node, patterns: list[str]) -> None:
    _forget(cluster, node, patterns, "failed")
