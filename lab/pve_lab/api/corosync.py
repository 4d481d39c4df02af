# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The QDevice in the API (pve-cluster API2/ClusterConfig.pm), and corosync's programs on the shell."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from pve_lab.control import BadOrder, Control, order, shell_command
from pve_lab.errors import Die, Exit
from pve_lab.http.router import Call, check, route
from pve_lab.pve import ssh_keys, votes
from pve_lab.pve.cluster import Cluster
from pve_lab.pve.node import Node
from pve_lab.quorum_shell import NO_COROSYNC


@route("GET", "/cluster/config/qdevice", permission=check("/", "Sys.Audit"))
def qdevice(call: Call) -> dict[str, str]:
    device = votes.qdevice(call.cluster)
    if not device or call.node.name in device["stopped"]:
        return {}
    return {
        "Model": "Net",
        "QNetd host": "192.0.2.7:5403",
        "Algorithm": "LMS" if device["algorithm"] == "lms" else "Fifty-Fifty split",
        "Tie-breaker": "Node with lowest node ID",
        "State": "Connected" if device["connected"] else "Connect failed",
    }


@order("POST", "/lab/qdevice")
def _switch(control: Control, fields: Mapping[str, Any]) -> None:
    device = votes.qdevice(control.cluster)
    if not device:
        raise BadOrder("The cluster has no QDevice (add 'qdevice: true' to the cluster file).")
    if not isinstance(fields.get("connected"), bool):
        raise BadOrder(f"'connected' is true or false, not {fields.get('connected')!r}.")
    device["connected"] = fields["connected"]


def _require_corosync(node: Node) -> None:
    """A node of the lab that can be reached and is no member has stopped its corosync."""
    if node.up and not node.member:
        raise Exit(1, NO_COROSYNC)


@shell_command("pvecm expected")
def set_expected(cluster: Cluster, node: Node, words: list[str]) -> None:
    _require_corosync(node)
    if int(words[0]) < max(1, votes.total(cluster, node)):
        raise Exit(1, "Unable to set expected votes: CS_ERR_INVALID_PARAM\n")
    lowered = cluster.file.setdefault("votes", {}).setdefault("expected", {})
    lowered |= {member.name: int(words[0]) for member in cluster.partition(node)}


@shell_command("pvecm updatecerts")
def update_certificates(cluster: Cluster, node: Node, _words: list[str]) -> None:
    """It publishes the SSH keys of the node to the others (pve-cluster Cluster/Setup.pm:updatecerts_and_ssh)."""
    cluster.check_quorum(node)
    ssh_keys.publish(cluster, node)


def _require_all_online(cluster: Cluster) -> None:
    for member in cluster.nodes.values():
        if not (member.up and member.member):
            raise Die(f"All nodes must be online! Node {member.name} is offline, aborting.")


@shell_command("pvecm qdevice setup")
def set_up_qdevice(cluster: Cluster, _node: Node, words: list[str]) -> None:
    """``pvecm qdevice setup <address>`` (pve-cluster CLI/pvecm.pm)."""
    if len(words) != 1:
        raise Die("400 not enough arguments\npvecm qdevice setup <address> [OPTIONS]")
    _require_all_online(cluster)
    if votes.qdevice(cluster):
        raise Die("QDevice already configured!")
    if len(cluster.nodes) % 2:
        raise Die("Clusters with an odd node count are not officially supported!")
    cluster.file.setdefault("votes", {})["qdevice"] = {"algorithm": "ffsplit", "connected": True, "stopped": []}
    cluster.cache_quorum()


@shell_command("pvecm qdevice remove")
def remove_qdevice(cluster: Cluster, _node: Node, _words: list[str]) -> None:
    _require_all_online(cluster)
    if not votes.qdevice(cluster):
        raise Die("No QDevice configured!")
    cluster.file["votes"]["qdevice"] = {}
    cluster.cache_quorum()


@shell_command("pvecm delnode")
def delete_node(cluster: Cluster, node: Node, words: list[str]) -> None:
    """Its folder, statistics, guests and all that names it stay (pve-cluster API2/ClusterConfig.pm:delnode)."""
    cluster.check_quorum(node)
    if words[0] == node.name:
        raise Die("Cannot delete myself from cluster!")
    if words[0] not in cluster.nodes:
        raise Die(f"Node/IP: {words[0]} is not a known host of the cluster.")
    if cluster.nodes[words[0]].powered:
        raise Die("The lab only removes nodes that are off")
    cluster.file.setdefault("removed", {})[words[0]] = cluster.nodes.pop(words[0]).memory
    cluster.cache_quorum()
