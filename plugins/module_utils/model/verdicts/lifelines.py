# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The guests without which a run cannot go on: the controller, and the gateway of the nodes."""

from __future__ import annotations

import ipaddress
from collections.abc import Iterable

from ...common.ignoring import ignoring
from ..cluster.resources import Guest
from ..state import ClusterState


def is_lifeline(state: ClusterState, guest: Guest) -> bool:
    """Return whether a guest is the controller or a gateway of the nodes."""
    config = state.config(guest.vmid)
    return config is not None and (config.controller or gateway_address(state, guest) is not None)


def gateway_address(state: ClusterState, guest: Guest) -> str | None:
    """Return the address of a node's gateway that a guest has, or None. Its agent is asked if nothing else tells."""
    gateways, config = _gateways(state), state.config(guest.vmid)
    if not gateways or config is None:
        return None
    found = gateways & _bare_addresses(config.addresses)
    if not found and config.agent:
        found = gateways & _bare_addresses(state.agent_addresses(guest))
    return min(found, default=None)


def _gateways(state: ClusterState) -> set[str]:
    """Return the gateways of all nodes, cached for the snapshot."""
    if _gateways not in state.indexes:
        interfaces = [item for facts in state.node_facts for item in facts.interfaces or ()]
        addresses = _bare_addresses(address for item in interfaces for address in item.gateways)
        state.indexes[_gateways] = dict.fromkeys(addresses)
    return set(state.indexes[_gateways])


def _bare_addresses(texts: Iterable[str]) -> set[str]:
    """Return the valid addresses in one spelling, without prefix length and scope."""
    found = set()
    for text in texts:
        with ignoring(ValueError):
            found.add(str(ipaddress.ip_address(text.partition("/")[0].partition("%")[0])))
    return found
