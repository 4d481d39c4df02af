# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""How one node reaches the shell of another."""

from __future__ import annotations

from ...api.session import Session


def ssh_command_to_node(session: Session, node: str, line: str) -> list[str]:
    """Return the SSH command by which one node runs a line on another, and checks its key.

    It follows SSHInfo.pm of pve-cluster.
    """
    rows = session.retry(lambda: session.get("/cluster/status", fresh=300.0))
    address = next((row.get("ip") for row in rows if row["type"] == "node" and row["name"] == node), None) or node
    keys = f"HostKeyAlias={node} UserKnownHostsFile=/etc/pve/nodes/{node}/ssh_known_hosts GlobalKnownHostsFile=none"
    options = f"BatchMode=yes ConnectTimeout=10 ServerAliveInterval=15 LogLevel=ERROR {keys}".split()
    return ["ssh", *(word for option in options for word in ("-o", option)), f"root@{address}", line]
