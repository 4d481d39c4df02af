# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What each node needs of its memory for itself. A node that uses much beside its guests is asked for its ZFS cache."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import replace
from functools import partial

from ...api.errors import ApiError
from ...common.ignoring import ignoring
from ...model.cluster.memory import own_need
from ...model.cluster.node_facts import NodeFacts
from ...model.cluster.resources import Guest
from ...model.software.release import parse_version
from ...model.storage.storages import Storage
from .reader import Reader

_MUCH = 0.05
"""The share of a node's memory from which it is worth a request to know how much of its own use is a cache."""
_STATISTICS_LAG_S = 180
"""Seconds after a boot for which the newest statistics may be from before it."""


def with_own_memory(
    reader: Reader, nodes: Sequence[NodeFacts], guests: Iterable[Guest], storages: Sequence[Storage]
) -> tuple[NodeFacts, ...]:
    """Return the facts with ``memory_own`` and ``zfs_cache``.

    :param guests: all guests of the cluster.
    """
    by_guests = Counter[str]()
    for guest in guests:
        if guest.running:
            by_guests[guest.node] += guest.memory_in_use
    found = {facts.name: facts for facts in nodes}

    def complete(facts: NodeFacts) -> None:
        total = facts.memory_total or 0
        beside_guests = (facts.memory_used or 0) - by_guests[facts.name]
        is_much = beside_guests > _MUCH * total
        if is_much:
            facts = replace(facts, zfs_cache=_read_zfs_cache(reader, facts))
        own = own_need(facts, storages, total=total, beside_guests=beside_guests)
        assumed = beside_guests - own if is_much and facts.zfs_cache is None else 0
        found[facts.name] = replace(facts, memory_own=own, assumed_cache=assumed)

    reader.each(partial(complete, facts) for facts in nodes if facts.memory_total)
    return tuple(found.values())


def _read_zfs_cache(reader: Reader, facts: NodeFacts) -> int | None:
    """Return the bytes of a node's ZFS cache; None if it does not say. Only its statistics have them, since 9.0."""
    if parse_version(facts.version) < (9,):
        return None
    if (facts.uptime or 0) < _STATISTICS_LAG_S:
        return 0
    with ignoring(ApiError):
        rows = reader.session().get(f"/nodes/{facts.name}/rrddata", {"timeframe": "hour"}) or []
        return next((int(row["arcsize"]) for row in reversed(rows) if row.get("arcsize") is not None), None)
    return None
