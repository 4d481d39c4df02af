# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``ha-auto-rebalance``: the manager moves one service at a time to even out the load (HA/Manager.pm:load_balance).

The imbalance is the standard deviation of the nodes' loads over their mean. Both methods of choosing a move are played
by the one that leaves the least imbalance.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from math import sqrt
from statistics import fmean
from typing import TYPE_CHECKING

from pve_lab.ha.commands import queue_motion
from pve_lab.ha.config import Resource
from pve_lab.ha.placement import node_affinity, resource_affinity

if TYPE_CHECKING:
    from pve_lab.ha.manager import Manager


def balance(manager: Manager, crs: Mapping[str, str], config: Mapping[str, Resource]) -> None:
    if crs.get("ha-auto-rebalance") != "1" or crs.get("ha") not in ("static", "dynamic"):
        return
    if any(service.cmd or service.state in ("migrate", "relocate") for service in manager.services.values()):
        return
    before = imbalance(manager.usage.loads())
    if before <= float(crs.get("ha-auto-rebalance-threshold", 30)) / 100:
        manager.unbalanced_rounds = 0
        return
    manager.unbalanced_rounds += 1
    if manager.unbalanced_rounds < float(crs.get("ha-auto-rebalance-hold-duration", 3)):
        return
    manager.unbalanced_rounds = 0
    best = min(_candidates(manager, config), default=None)
    if best is None or (before - best[0]) / before < float(crs.get("ha-auto-rebalance-margin", 10)) / 100:
        return
    after, sid, target = best
    task = "migrate" if sid.startswith("vm:") else "relocate"
    change = f"expected change for imbalance from {before:.2f} to {after:.2f}"
    manager.log(f"auto rebalance - {task} {sid} to {target} ({change})")
    queue_motion(manager, f"{task} {sid} {target}", task, sid, target)


def _candidates(manager: Manager, config: Mapping[str, Resource]) -> Iterator[tuple[float, str, str]]:
    """Yield the imbalance after each possible move, its service and its target."""
    services, online = manager.services, manager.usage.online
    for sid, service in services.items():
        if service.state != "started" or service.node not in online:
            continue
        bundle = {sid, *(other for other in manager.rules.together.get(sid, ()) if other in services)}
        started = [member for member in bundle if services[member].state == "started"]
        if any(member not in config or config[member].values.get("auto-rebalance") == "0" for member in started):
            continue
        _allowed, preferred = node_affinity(manager.rules, sid, online)
        _together, apart = resource_affinity(manager.rules, sid, services, online)
        for target in preferred - apart - {service.node}:
            yield imbalance(manager.usage.loads(bundle, service.node, target)), sid, target


def imbalance(loads: list[float]) -> float:
    """Return the standard deviation of the loads over their mean."""
    if not any(loads):
        return 0.0
    mean = fmean(loads)
    return sqrt(fmean([(load - mean) ** 2 for load in loads])) / mean
