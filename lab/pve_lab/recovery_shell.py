# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What is typed on a node when another one has died: looking for it, and taking its guests."""

from __future__ import annotations

import re
from itertools import pairwise

from pve_lab.control import shell_command
from pve_lab.errors import Die, Exit
from pve_lab.pve.cluster import Cluster
from pve_lab.pve.node import Node
from pve_lab.pve.pmxcfs import Pmxcfs

ETC = "/etc/pve/"
_EDIT = re.compile(r"/(?P<drop>[^/]+)/d|(?:(?:1|/(?P<start>[^/]+)/),/(?P<end>[^/]+)/)?s/(?P<old>[^/]+)/(?P<new>[^/]*)/")


@shell_command("ping")
def ping(cluster: Cluster, _node: Node, words: list[str]) -> str:
    hosts = (*cluster.nodes.values(), *cluster.others.values())
    if not any(host.up and words[-1] in (host.name, host.address, *host.links) for host in hosts):
        raise Exit(1, "1 packets transmitted, 0 received, 100% packet loss, time 0ms\n")
    return "1 packets transmitted, 1 received, 0% packet loss, time 0ms\n"


@shell_command("pgrep -af")
def pgrep(cluster: Cluster, node: Node, words: list[str]) -> str:
    programs = {"qemu": "/usr/bin/kvm -id", "lxc": "/usr/bin/lxc-start -F -n"}
    lines = [f"{process.pid} {programs[process.type]} {vmid}\n" for vmid, process in node.running.items()]
    lines += [f"{task.pid} task {task.upid}\n" for task in cluster.tasks.running(node.name)]
    found = "".join(line for line in lines if re.search(words[0], line))
    if not found:
        raise Exit(1, "")
    return found


# ---------------------------------------------------------------- /etc/pve


def _text(cluster: Cluster, program: str, path: str) -> str:
    text = cluster.fs.read(path.removeprefix(ETC))
    if text is None:
        raise Exit(1, f"{program}: {path}: No such file or directory\n")
    return text


@shell_command("realpath -e")
def realpath(cluster: Cluster, _node: Node, words: list[str]) -> str:
    folder = f"{words[0].removeprefix(ETC)}/"
    if not any(path.startswith(folder) for path, _content in cluster.fs.items()):
        _text(cluster, "realpath", words[0])
    return f"{words[0]}\n"


@shell_command("rm -r")
def remove_shared(cluster: Cluster, node: Node, words: list[str]) -> None:
    """``rm -r FOLDER``, below /etc/pve."""
    folder = f"{words[0].removeprefix(ETC)}/"
    paths = [path for path, _content in cluster.fs.items() if path.startswith(folder)]
    if not words[0].startswith(ETC) or not paths:
        raise Exit(1, f"rm: cannot remove '{words[0]}': No such file or directory\n")
    if not cluster.quorate(node):
        raise Exit(1, f"rm: cannot remove '{words[0]}': Permission denied\n")
    for path in paths:
        cluster.fs.delete(path)


def move_shared(cluster: Cluster, node: Node, source: str, target: str, *, copy: bool = False) -> None:
    """``mv`` or ``cp``. Nothing checks that a guest's node is off, but no guest can have two files."""
    what = "cp: cannot create regular file" if copy else f"mv: cannot move '{source}' to"
    text = _text(cluster, what[:2], source)
    target += source.rpartition("/")[2] if target.endswith("/") else ""
    if not cluster.quorate(node) or not target.startswith(ETC):
        raise Exit(1, f"{what} '{target}': Permission denied\n")
    trial = Pmxcfs()
    trial.write(target.removeprefix(ETC), "")
    for entry in filter(None, map(cluster.guest, trial.vmlist)):
        if ETC + entry.path not in (target, None if copy else source):
            raise Exit(1, f"{what} '{target}': File exists\n")
    if not copy:
        cluster.fs.delete(source.removeprefix(ETC))
    cluster.fs.write(target.removeprefix(ETC), text)


def edit_shared(cluster: Cluster, node: Node, words: list[str]) -> None:
    """``sed -i -E`` with the scripts ``-e /OLD/d``, ``-e s/OLD/NEW/`` and ``-e 1,/END/s/OLD/NEW/``.

    ``/START/`` may stand for the 1, if only one line matches it.
    """
    if "-e" not in words:
        words = ["-e", *words[-2:]]
    lines = _text(cluster, "sed", words[-1]).splitlines(keepends=True)
    for script in (_EDIT.fullmatch(after) for word, after in pairwise(words) if word == "-e"):
        if script is None:
            raise Die("In /etc/pve, the lab's sed only knows -e /OLD/d, -e s/OLD/NEW/ and -e 1,/END/s/OLD/NEW/")
        if script["drop"]:
            lines = [line for line in lines if not re.search(script["drop"], line)]
            continue
        starts = (n for n, line in enumerate(lines) if re.search(script["start"] or "", line))
        start = next(starts, len(lines))
        later = enumerate(lines[start + 1 :], start + 2)
        ends = (n for n, line in later if script["end"] and re.search(script["end"], line))
        end = next(ends, len(lines))
        lines[start:end] = [re.sub(script["old"], script["new"], line, count=1) for line in lines[start:end]]
    cluster.write(node, words[-1].removeprefix(ETC), "".join(lines))
