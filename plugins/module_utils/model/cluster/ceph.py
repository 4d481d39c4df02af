# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The Ceph that the nodes run themselves: its daemons, pools and health (docs/proxmox-ve.md §8.1)."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from ...common.grouped import group_by_key
from ...common.names import DaemonId, NodeName, Path, Sentence
from ...common.propstring import parse_bool
from ...common.quantity import format_count, join_with_and, singular_or_plural
from ..software.version import is_older_version

KINDS = ("osd", "mon", "mds", "mgr")
_HARMLESS_CHECKS = re.compile(
    r"AUTH_INSECURE_\w+|MON_CLOCK_SKEW|RECENT_CRASH|TELEMETRY_CHANGED|PG_NOT_(DEEP_)?SCRUBBED|LARGE_OMAP_OBJECTS"
    r"|BLUESTORE_(SLOW_OP_ALERT|DISK_SIZE_MISMATCH|BLUEFS_OVERSIZED)"
)
_HARMLESS_FLAGS = frozenset(
    "noout noscrub nodeep-scrub nosnaptrim noautoscale notieragent"
    " sortbitwise recovery_deletes purged_snapdirs pglog_hardlimit".split()
)
_NOT_RECOVERED = frozenset("degraded undersized recovering recovery_wait peering stale down incomplete".split())
_WHILE_AWAY = re.compile(r"MON_DOWN|OSD_(\w+_)?DOWN|PG_DEGRADED|MDS_INSUFFICIENT_STANDBY")
WAIT = "wait, and watch ceph -s"
"""The remedy for placement groups that are not active. The balancer and the autoscaler make them peer."""
Objection = tuple[str, str]
"""What is wrong, and the remedy."""

Row = Mapping[str, Any]


@dataclass(frozen=True, slots=True)
class CephDaemon:
    """One OSD, monitor, manager or metadata server.

    :ivar id: the daemon's name without its kind: ``3`` of osd.3, ``pve1`` of mon.pve1.
    :ivar standby: whether the daemon is on standby, such as a metadata server that serves no rank.
    """

    kind: str
    id: DaemonId
    node: NodeName
    up: bool = True
    version: str = ""
    standby: bool = False

    @property
    def name(self) -> str:
        return f"{self.kind}.{self.id}"


@dataclass(frozen=True, slots=True)
class CephPool:
    """A Ceph pool, with its number of copies and its failure domains.

    :ivar domain: type of CRUSH bucket that holds at most one copy.
    :ivar domains: the nodes of each such bucket.
    """

    name: Path
    size: int
    min_size: int
    domain: str = "host"
    domains: tuple[frozenset[NodeName], ...] = ()


@dataclass(frozen=True, slots=True)
class CephCheck:
    """A health check.

    :ivar blocks: the kinds of daemons that must not be restarted while Ceph reports this check.
    :ivar flags: the OSD flags that the check reports, such as ``noout``.
    """

    code: str
    severity: str
    message: Sentence
    muted: bool = False
    blocks: frozenset[str] = frozenset()
    flags: frozenset[str] = frozenset()


@dataclass(frozen=True, slots=True)
class Ceph:
    """The health, daemons and pools of Ceph.

    :ivar health: the overall status that Ceph reports; ``unknown`` if it could not be read.
    :ivar recovering: the number of placement groups that lack a copy.
    """

    health: str = "unknown"
    checks: tuple[CephCheck, ...] = ()
    recovering: int = 0
    daemons: tuple[CephDaemon, ...] = ()
    pools: tuple[CephPool, ...] = ()

    @property
    def nodes(self) -> frozenset[str]:
        """The nodes that have a Ceph daemon."""
        return frozenset(daemon.node for daemon in self.daemons)

    @property
    def noout(self) -> bool:
        """Whether the flag ``noout`` is set for the whole cluster."""
        return any(check.code == "OSDMAP_FLAGS" and "noout" in check.flags for check in self.checks)

    def on(self, nodes: Collection[str], kind: str | None = None) -> list[CephDaemon]:
        """Return the daemons on these nodes, optionally only those of one kind."""
        return [daemon for daemon in self.daemons if daemon.node in nodes and kind in (None, daemon.kind)]

    def outdated(self, node: str, installed: str) -> list[CephDaemon]:
        """Return the daemons of a node that run an older version than the installed one."""
        return [
            one
            for one in self.on([node])
            if one.up and one.version and is_older_version(one.version, _version_number(installed))
        ]

    def health_objections(
        self, nodes: Collection[str], away: Collection[str], accept: Collection[str]
    ) -> Iterator[Objection]:
        """Yield the reasons in Ceph's health not to restart ``nodes``, or any node, with remedies.

        Daemons of nodes in ``away`` may be down.
        """
        down = [daemon for daemon in self.daemons if not daemon.up]
        expected = bool(down) and all(daemon.node in away for daemon in down)
        kinds = {daemon.kind for daemon in self.on(nodes)} or set(KINDS)
        checks = [check for check in self.checks if check.blocks & kinds and check.code not in accept]
        checks = [check for check in checks if not (expected and _WHILE_AWAY.fullmatch(check.code))]
        if checks:
            remedy = "see ceph health detail"
            if not self.recovering:
                codes = [check.code for check in checks]
                remedy += (
                    f", and fix it or accept the {singular_or_plural(codes, 'check', 'checks')} {join_with_and(codes)}"
                )
            messages = "; ".join(check.message for check in checks)
            yield f"Ceph is {self.health}: {messages}", remedy
        elif self.health != "HEALTH_OK" and not self.checks:
            yield f"Ceph is {self.health}: no reason given", "see ceph health detail"
        elif self.recovering and not (expected and any(daemon.kind == "osd" for daemon in down)):
            yield f"Ceph has yet to recover {format_count(self.recovering, 'placement group')}", WAIT
        judged = {*accept, *(check.code for check in self.checks)}
        for daemon in down:
            code = f"{daemon.kind.upper()}_DOWN"
            if daemon.node not in away and code not in judged:
                remedy = f"see systemctl status ceph-{daemon.kind}@{daemon.id} there, or accept the check {code}"
                yield f"Ceph's {daemon.name} is not running on {daemon.node}", remedy

    def obstacle(self, nodes: Collection[str], kinds: Collection[str] = KINDS) -> str:
        """Return why Ceph cannot do without these nodes at the same time, or an empty string.

        It assumes the worst placement of data.
        """
        if self.health == "unknown":
            return "Ceph could not be read" if len(nodes) > 1 else ""
        affected = {daemon.kind for daemon in self.on(nodes)}.intersection(kinds)
        by_kind = group_by_key((daemon.kind, daemon) for daemon in self.daemons)
        left = {kind: sum(one.up and one.node not in nodes for one in by_kind[kind]) for kind in affected}
        pools = self.pools if "osd" in affected else ()
        for pool in pools:
            lost = sum(not domain.isdisjoint(nodes) for domain in pool.domains)
            kept = max(0, min(pool.size, len(pool.domains)) - lost)
            if lost and kept < pool.min_size:
                return (
                    f"Ceph pool {pool.name} could be left with {kept} of {pool.size} copies (min_size {pool.min_size})"
                )
        if "mon" in affected and left["mon"] * 2 <= len(by_kind["mon"]):
            return f"Ceph would be left with {left['mon']} of {format_count(len(by_kind['mon']), 'monitor')}"
        if "mds" in affected and left["mds"] < sum(one.up and not one.standby for one in by_kind["mds"]):
            return "CephFS would have no metadata server to take over"
        # I/O needs no manager, but without one Ceph cannot be asked about the other nodes.
        if "mgr" in affected and not left["mgr"] and len(nodes) > 1:
            return "Ceph would have no manager"
        return ""


def _version_number(version: Any) -> str:
    """Return ``19.2.3`` of a package's or a daemon's version. Daemons do not always report the revision."""
    match = re.search(r"\d+\.\d+\.\d+", str(version))
    return match[0] if match else ""


def parse_ceph_health(status: Row) -> Ceph:
    """Read the answer of ``ceph/status``."""
    health = status.get("health") or {}
    groups = (status.get("pgmap") or {}).get("pgs_by_state") or ()
    states = [(set(row["state_name"].split("+")), int(row["count"])) for row in groups]
    return Ceph(
        health=str(health.get("status", "unknown")),
        checks=tuple(_parse_health_check(code, row) for code, row in sorted((health.get("checks") or {}).items())),
        recovering=sum(number for state, number in states if "active" not in state or state & _NOT_RECOVERED),
    )


def _parse_health_check(code: str, row: Row) -> CephCheck:
    """Parse one health check, and decide which kinds of daemons it forbids to restart."""
    message = str((row.get("summary") or {}).get("message", code))
    muted = parse_bool(row.get("muted"))
    flags: frozenset[str] = frozenset()
    if code == "OSDMAP_FLAGS":
        flags = frozenset(message.partition(" ")[0].split(","))
    elif code == "OSD_FLAGS":
        details = [str(item["message"]) for item in row.get("detail") or ()]
        flags = frozenset(flag for text in details for flag in text.rpartition(" ")[2].split(","))
        message = ", ".join(text for text in details if not text.endswith(" noout")) or message
    blocks: Iterable[str]
    if code in ("OSDMAP_FLAGS", "OSD_FLAGS"):
        blocks = ["osd"] if flags - _HARMLESS_FLAGS else []
    elif muted:
        blocks = []
    elif "blocks-restart" in row:
        blocks = [kind for kind, value in row["blocks-restart"].items() if parse_bool(value)]
    else:
        blocks = [] if _HARMLESS_CHECKS.fullmatch(code) else KINDS
    return CephCheck(code, str(row.get("severity")), message, muted=muted, blocks=frozenset(blocks), flags=flags)


def parse_ceph_services(kind: str, rows: Iterable[Row]) -> Iterator[CephDaemon]:
    """Yield the daemons in ``ceph/mon``, ``mgr`` or ``mds``, except leftovers that should not run."""
    for row in rows:
        state = str(row.get("state"))
        if kind == "mon":
            up = parse_bool(row.get("quorum"))
            should_run = up or int(row.get("rank", -1)) >= 0
        else:
            up = state in ("active", "standby") or state.startswith("up:")
            should_run = up or parse_bool(row.get("service"))
        if should_run:
            node = str(row.get("host") or row["name"]).partition(".")[0]
            version = _version_number(row.get("ceph_version"))
            yield CephDaemon(kind, str(row["name"]), node, up=up, version=version, standby="standby" in state)


def crush_paths(bucket: Row, above: tuple[Row, ...] = ()) -> Iterator[tuple[Row, ...]]:
    """Yield the buckets from the root down to each OSD of ``ceph/osd``, except for OSDs that are down and out."""
    if bucket.get("type") == "osd" and (bucket.get("status") == "up" or parse_bool(bucket.get("in"))):
        yield (*above, bucket)
    for child in bucket.get("children") or ():
        yield from crush_paths(child, (*above, bucket))


def parse_ceph_osd(row: Row, node: str) -> CephDaemon:
    """Read a leaf of ``ceph/osd``."""
    return CephDaemon(
        "osd", str(row["id"]), node, up=row["status"] == "up", version=_version_number(row.get("ceph_version"))
    )


def parse_ceph_pool(row: Row, crush: str, paths: Iterable[tuple[Row, ...]], nodes: Mapping[str, str]) -> CephPool:
    """Read a row of ``ceph/pool``.

    :param crush: the CRUSH map as text.
    :param nodes: the node of each OSD, by the ID of the OSD.
    """
    rule = dict(re.findall(r"^rule (\S+) \{(.*?)^\}", crush, re.M | re.S)).get(row.get("crush_rule_name"), "")
    takes = re.findall(r"step take (\S+)(?: class (\S+))?", rule)
    types = re.findall(r"step choose.* type (\S+)", rule)
    # A rule that starts twice, or that is not understood, may put several copies on a host.
    domain = types[-1] if types and len(takes) == 1 else "osd"
    members = []
    for path in paths:
        osd = path[-1]
        names = {bucket.get("name") for bucket in path}
        if not takes or any(root in names and kind in ("", osd.get("device_class")) for root, kind in takes):
            bucket = next((bucket for bucket in path if bucket.get("type") == domain), osd)
            members.append((str(bucket["name"]), nodes[str(osd["id"])]))
    domains = tuple(sorted((frozenset(found) for found in group_by_key(members).values()), key=sorted))
    return CephPool(str(row["pool_name"]), int(row["size"]), int(row["min_size"]), domain=domain, domains=domains)
