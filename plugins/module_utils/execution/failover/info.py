# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``failover_info``: what each guest would lose if its node failed now.

Requests: those of ``replication_info``, 1 for each guest, 1 for each storage with backups, on each node when it is
local, and 2. Ceph is 7 more where the nodes run it.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from ...api.errors import Invalid
from ...api.session import Session
from ...checks.receivers import waiting_receivers
from ...common.grouped import group_by_key
from ...common.quantity import format_count, format_duration, format_short_list
from ...model.cluster.resources import Resources
from ...model.guests.guest_config import parse_guest_config, with_pending_section
from ...model.moves.mapped_devices import wanted_device_counts
from ...model.records.recovery import holding_recovery_node, recover_node_command
from ...model.state import ClusterState
from ...model.zfs.streams import reported_receivers
from ...planning.failover.copies import Starts
from ...planning.failover.loss import Copy, Demands, Outlook, Outlooks, reported_datasets
from ...planning.replication.freshness import AgeLimits
from ..locate import find_node
from ..node.last_seen import died_at
from ..replication.info import (
    allowed_shells,
    describe_unread,
    facts_by_host,
    offsite_rows,
    parse_previous_jobs,
    read_replication,
)
from ..rights import describe_hidden_parts, read_rights
from ..selector import Selector
from ..snapshot.collect import SnapshotParts, collect_snapshot
from ..snapshot.networks import with_network_evidence
from ..snapshot.reader import Reader
from .backups import newest_backups


@dataclass(frozen=True, slots=True)
class FailoverRequest:
    """The options of ``failover_info``.

    :ivar node: the node whose guests are judged; None for all nodes.
    :ivar previous: the result of an earlier run of ``replication_info``.
    :ivar node_facts: the results of ``zfs_info``, by node.
    """

    guests: Selector = field(default_factory=Selector)
    node: str | None = None
    demands: Demands = field(default_factory=Demands)
    previous: Mapping[str, Any] = field(default_factory=dict)
    node_facts: Mapping[str, Any] = field(default_factory=dict)
    offsite: Mapping[str, Any] = field(default_factory=dict)
    shells: frozenset[str] | None = None


def from_options(options: Mapping[str, Any]) -> FailoverRequest:
    """Validate the module's options, and return them as a request.

    :raises Invalid: an option has a value that cannot be right.
    """
    rpo = options.get("rpo")
    by_tag: dict[str, int] = {}
    for tag, value in (options.get("rpo_by_tag") or {}).items():
        try:
            by_tag[str(tag)] = int(value)
        except (TypeError, ValueError):
            raise Invalid(f"rpo_by_tag: {tag} must be a number of seconds, not {value!r}.") from None
    for value in (*by_tag.values(), rpo):
        if value is not None and value < 0:
            raise Invalid(f"rpo must be 0 seconds or more, not {value}.")
    return FailoverRequest(
        Selector.from_options(options.get("guests")),
        node=options.get("node") or None,
        demands=Demands(
            rpo, by_tag=by_tag, ha=bool(options.get("require_ha")), backup=bool(options.get("require_backup"))
        ),
        previous=options.get("previous") or {},
        node_facts=facts_by_host("node_facts", options),
        offsite=facts_by_host("offsite", options),
        shells=allowed_shells(options),
    )


def run(session: Session, request: FailoverRequest) -> dict[str, Any]:
    """Find what each guest would lose if its node failed now; return the result of ``failover_info``."""
    guests = request.guests
    if request.node is not None and not guests.nodes:
        guests = replace(guests, nodes=frozenset({request.node}))
    with Reader(session) as reader:
        look = read_replication(reader, session, guests, request.shells, copied=False, more=["backup", "ceph"])
        state = _with_configs(look.state, request.node_facts)
        state = with_network_evidence(session, state, shells=request.shells, guests=look.resources.guests)
        judged = {guest.vmid for guest in state.guests}
        state = _with_device_holders(session, state, look.resources)
        if request.node is not None:
            find_node(look.resources, request.node)
        backups, doubted = newest_backups(reader, session, state)
        rights = read_rights(session)
        missing = describe_unread(reader, look, request.offsite)
        if not rights.may("/storage", "Datastore.Allocate"):
            missing += describe_hidden_parts(rights, "failover_info.backups")
    outlooks = Outlooks(
        state=state.at_next_start(),
        now=look.now,
        starts=Starts(state),
        demands=request.demands,
        died={node: died_at(session, state, node) for node in state.offline},
        reported=reported_datasets(request.node_facts),
        previous={key: last for key, (last, _runs) in parse_previous_jobs(request.previous).items() if last},
    )
    rows = [
        _row(outlooks.of(guest, backups.get(guest.vmid)), look.now, state)
        for guest in state.guests
        if guest.vmid in judged and not guest.template and request.node in (None, guest.node)
    ]
    for row in rows:
        if row["vmid"] in doubted:
            row["warnings"] = [*row["warnings"], "the backups with its ID may be of an earlier guest, and do not count"]
    _warn_of_receivers(state, request.node_facts, rows)
    ask = _nodes_to_ask(state, rows)
    unasked = [node for node in ask if request.node_facts.get(node, {}).get("receivers") is None]
    if unasked and state.offline:
        missing.append(
            f"whether a receiver waits for an offline node on {format_short_list(unasked)}: that needs SSH (node_facts)"
        )
    return {
        "changed": False,
        "collected_at": look.now,
        "ok": all(row["ok"] for row in rows),
        "guests": rows,
        "blocked": [row["vmid"] for row in rows if row["blocks"]],
        "summary": _summary(request, rows) + _ceph_summary(outlooks, request.node),
        "offsite": offsite_rows(session, replace(look, state=state), request.offsite, AgeLimits()),
        "ask_nodes": ask,
        "recover_commands": {row["node"]: recover_node_command(row["node"]) for row in rows if not row["node_online"]},
        "unread": missing,
    }


def _warn_of_receivers(state: ClusterState, node_facts: Mapping[str, Any], rows: list[dict[str, Any]]) -> None:
    """Add a warning to the row of each guest for which a receiver of replication is still waiting."""
    warnings = group_by_key(
        (finding.guest, finding.with_remedy)
        for node, facts in node_facts.items()
        for finding in waiting_receivers(state, node, reported_receivers(facts))
    )
    for row in rows:
        row["warnings"] = [*warnings.get(row["vmid"], ()), *row["warnings"]]


def _nodes_to_ask(state: ClusterState, rows: list[dict[str, Any]]) -> list[str]:
    """Return the online nodes whose shells can tell more about failing jobs or guests of dead nodes.

    Once a job has worked again, the snapshot to which an old receiver would roll back has gone.
    """
    found = set()
    for row in rows:
        jobs = state.jobs_of(row["vmid"])
        ends = {row["node"], *(node for job in jobs for node in (job.source, job.target))}
        if not row["node_online"]:
            found |= {copy["node"] for copy in row["copies"]}
        if any(job.fail_count or holding_recovery_node(job) for job in jobs) or (jobs and ends & state.offline):
            found |= ends
    return [node.name for node in state.nodes if node.online and node.name in found]


def _with_configs(state: ClusterState, node_facts: Mapping[str, Any]) -> ClusterState:
    """Add the configurations that other nodes have read for a node that does not answer."""
    rows = {int(row["vmid"]): row for facts in node_facts.values() for row in facts.get("guests") or ()}
    found = []
    for vmid, row in rows.items():
        guest = state.guest(vmid)
        if state.config(vmid) is None and guest is not None and guest.node == row["node"]:
            config = parse_guest_config(vmid, row["type"], row["node"], row["config"])
            found.append(with_pending_section(config, row["config"], row.get("pending", {})))
    return replace(state, guest_configs=(*state.guest_configs, *found))


def _with_device_holders(session: Session, state: ClusterState, seen: Resources) -> ClusterState:
    """Add the running VMs of the nodes with a mapped device that one of the guests needs: they may hold it."""
    names = {name for config in state.guest_configs for name in wanted_device_counts(config)}
    nodes = {device.node for mapping in state.mappings if mapping.name in names for device in mapping.devices}
    running = (guest for guest in seen.guests if guest.running and guest.type == "qemu" and guest.node in nodes)
    vmids = frozenset(guest.vmid for guest in running if state.guest(guest.vmid) is None)
    if not vmids:
        return state
    more = collect_snapshot(session, SnapshotParts(frozenset({"guests", "guest_configs"}), Selector(vmids=vmids)), seen)
    return replace(state, guests=state.guests + more.guests, guest_configs=state.guest_configs + more.guest_configs)


def _row(item: Outlook, now: int | None, state: ClusterState) -> dict[str, Any]:
    """Return the result's row for one guest."""
    guest = item.guest
    node = state.node(guest.node)
    return {
        "vmid": guest.vmid,
        "name": guest.name,
        "label": guest.label,
        "type": guest.type,
        "tags": list(guest.tags),
        "node": guest.node,
        "node_online": node is not None and node.online,
        "data": item.data,
        "copies": [_replica_row(copy, now) for copy in item.copies],
        "best": item.best,
        "started_by": "ha" if item.ha.starts else "operator",
        "expected_loss_s": item.loss,
        "rpo_s": item.rpo,
        "ha": {"managed": item.ha.managed, "nodes": item.ha.nodes, "ok": item.ha.ok and not item.ha.without_lrm},
        "backup": {"last": item.backup, "age_s": _age(item.backup, now), "planned": item.planned},
        "ok": item.ok,
        "blocks": item.blocks,
        "warnings": item.warnings,
    }


def _replica_row(copy: Copy, now: int | None) -> dict[str, Any]:
    """Return the result's row for one replica."""
    return {
        "node": copy.node,
        "online": copy.online,
        "job": copy.replica.job.id,
        "last_sync": copy.last_sync,
        "age_s": _age(copy.last_sync, now),
        "witness": copy.witness,
        "evidence": copy.replica.evidence.value,
        "missing": list(copy.start.missing),
        "skipped": [item.as_dict() for item in copy.replica.skipped],
        "problem": copy.problem,
    }


def _age(since: int | None, now: int | None) -> int | None:
    return max(0, now - since) if now and since else None


def _ceph_summary(outlooks: Outlooks, only: str | None) -> str:
    """Return a sentence to append if the failure of a node also stops the guests of other nodes; otherwise nothing."""
    nodes = [node.name for node in outlooks.state.nodes if only in (None, node.name)]
    losses = [(node, name, loss) for node in nodes for name, loss in outlooks.ceph.of(node).items() if loss.certain]
    if not losses:
        return ""
    node, storage, loss = losses[0]
    return f" Without {node}, the disks on {storage} hang on all nodes: {loss.why}."


def _summary(request: FailoverRequest, rows: list[dict[str, Any]]) -> str:
    """Return sentences on how many guests can start elsewhere, and the most work that they would lose."""
    where = request.node or "the cluster"
    failing = sum(not row["ok"] for row in rows)
    loss = max((row["expected_loss_s"] or 0 for row in rows if row["ok"]), default=0)
    if failing:
        who = "The others"
    elif len(rows) > 1:
        who = "They"
    else:
        who = "It"
    others = f" {who} would lose {format_duration(loss)} of work at most." if loss else ""
    if not rows:
        return f"There are no guests on {where}."
    if not failing:
        everyone = f"All {len(rows)} guests" if len(rows) > 1 else "The only guest"
        return f"{everyone} of {where} can start elsewhere.{others}"
    what = f"{failing} of {format_count(len(rows), 'guest')} of {where}"
    return f"{what} cannot start elsewhere within the requirements, or cannot be judged.{others}"
