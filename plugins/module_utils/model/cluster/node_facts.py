# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a node is made of: release, packages, processor, memory, network, machine types."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

from ...common.codec import from_api_row
from ...common.names import Address, NodeName
from ...common.propstring import parse_int
from ..network.interfaces import Interface, NetworkEvidence, parse_interfaces, parse_pending_network
from ..software.kernel import kernels_in
from ..software.version import Machine, version_sort_key

PACKAGES = frozenset(
    {
        "libpve-common-perl",
        "ceph",
        "libpve-guest-common-perl",
        "libpve-storage-perl",
        "proxmox-ve",
        "pve-cluster",
        "pve-container",
        "pve-ha-manager",
        "pve-manager",
        "pve-qemu-kvm",
        "pve-zsync",
        "qemu-server",
        "zfsutils-linux",
    }
)
"""The packages whose versions matter when a guest moves or a node restarts."""


@dataclass(frozen=True, slots=True)
class Cpu:
    """The processor of a node. ``flags`` as in /proc/cpuinfo; ``threads`` of all sockets together."""

    vendor: str = ""
    model: str = ""
    flags: frozenset[str] = frozenset()
    sockets: int = 1
    cores: int = 1
    threads: int = 1
    mhz: float = 0.0


@dataclass(frozen=True, slots=True)
class HugePages:
    """The huge pages of one size that a node has reserved. The API counts the free ones as used memory.

    :ivar page_mib: the size of a page. None if the node could not be asked; ``free`` is then the most that it may have.
    :ivar free: the bytes that no VM has.
    :ivar taken: the bytes that the known VMs of the node had at that time.
    """

    page_mib: int | None
    free: int
    taken: int = 0


@dataclass(frozen=True, slots=True)
class NodeFacts:
    """A node's details. What could not be read is None or empty and listed in the snapshot's ``unknown``.

    Memory in bytes. ``clock_offset`` in seconds against the node that the API answered on, good to ten seconds: it is
    told from what the local HA resource managers wrote last. ``machines`` are those that QEMU there can start.
    ``links`` are corosync's addresses of the node, link 0 first. ``updates`` are the versions that ``packages`` can be
    upgraded to. ``network`` says how far ``interfaces`` can be trusted. ``memory_own`` is what the
    node needs for itself, and ``zfs_cache`` is only read where that is much. ``assumed_cache`` is left
    out of the former without proof; see :mod:`memory`. ``memory_shared`` is what KSM saves. ``huge_pages`` are only
    read if a VM of another node needs some; the free ones are a part of ``memory_own``.
    """

    name: NodeName
    online: bool = True
    address: Address | None = None
    release: str | None = None
    version: str | None = None
    kernel: str | None = None
    cpu: Cpu | None = None
    memory_total: int | None = None
    memory_used: int | None = None
    memory_free: int | None = None
    memory_own: int | None = None
    memory_shared: int = 0
    zfs_cache: int | None = None
    assumed_cache: int = 0
    swap_total: int | None = None
    uptime: int | None = None
    clock_offset: float | None = None
    packages: Mapping[str, str] = field(default_factory=dict)
    updates: Mapping[str, str] = field(default_factory=dict)
    machines: tuple[str, ...] = ()
    interfaces: tuple[Interface, ...] | None = None
    links: tuple[Address, ...] = ()
    network: NetworkEvidence = field(default_factory=NetworkEvidence)
    huge_pages: tuple[HugePages, ...] = ()

    def newest_machine(self, kind: str) -> Machine | None:
        """Return the newest machine type of ``i440fx`` or ``q35``, None if unknown."""
        known = (Machine.parse(text) for text in self.machines)
        return max((machine for machine in known if machine is not None and machine.type == kind), default=None)


def status_fields(answer: Mapping[str, Any]) -> dict[str, Any]:
    """Return the fields of :class:`NodeFacts` that ``GET /nodes/{node}/status`` provides."""
    memory = answer.get("memory") or {}
    swap = answer.get("swap") or {}
    cpu = answer.get("cpuinfo") or {}
    version = str(answer.get("pveversion", "")).removeprefix("pve-manager/").partition("/")[0] or None
    kernel = (answer.get("current-kernel") or {}).get("release") or answer.get("kversion") or None
    return {
        "version": version,
        "release": ".".join(version.split(".")[:2]) if version else None,
        "kernel": str(kernel) if kernel else None,
        "cpu": from_api_row(Cpu, cpu, threads=parse_int(cpu, "cpus", 1)) if cpu else None,
        "memory_total": parse_int(memory, "total") or None,
        "memory_used": parse_int(memory, "used"),
        "memory_free": parse_int(memory, "available") or parse_int(memory, "free"),
        "memory_shared": parse_int(answer.get("ksm") or {}, "shared"),
        "swap_total": parse_int(swap, "total"),
        "uptime": parse_int(answer, "uptime"),
    }


def network_fields(rows: Iterable[Mapping[str, Any]]) -> dict[str, Any]:
    """Return the fields of :class:`NodeFacts` that ``GET /nodes/{node}/network`` provides."""
    return {"interfaces": parse_interfaces(rows), "network": parse_pending_network(rows)}


def package_fields(rows: Iterable[Mapping[str, Any]]) -> dict[str, Any]:
    """Return all updates, and the installed versions of their packages, of the relevant ones and of the kernel.

    :param rows: the rows of ``GET /nodes/{node}/apt/versions``.
    """
    known = sorted((str(row["Package"]), row) for row in rows if row.get("Package") and row.get("OldVersion"))
    kernels = [name for name, _row in known if kernels_in([name])]
    newest = max(kernels, key=lambda name: version_sort_key(kernels_in([name])[0]), default=None)
    packages = {}
    updates = {}
    for name, row in known:
        if row.get("Version") not in (None, row["OldVersion"]):
            updates[name] = str(row["Version"])
        if name in PACKAGES or name == newest or name in updates:
            packages[name] = str(row["OldVersion"])
    return {"packages": packages, "updates": updates}


def machine_fields(rows: Iterable[Mapping[str, Any]]) -> dict[str, Any]:
    """Return the field ``machines`` from ``GET /nodes/{node}/capabilities/qemu/machines``."""
    return {"machines": tuple(sorted(str(row["id"]) for row in rows if row.get("id")))}
