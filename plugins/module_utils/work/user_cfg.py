# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Pools are in user.cfg, and a node of Proxmox VE 8 that writes it removes the privileges of 9 from all roles."""

from __future__ import annotations

import contextlib

from ..api.errors import NodeUnreachable
from ..api.session import Session
from ..model.propstring import natural, truth
from ..model.release import parse_version


def runs_nine(session: Session, node: str = "") -> bool:
    """:param node: by default the API host."""
    return parse_version(session.get(f"/nodes/{node}/version" if node else "/version").get("version")) >= (9, 0)


def node_of_nine(session: Session, preferred: str = "") -> str | None:
    """Return a node that answers and runs Proxmox VE 9 or newer."""
    online = (str(row["node"]) for row in session.get("/nodes") or () if row.get("status") == "online")
    for node in sorted(online, key=lambda name: (name != preferred, natural(name))):
        with contextlib.suppress(NodeUnreachable):
            if runs_nine(session, node):
                return node
    return None


def own_roles(session: Session) -> dict[str, set[str]]:
    """Return the roles that are not built in, with those privileges that the API host knows."""
    rows = (row for row in session.get("/access/roles") or () if not truth(row.get("special")))
    return {str(row["roleid"]): set(str(row.get("privs") or "").split(",")) for row in rows}


def unknown_privileges(session: Session, file_text: str) -> dict[str, list[str]]:
    """Return the privileges of each role that the file has and the API host does not show."""
    known = own_roles(session)
    lines = (line.split(":") for line in file_text.splitlines() if line.startswith("role:"))
    stored = {fields[1]: set(fields[2].split(",")) - {""} for fields in lines if len(fields) > 2}
    unknown = {role: sorted(stored[role] - known[role]) for role in stored if role in known}
    return {role: privileges for role, privileges in unknown.items() if privileges}
