# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Programs for the files and file systems of a node, in the forms that an upgrade uses."""

from __future__ import annotations

import fnmatch
import re

from pve_lab.control import shell_command
from pve_lab.errors import Exit
from pve_lab.pve.cluster import Cluster
from pve_lab.pve.node import Node
from pve_lab.pve.upgrade import has_old_qemu
from pve_lab.recovery_shell import ETC, move_shared

_BOOT_FILES = {"vmlinuz": 15 * 10**6, "initrd.img": 75 * 10**6}


def files_of(node: Node, path: str) -> dict[str, str]:
    """Return where the node keeps a file."""
    return node.sources if path.startswith("/etc/apt/") else node.files


def _read(node: Node, path: str) -> str:
    if path not in files_of(node, path):
        raise Exit(1, f"{path}: No such file or directory\n")
    return files_of(node, path)[path]


def _below(node: Node, paths: list[str]) -> list[str]:
    return sorted(name for name in {*node.files, *node.sources} for path in paths if f"{name}/".startswith(f"{path}/"))


def _operands(words: list[str]) -> list[str]:
    return [word for word in words if not word.startswith("-")]


@shell_command("export")
@shell_command("mkdir")
@shell_command("mount")
def no_effect(_cluster: Cluster, _node: Node, _words: list[str]) -> None:
    """The lab has no variables and no folders, and whatever is mounted is a boot partition."""


@shell_command("echo")
def echo(_cluster: Cluster, _node: Node, words: list[str]) -> str:
    return " ".join(words) + "\n"


@shell_command("printf %s")
def printf(_cluster: Cluster, _node: Node, words: list[str]) -> str:
    return "".join(words)


@shell_command("cp")
def cp(cluster: Cluster, node: Node, words: list[str]) -> None:
    source, target = _operands(words)
    if source.startswith(ETC):
        move_shared(cluster, node, source, target, copy=True)
        return
    files_of(node, target)[target] = _read(node, source)


@shell_command("rm -rf")
def rm(_cluster: Cluster, node: Node, words: list[str]) -> None:
    for path in _below(node, words):
        del files_of(node, path)[path]


@shell_command("tail -n")
def tail(_cluster: Cluster, node: Node, words: list[str]) -> str:
    return "".join(_read(node, words[1]).splitlines(keepends=True)[-int(words[0]) :])


@shell_command("grep -RsH")
def grep(_cluster: Cluster, node: Node, words: list[str]) -> str:
    pattern, *paths = _operands(words)
    lines = ((path, line) for path in _below(node, paths) for line in _read(node, path).splitlines())
    return "".join(f"{path}:{line}\n" for path, line in lines if re.search(pattern, line))


@shell_command("find")
def find(_cluster: Cluster, node: Node, words: list[str]) -> str:
    """By ``-name`` only: files of the lab have no times. Below /proc, only the programs of guests are known."""
    if words[0] == "/proc" and "-lname" in words:
        links = {
            item.pid: f"/usr/bin/qemu-system-x86_64{' (deleted)' if has_old_qemu(node, item) else ''}"
            for item in node.running.values()
            if item.type == "qemu"
        }
        return "".join(f"/proc/{pid}/exe\n" for pid, link in links.items() if fnmatch.fnmatch(link, words[-1]))
    paths = fnmatch.filter(_below(node, words[:1]), f"*/{words[words.index('-name') + 1]}" if "-name" in words else "*")
    return "".join(f"{path}\n" for path in paths)


@shell_command("stat -c %s")
def stat(_cluster: Cluster, node: Node, words: list[str]) -> str:
    sizes = (_BOOT_FILES.get(path.removeprefix("/boot/").partition("-")[0]) or len(_read(node, path)) for path in words)
    return "".join(f"{size}\n" for size in sizes)


@shell_command("df -B1 --output=avail,target")
def df(_cluster: Cluster, node: Node, words: list[str]) -> str:
    root = f"{max(0, node.rootfs[0] - node.rootfs[1])} /\n"
    return "Avail Mounted on\n" + "".join(f"{node.esp_free} {path}\n" if path == "/mnt" else root for path in words)
