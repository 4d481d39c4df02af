# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Guesses from the names in an inventory which hosts are nodes. A guess may advise or refuse, but chooses no host."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence

from ansible.constants import LOCALHOST

Groups = Mapping[str, Sequence[str]]
NODE_GROUPS = ("pve_nodes", "proxmox_nodes")
"""The groups whose hosts are nodes by definition: ours, and that of community.proxmox."""
_OF_GUESTS = re.compile(r"proxmox_.+_(qemu|lxc)")
_OF_NODES = re.compile(r"proxmox|pve|pmx|hypervisor", re.IGNORECASE)
_NOT_OF_NODES = re.compile(r"(^|[\W_])(pbs|pmg|backup|offsite|qdevice|guest|vm|lxc|ct|container)s?([\W\d_]|$)")


def guests_of(groups: Groups) -> set[str]:
    """Return the guests that the inventory of community.proxmox lists."""
    return {host for name, hosts in groups.items() if _OF_GUESTS.fullmatch(name) for host in hosts}


def is_named_like_node(host: str) -> bool:
    return bool(_OF_NODES.search(host.partition(".")[0]))


def likely_nodes(groups: Groups) -> list[str]:
    """Return the hosts that look like nodes, the most likely first."""
    if declared := [host for name in NODE_GROUPS for host in groups.get(name, ())]:
        return list(dict.fromkeys(declared))
    return guessed_nodes(groups)


def guessed_nodes(groups: Groups) -> list[str]:
    """Return the hosts whose names or groups suggest a node, the most likely first."""
    others = guests_of(groups).union(LOCALHOST)
    in_node_group: set[str] = set()
    for name, hosts in groups.items():
        if _NOT_OF_NODES.search(name.lower()):
            others.update(hosts)
        elif _OF_NODES.search(name):
            in_node_group.update(hosts)
    scores = {}
    for host in groups.get("all", ()):
        name = host.partition(".")[0].lower()
        if host not in others and not _NOT_OF_NODES.search(name):
            signs = (host in in_node_group, is_named_like_node(host))
            if any(signs):
                # Nodes are usually numbered, and the other hosts of their group are not.
                scores[host] = (*signs, name[-1:].isdigit())
    return sorted(scores, key=scores.__getitem__, reverse=True)
