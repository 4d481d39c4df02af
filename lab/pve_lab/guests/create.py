# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Creating guests and their disks (qemu-server API2/Qemu.pm:create_vm, pve-container API2/LXC.pm:create_vm)."""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING

from pve_lab.errors import ApiFault, BadParameters, Die
from pve_lab.guests.disks.volumes import file_path, formatting
from pve_lab.guests.drives import CLOUDINIT_SIZE, CT_DISK, EFI_SIZE, TPM_SIZE, VM_DISK, Drive, parse_drive
from pve_lab.guests.identifiers import birth, mac, uuid
from pve_lab.pve.formats import GuestConfig, format_size, parse_property_string, print_property_string, render_bytes
from pve_lab.pve.node import Node
from pve_lab.pve.pmxcfs import VmEntry
from pve_lab.pve.storage import Volume
from pve_lab.pve.storage_types import StorageType, storage_type
from pve_lab.pve.users import Identity
from pve_lab.sim.engine import Sim

if TYPE_CHECKING:
    from pve_lab.pve.cluster import Cluster
    from pve_lab.pve.tasks import Task

NEW = re.compile(r"^[^/:\s]+:(\d+(\.\d+)?|cloudinit)$")
"""A disk that does not exist yet."""
_FIXED_SIZES = {"efidisk0": EFI_SIZE, "tpmstate0": TPM_SIZE}
EFI_VARS = 528 * 1024
"""Bytes that UEFI keeps its variables in."""
_EFI_SIZES = {"zfspool": 2**20, "lvm": EFI_SIZE, "lvmthin": EFI_SIZE}
"""Bytes that a volume has at least."""
ALLOC_SECONDS = 0.2
UNPACK_SECONDS = 2.0
_MODELS = ("virtio", "e1000", "e1000e", "vmxnet3", "rtl8139")


def check_storages(cluster: Cluster, node: Node, type: str, values: dict[str, str], user: Identity) -> None:
    """What is asked of each storage before anything is created.

    :raises ApiFault: the storage does not exist, holds other content, or the user may not use it.
    """
    pattern, content = (VM_DISK, "images") if type == "qemu" else (CT_DISK, "rootdir")
    for key, value in values.items():
        if not pattern.match(key):
            continue
        drive = parse_drive(key, value)
        if drive.storage is None or not NEW.match(drive.volid):
            continue
        cluster.storages.definition(drive.storage)
        cluster.users.require(user, f"/storage/{drive.storage}", "Datastore.AllocateSpace")
        if not cluster.storages.holds(drive.storage, content, node):
            what = "vm images" if type == "qemu" else "container directories\n"
            raise BadParameters({"storage": f"storage '{drive.storage}' does not support {what}"})


def reserve(cluster: Cluster, node: Node, type: str, vmid: int, intro: str = "") -> VmEntry:
    """Write a locked configuration, so that nobody else takes the number.

    :raises Die: the guest exists.
    """
    other = cluster.guest(vmid)
    if other is not None:
        label = "VM" if other.type == "qemu" else "CT"
        raise Die(f"{intro}{label} {vmid} already exists on node '{other.node}'")
    entry = VmEntry(vmid, node.name, type)
    cluster.write_config(node, entry, GuestConfig({"lock": "create"}))
    return entry


@dataclass(slots=True)
class Creation:
    """One guest on its way; ``values`` as the request gave them."""

    cluster: Cluster
    node: Node
    entry: VmEntry
    values: dict[str, str]
    task: Task

    def run_vm(self, make: Callable[[dict[str, str]], Sim], lock: Callable[[], str | None]) -> Sim:
        """Worker of ``qmcreate``.

        :param make: makes the disks among the values. :param lock: what the new VM is locked by.
        :raises Die: ``unable to create VM <vmid> - …``; what was made so far is gone.
        """
        yield from self._guarded(self._vm(make, lock), "VM")

    def run_ct(self, template: str) -> Sim:
        """Worker of ``vzcreate``."""
        yield from self._guarded(self._ct(template), "CT")

    def _guarded(self, work: Sim, label: str) -> Sim:
        try:
            yield from work
        except ApiFault as fault:
            self.cluster.fs.delete(self.entry.path)
            raise Die(f"unable to create {label} {self.entry.vmid} - {fault.reason}") from fault

    def _vm(self, make: Callable[[dict[str, str]], Sim], lock: Callable[[], str | None]) -> Sim:
        cluster = self.cluster
        seed = birth(self.entry.vmid, cluster.engine.now)
        current = dict(self.values)
        yield from make(current)
        if reason := lock():
            current["lock"] = reason
        for key in [key for key in current if re.fullmatch(r"net\d+", key)]:
            current[key] = with_address(current[key], seed, int(key.removeprefix("net")))
        current.setdefault("boot", boot_order(current))
        current["meta"] = f"creation-qemu={self.node.qemu},ctime={int(cluster.engine.now)}"
        current.setdefault("smbios1", f"uuid={uuid(seed, 'smbios')}")
        current.setdefault("vmgenid", uuid(seed, "vmgenid"))
        cluster.write_config(self.node, self.entry, GuestConfig(current))

    def _ct(self, template: str) -> Sim:
        cluster = self.cluster
        volume = cluster.storages.find(template, self.node.name)
        if volume is None:
            self.task.log(f"volume '{template}' does not exist")
            raise Die(f"volume '{template}' does not exist")
        current = {"arch": "amd64", "memory": "512", "swap": "512", "hostname": f"CT{self.entry.vmid}", **self.values}
        current.setdefault("ostype", "debian")
        if current.setdefault("unprivileged", "1") == "0":
            del current["unprivileged"]
        for key, value in current.items():
            if re.fullmatch(r"net\d+", key) and "hwaddr=" not in value:
                current[key] += (
                    f",hwaddr={mac(birth(self.entry.vmid, cluster.engine.now), int(key.removeprefix('net')))}"
                )
        yield from self._disks(current)
        self.task.log(f"extracting archive '{file_path(cluster, template)}'")
        yield cluster.engine.sleep(UNPACK_SECONDS)
        self.task.log(f"Total bytes read: {volume.size} (50KiB, 120MiB/s)")
        if current["ostype"] == "unmanaged":
            self.task.log("Falling back to amd64.", "Use `pct set VMID --arch ARCH` to change.")
        else:
            self.task.log("Detected container architecture: amd64")
        cluster.write_config(self.node, self.entry, GuestConfig(current))

    def _disks(self, current: dict[str, str]) -> Sim:
        made: list[str] = []
        try:
            for key in sorted(key for key in current if CT_DISK.match(key)):
                yield self.cluster.engine.sleep(ALLOC_SECONDS)
                drive = parse_drive(key, current[key])
                if NEW.match(drive.volid):
                    current[key] = allocate(self.cluster, self.node, self.entry, drive, self.task)
                    made.append(parse_drive(key, current[key]).volid)
                else:
                    current[key] = existing(self.cluster, self.node, drive)
        except ApiFault:
            for volid in made:
                self.cluster.storages.free(volid, self.node.name)
            raise


def existing(cluster: Cluster, node: Node, drive: Drive) -> str:
    """The value for the configuration of a volume that is there already, with its size.

    :raises Die: it is not.
    """
    if drive.storage is not None:
        volume = cluster.storages.find(drive.volid, node.name)
        if volume is None:
            raise Die(f"volume '{drive.volid}' does not exist")
        if not drive.cdrom:
            drive.options["size"] = format_size(volume.size)
    return drive.print()


def allocate(cluster: Cluster, node: Node, entry: VmEntry, drive: Drive, task: Task | None = None) -> str:
    """Make the volume of ``storage:size`` (GiB); the value for the configuration.

    :param task: whose log gets what the storage's programs print.
    :raises Die: the storage cannot be used on this node.
    """
    storage, _colon, wanted = drive.volid.partition(":")
    storages, vmid = cluster.storages, entry.vmid
    section = storages.check_available(storage, node.name)
    kind = storage_type(section.type)
    options = dict(drive.options)
    if wanted == "cloudinit":
        return _cloudinit(cluster, node, vmid, storage, kind.files)
    size = _FIXED_SIZES.get(drive.key, int(float(wanted) * 2**30))
    if drive.key == "efidisk0":
        size = _EFI_SIZES.get(kind.name, EFI_VARS)
    if entry.type == "lxc":
        fmt = container_format(kind, size)
    else:
        fmt = options.pop("format", "") or storages.default_format(storage)
    if fmt not in kind.formats:
        raise Die(f"unsupported format '{fmt}'")
    name = storages.free_name(storage, node.name, vmid, fmt, "subvol" if fmt == "subvol" else "vm")
    content = "rootdir" if entry.type == "lxc" else "images"
    used = size if kind.name == "lvm" else 0
    block = 16384 if kind.name == "zfspool" and fmt == "raw" else None
    storages.alloc(storage, node.name, Volume(name, content, fmt, size, used, vmid, block_size=block))
    volid = f"{storage}:{name}"
    if task is not None and kind.files and fmt != "subvol":
        task.log(formatting(file_path(cluster, volid), fmt, size))
    if task is not None and drive.key == "efidisk0":
        total = render_bytes(EFI_VARS)
        task.log(*(f"transferred {done} of {total} ({share}%)" for done, share in
                   (("0.0 B", "0.00"), (total, "100.00"), (total, "100.00"))))  # fmt: skip
    options["size"] = format_size(size) if size else "0T"
    return Drive(drive.key, volid, options).print()


def container_format(kind: StorageType, size: int) -> str:
    """LXC.pm:alloc_disk: a dataset, or a folder if no size is wanted, otherwise an image with a file system in it."""
    return "subvol" if kind.name in {"zfspool", "btrfs"} or (kind.files and not size) else "raw"


def _cloudinit(cluster: Cluster, node: Node, vmid: int, storage: str, files: bool) -> str:
    name = f"{vmid}/vm-{vmid}-cloudinit.qcow2" if files else f"vm-{vmid}-cloudinit"
    volume = Volume(name, "images", "qcow2" if files else "raw", CLOUDINIT_SIZE, 2**16, vmid)
    cluster.storages.alloc(storage, node.name, volume)
    return f"{storage}:{name},media=cdrom,size=4M"


def boot_order(current: dict[str, str]) -> str:
    """The first disk, the first CD-ROM drive, the first network device (QemuServer.pm:get_default_bootdevices)."""
    found: list[str] = []
    for cdrom in (False, True):
        for key in sorted(current, key=_bus_order):
            if VM_DISK.match(key) and key not in _FIXED_SIZES and parse_drive(key, current[key]).cdrom == cdrom:
                found.append(key)
                break
    found += sorted(key for key in current if re.fullmatch(r"net\d+", key))[:1]
    return f"order={';'.join(found)}"


def _bus_order(key: str) -> tuple[int, int]:
    bus, number = re.sub(r"\d+$", "", key), re.search(r"\d+$", key)
    buses = ("ide", "scsi", "virtio", "sata")
    return buses.index(bus) if bus in buses else len(buses), int(number[0]) if number else 0


def with_address(value: str, vmid: int, index: int) -> str:
    """``virtio,bridge=vmbr0`` → ``virtio=BC:24:11:…,bridge=vmbr0``."""
    options = parse_property_string(value, "model")
    model = options.pop("model", None)
    if model is None or model not in _MODELS:
        return value
    return print_property_string({model: options.pop("macaddr", mac(vmid, index)), **options})
