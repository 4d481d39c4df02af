# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``ps``, ``kill`` and ``pkill``, for the processes that send and receive ZFS streams."""

from __future__ import annotations

import re
from collections.abc import Iterator

from pve_lab.control import shell_command
from pve_lab.errors import Exit
from pve_lab.pve import receivers
from pve_lab.pve.cluster import Cluster
from pve_lab.pve.node import Node


def _processes(cluster: Cluster, node: Node) -> Iterator[tuple[int, int, float, str]]:
    """Yield ID, parent, start and command line."""
    yield 1, 0, node.boot_time, "/sbin/init"
    for item in cluster.storages.receivers:
        if item.source is node and item.sending:
            line = f"/usr/bin/ssh -e none -o BatchMode=yes root@{item.target.address} -- {item.words}"
            yield item.sender_pid, 1, item.started, line
    for item in receivers.on(cluster, node):
        if item.importing:
            yield item.parent, 1, item.started, f"/usr/bin/perl /usr/sbin/{item.words}"
        if item.receiving:
            parent = item.parent if item.importing else 1
            yield item.pid, parent, item.started, f"zfs recv -F -x encryption -- {item.dataset}"


@shell_command("ps")
def ps(cluster: Cluster, node: Node, words: list[str]) -> str:
    """``ps -e -o COLUMNS``. A column that ends in ``=`` has no heading."""
    columns = (words[-1] if words else "pid,args").split(",")
    lines = [] if columns[-1].endswith("=") else [" ".join(columns).upper() + "\n"]
    columns = [name.rstrip("=") for name in columns]
    for pid, parent, started, line in _processes(cluster, node):
        row = {"pid": pid, "ppid": parent, "etimes": int(cluster.engine.now - started), "args": line}
        if not row.keys() >= set(columns):
            raise Exit(1, f"error: the lab's ps has only the columns {', '.join(row)}\n")
        lines.append(" ".join(f"{row[name]:>7}" for name in columns) + "\n")
    return "".join(lines)


@shell_command("kill")
def kill(cluster: Cluster, node: Node, words: list[str]) -> None:
    """``kill [-SIGNAL] PID…``. Every signal ends these processes."""
    errors = ""
    for word in (word for word in words if not word.startswith("-")):
        alive = {str(pid) for pid, *_rest in _processes(cluster, node)}
        found = [item for item in receivers.on(cluster, node) if word in (str(item.pid), str(item.parent))]
        if found and word in alive:
            found[0].kill(int(word))
        else:
            errors += f"kill: ({word}): No such process\n"
    if errors:
        raise Exit(1, errors)


@shell_command("pkill")
def pkill(cluster: Cluster, node: Node, words: list[str]) -> None:
    """``pkill [-SIGNAL] -f PATTERN``."""
    found = [str(pid) for pid, _parent, _started, line in _processes(cluster, node) if re.search(words[-1], line)]
    if not found:
        raise Exit(1, "")
    kill(cluster, node, found)
