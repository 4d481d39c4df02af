# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""pvestatd: every ten seconds each node tells the others what its guests and storages look like.

``/cluster/resources`` and ``/nodes`` answer from what was told, so they lag; each pveproxy worker keeps its last copy
for up to two seconds, so workers disagree; and what was told long ago is dropped, so that a dead node's guests become
``unknown`` only after minutes.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any

from pve_lab.pve import huge_pages
from pve_lab.pve.formats import parse_guest_config, parse_property_string, parse_size
from pve_lab.pve.memory import Pages, pages_of
from pve_lab.pve.parts import is_down
from pve_lab.pve.pmxcfs import VmEntry

if TYPE_CHECKING:
    from pve_lab.pve.cluster import Cluster
    from pve_lab.pve.formats import GuestConfig
    from pve_lab.pve.node import Node, Running
    from pve_lab.pve.storage import Backing

CYCLE = 10.0
"""Seconds between two reports of a node."""
EXPIRY = 300.0
"""Age of a report in seconds at which it is dropped (pmxcfs status.c)."""
WORKER_CACHE = 2
"""A worker reads again when its copy is that many seconds old (pve-cluster Cluster.pm:rrd_dump, whole seconds)."""


@dataclass(frozen=True, slots=True, eq=False)
class GuestReport:
    """What a node said of a guest.

    :ivar since: when it was said first; :ivar node: who said it; :ivar values: what goes into a row.
    :ivar text, running: the configuration and process it was made from, to notice changes.
    :ivar before: the report that it replaced.
    """

    since: float
    node: str
    values: dict[str, Any]
    text: str | None
    running: Running | None
    before: GuestReport | None


@dataclass(frozen=True, slots=True)
class NodeReport:
    """What a node said of itself and its storages (``storages``: used and total bytes of the active ones)."""

    at: float
    values: dict[str, Any]
    storages: dict[str, tuple[int, int]]


@dataclass(slots=True)
class View:
    """The reports as a set of connected nodes knows them; ``nodes``: the last reports, newest last.

    :ivar since: a node that was booted has heard no report from before (timeline 12d).
    """

    guests: dict[int, GuestReport] = field(default_factory=dict)
    nodes: dict[str, tuple[NodeReport, ...]] = field(default_factory=dict)
    since: float = 0.0

    def copy(self) -> View:
        return View(dict(self.guests), dict(self.nodes))


class Pvestatd:
    """The daemons of all nodes and what they told."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._shared = View()
        self._isolated: dict[str, View] = {}
        self._copies: dict[tuple[str, int], float] = {}
        self.last_running: dict[int, float] = {}
        """When each guest was last reported as running."""
        cluster.on_membership.append(self._membership)

    def start(self) -> None:
        """Tell everything once, then go on in cycles whose phase differs from node to node."""
        engine = self._cluster.engine
        cycle = max(CYCLE, self._cluster.file.get("routine", {}).get("pvestatd", CYCLE))
        for number, node in enumerate(self._cluster.nodes.values()):
            if node.powered and not node.member:
                self._isolated[node.name] = View()
            self._tell(node)
            phase = cycle * ((number * 0.37 + 0.21) % 1.0)
            engine.every(cycle, lambda node=node: self._tell(node), first_after=phase)  # type: ignore[misc]

    # ------------------------------------------------------------ telling

    def _membership(self, node: Node) -> None:
        if node.member:
            self._isolated.pop(node.name, None)
        elif node.powered:
            self._isolated[node.name] = self._shared.copy()

    def _tell(self, node: Node) -> None:
        cluster = self._cluster
        isolated = self._isolated.get(node.name)
        if not node.powered or (isolated is None and not (node.linked and node.member)):
            return
        if is_down(cluster, node, "pvestatd"):
            return
        view = isolated if isolated is not None else self._shared
        now = cluster.engine.now
        memory = 0
        for folder, type in (("qemu-server", "qemu"), ("lxc", "lxc")):
            path = f"nodes/{node.name}/{folder}"
            for vmid in cluster.fs.vmids(path):
                told = self._guest(view, node, type, vmid, f"{path}/{vmid}.conf", now)
                memory += told.values["memhost"] if told.running is not None else 0
        storages = {}
        for storage, section in cluster.storages.definitions().items():
            backing = cluster.storages.active_backing(section, node.name)
            if backing is not None:
                storages[storage] = backing.used, total_space(section.type, backing)
        report = NodeReport(now, self._node_values(node, memory), storages)
        view.nodes[node.name] = (*view.nodes.get(node.name, ())[-1:], report)

    def _guest(self, view: View, node: Node, type: str, vmid: int, path: str, now: float) -> GuestReport:
        text = self._cluster.fs.read(path)
        running = node.running.get(vmid)
        if running is not None:
            self.last_running[vmid] = now
        status = running.qmpstatus if running is not None else "stopped"
        old = view.guests.get(vmid)
        if old is not None and (old.text, old.running, old.node, old.values["status"]) == (
            text, running, node.name, status,
        ):  # fmt: skip
            pages = pages_of(self._cluster, running, old.values["maxmem"]) if running else Pages()
            if (pages.reported, pages.held) == (old.values["mem"], old.values["memhost"]):
                return old
        config = self._cluster.fs.parsed(path, parse_guest_config)
        # Unlike status/current it tells the monitor's word: paused, inmigrate … (pvestatd.pm:update_qemu_status).
        values = guest_values(self._cluster, type, vmid, config, running) | {"status": status}
        if old is not None and old.before is not None:
            old = GuestReport(old.since, old.node, old.values, None, old.running, None)
        report = GuestReport(now, node.name, values, text, running, old)
        view.guests[vmid] = report
        return report

    def maxmem(self, entry: VmEntry) -> int:
        """The bytes that are reported as the memory of a guest."""
        return guest_memory(self._cluster.config(entry), entry.type)

    def _node_values(self, node: Node, guests_memory: int) -> dict[str, Any]:
        total, used = node.rootfs
        guests_memory += huge_pages.untouched_bytes(self._cluster, node)
        return {
            "cpu": node_load(node), "maxcpu": node.cpu.cpus, "mem": min(node.memory, node.own_memory + guests_memory),
            "maxmem": node.memory, "disk": used, "maxdisk": total, "boot": node.boot_time,
        }  # fmt: skip

    # ------------------------------------------------------------ asking

    def copy_time(self, viewer: Node, worker: int) -> float:
        """When the copy was made from which a worker of ``viewer`` answers now."""
        now = self._cluster.engine.now
        made = self._copies.get((viewer.name, worker))
        if made is None or int(now) - int(made) >= WORKER_CACHE:
            made = self._copies[viewer.name, worker] = now
        return made

    def view(self, viewer: Node) -> View:
        return self._isolated.get(viewer.name) or replace(self._shared, since=viewer.boot_time)

    def node_report(self, view: View, name: str, when: float) -> NodeReport | None:
        """The newest report of a node that was there at ``when`` and had not expired."""
        for report in reversed(view.nodes.get(name, ())):
            if report.at <= when:
                return report if when - report.at < EXPIRY and report.at >= view.since else None
        return None


def total_space(kind: str, backing: Backing) -> int:
    """ZFS counts what a dataset may still grow to; other types the whole file system."""
    return backing.used + backing.avail if kind == "zfspool" else backing.size


def node_load(node: Node) -> float:
    """CPU use of a node, 0…1: its own load and that of its guests' processes."""
    return min(1.0, node.load + 0.002 * len(node.running))


def guest_memory(config: GuestConfig, type: str) -> int:
    """Configured memory in bytes."""
    text = config.current.get("memory", "512")
    if "=" in text:
        text = parse_property_string(text, "current").get("current", "512")
    return int(text) * 2**20 if text.isdigit() else 512 * 2**20


def guest_cpus(config: GuestConfig, type: str) -> int:
    current = config.current
    if type == "lxc":
        return int(current.get("cores", "0"))
    cpus = int(current.get("cores", "1")) * int(current.get("sockets", "1"))
    return int(current["vcpus"]) if current.get("vcpus", "").isdigit() else cpus


def guest_disk(config: GuestConfig, type: str) -> int:
    """Size of the boot disk (VM), 0 without, or of the root file system (container), 4 GiB without."""
    current = config.current
    if type == "lxc":
        value = current.get("rootfs", "")
    else:
        value = current.get(_boot_disk(current), "")
    size = parse_property_string(value).get("size", "0")
    try:
        return parse_size(size) or (4 * 2**30 if type == "lxc" else 0)
    except ValueError:
        return 0


def _boot_disk(current: dict[str, str]) -> str:
    """qemu-server Drive.pm:resolve_first_disk; without a boot order the first disk counts."""
    order = parse_property_string(current.get("boot", "")).get("order", "")
    for key in filter(None, order.split(";")):
        if key in current and not key.startswith("net"):
            return key
    if "bootdisk" in current:
        return current["bootdisk"]
    for bus in ("ide", "scsi", "virtio", "sata"):
        for number in range(31):
            key = f"{bus}{number}"
            if key in current and "media=cdrom" not in current[key]:
                return key
    return ""


def _write_rate(cluster: Cluster, vmid: int, config: GuestConfig) -> int:
    """Bytes/s that a guest writes to its disks; every guest writes some logs."""
    entry = cluster.guest(vmid)
    volids = (value.partition(",")[0] for value in config.current.values() if ":" in value)
    found = (cluster.storages.find(volid, entry.node) for volid in volids if entry is not None)
    return round(sum(volume.write_rate for volume in found if volume is not None)) or 4096


def guest_values(
    cluster: Cluster, type: str, vmid: int, config: GuestConfig, running: Running | None
) -> dict[str, Any]:
    """The parts of a resource row that pvestatd tells; ``started`` instead of ``uptime``."""
    current = config.current
    if type == "lxc":
        name = current.get("hostname", f"CT{vmid}")
    else:
        name = current.get("name", f"VM {vmid}")
    memory = guest_memory(config, type)
    swap = int(current.get("swap", "0")) if type == "lxc" and current.get("swap", "").isdigit() else 0
    cpus = guest_cpus(config, type)
    if not cpus:
        entry = cluster.guest(vmid)
        cpus = cluster.nodes[entry.node].cpu.cpus if entry else 1
    pages = pages_of(cluster, running, memory) if running else Pages()
    return {
        "name": name, "status": "running" if running else "stopped",
        "template": int(current.get("template") == "1"), "maxcpu": cpus,
        "cpu": cluster.trait(vmid).cpu_load if running else 0, "maxmem": memory,
        "mem": pages.reported, "memhost": pages.held,
        "maxdisk": guest_disk(config, type), "disk": guest_disk(config, type) // 3 if running and type == "lxc" else 0,
        "started": running.started if running else 0.0, "swap": swap,
        "write_rate": _write_rate(cluster, vmid, config) if running else 0,
    }  # fmt: skip
