# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""apt and dpkg on a node. tests/system/programs/test_packages.py compares them with the real programs."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from pve_lab.control import BadOrder, Control, order, shell_command
from pve_lab.errors import Die, Exit
from pve_lab.pve.cluster import Cluster
from pve_lab.pve.daemons import UNIT_STARTED
from pve_lab.pve.node import Node
from pve_lab.pve.parts import is_down
from pve_lab.pve.repository import candidates, dependencies, offered, publish
from pve_lab.pve.sources import places
from pve_lab.pve.upgrade import KERNEL, boot_kernel, install, installable, installed_at, refresh

REFRESH_SECONDS = 4.0
SECONDS_PER_PACKAGE = 3.0
_UPGRADES = {"upgrade", "full-upgrade", "dist-upgrade"}
_SIMULATE = {"-s", "--simulate", "--just-print", "--dry-run", "--no-act"}
_FETCH = {"-d", "--download-only", "--print-uris"}
_HEAD = "Reading package lists...\nBuilding dependency tree...\nReading state information...\n"


def seconds_for(node: Node, words: list[str]) -> float:
    """Return how long a command takes on a quiet node."""
    if words[0] != "apt-get" or (_SIMULATE | _FETCH).intersection(words):
        return 0.0
    if "update" in words:
        return REFRESH_SECONDS
    return SECONDS_PER_PACKAGE * len(installable(node)) if _UPGRADES.intersection(words) else 0.0


def _pass_time(cluster: Cluster, node: Node, words: list[str]) -> None:
    # A script in the background has waited already.
    if cluster.engine.env.active_process is None:
        cluster.engine.advance(seconds_for(node, ["apt-get", *words]))


@order("POST", "/lab/repository")
def _publish(control: Control, fields: Mapping[str, Any]) -> None:
    updates = fields.get("updates", {})
    if not isinstance(updates, dict) or not all(isinstance(version, str) for version in updates.values()):
        raise BadOrder('\'updates\' has a version for each package, such as {"pve-manager": "9.2.12"}.')
    publish(control.cluster, updates, prune=bool(fields.get("prune")))


def _option(words: list[str], name: str) -> str:
    return next((word.partition("=")[2] for word in words if word.startswith(f"{name}=")), "")


def _with_sources(node: Node, words: list[str]) -> Node:
    """Return the node as apt sees it if the command names other package sources."""
    if folder := _option(words, "Dir::Etc::SourceParts"):
        node = replace(node, sources={path: text for path, text in node.files.items() if path.startswith(folder)})
        refresh(node)
    return node


def _hidden(node: Node, words: list[str]) -> set[tuple[str, str]]:
    """Of all preferences, the lab knows single versions with a negative priority."""
    text = node.files.get(_option(words, "Dir::Etc::Preferences"), "")
    return set(re.findall(r"^Package: (\S+)\nPin: version (\S+)\nPin-Priority: -\d+$", text, re.M))


@shell_command("apt-cache")
def apt_cache(cluster: Cluster, node: Node, words: list[str]) -> str:
    """``apt-cache pkgnames PREFIX``, ``madison NAME…`` and ``show NAME=VERSION…``."""
    command, *names = (word for word in words if word != "-o" and "::" not in word)
    rows = offered(cluster, _with_sources(node, words))
    if command == "pkgnames":
        return "".join(f"{name}\n" for name in dict(rows) if name.startswith(names[0]))
    if command == "madison":
        wanted = (row for row in rows if row[0] in names)
        return "".join(
            f"{name:>10} | {version:>10} | http://download.proxmox.com/debian/pve Packages\n"
            for name, version in wanted
        )
    if command != "show":
        raise Die(f"E: Invalid operation {command}")
    text = ""
    # apt also knows an installed version that no repository has.
    known = dict.fromkeys([*rows, *node.packages.items()])
    for name, version in (row for row in known if "=".join(row) in names):
        needs = ", ".join(f"{other} (>= {least})" for other, least in dependencies(name, version).items())
        text += f"Package: {name}\nVersion: {version}\n" + (f"Depends: {needs}\n\n" if needs else "\n")
    if not text:
        raise Exit(100, "E: No packages found\n")
    return text


@shell_command("apt-get")
def apt_get(cluster: Cluster, node: Node, words: list[str]) -> str:
    """``apt-get update``, ``install``, ``remove``, ``[-y] [-s] [-d] full-upgrade``."""
    flags = {word for word in words if word.startswith("-")}
    orders = [word for word in words if not word.startswith("-") and "::" not in word]
    node = _with_sources(node, words)
    if orders[:1] == ["install"]:
        if not flags & _SIMULATE:
            node.packages |= {name: "1.0" for name in orders[1:] if name not in node.packages}
            install(cluster, node, {name: text for name, text in installable(node).items() if name in orders[1:]})
        return "Reading package lists...\n"
    if orders[:1] == ["remove"]:
        if not flags & _SIMULATE:
            node.packages = {name: version for name, version in node.packages.items() if name not in orders[1:]}
        return "Reading package lists...\n"
    if len(orders) != 1 or orders[0] not in {"update", "autoremove", "clean", *_UPGRADES}:
        raise Die(f"E: Invalid operation {' '.join(orders)}")
    if orders[0] == "update":
        _pass_time(cluster, node, words)
        return _update(node)
    pending = candidates(cluster, node, _hidden(node, words)) if orders[0] in _UPGRADES else {}
    added = [name for name in pending if name not in node.packages]
    text = f"{_HEAD}{len(pending) - len(added)} upgraded, {len(added)} newly installed, 0 to remove"
    text += f" and {len(node.packages_pending) - len(pending)} not upgraded.\n"
    if flags & _SIMULATE:
        return text + "".join(
            f"Inst {name}{'' if name in added else f' [{node.packages[name]}]'} ({version} Proxmox:9/stable [amd64])\n"
            for name, version in pending.items()
        )
    if not pending:
        return text
    kernels = sum(name.startswith(KERNEL) for name in added)
    text += f"Need to get {2 * len(pending) + 120 * kernels} MB of archives.\n"
    text += f"After this operation, {len(pending) + 900 * kernels} MB of additional disk space will be used.\n"
    if not flags & {"-y", "--yes", "--assume-yes", "-qq"}:
        raise Die(f"{text}Do you want to continue? [Y/n] Abort.")
    if flags & _FETCH:
        return text
    _pass_time(cluster, node, words)
    for path in install(cluster, node, pending):
        text += f"\nConfiguration file '{path}'\n ==> Keeping old config file as default.\n"
    return text + "".join(f"Setting up {name} ({version}) ...\n" for name, version in pending.items())


def _update(node: Node) -> str:
    sources = places(node.sources)
    for uri, suite in sources:
        if "enterprise.proxmox.com" in uri and not node.subscription:
            raise Exit(100, f"E: Failed to fetch {uri}/dists/{suite}/InRelease  401  Unauthorized\n")
    refresh(node)
    hits = "".join(f"Hit:{number} {uri} {suite} InRelease\n" for number, (uri, suite) in enumerate(sources, 1))
    return f"{hits}Reading package lists...\n"


@shell_command("apt-mark")
def apt_mark(_cluster: Cluster, node: Node, words: list[str]) -> None:
    """``hold`` and ``unhold``. The lab does not remember why a package is installed."""
    if words[:1] in (["hold"], ["unhold"]):
        node.held = [name for name in node.held if name not in words] + (words[1:] if words[0] == "hold" else [])


@shell_command("dpkg-query -Wf")
def dpkg_query(_cluster: Cluster, node: Node, words: list[str]) -> str:
    """List all packages in a format with name, version, status and time."""
    return "".join(
        words[0]
        .replace("${Package}", name)
        .replace("${Version}", version)
        .replace("${db:Status-Abbrev}", "hi " if name in node.held else "ii ")
        .replace("${db-fsys:Last-Modified}", str(int(installed_at(node, name))))
        .replace("\\n", "\n")
        for name, version in sorted(node.packages.items())
    )


_USERS = {"dbus": ("dbus",), "libc6": ("cron", "dbus", "ssh"), "libssl3t64": ("pveproxy", "ssh")}
_USERS["zlib1g"] = ("ceph-osd@0", "corosync", "pve-container@200", "ssh")
"""Some services that use a package, and that it does not restart."""


@shell_command("needrestart -b")
def needrestart(cluster: Cluster, node: Node, _words: list[str]) -> str:
    """Only on nodes that have the package. It does not know that a kernel is pinned."""
    if "needrestart" not in node.packages:
        raise Exit(127, "needrestart: not found\n")
    new = {name for name in node.packages if installed_at(node, name) > node.boot_time}
    newest = boot_kernel(replace(node, pinned_kernel=""))
    rows = [("VER", "3.6"), ("KCUR", node.kernel), ("KEXP", newest), ("KSTA", 1 if newest == node.kernel else 3)]
    outdated = any(name.endswith("-microcode") for name in new) or is_down(cluster, node, "microcode")
    rows.append(("UCSTA", 2 if outdated else 1))
    old_units = {
        unit
        for name in new
        for unit in _USERS.get(name, ())
        if float(node.files.get(UNIT_STARTED.format(unit), 0)) < installed_at(node, name)
    }
    rows += [("SVC", f"{unit}.service") for unit in sorted(old_units)]
    return "".join(f"NEEDRESTART-{key}: {value}\n" for key, value in rows)
