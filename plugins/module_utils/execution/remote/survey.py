# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads what a move between clusters depends on. Changes nothing."""

from __future__ import annotations

from collections import ChainMap
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import replace
from functools import cached_property, partial
from typing import Any

from ...api import read
from ...api.errors import ApiError, Invalid, MobilityError, NodeUnreachable, NotFound, NotImplementedByRelease
from ...checks.finding import Finding
from ...checks.nodes import UNREAD, unread_facts
from ...checks.remote import UNREACHABLE
from ...common.grouped import group_by_key
from ...common.ignoring import ignoring, log_ignored
from ...common.propstring import parse_bool
from ...common.spelling import match_ignoring_case, suggest_name
from ...model.cluster.resources import Guest, Node
from ...model.guests.identity import is_copy
from ...model.ha.ha_config import HaRule
from ...model.moves.disk_move import StoredVolume
from ...model.moves.remote import HA_SETTINGS, Belongings, ClusterFacts, Departure, GuestCopy
from ...model.replication.jobs import ReplicationJob
from ...planning.remote.rebuild import TOGETHER_OR_APART
from ..replication.ha_rules import RESOURCES, RULES
from ..rights import read_rights, require_privileges
from ..snapshot.collect import EVERYTHING, SnapshotParts, collect_snapshot
from ..snapshot.networks import with_network_evidence
from .request import RemoteRequest, mapped
from .side import Side

MOST_FAILED_PROBES = 3
"""The number of failed connection tests after which, if none has worked, the other pairs of nodes are not tried.

Each test can take half a minute.
"""
_ESSENTIAL = ("cluster", "cluster.ca_fingerprint", "storages", "replication", "ha", "backup", "tasks", "network")


def read_cluster(side: Side, role: str) -> ClusterFacts:
    """Read the state, privileges, firewall and options of one of the two clusters.

    :param role: ``source`` or ``target``, for errors.
    """

    def read_once() -> ClusterFacts:
        state = collect_snapshot(side.session, SnapshotParts(EVERYTHING - {"guest_configs", "running"}, space=True))
        for item in state.unknown:
            if item.part in _ESSENTIAL and item.node is None:
                raise NodeUnreachable(f"{item.part} could not be read: {item.why}")
        side.name = state.name or state.nodes[0].name
        defined = [f"group {row['group']}" for row in side.get("/cluster/firewall/groups")]
        defined += [f"{row['type']} {row['name']}" for row in side.get("/cluster/firewall/refs")]
        return ClusterFacts(
            side.name,
            state,
            rights.may,
            firewall=frozenset(map(str.lower, defined)),
            firewall_on=parse_bool(side.get("/cluster/firewall/options").get("enable")),
            datacenter=side.get("/cluster/options"),
        )

    try:
        rights = read_rights(side.session)
        require_privileges(rights, ["remote_migrate"], "to check the migration")
        return side.session.retry(read_once)
    except MobilityError as error:
        error.message = f"In the {role} cluster: {error.message}"
        raise


def _with_bridges(side: Side, cluster: ClusterFacts, names: set[str], anywhere: bool = False) -> ClusterFacts:
    """Return the cluster with the bridges that its nodes have although the API does not list them.

    :param anywhere: whether it is enough that one node has a bridge.
    """
    if anywhere:
        names = names.difference(*cluster.state.bridges.values())
    return replace(cluster, state=with_network_evidence(side.session, cluster.state, networks=(), bridges=names))


def _require_known(option: str, names: Iterable[str], known: Collection[str], side: Side, kind: str) -> None:
    """Refuse the first name in an option that the cluster does not have. The empty name stands for the default."""
    unknown = set(names) - {"", *known}
    if unknown:
        name = min(unknown)
        raise Invalid(f"{option}: cluster {side.name} has no {kind} {name}.{suggest_name(name, known)}")


class Survey:
    """The facts about both clusters at one moment.

    :param rules: the HA rules of resource affinity by ID, as they were before guests left them.
    """

    def __init__(self, source: Side, target: Side, request: RemoteRequest, rules: Mapping[str, HaRule]) -> None:
        self.source, self.target, self.request, self._rules = source, target, request, rules
        self.here = read_cluster(source, "source")
        self.there = read_cluster(target, "target")
        if self.here.state.ca_fingerprint == self.there.state.ca_fingerprint:
            raise Invalid(f"target_cluster is the source cluster, {source.name}. Use pve.mobility.migrate within it.")
        self._copies: dict[int, GuestCopy] = {}
        self._stored: dict[tuple[str, str], dict[str, StoredVolume]] = {}
        self._reach: dict[tuple[str, str], list[Finding]] = {}
        self.here = _with_bridges(source, self.here, set(request.target_bridge) - {""}, anywhere=True)
        self._check_names()

    def _check_names(self) -> None:
        """Check that the nodes, storages, bridges and backup job in the options exist.

        Proxmox VE would ignore an unknown name on the left of a map.
        """
        request, here, there = self.request, self.here.state, self.there.state
        nodes = [node.name for node in there.nodes]
        bridges = {name for names in here.bridges.values() for name in names}
        targets = [match_ignoring_case(name, nodes) for name in request.target]
        _require_known("target", targets, nodes, self.target, "node")
        _require_known("target_address", request.target_address, nodes, self.target, "node")
        storages = [item.id for item in here.storages]
        _require_known("target_storage", request.target_storage, storages, self.source, "storage")
        # A node that is offline may have a bridge that the others lack.
        if not here.offline:
            _require_known("target_bridge", request.target_bridge, bridges, self.source, "bridge")
        jobs = [job.id for job in there.backup_jobs]
        _require_known("backup_job", [request.backup_job or ""], jobs, self.target, "job")

    def candidates(self) -> list[Node]:
        """Return the nodes that may take guests. One whose facts are missing counts as offline."""
        state = self.there.state
        wanted = {name.lower() for name in self.request.target}
        return [
            replace(node, status=UNREAD) if node.online and unread_facts(state, node.name) else node
            for node in state.nodes
            if not wanted or node.name.lower() in wanted
        ]

    def copy(self, guest: Guest) -> GuestCopy:
        """Return the guest's configuration and status in the source, read only once."""
        if guest.vmid not in self._copies:
            self._copies[guest.vmid] = self.source.session.retry(lambda: self.source.read_copy(guest))
        return self._copies[guest.vmid]

    def twins(self, copy: GuestCopy) -> Iterator[GuestCopy]:
        """Yield guests of the target with this identity. Only those with its name, number or uid are read."""
        guest, state = copy.guest, self.there.state
        vmids = (guest.vmid, self.request.vmid_for(guest.vmid), self._uids.get(copy.uid) if copy.uid else None)
        for other in state.guests:
            alike = other.type == guest.type and (other.vmid in vmids or other.name in ("", guest.name))
            if alike and other.node not in state.offline:
                twin = self.target.session.retry(partial(self.target.read_copy, other))
                if is_copy(copy.identity, twin.identity):
                    yield twin

    def departure(self, guest: Guest, target_vmid: int) -> Departure:
        """Read all facts about a guest that the checks of its move need."""
        copy = self.copy(guest)
        get, request = self.source.get, self.request
        if unread := self.here.state.unread("node_facts.packages", guest.node):
            raise NodeUnreachable(
                f"The CPU and versions of {guest.node} could not be read ({unread.why.rstrip('.')}):"
                f" {unread.remedy}, and run this again."
            )
        bridges = {nic.bridge: mapped(request.target_bridge, nic.bridge) for nic in copy.config.nics if nic.bridge}
        self.there = _with_bridges(self.target, self.there, set(bridges.values()))
        paths = (f"/vms/{guest.vmid}", f"/pool/{guest.pool}")
        storages = sorted({disk.storage or "" for disk in copy.volumes})
        changes = [row for row in get(f"{guest.path}/pending") if "pending" in row or row.get("delete")]
        return Departure(
            copy,
            target_vmid,
            {name: mapped(request.target_storage, name) for name in storages},
            bridges=bridges,
            had=self.belongings(guest),
            pending={row["key"]: str(row.get("pending", "")) for row in changes},
            snapshots=tuple(row["name"] for row in get(f"{guest.path}/snapshot") if row["name"] != "current"),
            firewall_rules=tuple(get(f"{guest.path}/firewall/rules")),
            stored=ChainMap(*(self._volumes(guest.node, name) for name in storages)),
            twins=tuple(self.twins(copy)),
            cpu_models=self._cpu_models(copy),
            acl=self._permissions_on(paths),
        )

    def _permissions_on(self, paths: Iterable[str]) -> tuple[str, ...] | None:
        """Return the source's permissions on these paths; None if the user may not read them."""
        if self._acl is None:
            return None
        return tuple(entry for path in paths for entry in self._acl.get(path, ()))

    def belongings(self, guest: Guest) -> Belongings:
        """Return the guest's HA settings and rules, replication jobs, pool and backup jobs in the source."""
        state = self.here.state
        row = self._ha.get(guest.sid)
        rules = {
            rule.id: rule for rule in (*state.rules_of(guest.sid), *self._rules.values()) if guest.sid in rule.sids
        }
        ha_settings = None if row is None else {key: str(row[key]) for key in HA_SETTINGS if key in row}
        return Belongings(
            ha=ha_settings,
            rules=tuple(rule if rule.type == TOGETHER_OR_APART else replace(rule, sids=()) for rule in rules.values()),
            comments={name: self._comments[name] for name in rules if name in self._comments},
            jobs=tuple(replace(job, source=guest.node) for job in self._jobs.get(guest.vmid, ()) if not job.removing),
            pool=guest.pool,
            backups=tuple(job.id for job in state.backup_jobs if job.covers(guest.vmid, guest.node, guest.pool)),
        )

    @cached_property
    def _ha(self) -> dict[str, Mapping[str, Any]]:
        """The source's HA resources by service ID."""
        return {row["sid"]: row for row in self.source.get(RESOURCES)}

    @cached_property
    def _comments(self) -> dict[str, str]:
        """The comments of the source's HA rules by rule ID."""
        with ignoring(NotImplementedByRelease):
            return {row["rule"]: row["comment"] for row in self.source.get(RULES) if row.get("comment")}
        return {}

    @cached_property
    def _jobs(self) -> dict[int, list[ReplicationJob]]:
        """The source's replication jobs by VMID."""
        session = self.source.session
        return group_by_key((job.guest, job) for job in session.retry(lambda: read.replication_jobs(session)))

    @cached_property
    def _uids(self) -> dict[str, int]:
        """The VMIDs of the target's guests by their uid."""
        return {
            row["uid"]: row["vmid"] for row in self.target.get("/cluster/resources", {"type": "vm"}) if "uid" in row
        }

    @cached_property
    def _acl(self) -> dict[str, list[str]] | None:
        """The source's permissions by path; None if the user may not read them."""
        if not self.here.may("/access", "Sys.Audit"):
            return None
        return group_by_key((row["path"], f"{row['ugid']} ({row['roleid']})") for row in self.source.get("/access/acl"))

    def _volumes(self, node: str, storage: str) -> dict[str, StoredVolume]:
        """Return the volumes of a storage of the source by ID; none if it is unknown or inactive."""
        status, session = self.here.state.storage_on(storage, node), self.source.session
        known = self.here.state.storage(storage) is not None
        if (node, storage) not in self._stored and known and (status is None or status.active):
            volumes = session.retry(lambda: read.volumes(session, node, storage))
            self._stored[node, storage] = {volume.volid: volume for volume in volumes}
        return self._stored.get((node, storage), {})

    def _cpu_models(self, copy: GuestCopy) -> tuple[dict[str, Any] | None, ...]:
        """Return the definitions of the guest's custom CPU model in the source and in the target.

        Nothing is returned if the model is not custom, or the source is too old to compare it.
        """
        model = copy.config.cpu.type if copy.config.cpu is not None else ""
        if not model.startswith("custom-"):
            return ()
        found: list[dict[str, Any] | None] = []
        for side in (self.source, self.target):
            try:
                row = side.session.get(f"/cluster/qemu/custom-cpu-models/{model}")
                found.append({key: sorted(str(row[key]).split(";")) for key in sorted(row) if key != "digest"})
            except ApiError as error:
                log_ignored(error)
                if side is self.source or isinstance(error, NotImplementedByRelease):
                    return ()
                found.append(None)
        return tuple(found)

    def address(self, node: str) -> tuple[str, str]:
        """Return the host, IPv6 in brackets, and the port at which the source's nodes reach a node of the target."""
        facts = self.there.state.facts(node)
        reported = (facts.address if facts is not None else None) or node
        address = self.request.target_address.get(node, f"[{reported}]" if ":" in reported else reported)
        host, _colon, port = address.rpartition(":")
        return (host, port) if host and port.isdigit() else (address, "8006")

    def reach(self, source: str, node: str) -> list[Finding]:
        """Test whether a node of the source can connect to one of the target; return a finding if not.

        Nothing secret is sent, and only a failed connection counts.
        """
        if (source, node) not in self._reach:
            if len(self._reach) >= MOST_FAILED_PROBES and all(self._reach.values()):
                return next(iter(self._reach.values()))
            self._reach[source, node] = []
            address = ":".join(self.address(node))
            try:
                if not self.here.datacenter.get("http_proxy"):
                    probe = {"url": f"https://{address}/", "verify-certificates": False}
                    self.source.session.get(f"/nodes/{source}/query-url-metadata", probe)
            except ApiError as error:
                # If a firewall drops the packets, the API gives up before the node does.
                if "Can't connect" in error.reason or isinstance(error, NodeUnreachable):
                    remedy = f"open that port, choose nodes with target, or set target_address={node}:HOST"
                    message = f"{source} cannot connect to {node} at {address}"
                    self._reach[source, node] = [UNREACHABLE.found(message, remedy)]
        return self._reach[source, node]

    def endpoint(self, node: str) -> str:
        """Return ``target-endpoint``, which holds the secret. The fingerprint is read over the verified connection."""
        session = self.target.session
        host, port = self.address(node)
        files = {row["filename"]: row["fingerprint"] for row in session.get(f"/nodes/{node}/certificates/info")}
        fingerprint = files.get("pveproxy-ssl.pem") or files.get("pve-ssl.pem")
        if not fingerprint:
            raise NotFound(f"{node} does not report its certificate. Run pvecm updatecerts there.")
        token = f"{session.connection.user}!{session.connection.token_name}={session.connection.token_secret}"
        return f"apitoken=PVEAPIToken={token},host={host.strip('[]')},port={port},fingerprint={fingerprint}"
