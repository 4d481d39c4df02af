# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Programs that run other programs: a small ``sh``, ``setsid``, ``timeout``, ``env`` and ``start-stop-daemon``.

What they run is always the lab's, never a program of this machine.
"""

from __future__ import annotations

import itertools
import re
import shlex
from collections.abc import Generator, Iterator
from weakref import WeakKeyDictionary

from pve_lab.apt_shell import seconds_for
from pve_lab.control import BadOrder, execute, shell_command
from pve_lab.errors import Exit
from pve_lab.file_shell import files_of
from pve_lab.pve.cluster import Cluster
from pve_lab.pve.node import Node
from pve_lab.sim.engine import Sim

_DAEMONS: WeakKeyDictionary[Cluster, set[tuple[str, float, str]]] = WeakKeyDictionary()
"""Node, time of its boot, and PID file of those that run."""


def _run(cluster: Cluster, node: Node, words: list[str]) -> str:
    done = execute(cluster, node, words)
    if done["exit"]:
        raise Exit(done["exit"], done["output"])
    return str(done["output"])


@shell_command("setsid")
@shell_command("unshare")
@shell_command("env")
def with_options(cluster: Cluster, node: Node, words: list[str]) -> str:
    return _run(cluster, node, list(itertools.dropwhile(lambda word: word.startswith("-") or "=" in word, words)))


@shell_command("flock -w")
def flock(cluster: Cluster, node: Node, words: list[str]) -> str:
    """``flock -w SECONDS FILE COMMAND…``. No time passes in a shell, so nothing else can hold the file meanwhile."""
    return _run(cluster, node, words[2:])


@shell_command("timeout")
def timeout(cluster: Cluster, node: Node, words: list[str]) -> str:
    return _run(cluster, node, words[1:])


def _commands(script: str) -> Iterator[tuple[str, list[str]]]:
    """Yield each command with the operator before it."""
    lexer = shlex.shlex(script.replace(" 2>&1", ""), posix=True, punctuation_chars=";&|>")
    lexer.whitespace_split, lexer.commenters = True, ""
    operator = ";"
    for is_operator, group in itertools.groupby(lexer, lambda word: word in (";", "&&", "||")):
        words = list(group)
        if is_operator:
            operator = words[0]
        else:
            yield operator, words


def _script(
    cluster: Cluster, node: Node, script: str, pipefail: bool = False
) -> Generator[list[str], None, tuple[int, str]]:
    """Run a script with ``;``, ``&&``, ``||``, ``|``, ``>``, ``>>`` and ``$?``. Yield each command before it runs."""
    status, output = 0, ""
    for operator, typed in _commands(script):
        if operator == ("&&" if status else "||"):
            continue
        words = [str(status) if word == "$?" else word for word in typed]
        quiet = words[-3:] == ["2", ">", "/dev/null"]
        words = words[:-3] if quiet else words
        arrow, path = words[-2:] if words[-2:-1] in ([">"], [">>"]) else ("", "")
        words = words[:-2] if arrow else words
        yield words
        sent = None
        try:
            if "|" in words:
                # Programs of the lab get their input as a last argument.
                sent = execute(cluster, node, words[: words.index("|")], connected=False)
                words = [*words[words.index("|") + 1 :], "" if sent["exit"] else sent["output"]]
            done = execute(cluster, node, words, connected=False)
        except BadOrder:
            done = {"exit": 127, "output": f"sh: 1: {words[0]}: not found\n"}
        status = done["exit"]
        if sent is not None and sent["exit"]:
            output += sent["output"]
            status = status or sent["exit"] * pipefail
        if arrow:
            files = files_of(node, path)
            files[path] = (files.get(path, "") if arrow == ">>" else "") + done["output"]
        elif not (quiet and status):
            output += done["output"]
    return status, output


@shell_command("sh -c")
def sh(cluster: Cluster, node: Node, words: list[str]) -> str:
    return _finish(_script(cluster, node, words[0]))


@shell_command("bash -o pipefail -c")
def bash(cluster: Cluster, node: Node, words: list[str]) -> str:
    return _finish(_script(cluster, node, words[0], pipefail=True))


@shell_command("head -n")
def head(_cluster: Cluster, _node: Node, words: list[str]) -> str:
    return "".join(words[-1].splitlines(keepends=True)[: int(words[0])])


@shell_command("grep -E")
def grep(_cluster: Cluster, _node: Node, words: list[str]) -> str:
    found = "".join(line for line in words[-1].splitlines(keepends=True) if re.search(words[0], line))
    if not found:
        raise Exit(1, "")
    return found


def _finish(steps: Generator[list[str], None, tuple[int, str]]) -> str:
    try:
        while True:
            next(steps)
    except StopIteration as end:
        status, output = end.value
    if status:
        raise Exit(status, output)
    return str(output)


@shell_command("start-stop-daemon")
def start_stop_daemon(cluster: Cluster, node: Node, words: list[str]) -> None:
    """``--status``, or ``--start --background … -c SCRIPT``. The script takes its time, and dies with its node."""
    running, boot = _DAEMONS.setdefault(cluster, set()), node.boot_time
    key = node.name, boot, dict(itertools.pairwise(words)).get("--pidfile", "")

    def background() -> Sim:
        for command in _script(cluster, node, words[-1]):
            yield cluster.engine.sleep(seconds_for(node, command))
            if not node.powered or node.boot_time != boot:
                break
        running.discard(key)

    if "--status" in words:
        if key not in running:
            raise Exit(3, "")
    elif key not in running:
        running.add(key)
        cluster.engine.spawn(background())
    elif "--oknodo" not in words:
        raise Exit(1, "process already running.\n")
