# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lines for a node's shell: ``ssh`` from a node to another host, and reading and writing files there.

Nodes know each other's keys by files below /etc/pve. Those of others are in the home folders that
:mod:`pve_lab.node_hosts` gives to hosts, so that Ansible's own modules can write them. A host without such a folder
knows everybody.
"""

from __future__ import annotations

import itertools
import shlex
from pathlib import Path

from pve_lab.control import execute, shell_command
from pve_lab.errors import Die, Exit
from pve_lab.guests.migrate.numbers import dd_line
from pve_lab.guests.migrate.transport import SSH_STREAM
from pve_lab.pve import huge_pages
from pve_lab.pve.cluster import Cluster
from pve_lab.pve.disk_data import read_disk, write_disk
from pve_lab.pve.node import Node
from pve_lab.pve.pmxcfs import Pmxcfs


def run_line(cluster: Cluster, node: Node, line: str) -> str:
    """Run commands joined by ``&&``, of which each may be ``timeout SECONDS …`` or ``printf %s TEXT | tee FILE``.

    :raises Exit: one fails; the others are not run.
    """
    lexer = shlex.shlex(line, posix=True, punctuation_chars="&|")
    lexer.whitespace_split, lexer.commenters = True, ""
    output = ""
    for joined, group in itertools.groupby(lexer, "&&".__eq__):
        if joined:
            continue
        words = list(group)
        if words[0] == "timeout":
            words = words[2:]
        if words[:2] == ["printf", "%s"]:
            words = [*words[4:], words[2]]
        done = execute(cluster, node, words)
        if done["exit"]:
            raise Exit(done["exit"], done["output"])
        output += done["output"]
    return output


def reach(cluster: Cluster, node: Node, address: str, options: tuple[str, ...] = ()) -> Node:
    """Return the host with that address or name.

    :raises Exit: it does not answer, or one of the two does not know the other.
    """
    hosts = (*cluster.nodes.values(), *cluster.others.values())
    host = next((host for host in hosts if address in {host.name, host.address} or _speed(host, address)), None)
    if host is None or not host.up:
        raise Exit(255, f"ssh: connect to host {address} port 22: No route to host\n")
    known = f"UserKnownHostsFile=/etc/pve/nodes/{host.name}/ssh_known_hosts"
    if any(option.startswith(known) for option in options) or host is node or not node.home:
        return host
    if address not in _text(Path(node.home), "known_hosts"):
        raise Exit(255, "Host key verification failed.\n")
    if _text(Path(node.home), "id_rsa.pub").strip() not in _text(
        Path(node.home).with_name(host.name), "authorized_keys"
    ):
        raise Exit(255, f"root@{address}: Permission denied (publickey,password).\n")
    return host


def _speed(host: Node, address: str) -> float:
    """Bytes/s of the port with that address, 0 if there is none."""
    return next((nic.speed for nic in host.nics if nic.active and nic.cidr.partition("/")[0] == address), 0)


def _text(home: Path, name: str) -> str:
    path = home / ".ssh" / name
    return path.read_text(encoding="utf-8") if path.exists() else ""


@shell_command("ssh")
def ssh(cluster: Cluster, node: Node, words: list[str]) -> str:
    """``ssh [-e none] [-o OPTION]… root@ADDRESS [--] COMMAND``."""
    options = []
    while words[0] in {"-e", "-o"}:
        options.append(words[1])
        words = words[2:]
    address = words[0].rpartition("@")[2]
    host = reach(cluster, node, address, tuple(options))
    if words[1].endswith("dd of=/dev/null bs=1M"):
        # The size of what it received follows.
        size = int(words[2])
        return dd_line(size, size / min(SSH_STREAM, _speed(host, address) or SSH_STREAM), final=True) + "\n"
    return run_line(cluster, host, " ".join(word for word in words[1:] if word != "--"))


@shell_command("cat")
def cat(cluster: Cluster, node: Node, words: list[str]) -> str:
    path = words[0]
    if path == huge_pages.FREE:
        return f"{huge_pages.free_pages(cluster, node)}\n"
    if path == "/proc/stat":
        return f"btime {int(node.boot_time)}\n"
    text = cluster.fs.read(path.removeprefix("/etc/pve/")) if path.startswith("/etc/pve/") else node.files.get(path)
    if text is None:
        raise Exit(1, f"cat: {path}: No such file or directory\n")
    return text


@shell_command("tee")
def tee(cluster: Cluster, node: Node, words: list[str]) -> str:
    """``tee FILE``, with what it reads as another argument."""
    path, text = words
    if not path.startswith("/etc/pve/"):
        raise Die(f"tee: {path}: Permission denied")
    path = path.removeprefix("/etc/pve/")
    trial = Pmxcfs()
    trial.write(path, "")
    for vmid in trial.vmlist:
        # /etc/pve has each guest once.
        if (there := cluster.guest(vmid)) is not None and there.path != path:
            raise Die(f"tee: /etc/pve/{path}: File exists")
    cluster.write(node, path, text)
    return text


@shell_command("dd")
def dd(cluster: Cluster, node: Node, words: list[str]) -> str:
    """``dd if=DISK``, ``dd of=DISK`` or ``dd of=/etc/pve/FILE [conv=excl]``, with its input as another argument."""
    if words[0].startswith("if="):
        return read_disk(cluster, node, words[0].removeprefix("if="))
    path = words[0].removeprefix("of=")
    if not path.startswith("/etc/"):
        write_disk(cluster, node, path, words[-1])
        return ""
    if "conv=excl" in words and cluster.fs.exists(path.removeprefix("/etc/pve/")):
        raise Exit(1, f"dd: failed to open '{path}': File exists\n")
    tee(cluster, node, [path, words[-1]])
    return ""
