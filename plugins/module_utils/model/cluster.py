# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``/cluster/resources`` and ``/cluster/status`` as dataclasses: guests, nodes, storages."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from .codec import read
from .condition import AT_REST, Condition, condition
from .names import GuestName, NodeName, PoolName, Tag
from .propstring import natural, whole
from .quantity import few


@dataclass(frozen=True, slots=True)
class Guest:
    """A virtual machine or container.

    ``status`` may lag by ten seconds, ``name`` and ``maxmem`` too; ``node``, ``lock`` and ``hastate`` do not.
    ``hastate`` is None when the HA manager does not know the guest. ``maxmem``/``maxdisk`` in bytes;
    ``mem`` is what it uses of its memory, ``memhost`` what its node holds of it (0 before Proxmox VE 9);
    ``write_rate`` is how many bytes a second it has written to its disks since it started.
    """

    vmid: int
    type: str
    node: NodeName
    name: GuestName = ""
    status: str = "unknown"
    lock: str | None = None
    hastate: str | None = None
    template: bool = False
    maxmem: int = 0
    maxdisk: int = 0
    maxcpu: float = 0.0
    tags: tuple[Tag, ...] = ()
    pool: PoolName | None = None
    mem: int = 0
    memhost: int = 0
    write_rate: int = 0

    @property
    def label(self) -> str:
        """``104 billing-db``: the name beside the number."""
        return f"{self.vmid} {self.name}" if self.name else str(self.vmid)

    @property
    def running(self) -> bool:
        """Return whether it has a process, and so uses memory. :attr:`condition` says whether it works."""
        return self.status not in AT_REST

    @property
    def condition(self) -> Condition:
        return condition(self.status, self.lock)

    @property
    def managed(self) -> bool:
        """Whether the HA manager looks after it, as far as the list of guests tells."""
        return self.hastate not in (None, "ignored")

    @property
    def maybe_moved_away(self) -> bool:
        """Whether it looks like the source that a move to another cluster keeps. So does a guest that moves offline."""
        return self.lock == "migrate" and self.status == "stopped" and not self.managed

    @property
    def memory_in_use(self) -> int:
        """Return the bytes that a live migration sends first: all of its memory if the use is unknown."""
        return min(self.maxmem, self.memhost or self.mem) or self.maxmem

    @property
    def sid(self) -> str:
        """Return its ID in the HA manager."""
        return f"{'vm' if self.type == 'qemu' else 'ct'}:{self.vmid}"

    @property
    def path(self) -> str:
        """Its API path on the node where it is."""
        return f"/nodes/{self.node}/{self.type}/{self.vmid}"

    @property
    def task_type(self) -> str:
        """Type of the task that really moves it."""
        return "qmigrate" if self.type == "qemu" else "vzmigrate"


@dataclass(frozen=True, slots=True)
class Node:
    """A node; ``maintenance`` is HA maintenance mode. Memory in bytes.

    ``cordon`` is the kind of recorded work that keeps guests away from it, such as ``drain``.
    """

    name: NodeName
    status: str = "unknown"
    maintenance: bool = False
    maxmem: int = 0
    mem: int = 0
    maxcpu: float = 0.0
    cordon: str = ""

    @property
    def takes_guests(self) -> bool:
        return self.online and not self.maintenance and not self.cordon

    @property
    def online(self) -> bool:
        return self.status == "online"


@dataclass(frozen=True, slots=True)
class Resources:
    """What one ``GET /cluster/resources`` shows."""

    guests: tuple[Guest, ...]
    nodes: tuple[Node, ...]

    def guest(self, vmid: int) -> Guest | None:
        return next((guest for guest in self.guests if guest.vmid == vmid), None)

    def named(self, name: str) -> list[Guest]:
        return [guest for guest in self.guests if guest.name == name]

    def node(self, name: str) -> Node | None:
        return next((node for node in self.nodes if node.name == name), None)


def unnamed(guests: Iterable[Guest], nodes: Iterable[Node]) -> str:
    """Return a sentence on guests whose names are unknown, empty if there are none.

    Nodes report the names, and they are forgotten some minutes after a node has gone off. Tags and pools are not.
    """
    status = {node.name: node.status for node in nodes}
    found = [f"{guest.vmid} on {guest.node} ({status.get(guest.node)})" for guest in guests if not guest.name]
    return f"Their nodes do not report the names of these guests: {few(found, 10)}." if found else ""


def resources(rows: Iterable[Mapping[str, Any]]) -> Resources:
    """Read the rows of ``GET /cluster/resources``. Unknown kinds of rows are ignored."""
    guests, nodes = [], []
    for row in rows:
        match row.get("type"):
            case "qemu" | "lxc":
                guests.append(_guest(row))
            case "node":
                maintenance = row.get("hastate") == "maintenance"
                used = int(row.get("mem") or 0)
                nodes.append(read(Node, row, name=str(row["node"]), maintenance=maintenance, mem=used))
    guests.sort(key=lambda guest: guest.vmid)
    nodes.sort(key=lambda node: natural(node.name))
    return Resources(tuple(guests), tuple(nodes))


def _guest(row: Mapping[str, Any]) -> Guest:
    return read(
        Guest,
        row,
        maxmem=int(row.get("maxmem") or 0),
        tags=tuple(tag for tag in str(row.get("tags", "")).replace(",", ";").split(";") if tag),
        write_rate=round(whole(row, "diskwrite") / max(1, whole(row, "uptime"))),
    )
