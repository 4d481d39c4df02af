# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The option ``host_facts``: what a loop over ``node_identity_info`` has read on the nodes."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from ..common.codec import Malformed, deserialize
from ..common.errors import Invalid
from ..model.software.old_code import OldCode

Results = Iterable[Mapping[str, Any]]


def zfs_by_node(results: Results) -> dict[str, Any]:
    """Return the ZFS facts of each node, in the form of the option ``node_facts``.

    A host that failed has its message, unless it is of another cluster.
    """
    found = {}
    for result in results:
        failure = result.get("failure")
        if isinstance(failure, Mapping) and failure.get("kind") != "conflict":
            found[str(result.get("item", "a host"))] = result
        elif "zfs" in result:
            found[_node_name(result)] = result["zfs"]
    return found


def port_speeds(results: Results) -> dict[str, dict[str, int | None]]:
    """Return Mbit/s by node and port.

    :raises Invalid: an entry is not a result of ``node_identity_info``.
    """
    found = {}
    for result in results:
        if "links" not in result:
            continue
        ports = result["links"]
        if not isinstance(ports, Mapping) or not all(isinstance(mbit, int | None) for mbit in ports.values()):
            raise Invalid(f"host_facts: the links of {_node_name(result)} are not a result of node_identity_info.")
        found[_node_name(result)] = dict(ports)
    return found


def old_code_by_node(results: Results) -> dict[str, OldCode]:
    """Return the outdated code that still runs on each node.

    :raises Invalid: an entry is not a result of ``node_identity_info``.
    """
    try:
        return {
            _node_name(result): deserialize(OldCode, result["old_code"]) for result in results if result.get("old_code")
        }
    except Malformed as problem:
        raise Invalid(f"host_facts: old_code is not a result of node_identity_info: {problem}.") from None


def _node_name(result: Mapping[str, Any]) -> str:
    if "node" not in result:
        raise Invalid("host_facts: an entry is not a result of node_identity_info: it has no node.")
    return str(result["node"])
