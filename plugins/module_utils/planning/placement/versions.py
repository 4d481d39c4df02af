# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compares the versions of nodes. Guests only move to nodes that are as new or newer."""

from __future__ import annotations

from ...model.software.release import Version, parse_version
from ...model.state import ClusterState

OLDER_RELEASE = "older-release"
"""The reason against a target with an older version. If it is accepted, such a target is the last choice."""


def node_versions(state: ClusterState, releases_only: bool = False) -> dict[str, Version]:
    """Return the version of every node. One that could not be read is empty, and so lower than all others.

    :param releases_only: whether only releases are compared, so that 9.2.4 and 9.2.11 count as the same.
    """
    found: dict[str, Version] = {}
    for node in state.nodes:
        facts = state.facts(node.name)
        known = parse_version(facts.version or facts.release) if facts is not None else ()
        found[node.name] = known[:2] if releases_only else known
    return found


def describe_unread_release(node: str) -> str:
    return f"the release of {node} could not be read"


def nodes_without_return(state: ClusterState, node: str) -> frozenset[str]:
    """Return the nodes from which guests of this node cannot return: of a newer release, or with identities (§17.2)."""
    known = node_versions(state, releases_only=True)
    forgets = node in state.outdated
    return frozenset(
        name
        for name, release in known.items()
        if release > known[node] or (release and forgets and name not in state.outdated)
    )


def version_above_all(known: dict[str, Version]) -> Version:
    """Return a version newer than all of these, for a node that was upgraded to an unknown version."""
    return (*max(known.values(), default=()), 1)
