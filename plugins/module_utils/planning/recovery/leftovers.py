# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What still names a node that is to leave the cluster, each with the command that changes it."""

from __future__ import annotations

import shlex
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from ...common.propstring import parse_properties
from ...common.quantity import join_with_and
from ...model.cluster.ceph import Ceph
from ...model.ha.ha_config import HaRule
from ...model.records.recovery import recover_node_command
from ...model.state import ClusterState

Leftover = tuple[str, str]
Rows = Iterable[Mapping[str, Any]]


def references_to_node(
    state: ClusterState, node: str, acl: Rows, mappings: Mapping[str, Rows], ceph: Ceph | None
) -> Iterator[Leftover]:
    """Yield everything that still names a node, each with the command that changes it.

    They come in the order in which to deal with them.

    :param mappings: the resource mappings as the API returns them, by kind.
    """
    for guest in state.guests_on(node):
        yield f"guest {guest.label} (recover it from the controller, then list these again)", recover_node_command(node)
    for job in state.replication_jobs:
        owner = state.guest(job.guest)
        # Without its jobs, the replicas of a guest that is still to be recovered would not be found.
        if owner:
            is_leftover = job.target == node and owner.node != node
        else:
            is_leftover = node in (job.source, job.target)
        if is_leftover:
            yield f"replication job {job.id}", _command_line("pvesr delete", job.id, "--force", "1")
    for rule in state.ha_rules:
        if node in rule.nodes:
            rule_kind = "group" if rule.group else "rule"
            yield f"HA {rule_kind} {rule.id}", _rule_command(state, rule, node)
    for storage in state.storages:
        if node in (storage.nodes or ()):
            yield f"storage {storage.id}", _remove_node_command(f"/storage/{storage.id}", storage.nodes or (), node)
    for zone in state.zones:
        if node in (zone.nodes or ()):
            what = f"SDN zone {zone.name} (pending until you apply the SDN configuration)"
            yield what, _remove_node_command(f"/cluster/sdn/zones/{zone.name}", zone.nodes or (), node)
    for kind, rows in mappings.items():
        for row in rows:
            rest = [text for text in row.get("map", ()) if parse_properties(text).get("node") != node]
            if len(rest) != len(row.get("map", ())):
                words = [f"/cluster/mapping/{kind}/{row['id']}", *(word for text in rest for word in ("--map", text))]
                yield f"{kind} mapping {row['id']}", _command_line("pvesh set" if rest else "pvesh delete", *words)
    for backup in state.backup_jobs:
        if backup.node == node:
            what = f"backup job {backup.id}"
            if backup.everything:
                what += " (it then saves the guests of all nodes)"
            yield what, _command_line("pvesh set", f"/cluster/backup/{backup.id}", "--delete", "node")
    for row in acl:
        if row["path"] == f"/nodes/{node}":
            words = [row["path"], "--roles", row["roleid"], f"--{row['type']}s", row["ugid"]]
            yield f"permission of {row['ugid']}", _command_line("pveum acl delete", *words)
    yield from _ceph_leftovers(ceph, node)
    yield from _membership_steps(state, node)


def two_node_warning(state: ClusterState, node: str) -> str:
    """Return a warning if two nodes remain that have no QDevice."""
    remaining = [item.name for item in state.nodes if item.name != node]
    # The QDevice of a cluster that still has the node has to be set up again.
    has_qdevice = state.voting.qdevice is not None and state.node(node) is None
    if len(remaining) != 2 or has_qdevice:
        return ""
    return (
        f"Only {join_with_and(remaining)} remain: if one of them fails or reboots, the other has no quorum, and with"
        f" HA it resets itself. Once {node} is removed, add a QDevice (pvecm qdevice setup ADDRESS) or a third node."
    )


def _membership_steps(state: ClusterState, node: str) -> list[Leftover]:
    """Return the steps that remove the QDevice and the node from the cluster.

    The QDevice should go first, but ``pvecm`` only removes it while all members are online.
    """
    steps = []
    # Once the node is removed, a QDevice for an even number of nodes is right.
    if state.voting.qdevice is not None and (state.node(node) is not None or len(state.nodes) % 2):
        steps.append(("the QDevice (set it up again for an even number of nodes)", "pvecm qdevice remove"))
    if state.node(node) is not None:
        steps.append(
            ("its membership (it must be off, and may only return reinstalled)", _command_line("pvecm delnode", node))
        )
    return steps[::-1] if node in state.offline else steps


def _command_line(program: str, *words: str) -> str:
    """Return a shell command with its arguments quoted."""
    return f"{program} {shlex.join(words)}"


def _remove_node_command(path: str, nodes: Iterable[str], node: str) -> str:
    """Return the command that takes a node out of an object's nodes, or deletes it if none is left."""
    rest = ",".join(name for name in nodes if name != node)
    return _command_line("pvesh set", path, "--nodes", rest) if rest else _command_line("pvesh delete", path)


def _rule_command(state: ClusterState, rule: HaRule, node: str) -> str:
    """Return the command that takes a node out of an HA rule or group, or removes an emptied one.

    A node that has the disks of all guests of the rule takes the place of the old one.
    """
    nodes = dict(rule.nodes)
    replicas = [state.replicas_of(guest) | {guest.node} for guest in filter(None, map(state.guest_of, rule.sids))]
    if rule.positive and replicas:
        nodes = dict.fromkeys(frozenset.intersection(*replicas), 0) | nodes
    rest = ",".join(f"{name}:{rank}" if rank else name for name, rank in sorted(nodes.items()) if name != node)
    if not rest:
        return _command_line("ha-manager groupremove" if rule.group else "ha-manager rules remove", rule.id)
    return _command_line(
        "ha-manager groupset" if rule.group else "ha-manager rules set node-affinity", rule.id, "--nodes", rest
    )


def _ceph_leftovers(ceph: Ceph | None, node: str) -> Iterator[Leftover]:
    """Yield the Ceph daemons and the CRUSH entry of a node, each with the command that removes it."""
    daemons = [daemon for daemon in ceph.daemons if daemon.node == node] if ceph is not None else []
    for daemon in daemons:
        if daemon.kind == "osd":
            safe = _command_line("ceph osd safe-to-destroy", daemon.id)
            what = f"Ceph OSD {daemon.id} (refused until other OSDs have all copies, which may need a new node)"
            yield what, f"{safe} && {_command_line('ceph osd purge', daemon.id, '--yes-i-really-mean-it')}"
        elif daemon.kind == "mon":
            yield f"Ceph monitor {daemon.id} (also in /etc/pve/ceph.conf)", _command_line("ceph mon remove", daemon.id)
        else:
            yield f"Ceph {daemon.kind} {daemon.id}", _command_line("ceph auth del", f"{daemon.kind}.{daemon.id}")
    if any(daemon.kind == "osd" for daemon in daemons):
        yield "its place in Ceph's CRUSH map", _command_line("ceph osd crush remove", node)
