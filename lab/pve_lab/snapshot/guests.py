# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``guests:`` of a copy: configurations as Proxmox VE writes them, processes, and what the guests do."""

from __future__ import annotations

import re
from typing import Any

from pve_lab.cluster_file.reader import Map
from pve_lab.guests.keys import is_disk
from pve_lab.pve.formats import (
    GuestConfig,
    format_size,
    parse_property_string,
    print_guest_config,
    print_property_string,
)
from pve_lab.pve.identity import new_identity
from pve_lab.snapshot.notes import Notes
from pve_lab.snapshot.observed import Observed
from pve_lab.snapshot.source import Source, rows, without_empty

MIB = 2**20
_SIDS = {"qemu": "vm", "lxc": "ct"}
_CONFIDENTIAL = {"amd-sev": "type=std", "intel-tdx": "type=tdx"}


class Guests:
    """:ivar rows: entries of the cluster file, by vmid. :ivar nodes, sids, pools: where each guest belongs.

    :ivar volumes: what their configurations name, with the node. :ivar memory: bytes that the guests of a node use.
    """

    def __init__(self, source: Source, notes: Notes, observed: Observed) -> None:
        self.rows: dict[int, dict[str, Any]] = {}
        self.nodes: dict[int, str] = {}
        self.sids: set[str] = set()
        self.pools: dict[str, list[int]] = {}
        self.volumes: set[tuple[str, str]] = set()
        self.memory: dict[str, int] = {}
        self._notes = notes
        self._observed = observed
        self._now = source.now
        self._shared = {row.text("name", ""): row.size("memory_shared", 0) for row in source.rows("node_facts")}
        configs = _by_vmid(source, "guest_configs")
        processes = _by_vmid(source, "running")
        for vmid, guest in _by_vmid(source, "guests").items():
            self._add(vmid, guest, configs.get(vmid), processes.get(vmid))

    def _add(self, vmid: int, guest: Map, config: Map | None, process: Map | None) -> None:
        kind, node = guest.choice("type", _SIDS, "qemu"), guest.text("node", "")
        self.nodes[vmid] = node
        self.sids.add(f"{_SIDS[kind]}:{vmid}")
        pool = guest.text("pool")
        if pool:
            self.pools.setdefault(pool, []).append(vmid)
        row: dict[str, Any] = {"node": node, "type": kind}
        sections: dict[str, dict[str, str]] = {}
        pending: dict[str, str] = {}
        if config is None:
            self._notes.add("The configurations of guests {names} are unknown. The copies have no disks.", vmid)
            row["config"] = _unread(guest, kind)
        else:
            snapshot, sections = config.text("snapshot"), _snapshots(kind, config)
            row |= without_empty({"missing": config.names("absent") or None})
            if snapshot and sections:
                sections.setdefault(snapshot, {})
            elif snapshot:
                row["snapshots"] = [snapshot]
                self._notes.add("Of snapshots of guests, only the latest ones are known.")
            row["config"] = _config(vmid, kind, config, self._now)
            for disk in rows(config.at("pending_disks"), config.take("pending_disks")):
                key = disk.text("key", "")
                pending[key] = _disk(kind, key, disk)
            self.volumes |= {
                (node, str(value).partition(",")[0])
                for section in (row["config"], pending, *sections.values())
                for key, value in section.items()
                if is_disk(kind, key) or key in ("hookscript", "vmstate")
            }
            row["config"] |= {"parent": snapshot} if snapshot and sections else {}
            row["config"] |= _boot(kind, row["config"], guest.size("maxdisk", 0))
        tags = guest.names("tags")
        if tags:
            row["config"]["tags"] = ";".join(tags)
        if sections or pending:
            current = {key: str(value) for key, value in row["config"].items()}
            dated = {name: section | {"snaptime": str(self._now)} for name, section in sections.items()}
            row["config"] = print_guest_config(GuestConfig(current, pending, snapshots=dated))
        row["running"] = self._process(guest, process)
        if row["running"] is not False:
            row |= self._activity(vmid, kind, node, guest)
        self.rows[vmid] = row

    def _process(self, guest: Map, process: Map | None) -> Any:
        status = guest.text("status", "unknown")
        if status in ("stopped", "unknown"):
            return False
        found = {"qmpstatus": status} if status != "running" else {}
        for key in ("machine", "qemu"):
            value = process.text(key) if process is not None else None
            if value:
                found[key] = value
        return found or True

    def _activity(self, vmid: int, kind: str, node: str, guest: Map) -> dict[str, Any]:
        on_host = guest.size("memhost", 0)
        memory = max(on_host, guest.size("mem", 0), guest.size("least_mem", 0))
        # Proxmox VE 8 does not tell whose pages are shared.
        held = on_host or memory // 2
        shared = min(memory - held, self._shared.get(node, 0)) if kind == "qemu" else 0
        self._shared[node] = self._shared.get(node, 0) - shared
        self.memory[node] = self.memory.get(node, 0) + memory - shared
        found = {
            "memory_used": memory or None,
            "memory_shared": shared or None,
            "dirty_rate": self._observed.dirty_rate(vmid, memory),
            "write_rate": guest.integer("write_rate"),
        }
        return without_empty(found)


def _by_vmid(source: Source, key: str) -> dict[int, Map]:
    return {row.integer("vmid", 0): row for row in source.rows(key)}


def _unread(guest: Map, kind: str) -> dict[str, Any]:
    """What the list of guests says."""
    config: dict[str, Any] = {"memory": max(16, guest.size("maxmem", 0) // MIB)}
    config["hostname" if kind == "lxc" else "name"] = guest.text("name")
    config["lock"] = guest.text("lock")
    config["template"] = int(guest.flag("template"))
    return {key: value for key, value in config.items() if value}


# ---------------------------------------------------------------- configurations


def _config(vmid: int, kind: str, row: Map, now: int) -> dict[str, Any]:
    found = _container(row) if kind == "lxc" else _vm(row)
    found |= {
        "memory": row.size("memory", 0) // MIB,
        "cpulimit": row.number("cpulimit"),
        "ostype": row.text("ostype"),
        "onboot": row.flag("onboot"),
        "startup": row.text("startup"),
        "template": row.flag("template"),
        "protection": row.flag("protection"),
        "lock": row.text("lock"),
        "hookscript": row.text("hookscript"),
    }
    found["cicustom"] = ",".join(f"{role}={volid}" for role, volid in row.map("snippets").rest())
    for key, value in row.map("ties").rest():
        found[key] = f"cpus=0,hostnodes={value}" if key.startswith("numa") else value
    if row.flag("identified"):
        identity = new_identity(vmid, now)
        # An exported file of the real cluster recognizes the guest by the end of its uid.
        if mark := re.search(r"\buid=(\w{8})\b", row.text("marks", "")):
            identity["uid"] = identity["uid"][:-8] + mark[1]
        found["meta"] = print_property_string(identity)
    for disk in rows(row.at("disks"), row.take("disks")):
        key = disk.text("key", "")
        found[key] = _disk(kind, key, disk)
    for nic in rows(row.at("nics"), row.take("nics")):
        key = nic.text("key", "")
        found[key] = _nic(kind, key, nic)
    for device in rows(row.at("devices"), row.take("devices")):
        found[device.text("key", "")] = device.text("value")
    return {key: _plain(value) for key, value in found.items() if value not in (None, False, "")}


def _snapshots(kind: str, config: Map) -> dict[str, dict[str, str]]:
    """The disks of each snapshot."""
    found: dict[str, dict[str, str]] = {}
    for row in rows(config.at("snapshot_disks"), config.take("snapshot_disks")):
        disk = row.map("disk")
        key = disk.text("key", "")
        value = _disk(kind, key, disk)
        for name in row.names("snapshots"):
            found.setdefault(name, {})[key] = value
    return found


def _plain(value: Any) -> Any:
    return 1 if value is True else value


def _vm(row: Map) -> dict[str, Any]:
    cpu = row.map("cpu")
    flags = ";".join(cpu.names("flags"))
    clipboard, confidential = row.text("clipboard"), row.text("confidential")
    balloon = row.size("balloon")
    boot_order = ";".join(row.names("boot_order"))
    found: dict[str, Any] = {
        "name": row.text("name"),
        "balloon": balloon // MIB if balloon else None,
        "cores": row.integer("cores"),
        "sockets": row.integer("sockets"),
        "migrate_speed": row.integer("migrate_speed"),
        "migrate_downtime": row.number("migrate_downtime"),
        "vcpus": row.integer("vcpus"),
        "cpu": cpu.text("type", "kvm64") + (f",flags={flags}" if flags else ""),
        "machine": row.text("machine"),
        "bios": row.text("bios"),
        "arch": None if row.text("arch") == "x86_64" else row.text("arch"),
        "agent": row.flag("agent"),
        "boot": f"order={boot_order}" if boot_order else None,
        "args": row.text("args"),
        "vga": f"std,clipboard={clipboard}" if clipboard else None,
        "hugepages": row.text("hugepages"),
        "kvm": None if row.flag("kvm", True) else 0,
    }
    if confidential:
        found[confidential] = _CONFIDENTIAL.get(confidential, "1")
    return found


def _boot(kind: str, config: dict[str, Any], size: int) -> dict[str, str]:
    """Older snapshots have no boot order, but the list of guests shows the size of the disk that a VM boots from."""
    if kind == "lxc" or config.get("boot"):
        return {}
    disks = [key for key, value in config.items() if is_disk(kind, key, unused=False)]
    fitting = [key for key in disks if parse_property_string(str(config[key])).get("size") == format_size(size)]
    return {"boot": f"order={fitting[0]}"} if fitting else {}


def _container(row: Map) -> dict[str, Any]:
    return {
        "hostname": row.text("name"),
        "swap": row.size("swap", 0) // MIB,
        "cores": row.integer("cores") or None,
        "arch": row.text("arch"),
        "unprivileged": row.flag("unprivileged"),
    }


def _disk(kind: str, key: str, disk: Map) -> str:
    """A drive, an EFI disk, a TPM state or a mount point as its line in the configuration."""
    volume = disk.text("volid", "")
    if key.startswith("unused") or key == "vmstate":
        return str(volume)
    options: dict[str, Any] = {}
    if disk.text("kind") in ("cdrom", "cloudinit"):
        options["media"] = "cdrom"
    if kind == "lxc" and key != "rootfs":
        options["mp"] = f"/mnt/{key}"
    if disk.flag("backup", True) != (kind != "lxc" or key == "rootfs"):
        options["backup"] = int(kind == "lxc")
    if not disk.flag("replicate", True):
        options["replicate"] = 0
    if disk.flag("shared"):
        options["shared"] = 1
    if disk.flag("readonly"):
        options["ro"] = 1
    options |= dict(disk.map("options").rest())
    size = disk.size("size")
    if size is not None:
        options["size"] = format_size(size)
    return ",".join([str(volume), *(f"{name}={value}" for name, value in options.items())])


def _nic(kind: str, key: str, nic: Map) -> str:
    model, mac = nic.text("model", "virtio"), nic.text("mac")
    if kind == "lxc":
        values = {"name": f"eth{key.removeprefix('net')}", "hwaddr": mac, "type": model}
    else:
        values = {model: mac} if mac else {"model": model}
    values |= {
        "bridge": nic.text("bridge"),
        "tag": nic.integer("tag"),
        "trunks": nic.text("trunks"),
        "mtu": nic.integer("mtu"),
        "firewall": int(nic.flag("firewall")),
        "link_down": int(nic.flag("link_down")),
    }
    return print_property_string({name: value for name, value in values.items() if value})
