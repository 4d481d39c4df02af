# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A node's view of the quorum: ``corosync-quorumtool -s``, and ``pvecm status`` (pve-cluster CLI/pvecm.pm)."""

from __future__ import annotations

import re
from collections.abc import Mapping

from pve_lab.control import shell_command
from pve_lab.errors import Exit
from pve_lab.pve import votes
from pve_lab.pve.cluster import Cluster
from pve_lab.pve.node import Node

NO_COROSYNC = "Cannot initialize CMAP service\n"


@shell_command("corosync-quorumtool")
def quorumtool(cluster: Cluster, node: Node, words: list[str]) -> str:
    """``corosync-quorumtool -s``; ``-i`` shows addresses instead of names, and ``-H`` hexadecimal IDs."""
    return _status(cluster, node, "".join(words))


@shell_command("pvecm status")
def pvecm_status(cluster: Cluster, node: Node, _words: list[str]) -> str:
    if len(cluster.nodes) == 1:
        missing = "Corosync config '/etc/pve/corosync.conf' does not exist"
        raise Exit(2, f"Error: {missing} - is this node part of a cluster?\n")
    totem = dict(re.findall(r"^  (\w+): (.*)$", cluster.fs.read("corosync.conf") or "", re.M))
    settings = {
        "Name": totem["cluster_name"],
        "Config Version": totem["config_version"],
        "Transport": "knet",
        "Secure auth": totem["secauth"],
    }
    return _status(cluster, node, "-siH", head=_section("Cluster", settings) + "\n")


def _status(cluster: Cluster, node: Node, options: str, head: str = "") -> str:
    """:raises Exit: 1 without corosync, and 2 without a quorum."""
    if len(cluster.nodes) == 1 or (node.up and not node.member):
        raise Exit(1, NO_COROSYNC, stdout=head)
    members, expected, quorate = cluster.partition(node), votes.expected(cluster, node), cluster.quorate(node)
    quorum = {
        "Date": cluster.when().ctime(),
        "Quorum provider": "corosync_votequorum",
        "Nodes": len(members),
        "Node ID": f"{node.nodeid:#010x}" if "H" in options else node.nodeid,
        "Ring ID": f"{min(member.nodeid for member in members):x}.{cluster.ring:x}",
        "Quorate": "Yes" if quorate else "No",
    }
    votequorum = {
        "Expected votes": expected,
        "Highest expected": expected,
        "Total votes": votes.total(cluster, node),
        "Quorum": f"{expected // 2 + 1} {' ' if quorate else 'Activity blocked'}",
        "Flags": "Quorate " * quorate + "Qdevice " * _runs_qdevice(cluster, node),
    }
    sections = (_section("Quorum", quorum), _section("Votequorum", votequorum), _membership(cluster, node, options))
    text = head + "\n".join(sections)
    if not quorate:
        raise Exit(2, "", stdout=text)
    return text


def _section(name: str, values: Mapping[str, object]) -> str:
    title = f"{name} information"
    lines = [title, "-" * len(title), *(f"{label + ':':<17} {value}" for label, value in values.items())]
    return "".join(f"{line}\n" for line in lines)


def _membership(cluster: Cluster, node: Node, options: str) -> str:
    members = cluster.partition(node)
    has_device = any(_runs_qdevice(cluster, member) for member in members)
    id_format = "#010x" if "H" in options else ">10"
    lines = [f"    Nodeid      Votes {'   Qdevice ' * has_device}Name"]
    for member in members:
        column = f"{_qdevice_flags(cluster, member):>10} " * has_device
        name = (member.links or [member.address])[0] if "i" in options else member.name
        local = " (local)" * (member is node)
        lines.append(f"{member.nodeid:{id_format}} {votes.of(cluster, member):>10} {column}{name}{local}")
    if has_device:
        given = votes.of_qdevice(cluster) * votes.qdevice_votes_for(cluster, node)
        withheld = f" (votes {votes.of_qdevice(cluster)})" * (not given)
        lines.append(f"{0:{id_format}} {given:>10}            Qdevice{withheld}")
    return _section("Membership", {}) + "".join(f"{line}\n" for line in lines)


def _runs_qdevice(cluster: Cluster, node: Node) -> bool:
    device = votes.qdevice(cluster)
    return bool(device) and node.name not in device["stopped"]


def _qdevice_flags(cluster: Cluster, node: Node) -> str:
    if not _runs_qdevice(cluster, node):
        return "NR"
    return "A,V,NMW" if votes.qdevice_votes_for(cluster, node) else "A,NV,NMW"
