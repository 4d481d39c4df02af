# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The ways of migrations and replication: what is set, whether every node is there, and what they really carried.

Requests: 6 for the cluster, 1 for each node that is online, and for ``recent`` migrations 2 for each node and 1 for
each log. Each node's shell is asked once; see :mod:`networks` for nodes whose list leaves doubt.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace
from functools import partial
from statistics import median
from typing import Any

from ...api.read import datacenter_options
from ...api.session import Session
from ...checks.finding import Finding, Severity
from ...checks.links import PortSpeeds, check_link_minimums, check_unknown_links, link_of
from ...checks.migration_network import MANY, NO_ADDRESS, UNPROVEN, NodeNetwork, check_network_on_nodes
from ...common.codec import serialize
from ...common.grouped import group_by_key
from ...common.propstring import natural_sort_key
from ...model.cluster.datacenter import check_network
from ...model.cluster.history import ObservedMove, median_of_known
from ...model.cluster.node_facts import NodeFacts
from ...model.cluster.options import ClusterOptions, parse_cluster_options
from ...model.cluster.resources import Node
from ...model.cluster.thresholds import Thresholds
from ...model.network.interfaces import corosync_links, parse_interfaces, parse_pending_network
from ...model.state import ClusterState
from ..locate import read_resources
from ..rights import describe_hidden_parts, read_rights
from ..snapshot.history import HistoryReading
from ..snapshot.networks import Care, with_network_evidence
from ..snapshot.reader import Reader
from .newest_node import newest_host

_BREAK_MIGRATIONS = frozenset({NO_ADDRESS.id, MANY.id, UNPROVEN.id})


def run(
    session: Session,
    networks: Sequence[str],
    recent: int = 10,
    *,
    required: Thresholds | None = None,
    speeds: PortSpeeds | None = None,
) -> dict[str, Any]:
    """Check the migration networks on every node, and return the module's result.

    :param networks: the networks to check; if empty, those that datacenter.cfg sets.
    :param required: the minimum speed and MTU of links.
    :param speeds: the speeds of the ports of the nodes whose shell was asked.
    :raises MobilityError: a network makes no sense, or the cluster cannot be read.
    """
    for network in networks:
        check_network("networks", network)
    session = newest_host(session).session
    answer = datacenter_options(session)
    options = parse_cluster_options(answer)
    wanted = sorted(set(networks)) or options.networks
    nodes = with_address_evidence(session, node_networks(session), wanted, Care.ASK_SHELL) if wanted else ()
    proofs = [check_network_on_nodes(network, nodes, is_in_use=network in options.networks) for network in wanted]
    moves = _read_recent_moves(session, recent) if recent else ()
    links = list(dict.fromkeys(link_of(place, speeds or {}) for proof in proofs for place in proof.places))
    findings = [item for proof in proofs for item in proof.findings]
    required = required or Thresholds()
    findings += check_link_minimums(links, required)
    findings += [item for proof in proofs for item in check_unknown_links(proof, required)]
    findings.sort(key=lambda item: (item.severity.rank, item.id, natural_sort_key(item.node or "")))
    return {
        "changed": False,
        "ok": _none_blocks(findings),
        **_transfer_settings(options, "replication" in answer),
        "networks": [
            {"network": proof.network, "ok": _none_blocks(proof.findings), "nodes": serialize(proof.places)}
            for proof in proofs
        ],
        "links": serialize(links),
        "link_mbit": min((link.mbit for link in links if link.mbit), default=None),
        "risks": sorted({item.id for item in findings} - _BREAK_MIGRATIONS),
        "findings": [item.as_dict() for item in findings],
        "observed": _summarize_rates(moves),
        "unread": describe_hidden_parts(read_rights(session), *_privilege_uses(wanted, recent)),
    }


def _none_blocks(findings: Iterable[Finding]) -> bool:
    return not any(item.severity is Severity.BLOCK for item in findings)


def _privilege_uses(wanted: Sequence[str], recent: int) -> list[str]:
    """Return the entries in the table of privileges."""
    uses = ["migration_network_info"] if wanted else []
    return [*uses, "migration_network_info.recent"] if recent else uses


def _transfer_settings(options: ClusterOptions, own: bool) -> dict[str, Any]:
    """Return the settings for migration, replication and bandwidth as the result shows them.

    :param own: whether datacenter.cfg has settings for replication, which otherwise follows those for migration.
    """
    return {
        "migration": {"type": options.migration_type, "network": options.migration_network},
        "replication": {
            "type": options.replication_type,
            "network": options.replication_network,
            "follows_migration": not own,
        },
        "bwlimit": dict(options.bwlimit),
    }


def _read_recent_moves(session: Session, recent: int) -> tuple[ObservedMove, ...]:
    nodes = [node for node in read_resources(session).nodes if node.online]
    with Reader(session) as reader:
        history = HistoryReading(reader, nodes=nodes, guests=None, limit=recent)
        reader.each(history.steps())
        return history.found()


def _summarize_rates(moves: Iterable[ObservedMove]) -> dict[str, Any]:
    """Return the rate and pause of observed migrations, and the median rate for each pair of nodes."""
    known = list(moves)
    pairs = group_by_key(
        ((move.source, move.target), move.rate) for move in known if move.rate is not None and move.target is not None
    )
    return {
        "moves": len(known),
        "rate_bytes_s": median_of_known(move.rate for move in known),
        "downtime_ms": median_of_known(move.downtime_ms for move in known),
        "pairs": [
            {"source": source, "target": target, "moves": len(rates), "rate_bytes_s": median(rates)}
            for (source, target), rates in sorted(pairs.items())
        ],
    }


def with_address_evidence(
    session: Session, nodes: Sequence[NodeNetwork], networks: Collection[str], care: Care
) -> tuple[NodeNetwork, ...]:
    """Return the nodes with the best evidence about their addresses in these networks."""
    readable = [node for node in nodes if node.interfaces is not None]
    state = ClusterState(
        parts=("nodes", "node_facts"),
        nodes=tuple(Node(node.node, status="online") for node in readable),
        node_facts=tuple(NodeFacts(node.node, interfaces=node.interfaces, network=node.evidence) for node in readable),
    )
    state = with_network_evidence(session, state, networks=networks, care=care)
    found = []
    for node in nodes:
        facts = state.facts(node.node)
        found.append(node if facts is None else replace(node, interfaces=facts.interfaces, evidence=facts.network))
    return tuple(found)


def node_networks(session: Session) -> tuple[NodeNetwork, ...]:
    """Return the network interfaces and corosync links of every node, as the API lists them.

    A node that could not be read has the reason.

    :raises MobilityError: the cluster itself cannot be read.
    """
    status = session.get("/cluster/status") or ()
    addresses = {str(row["name"]): str(row.get("ip") or "") for row in status if row.get("type") == "node"}
    online = {str(row["node"]) for row in session.get("/nodes") or () if row.get("status") == "online"}
    rows = {str(row.get("node") or row.get("name")): row for row in session.get("/cluster/config/nodes") or ()}
    hidden = not read_rights(session).may("/sdn/zones/localnetwork", "SDN.Audit", "SDN.Use")
    found: dict[str, Any] = {}
    with Reader(session) as reader:

        def read(name: str) -> None:
            found[name] = reader.get("interfaces", f"/nodes/{name}/network")

        reader.each([partial(read, name) for name in sorted(online)])
        unknown = reader.reasons("interfaces")
    return tuple(
        NodeNetwork(
            name,
            interfaces=parse_interfaces(found[name]) if found.get(name) is not None else None,
            links=corosync_links(rows.get(name, {}), addresses[name]),
            why=unknown.get(name, "it did not answer" if name in online else "it is offline"),
            hidden=hidden,
            is_offline=name not in online,
            evidence=parse_pending_network(found.get(name) or ()),
        )
        for name in sorted(addresses, key=natural_sort_key)
    )
