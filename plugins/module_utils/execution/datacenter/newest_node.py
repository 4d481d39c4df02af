# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Writing cluster-wide files through the newest node, because an older one drops what it does not know.

``/cluster/options`` and ``/storage`` run on the node that takes the request, so the node is chosen by the API host.
Requests: one a host to choose, and before a write one for the nodes and one a node.
"""

from __future__ import annotations

from collections.abc import Container
from dataclasses import dataclass, replace

from ...api.errors import Blocked, Invalid, NodeUnreachable, NoQuorum, PermissionDenied, Unsupported
from ...api.quorum import has_quorum
from ...api.session import Session
from ...checks.finding import Finding, Severity
from ...common.ignoring import ignoring
from ...common.propstring import natural_sort_key
from ...common.quantity import format_short_list
from ...model.software.release import (
    DATACENTER,
    NEWEST_KNOWN,
    STORAGE,
    USERS,
    CommonFile,
    Release,
    Version,
    format_version,
    parse_version,
)

UNPROVEN = "release-unproven"


@dataclass(frozen=True, slots=True)
class NewestHost:
    """A session with the newest API hosts, and their version.

    :ivar session: a session with those of the given API hosts that know everything that the newest of them knows.
    """

    session: Session
    version: Version

    @property
    def release(self) -> Release:
        return self.version[0], self.version[1]


def newest_host(session: Session) -> NewestHost:
    """Ask every API host for its version, and return a session with the newest ones.

    Hosts that do not answer are passed over.

    :raises NodeUnreachable: no API host answers.
    """
    hosts = session.connection.hosts
    if len(hosts) < 2:
        return NewestHost(session, _read_host_version(session, session.host))
    found: dict[str, Version] = {}
    silent: NodeUnreachable | None = None
    for host in hosts:
        try:
            found[host] = _read_host_version(session.copy(replace(session.connection, hosts=(host,))), host)
        except NodeUnreachable as error:
            silent = error
    if not found:
        raise silent or NodeUnreachable("No API host answers: check api_host.")
    best = max(found.values())
    files = (DATACENTER, STORAGE, USERS)
    kept = [host for host, version in found.items() if not any(file.loses(version, best) for file in files)]
    return NewestHost(session.copy(replace(session.connection, hosts=tuple(kept))), found[kept[0]])


def newest_first(session: Session) -> Session:
    """Return a session that prefers the newest API hosts, and asks the others if these are silent.

    It is the same session if that does so already.
    """
    hosts = session.connection.hosts
    newest = newest_host(session).session.connection.hosts if len(hosts) > 1 else hosts
    if hosts[:1] == newest[:1]:
        return session
    others = tuple(host for host in hosts if host not in newest)
    return session.copy(replace(session.connection, hosts=(*newest, *others)))


def _read_host_version(session: Session, host: str) -> Version:
    version = parse_version((session.get("/version") or {}).get("version"))
    if len(version) < 2:
        raise Invalid(f"{host} does not report its release of Proxmox VE. Check api_host and api_port.")
    return version


def _node_versions(session: Session) -> dict[str, Version]:
    """Return the version of every node; ``()`` for those that cannot be asked."""
    found: dict[str, Version] = {}
    for row in session.get("/nodes") or ():
        name = str(row["node"])
        found[name] = ()
        if row.get("status") == "online":
            with ignoring(NodeUnreachable):
                found[name] = parse_version((session.get(f"/nodes/{name}/version") or {}).get("version"))
    return found


def advice_to_reach(host: NewestHost, needed: Version) -> str:
    """Return how to get an API host with at least that version, as the beginning of a sentence."""
    newer = [(version, name) for name, version in _node_versions(host.session).items() if version >= needed]
    if newer:
        return f"Add {max(newer)[1]} to api_host"
    return f"No online node runs that release. Upgrade the cluster to {format_version(needed)} first"


def refuse_if_keys_would_be_lost(
    writer: NewestHost, file: CommonFile, accept: Container[str] | None = None
) -> dict[str, Version]:
    """Refuse to write a file through a host that would drop settings of newer nodes from it.

    :param accept: findings that do not stop the write, None if the user cannot accept any.
    :return: versions of the nodes that can be asked.
    :raises Unsupported: the API host would drop from the file what newer nodes have in it.
    :raises Blocked: the API host may drop settings, because a node cannot be asked for its release.
    """
    known = _node_versions(writer.session)
    versions = {name: version for name, version in known.items() if version}
    newer = sorted(
        (name for name, version in versions.items() if file.loses(writer.version, version)), key=natural_sort_key
    )
    runs = format_version(writer.version)
    if newer:
        raise Unsupported(
            f"The API host {writer.session.host} runs {runs} and would remove settings from {file.name} that only"
            f" {_format_nodes_with_versions(newer, versions)} can read. Add one of these nodes to api_host.",
            nodes=newer,
            release=format_version(writer.release),
        )
    silent = sorted(set(known) - set(versions), key=natural_sort_key)
    if silent and file.loses(writer.version, NEWEST_KNOWN) and UNPROVEN not in (accept or ()):
        if accept is None:
            alternative = "remove it from the cluster"
        else:
            alternative = f"accept {UNPROVEN} if no node runs more than {runs}"
        found = Finding(
            UNPROVEN,
            severity=Severity.BLOCK,
            message=f"The release of {', '.join(silent)} is unknown, and the API host {writer.session.host} runs"
            f" {runs}. If a node is newer, this would remove settings from {file.name}",
            remedy=f"bring {silent[0]} back, or {alternative}",
            evidence={"nodes": silent, "release": runs},
        )
        raise Blocked(f"{found.message} ({found.id}); {found.remedy}.", findings=[found.as_dict()])
    return versions


def refuse_without_quorum(session: Session) -> None:
    """Refuse to go on if the cluster has no quorum. One request.

    The cluster itself only reports that after a write.

    :raises NoQuorum: the cluster has no quorum, so nothing can be written. A user who may not see that learns it from
        the write.
    """
    with ignoring(PermissionDenied):
        if not has_quorum(session):
            raise NoQuorum(
                f"The cluster has no quorum as seen from {session.host}: bring back a majority of the nodes."
            )


def _format_nodes_with_versions(names: list[str], versions: dict[str, Version]) -> str:
    return format_short_list([f"{name} ({format_version(versions[name])})" for name in names], 3)
