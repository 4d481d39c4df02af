# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Draws the limits of a run, and counts the migrations that ran, and the guests that were down, at the same time."""

import re

from tests.integration.witness.goals import works
from tests.integration.witness.judge import Harm, balanced

CHOICES = (
    {},
    {},
    {"parallel": 1, "parallel_target": 1},
    {"parallel": 2},
    {"parallel_cluster": 1},
    {"max_pause": 5},
    {"parallel": 1, "max_pause": 5},
)
TAG = "dns"


def tagged(layout):
    return [vmid for vmid, guest in layout["guests"].items() if TAG in guest.get("tags", ())]


def max_down_for(layout):
    """Return the option for a cluster that has guests with the tag."""
    return {"max_down": {TAG: 1}} if tagged(layout) else {}


class Outages:
    """Looks each second how many of some guests are down."""

    def __init__(self, cluster, guests):
        self._cluster, self._guests, self._seen = cluster, guests, []
        if guests:
            cluster.engine.every(1, self._look)

    def _look(self):
        self._seen.append((self._cluster.engine.now, sum(not works(self._cluster, vmid) for vmid in self._guests)))

    def beyond(self, limits, since):
        """Yield the harm if ``max_down`` was exceeded. No warning excuses that."""
        most = max((count for time, count in self._seen if time >= since), default=0)
        allowed = limits.get("max_down", {}).get(TAG, most)
        if most > allowed:
            yield Harm("crowded", "max_down", f"{most} guests were down at once with max_down={allowed}")


def _target(task):
    found = re.search(r"starting migration of .* to node '(\w+)'", "\n".join(task.lines))
    return found[1] if found else task.upid


_PLACES = {"parallel": lambda task: task.node, "parallel_target": _target, "parallel_cluster": lambda _task: ""}


def most_at_once(cluster, place_of, tasks=None, groups=()):
    """Return the most migrations that have shared a place, such as their source, unless all were of one group."""
    tasks = _migrations(cluster) if tasks is None else tasks
    most = 0
    for task in tasks:
        # The start of a task is rounded down to a second.
        moment = task.starttime + 1
        beside = [other for other in tasks if other.starttime < moment < (other.endtime or cluster.engine.now)]
        guests = [int(other.id) for other in beside if place_of(other) == place_of(task)]
        most = max(most, min(len(guests), 1) if any(group.issuperset(guests) for group in groups) else len(guests))
    return most


def _migrations(cluster):
    tasks = (task for name in cluster.nodes for task in cluster.tasks.of_node(name))
    return [task for task in tasks if task.type in ("qmigrate", "vzmigrate")]


def exceeded_limits(cluster, limits, since, printed, groups=()):
    """Yield the limits that a command has exceeded without saying so. The balancer's guests are not the command's.

    :param groups: HA partners that may exceed a limit while no other guest migrates there, as HA moves them at once.
    """
    named = " ".join(re.findall(r"does not obey ([\w, ]+)", " ".join(printed.split())))
    by_balancer = balanced(cluster, since)
    tasks = [task for task in _migrations(cluster) if task.starttime >= int(since) and int(task.id) not in by_balancer]
    for name in sorted(limits.keys() & _PLACES.keys()):
        most = most_at_once(cluster, _PLACES[name], tasks, groups)
        if most > limits[name] and not re.search(rf"\b{name}\b", named):
            yield Harm("crowded", name, f"{most} migrations ran at once with {name}={limits[name]}")
