# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""How much of the memory of VMs lies in huge pages that their node has reserved, and so counts as used already."""

from __future__ import annotations

from collections.abc import Iterable

from ..cluster.node_facts import HugePages
from ..guests.guest_config import GuestConfig
from ..state import ClusterState


def bytes_in_pages(configs: Iterable[GuestConfig], page_mib: int | None) -> int:
    """Return the memory of those VMs that use huge pages of this size; None stands for any size."""
    return sum(config.memory for config in configs if config.hugepages and page_mib in (None, _page_mib(config)))


def _page_mib(config: GuestConfig) -> int:
    if config.hugepages == "any":
        return 2 if config.memory % 2**30 else 1024
    return 1024 if config.hugepages == "1024" else 2


def reserved_pages(state: ClusterState, node: str) -> tuple[HugePages, ...]:
    facts = state.facts(node)
    return facts.huge_pages if facts is not None else ()


def covered_by_reserve(
    state: ClusterState, node: str, arriving: Iterable[int] = (), leaving: Iterable[int] = ()
) -> int:
    """Return the bytes that VMs take from the huge pages which were free when the node was read.

    :param arriving, leaving: the VMIDs of the guests that migrate first.
    """
    pools = reserved_pages(state, node)
    if not pools:
        return 0
    vmids = {guest.vmid for guest in state.guests_on(node)}.difference(leaving).union(arriving)
    running = [vmid for vmid in vmids if state.load_of(vmid).memory]
    configs = list(filter(None, map(state.config, running)))
    covered = 0
    for pool in pools:
        added = bytes_in_pages(configs, pool.page_mib) - pool.taken
        covered += max(0, min(pool.free, added))
    return covered
