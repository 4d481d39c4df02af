# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Limits of transfers: ``bwlimit`` of datacenter.cfg, storages and requests (docs/proxmox-ve.md §5.2)."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

from pve_lab.pve.formats import parse_property_string

if TYPE_CHECKING:
    from pve_lab.pve.cluster import Cluster
    from pve_lab.pve.users import Identity

NEGATIVE_RATE = 100 * 2**20
"""Bytes/s at a limit that has become negative. cstream 4.0.0 passed 50 to 170 MiB/s at 2086 MiB/s."""


def limit(
    cluster: Cluster, operation: str, storages: Iterable[str | None], override: float | None, who: Identity
) -> float | None:
    """KiB/s, None without limit; 0 also means none (pve-storage Storage.pm:get_bandwidth_limit).

    :param override: what the request asked for; who may change the limits may exceed them.
    """
    chosen = override
    use_global = False

    def apply(text: str | None) -> bool:
        nonlocal chosen
        limits = parse_property_string(text or "")
        value = limits.get(operation, limits.get("default"))
        if value is None:
            return False
        if not chosen or float(value) < chosen:
            chosen = float(value)
        return True

    users = cluster.users
    names = list(dict.fromkeys(name for name in storages if name is not None))
    if names:
        if override is not None and users.may(who, "/storage", "Datastore.Allocate"):
            return override
        for name in names:
            if override is None or not users.may(who, f"/storage/{name}", "Datastore.Allocate"):
                use_global = not apply(cluster.storages.definition(name).values.get("bwlimit")) or use_global
        if not use_global:
            return chosen
    if override is None or not users.may(who, "/", "Sys.Modify"):
        apply(cluster.options().get("bwlimit"))
    return chosen


def cstream_rate(limit: float | None) -> float | None:
    """Bytes/s that ``cstream -t`` passes at a limit in bytes/s. It keeps that number in 32 bits, with a sign."""
    if not limit:
        return None
    wrapped = int(limit) % 2**32
    return wrapped or None if wrapped < 2**31 else NEGATIVE_RATE


def kib(value: float) -> str:
    """A limit as Perl prints it: without a fraction when it has none."""
    return str(int(value)) if value == int(value) else str(value)
