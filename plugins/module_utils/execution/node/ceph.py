# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Asks Ceph whether nodes may stop, and whether it has recovered (docs/proxmox-ve.md §8.1)."""

from __future__ import annotations

import errno
import re
from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass, replace

from ...api.errors import ApiError, NodeUnreachable
from ...api.session import Session
from ...common.propstring import natural_sort_key, parse_bool
from ...common.quantity import format_short_list, join_with_and, singular_or_plural
from ...model.cluster.ceph import (
    WAIT,
    Ceph,
    Objection,
    crush_paths,
    parse_ceph_health,
    parse_ceph_osd,
    parse_ceph_pool,
    parse_ceph_services,
)
from .host import Host, usable_host

CEPH = ("timeout", "60", "ceph", "-c", "/etc/pve/ceph.conf")
"""The start of a ``ceph`` command that also works on nodes without daemons.

It has a time limit: without a manager, some commands wait for ever.
"""
_REMEDIES = {
    "osd": "give each pool a size above its min_size, with its copies on different nodes (ceph osd pool ls detail)",
    "mon": "run at least three monitors on different nodes (pveceph mon create)",
    "mds": "add a metadata server on another node (pveceph mds create), or accept the check MDS_INSUFFICIENT_STANDBY",
}


@dataclass(frozen=True, slots=True)
class LiveCeph:
    """Ceph as it was just read.

    :ivar path: the API path ``/nodes/NODE/ceph`` of a node that can answer.
    """

    session: Session
    path: str
    state: Ceph

    def version_objections(self, node: str, accept: Collection[str]) -> Iterator[Objection]:
        """Yield an objection if a node's daemons run an older Ceph than is installed, or that is unknown."""
        if "DAEMON_OLD_VERSION" in accept or node not in self.state.nodes:
            return
        known = self.session.get("/cluster/ceph/metadata", {"scope": "versions"}).get("node") or {}
        if node not in known:
            yield f"{node} has not reported its version of Ceph", "see systemctl status pvestatd there"
            return
        installed = known[node]["version"]["str"]
        old = self.state.outdated(node, installed)
        if old:
            names = format_short_list([daemon.name for daemon in old])
            runs = singular_or_plural(old, "runs", "run")
            yield (
                f"{names} on {node} still {runs} Ceph {old[0].version}, but {installed} is installed",
                "restart these daemons, reboot the node, or accept the check DAEMON_OLD_VERSION",
            )

    def stop_objections(
        self, nodes: Collection[str], accept: Collection[str], host: Host | None
    ) -> Iterator[Objection]:
        """Yield the reasons why the daemons of the nodes may not stop together, with remedies.

        Without ``nodes``, Ceph is asked about the daemons of each node alone.
        """
        if nodes:
            sets = [sorted(nodes, key=natural_sort_key)]
        else:
            sets = [[name] for name in sorted(self.state.nodes, key=natural_sort_key)]
        kinds = [kind for kind in _REMEDIES if kind != "mds" or "MDS_INSUFFICIENT_STANDBY" not in accept]
        questions = []
        for names in sets:
            for kind in kinds:
                ids = [daemon.id for daemon in self.state.on(names, kind)]
                if ids:
                    questions.append((names, kind, ids))
        shell = usable_host(host, self.session) if questions else None
        outputs = shell.run(*([*CEPH, kind, "ok-to-stop", *ids] for _names, kind, ids in questions)) if shell else []
        for number, (names, kind, ids) in enumerate(questions):
            remedy = "take fewer nodes out of service at once" if len(names) > 1 else _REMEDIES[kind]
            foreseen = self.state.obstacle(names, [kind])
            if outputs:
                output = outputs[number]
                why = ""
                if output.rc:
                    error = re.search(r"Error \w+: (.*)", output.text)
                    why = error[1] if error else output.reason
                if output.rc not in (0, errno.EBUSY):
                    yield f"Ceph does not say whether {join_with_and(names)} may stop: {why}", "see ceph -s"
                    return
            else:
                # The API asks about one daemon, and yes for each is not yes for all. That follows from the rules.
                why = self._reason_unsafe_to_stop(kind, ids if nodes else ids[:1])
                if not why and len(ids) > 1:
                    why = foreseen
            if why and not foreseen and self._has_started_peering():
                remedy = WAIT
            if why:
                detail = "" if foreseen in ("", why) else f"; {foreseen}"
                yield f"Ceph cannot do without {join_with_and(names)}: {why}{detail}", remedy

    def _has_started_peering(self) -> bool:
        """Return whether placement groups have started to recover since the state was read."""
        if self.state.recovering:
            return False
        now = parse_ceph_health(self.session.get(f"{self.path}/status") or {})
        return bool(now.recovering)

    def _reason_unsafe_to_stop(self, kind: str, ids: Iterable[str]) -> str:
        """Return why the API calls one of the daemons unsafe to stop; empty if all are safe."""
        for name in ids:
            answer = self.session.get(f"{self.path}/cmd-safety", {"service": kind, "id": name, "action": "stop"})
            if not parse_bool(answer.get("safe")):
                return str(answer.get("status") or f"{kind}.{name} is not safe to stop").strip()
        return ""


def read_ceph(
    session: Session, asked: Iterable[str], nodes: Collection[str], away: Collection[str] = ()
) -> LiveCeph | None:
    """Read Ceph through the first of ``asked`` that has it, with 7 requests.

    Return None if the nodes run none.

    :param nodes: the names of all nodes of the cluster.
    :param away: the nodes that need not answer.
    :raises ApiError: the state of Ceph cannot be read.
    """
    silence = None
    for name in asked:
        path = f"/nodes/{name}/ceph"
        try:
            return LiveCeph(session, path, _read_ceph_state(session, path, nodes))
        except NodeUnreachable as error:
            if name not in away:
                silence = error
        except ApiError as error:
            if "not initialized" in error.reason:
                return None
            if "not installed" not in error.reason and "not enabled" not in error.reason:
                raise
    if silence is not None:
        raise silence
    return None


def read_ceph_of(session: Session, nodes: Collection[str]) -> Ceph | None:
    """Return the state of Ceph, or None if none of these nodes has it.

    :raises ApiError: the state of Ceph cannot be read.
    """
    live = read_ceph(session, sorted(nodes), [str(row["node"]) for row in session.get("/nodes")])
    return live.state if live else None


def _read_ceph_state(session: Session, path: str, nodes: Collection[str]) -> Ceph:
    health = parse_ceph_health(session.get(f"{path}/status") or {})
    paths = list(crush_paths(session.get(f"{path}/osd")["root"]))
    osds = {str(found[-1]["id"]): found[-1] for found in paths}
    hosts = {number: str(row.get("host")) for number, row in osds.items()}
    if not set(hosts.values()).issubset(nodes):
        # Hosts of a CRUSH map can have any name, such as pve1-ssd.
        try:
            rows = session.get("/cluster/ceph/metadata")["osd"]
        except ApiError as error:
            raise ApiError(f"The nodes of the OSDs are unknown; api_host must run Ceph. {error.message}") from None
        hosts |= {str(row["id"]): str(row["hostname"]).partition(".")[0] for row in rows if row.get("hostname")}
    daemons = [parse_ceph_osd(row, hosts[number]) for number, row in osds.items()]
    for kind in ("mon", "mgr", "mds"):
        daemons += parse_ceph_services(kind, session.get(f"{path}/{kind}") or ())
    crush = str(session.get(f"{path}/crush"))
    pools = tuple(parse_ceph_pool(row, crush, paths, hosts) for row in session.get(f"{path}/pool") or ())
    return replace(health, daemons=tuple(sorted(daemons, key=lambda one: natural_sort_key(one.name))), pools=pools)
