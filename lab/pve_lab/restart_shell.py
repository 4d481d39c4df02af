# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What Ansible's module ``reboot`` runs on a node, and ``hostname``."""

from __future__ import annotations

from pve_lab.control import shell_command
from pve_lab.ha.shutdown import shut_down
from pve_lab.pve.cluster import Cluster
from pve_lab.pve.node import Node


@shell_command("shutdown -r")
def shutdown(cluster: Cluster, node: Node, _words: list[str]) -> None:
    shut_down(cluster, node, "reboot")


@shell_command("cat /proc/sys/kernel/random/boot_id")
def boot_id(_cluster: Cluster, node: Node, _words: list[str]) -> str:
    return f"00000000-0000-4000-8000-{int(node.boot_time):012x}\n"


@shell_command("hostname")
def hostname(_cluster: Cluster, node: Node, _words: list[str]) -> str:
    return f"{node.name}\n"
