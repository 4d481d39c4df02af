# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``esxi:`` and ``exports:``: VMs on ESXi hosts, and as files on a storage with content ``import``."""

from __future__ import annotations

import re
from collections import Counter
from dataclasses import dataclass, replace
from typing import Any

from pve_lab.cluster_file.reader import Map, as_size, fail, suggestion
from pve_lab.guests.identifiers import mac, uuid
from pve_lab.pve.cluster import Cluster
from pve_lab.pve.storage import Backing, Volume
from pve_lab.pve.traits import System

FILL = 0.4
ALL_DRIVERS = ("ide", "sata", "lsi", "lsi53c810", "megasas", "pvscsi")
CONTROLLERS = ("lsilogic", "lsisas1068", "buslogic", "pvscsi")
FORMATS = ("ova", "ovf", "vmdk", "qcow2", "raw")
_OS_TYPES = {
    "windows7Server": "w2k8", "windows7": "win7", "windows8": "win8", "windows2019srvNext": "win11",
    "windows2022srvNext": "win11", "windows2019srv": "win10", "windows9": "win10", "windows1": "win11",
    "winLonghorn": "w2k8", "winNet": "w2k3", "winXP": "wxp", "solaris": "solaris", "darwin": "other",
    "freeBSD": "other", "other": "other",
}  # fmt: skip
"""By how VMware names the operating system; everything else is Linux."""


@dataclass(slots=True)
class Disk:
    """``slot``: bus and number in VMware. ``file``: its name beside the descriptor."""

    slot: str
    file: str
    size: int
    used: int
    missing: bool = False
    rdm: bool = False
    split: bool = False


class ForeignVm:
    """The part of a VM that is the same on a host and in a file."""

    def __init__(self, spec: Map, name: str, number: int) -> None:
        self.name = spec.text("name", name)
        self.number = number
        self.guest_os = spec.text("guest_os", "debian12-64")
        self.cores, self.sockets = spec.integer("cores", 2, 1), spec.integer("sockets", 1, 1)
        self.memory = spec.size("memory", 4 * 2**30) // 2**20
        self.efi = spec.flag("efi")
        self.controller = spec.choice("controller", CONTROLLERS, "pvscsi")
        self.cards = spec.names("cards") if spec.has("cards") else ["vmxnet3"]
        windows = self.ostype.startswith("w")
        virtio, agent = spec.flag("virtio", not windows), spec.flag("guest_agent")
        drivers = ["ide", "sata", *(["pvscsi"] if self.controller == "pvscsi" else [])] if windows else [*ALL_DRIVERS]
        # The guest agent talks through a virtio device.
        self.system = System(self.efi, [*drivers, *(["virtio"] if virtio else [])], agent and virtio)
        self.boots = spec.integer("boot_disk", 0, 0)
        self.encrypted = spec.flag("encrypted")
        disks = spec.rows("disks") if spec.has("disks") else ["40G"]
        self._units: Counter[int] = Counter()
        self.disks = [self._disk(spec, name, index, value) for index, value in enumerate(disks)]

    @property
    def ostype(self) -> str:
        return next((kind for prefix, kind in _OS_TYPES.items() if self.guest_os.startswith(prefix)), "l26")

    def _disk(self, spec: Map, name: str, index: int, value: Any) -> Disk:
        where = f"{spec.at('disks')}[{index}]"
        if not isinstance(value, dict):
            value = {"size": value}
        own = Map(where, value)
        size = as_size(where, own.take("size"))
        controller = own.integer("controller", 0, 0)
        unit = self._units[controller]
        self._units[controller] += 1
        disk = Disk(
            f"{own.choice('bus', ('scsi', 'sata', 'ide', 'nvme'), 'scsi')}{controller}:{unit + (unit > 6)}",
            own.text("file", f"{name}_{index}.vmdk" if index else f"{name}.vmdk"),
            size, own.size("used", int(size * FILL)), own.flag("missing"), own.flag("rdm"), own.flag("split"),
        )  # fmt: skip
        own.done()
        return disk

    def volume(self, folder: str, disk: Disk, content: str) -> Volume:
        """The image of a disk. An encrypted one is copied like any other, and useless."""
        boots = self.disks.index(disk) == self.boots and not self.encrypted
        vm = {"error": "Unsupported image type 'vmfsRawDeviceMap'"} if disk.rdm else None
        form = disk.file.rpartition(".")[2]
        system = self.system if boots else System()
        return Volume(f"{folder}{disk.file}", content, form, disk.size, disk.used, system=system, vm=vm)

    def files(self, folder: str, disk: Disk, content: str) -> list[Volume]:
        """The image of a disk, or the descriptor and the extents of a split one."""
        image = self.volume(folder, disk, content)
        if not disk.split:
            return [image]
        names = (image.name.replace(".vmdk", f"-s00{number}.vmdk") for number in (1, 2))
        extents = [replace(image, name=name, size=image.size // 2, used=image.used // 2) for name in names]
        return [replace(image, used=512), *extents]

    # ------------------------------------------------------------ what Proxmox VE makes of it

    def keys(self) -> dict[str, Disk]:
        """Disks by their key in Proxmox VE, in the order of the file; it has no NVMe."""
        found: dict[str, Disk] = {}
        for disk in sorted(self.disks, key=lambda item: (item.slot.startswith("nvme"), item.slot)):
            bus = disk.slot.rstrip("0123456789:").replace("nvme", "scsi")
            found[f"{bus}{sum(key.startswith(bus) for key in found)}"] = disk
        return found

    def as_vmx(self, cdrom: str) -> dict[str, Any]:
        """ESXiPlugin.pm:get_create_args."""
        disks, warnings = self.keys(), []
        order = list(disks)
        args: dict[str, Any] = {"bios": "ovmf" if self.efi else "seabios", "memory": str(self.memory)}
        args |= {key: value for key, value in (("cores", self.cores), ("sockets", self.sockets)) if value != 1}
        args["ostype"] = self.ostype
        if cdrom:
            drive = f"sata{sum(key.startswith('sata') for key in disks)}"
            order.insert(sum(not key.startswith("scsi") for key in disks), drive)
            args[drive] = "none,media=cdrom"
            warnings.append({"type": "cdrom-image-ignored", "key": drive, "value": cdrom})
        warnings += [{"type": "nvme-unsupported", "key": disk.slot.replace("nvme0", "nvme"), "value": disk.file}
                     for disk in self.disks if disk.slot.startswith("nvme")]  # fmt: skip
        scsihw = {"pvscsi": "pvscsi", "buslogic": None}.get(self.controller, "lsi")
        if not any(disk.slot.startswith("scsi") for disk in self.disks):
            scsihw = None
        if scsihw is None and self.ostype == "l26":
            scsihw = "virtio-scsi-single"
        if self.efi and scsihw in {None, "lsi"}:
            scsihw = "pvscsi" if self.ostype.startswith("w") else "virtio-scsi-single"
            warnings.append({"type": "ovmf-with-lsi-unsupported", "key": "scsihw", "value": scsihw})
        if scsihw is not None:
            args["scsihw"] = scsihw
        args |= {"boot": f"order={';'.join(order)}", "smbios1": f"uuid={uuid(self.number, 'vmware')}"}
        args["name"] = re.sub(r"[^a-zA-Z0-9\-.]", "", re.sub(r"\s", "-", self.name)).strip(".-")
        net = {f"net{i}": {"model": model, "macaddr": mac(self.number, i).replace("BC:24:11", "00:50:56")}
               for i, model in enumerate(self.cards)}  # fmt: skip
        return self._described(args, net, warnings)

    def as_ovf(self) -> dict[str, Any]:
        """GuestImport/OVF.pm:parse_ovf. It ignores the number of the controller, so the last disk at a place wins."""
        places: Counter[str] = Counter()
        keys = []
        for disk in self.keys().values():
            controller = disk.slot.partition(":")[0].replace("nvme", "scsi")
            keys.append((f"{controller.rstrip('0123456789')}{places[controller]}", disk))
            places[controller] += 1
        # VMware gives Windows 10 the ID 1, "other".
        ostype = "other" if self.guest_os in {"windows9", "windows9-64"} else self.ostype
        args = {
            "name": re.sub(r"[^a-zA-Z0-9\-.]", "", self.name), "cores": str(self.cores * self.sockets),
            "memory": str(self.memory), "ostype": ostype, "boot": f"order={';'.join(key for key, _disk in keys)}",
        }  # fmt: skip
        if self.efi:
            args["bios"] = "ovmf"
        net = {f"net{i}": {"model": model} for i, model in enumerate(self.cards)}
        return self._described(args, net, []) | {"disks": {key: [disk.file, disk.size] for key, disk in keys}}

    def _described(self, args: dict[str, Any], net: dict[str, Any], warnings: list[dict[str, str]]) -> dict[str, Any]:
        disks = {key: [disk.file, disk.size] for key, disk in self.keys().items()}
        return {"args": args, "disks": disks, "net": net, "warnings": warnings}


def read_esxi(top: Map, cluster: Cluster) -> None:
    """``esxi: {ADDRESS: {online, speed, datacenter, datastore, vms: {NAME: …}}}``."""
    number = 0
    for address, host in top.map("esxi").items():
        place = Backing(address, 0, online=host.flag("online", True), kind="esxi", speed=host.rate("speed", 110e6))
        cluster.storages.add_backing(f"esxi:{address}", place, None)
        root = f"{host.text('datacenter', 'ha-datacenter')}/{host.text('datastore', 'datastore1')}"
        for name, spec in host.map("vms").items():
            number += 1
            folder = f"{root}/{name}/"
            running, snapshots = spec.flag("running"), spec.flag("snapshots")
            vm = ForeignVm(spec, name, number)
            if snapshots:
                for disk in vm.disks:
                    disk.file = disk.file.replace(".vmdk", "-000001.vmdk")
            described = vm.as_vmx(spec.text("cdrom", "")) | {"running": running}
            spec.done()
            place.volumes[f"{folder}{name}.vmx"] = Volume(f"{folder}{name}.vmx", "import", "vmx", 0, 0, vm=described)
            for disk in vm.disks:
                image = vm.volume(folder, disk, "images")
                place.volumes[image.name] = image
        host.done()


def read_exports(top: Map, cluster: Cluster) -> None:
    """Rows of ``{storage, file, …}``: an OVA, an OVF with its images, or a single image."""
    for index, row in enumerate(top.rows("exports")):
        spec = Map(f"exports[{index}]", row)
        storage, file = spec.text("storage"), spec.text("file", "")
        definitions = cluster.storages.definitions()
        if storage not in definitions:
            fail(spec.at("storage"), f"storage '{storage}' is not defined{suggestion(str(storage), definitions)}")
        name, _dot, form = file.rpartition(".")
        if form not in FORMATS:
            fail(spec.at("file"), f"'{file}' does not end with .ova, .ovf, .vmdk, .qcow2 or .raw")
        error = spec.text("error")
        vm = ForeignVm(spec, name, index + 1)
        spec.done()
        described = {"error": error} if error else vm.as_ovf()
        for place in _places(cluster, storage):
            for volume in _files(vm, file, form, described):
                volume.created = cluster.engine.epoch - 86400
                if volume.name not in place.volumes:
                    place.volumes[volume.name] = volume


def _places(cluster: Cluster, storage: str) -> list[Backing]:
    found = (cluster.storages.backing(storage, node) for node in cluster.nodes)
    return list(dict.fromkeys(place for place in found if place is not None))


def _files(vm: ForeignVm, file: str, form: str, described: dict[str, Any]) -> list[Volume]:
    """Disks in an archive are volumes below it that no list shows."""
    if form not in {"ova", "ovf"}:
        vm.disks[0].file = file
        return vm.files("import/", vm.disks[0], "import")
    folder, content = (f"import/{file}/", "archived") if form == "ova" else ("import/", "import")
    images = [image for disk in vm.disks if not disk.missing for image in vm.files(folder, disk, content)]
    size = 4500 + (sum(image.used for image in images) if form == "ova" else 0)
    return [Volume(f"import/{file}", "import", form, size, 4500, vm=described), *images]
