# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What happens in a cluster while a command runs: where guests are, when they pause, which tasks fail."""

from __future__ import annotations

import re
import time
from collections.abc import Iterator
from dataclasses import dataclass, field
from math import inf

from pve_lab.pve.cluster import Cluster
from pve_lab.pve.memory import memory_used
from pve_lab.pve.pmxcfs import VmEntry
from pve_lab.pve.pvestatd import guest_memory
from pve_lab.pve.tasks import Task

LOOK = 1.0
"""Seconds between two looks at the guests. Shorter pauses are taken from the logs of migrations."""
HOST_MEMORY = 2 * 2**30
"""Bytes that a node uses without guests."""

_DOWNTIME = re.compile(r"downtime (\d+) ms")
_TUNNEL = re.compile(r"started tunnel worker .*tunnel:(\d+):")
_STAMP = re.compile(r"^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d ")
_ABORTED = re.compile(r"^migration aborted \(duration [\d:]+\): ")
_SHUTDOWNS = ("qmshutdown", "vzshutdown", "vzmigrate")
_TASKS = {
    "qmigrate": "Migration of {}",
    "vzmigrate": "Migration of {}",
    "hamigrate": "Migration of {} by HA",
    "qmmove": "Moving a disk of {}",
    "move_volume": "Moving a volume of {}",
    "qmstart": "Start of {}",
    "vzstart": "Start of {}",
    "qmshutdown": "Shutdown of {}",
    "vzshutdown": "Shutdown of {}",
    "qmstop": "Stop of {}",
    "vzstop": "Stop of {}",
}


@dataclass(frozen=True, slots=True)
class Pause:
    """A time without service. ``seconds``: None while it lasts."""

    seconds: float | None
    why: str


@dataclass(slots=True)
class Story:
    """What happened to one guest. ``path``: the nodes it was on."""

    vmid: int
    name: str
    path: list[str]
    pauses: list[Pause] = field(default_factory=list)

    @property
    def label(self) -> str:
        return f"{self.vmid} {self.name}".rstrip()

    @property
    def paused(self) -> float:
        """Seconds without service; infinite if it lasts."""
        return sum(inf if pause.seconds is None else pause.seconds for pause in self.pauses)


@dataclass(frozen=True, slots=True)
class Failure:
    """Something that failed in the cluster. ``at``: seconds since the start of the command."""

    at: float
    what: str
    where: str
    why: str


class Record:
    """Watches a cluster in virtual time, from now on.

    :ivar seconds: since the start, as they would have passed on a real cluster.
    :ivar memory: memory in use on each node, as seconds and bytes whenever it has changed.
    :ivar dead: nodes that were off before the command. It does not wait for them, but for their guests to boot.
    """

    def __init__(self, cluster: Cluster) -> None:
        cluster.engine.pump()
        self.cluster = cluster
        self.seconds = 0.0
        self.dead = {node.name for node in cluster.nodes.values() if not node.powered}
        self._seen, self._wall = cluster.engine.env.now, time.monotonic()
        self._thought = 0.0
        self._tasks: list[tuple[float, Task]] = []
        self._running: list[Task] = []
        self._sent: dict[int, int] = {}
        self._where = self._places()
        self._serving = self._served()
        self._down: dict[int, tuple[float, str]] = {}
        self._shutdowns: dict[int, tuple[float, Task]] = {}
        self._stories: dict[int, Story] = {}
        self.memory: dict[str, list[tuple[float, int]]] = {name: [] for name in cluster.nodes}
        self._counted: dict[str, list[int]] = {}
        self._count_memory()
        cluster.tasks.on_start.append(self._starts)
        cluster.engine.every(LOOK, self.look)

    def _pass_time(self) -> None:
        """While nothing happens in the cluster, one waits for the command alone, which works no faster than there."""
        now, wall = self.cluster.engine.env.now, time.monotonic()
        step = now - self._seen
        if self.cluster.engine.advancing or self._busy():
            self._thought = 0.0
        else:
            self._thought += wall - self._wall
            step = min(step, self._thought)
            self._thought -= step
        self.seconds += step
        self._seen, self._wall = now, wall

    def _starts(self, task: Task) -> None:
        self._tasks.append((self.seconds, task))
        self._running.append(task)
        if task.type in _SHUTDOWNS and int(task.id) in self.cluster.nodes[task.node].running:
            self._shutdowns[int(task.id)] = self.seconds, task

    def _busy(self) -> bool:
        self._running = [task for task in self._running if task.running]
        nodes = [node for node in self.cluster.nodes.values() if node.powered or node.name not in self.dead]
        if self._running or any(node.shutting_down or not (node.up and node.proxy_up) for node in nodes):
            return True
        now = self.cluster.engine.now
        return any(
            now - process.started < (self.cluster.trait(vmid).boot_seconds or 0)
            for vmid, story in (self._stories.items() if self.dead else ())
            if story.path[0] in self.dead and (process := self.cluster.nodes[story.path[-1]].running.get(vmid))
        )

    # ------------------------------------------------------------ looking

    def abroad(self) -> dict[int, VmEntry]:
        """Return the guests that the second cluster has taken over, by their numbers in this one."""
        remote = self.cluster.remote
        if remote is None:
            return {}
        for task in self._running:
            if found := _TUNNEL.search("\n".join(task.lines[:10])):
                self._sent[int(task.id)] = int(found[1])
        entries = {vmid: entry for vmid, new in self._sent.items() if (entry := remote.guest(new)) is not None}
        return {
            vmid: entry
            for vmid, entry in entries.items()
            if "lock" not in remote.config(entry).current or self._runs_abroad(entry)
        }

    def _runs_abroad(self, entry: VmEntry) -> bool:
        process = self.cluster.remote.nodes[entry.node].running.get(entry.vmid) if self.cluster.remote else None
        return process is not None and process.qmpstatus == "running"

    def _places(self) -> dict[int, str]:
        return {vmid: entry.node for vmid, entry in (*self.cluster.fs.vmlist.items(), *self.abroad().items())}

    def _served(self) -> set[int]:
        abroad = {vmid for vmid, entry in self.abroad().items() if self._runs_abroad(entry)}
        return {vmid for node in self.cluster.nodes.values() for vmid in node.running} | abroad

    def look(self) -> None:
        """Note what has changed; happens by itself each :data:`LOOK` seconds."""
        self._pass_time()
        where, serving = self._places(), self._served()
        if where != self._where:
            for vmid, node in where.items():
                if self._where.get(vmid, node) != node:
                    self._story(vmid).path.append(node)
            self._where = where
        for vmid in self._serving - serving:
            self._down[vmid] = self._down_since(vmid), self._why(vmid)
        for vmid in serving - self._serving:
            if vmid in self._down:
                since, why = self._down.pop(vmid)
                self._story(vmid).pauses.append(Pause(self.seconds - since, why))
        self._serving = serving
        self._count_memory()

    def _story(self, vmid: int) -> Story:
        if vmid not in self._stories:
            self._stories[vmid] = Story(vmid, self._name(vmid), [self._where[vmid]])
        return self._stories[vmid]

    def _name(self, vmid: int) -> str:
        entry = self.cluster.guest(vmid)
        config = self.cluster.config(entry).current if entry is not None else {}
        return config.get("name") or config.get("hostname") or ""

    def _down_since(self, vmid: int) -> float:
        """A guest is without service from the start of its shutdown."""
        if vmid in self._shutdowns:
            began, task = self._shutdowns.pop(vmid)
            if task.running or task.exitstatus == "OK":
                return began
        return self.seconds

    def _why(self, vmid: int) -> str:
        """Why a guest does not run any more."""
        node = self.cluster.nodes.get(self._where.get(vmid, ""))
        if node is not None and not node.powered:
            return f"{node.name} was off"
        moves = any(task.type == "vzmigrate" and task.id == str(vmid) for task in self._running)
        return "restart migration" if moves else "shut down"

    def _count_memory(self) -> None:
        for node in self.cluster.nodes.values():
            guests = list(node.running)
            if guests != self._counted.get(node.name):
                self._counted[node.name] = guests
                used = HOST_MEMORY + sum(self._memory(vmid) for vmid in guests)
                self.memory[node.name].append((self.seconds, used))

    def _memory(self, vmid: int) -> int:
        entry = self.cluster.guest(vmid)
        if entry is None:
            return 0
        return memory_used(self.cluster, vmid, guest_memory(self.cluster.config(entry), entry.type))

    # ------------------------------------------------------------ results

    def stories(self) -> list[Story]:
        """Return the guests that moved or paused, by their number."""
        for _at, task in self._tasks:
            if task.type == "qmigrate" and (found := _DOWNTIME.search("\n".join(task.lines))):
                self._story(int(task.id)).pauses.append(Pause(int(found[1]) / 1000, "live migration"))
        for vmid, (_since, why) in self._down.items():
            if vmid in self._where:
                self._story(vmid).pauses.append(Pause(None, why))
        return [self._stories[vmid] for vmid in sorted(self._stories)]

    def failures(self) -> Iterator[Failure]:
        """Tasks that failed, oldest first."""
        for at, task in self._tasks:
            if task.exitstatus is None or task.exitstatus == "OK" or task.exitstatus.startswith("WARNINGS"):
                continue
            guest = f"{task.id} {self._name(int(task.id))}".rstrip() if task.id.isdecimal() else task.id
            what = _TASKS.get(task.type, f"{task.type} {{}}").format(guest).rstrip()
            yield Failure(at, what, task.node, _reason(task))


def _reason(task: Task) -> str:
    """The first error in the log, which is the cause of the others."""
    lines = [_STAMP.sub("", line) for line in task.lines]
    errors = [line.partition("ERROR: ")[2] for line in lines if "ERROR: " in line]
    return _ABORTED.sub("", errors[0]) if errors else str(task.exitstatus)
