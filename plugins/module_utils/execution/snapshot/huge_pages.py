# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The huge pages that nodes have reserved. A node's shell is only asked if a VM of another node needs some."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace

from ...api.session import Session
from ...model.cluster.memory import LEAST_OWN
from ...model.cluster.node_facts import HugePages, NodeFacts
from ...model.cluster.resources import Guest
from ...model.guests.guest_config import GuestConfig
from ...model.verdicts.huge_pages import bytes_in_pages
from ..node.host import Host, ask_nodes

_PAGE_MIB = (2, 1024)


def with_huge_pages(
    session: Session, nodes: Sequence[NodeFacts], guests: Iterable[Guest], configs: Iterable[GuestConfig]
) -> tuple[NodeFacts, ...]:
    """Return the facts of the nodes with the free huge pages among the memory that each needs for itself."""
    running = {guest.vmid for guest in guests if guest.running}
    vms = [config for config in configs if config.hugepages and config.vmid in running]
    homes = {vm.node for vm in vms}
    asked = [facts.name for facts in nodes if homes - {facts.name} and (facts.memory_own or 0) > LEAST_OWN]
    answers = dict(ask_nodes(session, asked, read_free_pages))
    found = {facts.name: facts for facts in nodes}
    for name in asked:
        own = found[name].memory_own or 0
        here = [vm for vm in vms if vm.node == name]
        free = answers.get(name) or {None: own - LEAST_OWN}
        pools = (HugePages(mib, min(size, own), bytes_in_pages(here, mib)) for mib, size in free.items() if size)
        found[name] = replace(found[name], huge_pages=tuple(pools))
    return tuple(found.values())


def read_free_pages(host: Host, _node: str) -> dict[int | None, int]:
    """Return the bytes in free huge pages, by the MiB of a page. A size that the CPU lacks has no file."""
    commands = [("cat", f"/sys/kernel/mm/hugepages/hugepages-{mib * 1024}kB/free_hugepages") for mib in _PAGE_MIB]
    free: dict[int | None, int] = {}
    for mib, output in zip(_PAGE_MIB, host.run(*commands), strict=True):
        if output.text.strip().isdecimal():
            free[mib] = int(output.text) * mib * 2**20
    return free
