# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Restarting a node on which no guest is running."""

from __future__ import annotations

from contextlib import suppress

from ...api.errors import Blocked, MaybeSent, PermissionDenied
from ...api.session import Session
from ..rights import read_rights, require
from .shell import Shell, instead

COMMAND = """trap '' HUP; program=$(command -v systemctl) && { (sleep 2; "$program" reboot) >/dev/null 2>&1 & }"""
"""It returns before the connection ends. nohup could start too late for the hangup.

The program is looked up at once: that of a lab can be gone after the pause, and the next on the path is the real one.
"""


def require_no_guests(session: Session, node: str) -> None:
    """:raises Blocked: a guest is running on the node."""
    rows = [row for kind in ("qemu", "lxc") for row in session.get(f"/nodes/{node}/{kind}") or ()]
    running = sorted(f"{row['vmid']} {row.get('name', '')}".strip() for row in rows if row["status"] != "stopped")
    if running:
        raise Blocked(
            f"{node} cannot be restarted, because guests are running on it: {', '.join(running)}. Move them first."
        )


def restart(session: Session, node: str, shell: Shell | None = None, check: bool = False) -> None:
    """Ask for the restart, and do not wait for it.

    :raises Blocked: a guest is running there.
    """
    rights = read_rights(session)
    require(rights, ["node_restart"], "to see whether a guest is running on the node")
    require_no_guests(session, node)
    try:
        require(rights, ["node_restart.api"], "to restart a node", node=[node])
    except PermissionDenied as refusal:
        instead(refusal, session, shell, "" if check else COMMAND, node)
        return
    if not check:
        # The node may be gone before it has answered.
        with suppress(MaybeSent):
            session.post(f"/nodes/{node}/status", {"command": "reboot"})
