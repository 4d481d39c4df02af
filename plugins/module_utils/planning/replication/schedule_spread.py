# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Spreading jobs over the minutes, because a node runs what is due one after the other.

A schedule that is shifted by some minutes keeps its rhythm. A job whose schedule is such a shift is left as it is,
unless its node has clearly more jobs in that minute than need be; so a migration here and there changes nothing.
"""

from __future__ import annotations

import functools
from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

from ...model.replication.schedule import Event, format_schedule, parse_schedule

TOLERATED = 1
"""How many jobs a minute may have beyond an even spread before any schedule is changed."""

Key = tuple[int, str]


@dataclass(frozen=True, slots=True)
class WantedJob:
    """A wanted job. ``present`` is the schedule that it has now; None for a new job.

    :ivar key: the VMID and the target, which identify the job. They decide ties, so that the same input gives the same
        result.
    """

    key: Key
    node: str
    schedule: str
    present: str | None = None


def spread_schedules(slots: Iterable[WantedJob], others: Iterable[tuple[str, str]] = ()) -> dict[Key, str]:
    """Return a schedule for each job by key, shifted so that a node's jobs start in different minutes.

    Schedules stay the same as long as the node has the same jobs.

    :param others: node and schedule of jobs that are not to be changed, but fire too.
    """
    nodes: dict[str, _NodeSchedules] = defaultdict(_NodeSchedules)
    for node, schedule in others:
        event = parse_schedule(schedule)
        if event is not None:
            nodes[node].fixed.append(event)
    chosen: dict[Key, str] = {}
    for slot in sorted(slots, key=lambda slot: slot.key):
        wanted = parse_schedule(slot.schedule)
        if wanted is None or wanted.period == 1:
            chosen[slot.key] = slot.schedule
            if wanted is not None:
                nodes[slot.node].fixed.append(wanted)
        else:
            nodes[slot.node].jobs.append((slot, wanted))
    for jobs in nodes.values():
        for slot, wanted, event in jobs.choose_schedules():
            if slot.present is not None and parse_schedule(slot.present) == event:
                chosen[slot.key] = slot.present
            elif event == wanted:
                chosen[slot.key] = slot.schedule
            else:
                chosen[slot.key] = format_schedule(event)
    return chosen


@dataclass(slots=True)
class _NodeSchedules:
    """The replication schedules of one node.

    :ivar fixed: the schedules that cannot be shifted.
    :ivar jobs: the jobs whose minutes can be chosen, sorted.
    """

    fixed: list[Event] = field(default_factory=list)
    jobs: list[tuple[WantedJob, Event]] = field(default_factory=list)

    def choose_schedules(self) -> list[tuple[WantedJob, Event, Event]]:
        """Return each job with the wanted and the chosen schedule."""
        even = self._arrange({})
        best = self._peak_load(even)
        present = {}
        for slot, wanted in self.jobs:
            event = parse_schedule(slot.present) if slot.present is not None else None
            if event is not None and event.shift_from(wanted) is not None:
                present[slot.key] = event
        kept = self._arrange(present)
        if not self._is_even_enough(kept, best):
            kept = self._arrange(self._schedules_to_keep(present, best))
        if not self._is_even_enough(kept, best):
            kept = even
        return [(slot, wanted, kept[slot.key]) for slot, wanted in self.jobs]

    def _arrange(self, present: Mapping[Key, Event]) -> dict[Key, Event]:
        """Keep the given schedules, and shift each other job to the minutes with the fewest jobs."""
        load = self._load(present.values())
        found = dict(present)
        for slot, wanted in self.jobs:
            if slot.key not in found:
                event = found[slot.key] = min(_all_shifts(wanted), key=lambda event: _cost(load, event))
                load.update(event.minutes)
        return found

    def _schedules_to_keep(self, present: Mapping[Key, Event], best: int) -> dict[Key, Event]:
        """Return the jobs that can stay without overloading a minute."""
        load = self._load()
        found = {}
        for key, event in present.items():
            if all(load[minute] < best for minute in event.minutes):
                found[key] = event
                load.update(event.minutes)
        return found

    def _is_even_enough(self, arranged: Mapping[Key, Event], best: int) -> bool:
        """Return whether the busiest minute is close to the optimum, and not all jobs start at once."""
        most = self._peak_load(arranged)
        all_at_once = most > best and most == len(arranged) + len(self.fixed)
        return most <= best + TOLERATED and not all_at_once

    def _peak_load(self, arranged: Mapping[Key, Event]) -> int:
        """Return the number of jobs that start in the busiest minute."""
        return max(self._load(arranged.values()).values(), default=0)

    def _load(self, events: Iterable[Event] = ()) -> Counter[int]:
        """Return how many jobs start in each minute: the fixed ones and these."""
        return Counter(minute for event in (*self.fixed, *events) for minute in event.minutes)


@functools.lru_cache(maxsize=256)
def _all_shifts(wanted: Event) -> tuple[Event, ...]:
    """Return the event shifted by each number of minutes within its period."""
    return tuple(wanted.shifted(by) for by in range(wanted.period))


def _cost(load: Counter[int], event: Event) -> tuple[int, int]:
    """Return the peak and the total number of other jobs in an event's minutes; lower is better."""
    minutes = [load[minute] for minute in event.minutes]
    return (max(minutes), sum(minutes))
