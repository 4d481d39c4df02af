# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""How long guests have needed to shut down and to boot. One request for each node and type of guest that runs."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import partial
from statistics import median

from ...api.task_list import ListedTask, search_tasks
from ...common.grouped import group_by_key
from ...model.cluster.history import GuestTimes, ObservedMove
from ...model.cluster.resources import Guest
from ...model.guests.guest_config import GuestConfig
from ...work.boot_times import read_boot_times
from .reader import Reader

_TASKS = {"qemu": "qmshutdown", "lxc": "vzshutdown"}
_LISTED = 500
_NEWEST = 3
"""How many of a guest's shutdowns count. Their median leaves out the one in which it has installed updates."""


class GuestTimesReading:
    """Reads the shutdowns of the running guests whose configurations are known."""

    def __init__(self, reader: Reader, guests: Iterable[Guest], configs: Mapping[int, GuestConfig]) -> None:
        self._reader, self._configs = reader, configs
        self._guests = [guest for guest in guests if guest.running and guest.vmid in configs]
        self._tasks: list[ListedTask] = []

    def steps(self, nodes: Iterable[str]) -> list[Callable[[], None]]:
        """Return the functions that list the shutdowns on these nodes. A guest may have been on any of them."""
        task_types = sorted({_TASKS[guest.type] for guest in self._guests})
        return [partial(self._list, node, task_type) for node in nodes for task_type in task_types]

    def _list(self, node: str, task_type: str) -> None:
        get = partial(self._reader.get, "history")
        self._tasks += search_tasks(get, node, task_type=task_type, only_ended=True, limit=_LISTED).succeeded()

    def found(self, moves: Sequence[ObservedMove]) -> tuple[GuestTimes, ...]:
        """Return the times of the guests that have shown one.

        :param moves: earlier migrations, in which containers have shut down without a task of their own.
        """
        shutdowns = [(task.vmid, (task.start, task.end - task.start)) for task in self._tasks]
        shutdowns += [(move.vmid, (move.start, move.shutdown_s)) for move in moves if move.shutdown_s is not None]
        by_guest = group_by_key(shutdowns)
        boots = read_boot_times(self._reader.session(), self._guests)
        found = []
        for guest in self._guests:
            # Another guest may have had the number before.
            created = self._configs[guest.vmid].identity.created
            own = sorted(item for item in by_guest.get(guest.vmid, ()) if item[0] >= created)
            shutdown_s = float(median(seconds for _start, seconds in own[-_NEWEST:])) if own else None
            if own or guest.vmid in boots:
                found.append(GuestTimes(guest.vmid, shutdown_s, boots.get(guest.vmid)))
        return tuple(found)
