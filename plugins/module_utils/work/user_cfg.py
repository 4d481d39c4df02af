# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Chooses the API host through which ``user.cfg`` can be written without damaging roles.

Pools are in user.cfg. A node that writes that file removes from all roles the privileges that it does not know.

Proxmox VE 8 removes those of 9, such as VM.Replicate. Proxmox VE 9 removes VM.Monitor, which the nodes of 8 need for
the guest agent. So it matters through which API host a cluster with both releases is written to.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace

from ..api.errors import NodeUnreachable
from ..api.session import Session
from ..common.ignoring import ignoring
from ..common.propstring import natural_sort_key, parse_bool
from ..common.quantity import format_short_list, singular_or_plural
from ..model.software.release import parse_version

MONITOR = "VM.Monitor"
_ASK_AGAIN_S = 60.0
"""Seconds after which a host that was old or silent is asked again, because it may have been upgraded."""
_LOSS_THROUGH_EIGHT = "a write through Proxmox VE 8 removes newer privileges, such as VM.Replicate, from your own roles"
_LOSS_THROUGH_NINE = f"a write through Proxmox VE 9 removes {MONITOR} from your own roles, which nodes with 8 need"


@dataclass(frozen=True, slots=True)
class SafeWay:
    """How user.cfg can be written without changing a role.

    :ivar first: what has to be done first; empty if nothing.
    :ivar loss: what would be lost without that.
    :ivar through_eight: whether a host of Proxmox VE 8 has to write, although there are newer ones.
    """

    first: str = ""
    loss: str = ""
    through_eight: bool = False

    @property
    def remedy(self) -> str:
        return f"{self.first}, because {self.loss}" if self.first else ""


@dataclass
class ApiHosts:
    """Chooses among the hosts of a session by their release."""

    session: Session
    _of_nine: set[str] = field(default_factory=set)
    _failed_at: dict[tuple[str, bool], float] = field(default_factory=dict)

    def writer(self, *, through_eight: bool = False) -> Session:
        """Return a session with a host of the right release if one answers, else the usual session.

        The write matters more than the release.
        """
        if len(self.session.connection.hosts) < 2:
            return self.session
        eight = self._find_host(nine=False) if through_eight else None
        with ignoring(NodeUnreachable):
            # Somebody may have replaced VM.Monitor with privileges of 9 since.
            if eight is not None and roles_with_vm_monitor(custom_roles(eight)):
                return eight
        return self._find_host(nine=True) or self.session

    def avoid(self, host: str) -> None:
        """Leave a host alone for a while, because it does not answer."""
        for nine in (True, False):
            self._failed_at[host, nine] = self.session.clock.monotonic()

    def safe_way(self) -> SafeWay:
        """Return through which release ``user.cfg`` can be written safely, or what to do first.

        It compares the roles as both releases see them. That asks each node, unless all roles are built in.
        """
        roles = custom_roles(self.session)
        if not roles:
            return SafeWay()
        nine = self._find_host(nine=True)
        if nine is None:
            if newer := find_pve9_node(self.session):
                return SafeWay(f"add {newer} to api_host", _LOSS_THROUGH_EIGHT)
            # A host may be upgraded during the work.
            return SafeWay(through_eight=bool(roles_with_vm_monitor(roles)))
        older = find_pve8_node(self.session)
        if older is None:
            return SafeWay()
        eight = self._find_host(nine=False)
        if eight is None:
            return SafeWay(f"add {older} to api_host", _LOSS_THROUGH_NINE)
        known_to_eight = custom_roles(eight)
        at_risk = roles_with_vm_monitor(known_to_eight)
        if not at_risk:
            return SafeWay()
        if any(privileges - known_to_eight.get(role, set()) for role, privileges in custom_roles(nine).items()):
            return SafeWay(f"remove {MONITOR} from {format_roles(at_risk)}", _LOSS_THROUGH_EIGHT)
        return SafeWay(through_eight=True)

    def _find_host(self, *, nine: bool) -> Session | None:
        """Return a session with a host of release 9 or newer, or with an older one; None if none answers."""
        session = self.session
        if self.runs_pve9(session) == nine:
            return session
        for host in session.connection.hosts:
            if host == session.host or not self._may_ask_again(host, nine):
                continue
            other = session.copy(replace(session.connection, hosts=(host,)))
            with ignoring(NodeUnreachable):
                if self.runs_pve9(other) == nine:
                    return other
            self._failed_at[host, nine] = session.clock.monotonic()
        return None

    def runs_pve9(self, session: Session) -> bool:
        """Return whether the host of a session runs Proxmox VE 9 or newer.

        A host that has once said so is not asked again: nodes are not downgraded.
        """
        if session.host not in self._of_nine and runs_pve9(session):
            self._of_nine.add(session.host)
        return session.host in self._of_nine

    def _may_ask_again(self, host: str, nine: bool) -> bool:
        return self.session.clock.monotonic() - self._failed_at.get((host, nine), -math.inf) > _ASK_AGAIN_S


def runs_pve9(session: Session, node: str = "") -> bool:
    """Return whether a node runs Proxmox VE 9 or newer.

    :param node: the node to ask; by default the API host.
    """
    return parse_version(session.get(f"/nodes/{node}/version" if node else "/version").get("version")) >= (9, 0)


def find_pve9_node(session: Session, preferred: str = "") -> str | None:
    """Return a node that answers and runs Proxmox VE 9 or newer."""
    return next((node for node, nine in _releases(session, preferred) if nine), None)


def find_pve8_node(session: Session, preferred: str = "") -> str | None:
    """Return a node that answers and runs Proxmox VE 8."""
    return next((node for node, nine in _releases(session, preferred) if not nine), None)


def _releases(session: Session, first: str) -> Iterator[tuple[str, bool]]:
    """Yield each node that answers, with whether it runs Proxmox VE 9 or newer."""
    online = (str(row["node"]) for row in session.get("/nodes") or () if row.get("status") == "online")
    for node in sorted(online, key=lambda name: (name != first, natural_sort_key(name))):
        with ignoring(NodeUnreachable):
            yield node, runs_pve9(session, node)


def custom_roles(session: Session) -> dict[str, set[str]]:
    """Return the roles that are not built in, with those privileges that the API host knows."""
    rows = (row for row in session.get("/access/roles") or () if not parse_bool(row.get("special")))
    return {str(row["roleid"]): set(str(row.get("privs") or "").split(",")) - {""} for row in rows}


def stored_roles(file_text: str) -> dict[str, set[str]]:
    """Return the roles in user.cfg, with the privileges of all releases."""
    lines = (line.split(":") for line in file_text.splitlines() if line.startswith("role:"))
    return {fields[1]: set(fields[2].split(",")) - {""} for fields in lines if len(fields) > 2}


def unknown_privileges(session: Session, file_text: str) -> dict[str, list[str]]:
    """Return the privileges of each role that the file has and the API host does not show."""
    known, stored = custom_roles(session), stored_roles(file_text)
    unknown = {role: sorted(stored[role] - known[role]) for role in stored if role in known}
    return {role: privileges for role, privileges in unknown.items() if privileges}


def roles_with_vm_monitor(roles: Mapping[str, set[str]]) -> list[str]:
    """Return the roles that have VM.Monitor."""
    return sorted(role for role, privileges in roles.items() if MONITOR in privileges)


def format_roles(names: list[str]) -> str:
    return f"the {singular_or_plural(names, 'role', 'roles')} {format_short_list(names, 20)}"
