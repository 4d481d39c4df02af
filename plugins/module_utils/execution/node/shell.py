# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Commands as root on a node, for what the API of its release cannot do, or the account may not do."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from ...api.errors import ApiError, MobilityError, TaskFailed
from ...api.session import Session

Shell = Callable[[Session, "str | None", str], Any]
"""A function that runs a command on the task's host, which must be the named node, or with None any of the cluster."""


def fall_back_to_shell(
    refusal: ApiError, session: Session, shell: Shell | None, command: str, node: str | None = None
) -> None:
    """Run a command on a node instead of the request that was refused.

    An empty command only makes sure that the shell is there.

    :raises ApiError: the command cannot be run either; the error is ``refusal``.
    :raises TaskFailed: the command has run, and failed.
    """
    if shell is None:
        raise refusal
    try:
        shell(session, node, command)
    except MobilityError as problem:
        if "why" in problem.details:
            # The shell works, and the command has failed. Another API host or privilege would not help.
            raise TaskFailed(f"{problem.message} Fix that, and run this again.", **problem.details) from None
        refusal.message += f" The shell of a node cannot be used instead: {problem.message}"
        raise refusal from None


def ssh_command_to_node(session: Session, node: str, line: str) -> list[str]:
    """Return the SSH command by which one node runs a line on another, and checks its key.

    It follows SSHInfo.pm of pve-cluster.
    """
    rows = session.retry(lambda: session.get("/cluster/status", fresh=300.0))
    address = next((row.get("ip") for row in rows if row["type"] == "node" and row["name"] == node), None) or node
    keys = f"HostKeyAlias={node} UserKnownHostsFile=/etc/pve/nodes/{node}/ssh_known_hosts GlobalKnownHostsFile=none"
    options = f"BatchMode=yes ConnectTimeout=10 ServerAliveInterval=15 LogLevel=ERROR {keys}".split()
    return ["ssh", *(word for option in options for word in ("-o", option)), f"root@{address}", line]
