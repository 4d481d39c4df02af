# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Draws the limits of a run, and counts the migrations that ran at the same time."""

import re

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
