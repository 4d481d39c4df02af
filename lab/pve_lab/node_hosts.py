# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""An inventory whose hosts are the nodes of a lab: on each of them the programs of Proxmox VE are the lab's.

Each node has a Python that knows which node it is, and a home folder of its own. ``localhost`` is in the inventory too,
as the controller.
"""

from __future__ import annotations

import json
import shlex
import sys
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

PROGRAMS = (
    "apt-get",
    "apt-mark",
    "cat",
    "ceph",
    "corosync-quorumtool",
    "dd",
    "dpkg",
    "ethtool",
    "ha-manager",
    "mv",
    "openssl",
    "pct",
    "ping",
    "proxmox-boot-tool",
    "ps",
    "pve-zsync",
    "pve8to9",
    "pvecm",
    "pvesh",
    "pvesm",
    "pveversion",
    "qm",
    "sed",
    "setsid",
    "ssh",
    "systemctl",
    "tee",
    "uname",
    "zfs",
    "zpool",
)
_PACKAGE = Path(__file__).parent


def write(
    folder: Path,
    control: str,
    nodes: Iterable[str],
    variables: Mapping[str, Any] | None = None,
    *,
    others: Iterable[str] = (),
) -> Path:
    """Return the inventory.

    :param control: address of the lab's control path. :param variables: more of them for the controller.
    :param others: hosts outside the cluster, for offsite copies.
    """
    python = sys.executable
    programs = folder / "bin"
    programs.mkdir(parents=True, exist_ok=True)
    for program in PROGRAMS:
        command = f'exec {shlex.quote(python)} -ESP {shlex.quote(str(_PACKAGE / "shell.py"))} {program} "$@"'
        _script(programs / program, command)
    hosts = {}
    others = list(others)
    for node in (*nodes, *others):
        own = programs / f"python-{node}"
        # Ansible's own modules need the programs of this machine too, so theirs only come first.
        apt = shlex.quote(str(_PACKAGE / "apt"))
        lines = f'PATH={shlex.quote(str(programs))}:"$PATH" PYTHONPATH={apt}"${{PYTHONPATH:+:$PYTHONPATH}}"\n'
        home = folder / "homes" / node
        (home / ".ssh").mkdir(parents=True, exist_ok=True)
        (home / ".ssh/id_rsa.pub").write_text(f"ssh-rsa {node}Key root@{node}\n", encoding="utf-8")
        if node not in others and not (home / ".ssh/authorized_keys").is_symlink():
            # The nodes of a cluster share them: it is a link to /etc/pve/priv/authorized_keys.
            shared = folder.absolute() / "homes/authorized_keys"
            shared.touch(0o600)
            (home / ".ssh/authorized_keys").symlink_to(shared)
        lines += f'HOME={shlex.quote(str(home))} LAB_HOME="$HOME" LAB_CONTROL={shlex.quote(control)} LAB_NODE={node}\n'
        lines += "export PATH PYTHONPATH HOME LAB_HOME LAB_CONTROL LAB_NODE\n"
        _script(own, f'{lines}exec {shlex.quote(python)} "$@"')
        hosts[node] = {"ansible_connection": "local", "ansible_python_interpreter": str(own)}
    inventory = folder / "nodes.yml"
    controller = {
        "ansible_connection": "local",
        "ansible_python_interpreter": "{{ ansible_playbook_python }}",
        **(variables or {}),
    }
    groups = {"all": {"hosts": {"localhost": controller}}}
    groups["pve_nodes"] = {"hosts": {name: own for name, own in hosts.items() if name not in others}}
    if others:
        groups["pve_offsite"] = {"hosts": {name: hosts[name] for name in others}}
    # JSON is YAML.
    inventory.write_text(json.dumps(groups, indent=2) + "\n", encoding="utf-8")
    return inventory


def _script(path: Path, body: str) -> None:
    path.write_text(f"#!/bin/sh\n{body}\n", encoding="utf-8")
    path.chmod(0o755)
