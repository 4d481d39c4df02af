# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Chooses the API hosts to believe. A host that is cut off reports itself as online and all others as dead."""

from __future__ import annotations

from dataclasses import dataclass, replace

from ...api.errors import ApiError, Blocked
from ...api.quorum import has_quorum
from ...api.session import Session


@dataclass(frozen=True, slots=True, kw_only=True)
class Viewpoint:
    """The quorum and the members that one API host sees.

    :ivar node: the name of the node that answers at ``address``.
    """

    address: str
    node: str
    quorate: bool
    members: frozenset[str]


def with_trusted_hosts(session: Session, node: str, *, said_dead: bool) -> Session:
    """Return a session with the hosts that have a quorum, or else those of the largest partition.

    :param said_dead: whether the user says that ``node`` is dead; what that node reports itself is then not believed.
    :raises Blocked: only the node itself has a quorum, or only it answers and has none, so that no other host can say
        that it is dead.
    """
    views = _viewpoints(session)
    of_dead_node = [view for view in views if said_dead and view.node.lower() == node.lower()]
    others = [view for view in views if view not in of_dead_node]
    if not any(view.quorate for view in others) and any(view.quorate for view in of_dead_node):
        if not others:
            return session
        raise Blocked(
            f"{of_dead_node[0].node} is online and has a quorum, so there is nothing to recover. It is"
            f" {others[0].node} that has lost the cluster: see pvecm status there."
        )
    if of_dead_node and not others:
        raise Blocked(
            f"Only {of_dead_node[0].node} itself answers, and it has no quorum. Add a surviving node to api_host"
            " (PVE_MOBILITY_HOSTS)."
        )
    best = max(others, key=lambda view: (view.quorate, len(view.members)))
    hosts = tuple(view.address for view in others if view.members == best.members)
    return session if hosts == session.connection.hosts else _with_hosts(session, hosts)


def _with_hosts(session: Session, hosts: tuple[str, ...]) -> Session:
    return session.copy(replace(session.connection, hosts=hosts))


def _viewpoints(session: Session) -> list[Viewpoint]:
    """Ask each API host by itself what it sees of the cluster.

    :raises ApiError: no API host answers.
    """
    hosts = session.connection.hosts
    if len(hosts) == 1:
        return [session.retry(lambda: _viewpoint(session))]
    views, errors = [], []
    for host in hosts:
        try:
            views.append(_viewpoint(_with_hosts(session, (host,))))
        except ApiError as error:
            errors.append(error)
    if not views:
        raise errors[0]
    return views


def _viewpoint(session: Session) -> Viewpoint:
    """Read which node the session's host is, whether it has a quorum, and which nodes it sees."""
    nodes = [row for row in session.get("/cluster/status") if row["type"] == "node"]
    return Viewpoint(
        address=session.host,
        node=next((str(row["name"]) for row in nodes if row.get("local")), ""),
        quorate=has_quorum(session),
        members=frozenset(str(row["name"]) for row in nodes if row.get("online")),
    )
