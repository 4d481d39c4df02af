# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What each node needs of its memory for itself. A node that uses much beside its guests is asked for its ZFS cache."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import replace
from functools import partial
from typing import Any

from ...api.read import get_or_none
from ...common.grouped import group_by_key
from ...model.cluster.memory import estimate_vm_memory, own_need, used_beside
from ...model.cluster.node_facts import NodeFacts
from ...model.cluster.resources import Guest, with_least_memory
from ...model.software.release import parse_version
from .reader import Reader

_MUCH = 0.05
"""The share of a node's memory from which it is worth a request to know how much of its own use is a cache."""
_STATISTICS_LAG_S = 180
"""Seconds after a boot for which the newest statistics may be from before it."""


def memory_fields(reader: Reader, fields: Mapping[str, Any], guests: Iterable[Guest]) -> dict[str, Any]:
    """Return ``node_facts`` and ``guests`` of a snapshot's fields, with what each needs of the memory in use.

    :param guests: all guests of the cluster.
    """
    running = group_by_key((guest.node, guest) for guest in guests if guest.running)
    chosen = {guest.vmid for guest in fields["guests"]}
    windows = {config.vmid for config in fields["guest_configs"] if (config.ostype or "").startswith("w")}
    found = {facts.name: facts for facts in fields["node_facts"]}
    # Huge pages are all taken at the start, and neither ballooning nor KSM gives any back.
    sizes = {config.vmid: config.memory for config in fields["guest_configs"] if config.hugepages}

    def complete(facts: NodeFacts) -> None:
        total, here = facts.memory_total or 0, running.get(facts.name, ())
        estimates = estimate_vm_memory(facts, with_least_memory(here, sizes), windows)
        # The shares of the other guests count as the node's own.
        sizes.update({vmid: size for vmid, size in estimates.items() if vmid in chosen})
        beside_guests = used_beside(facts, with_least_memory(here, sizes))
        is_much = beside_guests > _MUCH * total
        if is_much:
            facts = replace(facts, zfs_cache=_read_zfs_cache(reader, facts))
        own = own_need(facts, fields.get("storages", ()), total=total, beside_guests=beside_guests)
        assumed = beside_guests - own if is_much and facts.zfs_cache is None else 0
        found[facts.name] = replace(facts, memory_own=own, assumed_cache=assumed)

    reader.each(partial(complete, facts) for facts in fields["node_facts"] if facts.memory_total)
    return {"node_facts": tuple(found.values()), "guests": with_least_memory(fields["guests"], sizes)}


def _read_zfs_cache(reader: Reader, facts: NodeFacts) -> int | None:
    """Return the bytes of a node's ZFS cache; None if it does not say. Only its statistics have them, since 9.0."""
    if parse_version(facts.version) < (9,):
        return None
    if (facts.uptime or 0) < _STATISTICS_LAG_S:
        return 0
    rows = get_or_none(reader.session(), f"/nodes/{facts.name}/rrddata", {"timeframe": "hour"}) or []
    return next((int(row["arcsize"]) for row in reversed(rows) if row.get("arcsize") is not None), None)
