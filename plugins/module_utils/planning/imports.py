# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What an imported VM will be: devices for which it has drivers, disks on their storages, cards on their bridges."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from ..common.errors import Invalid
from ..common.propstring import parse_int
from ..common.quantity import format_count, format_size
from ..model.guests.boot import FIRMWARE_READS, SYSTEM_READS
from ..model.guests.foreign_vm import ForeignCard, ForeignVm, NewCard, NewDisk, NewVm
from ..model.moves.disk_move import MIB, StoragePlace

_FIRMWARE = {"bios": "seabios", "uefi": "ovmf"}
_MODELS = frozenset({"e1000", "e1000e", "vmxnet3"})
"""Network cards that VMware and Proxmox VE both have."""
_NO_SATA = frozenset({"w2k", "wxp", "w2k3"})
_SATA_PORTS = 6
_DEFAULT_MEMORY_MIB = 512
_CONTROLLERS = {"virtio-scsi-single": "VirtIO SCSI", "pvscsi": "VMware PVSCSI", "lsi": "LSI SCSI"}
_MAC = re.compile(r"\w\w(?::\w\w){5}")
_NO_NAME = re.compile(r"[^A-Za-z0-9.-]+")


@dataclass(frozen=True, slots=True, kw_only=True)
class ImportWish:
    """The user's settings for an imported VM.

    A setting that is None or 0 stays as it was in the source.

    :ivar storages: the target storage of each disk, by its key in the source; ``""`` for all other disks.
    :ivar networks: what is written into the configuration for a port group or a card, ``""`` for all others.
    :ivar port_groups: the port groups of the network cards, in the order of the cards.
    :ivar virtio: whether the guest has the virtio drivers; None if the user has not said.
    """

    storages: Mapping[str, str]
    name: str | None = None
    format: str | None = None
    networks: Mapping[str, str] = field(default_factory=dict)
    port_groups: tuple[str, ...] = ()
    cpu: str = "x86-64-v2-AES"
    cores: int | None = None
    memory: int | None = None
    firmware: str | None = None
    ostype: str | None = None
    virtio: bool | None = None


def parse_networks(value: Any) -> dict[str, str]:
    """Parse the option ``networks`` into a bridge with its VLAN for each port group or card.

    The option is one bridge for all cards, or bridges by port group or card, with ``default`` for all others.

    :raises Invalid: the option has another form, or a VLAN is out of range.
    """
    if not value:
        return {}
    rows = value if isinstance(value, Mapping) else {"": value}
    found = {}
    for name, port in rows.items():
        if isinstance(port, Mapping):
            if unknown := sorted(port.keys() - {"bridge", "vlan"}):
                raise Invalid(f"networks: {name} has no option {unknown[0]}: use bridge and vlan.")
            vlan = f",tag={port['vlan']}" if port.get("vlan") else ""
            port = f"{port.get('bridge') or ''}{vlan}"
        if not re.fullmatch(r"[\w.-]+(,tag=\d+)?", str(port)):
            raise Invalid(f"networks: {name or port} needs a bridge, for example vmbr0, or vmbr0,tag=20 with a VLAN.")
        vlan_id = int(str(port).partition("=")[2][:9] or 1)
        if not 1 <= vlan_id <= 4094:
            raise Invalid(f"networks: the VLAN in {port} must be 1 to 4094.")
        found["" if name == "default" else str(name)] = str(port)
    return found


def plan_new_vm(vm: ForeignVm, wish: ImportWish, places: Mapping[str, StoragePlace]) -> NewVm:
    """Return the VM to create.

    :param places: the storages, as the node sees them.
    :raises Invalid: a disk has no target storage, or the name is not a valid VM name.
    """
    settings = {**vm.settings, "agent": "1", "cpu": wish.cpu}
    settings |= {key: str(value) for key, value in (("cores", wish.cores), ("memory", wish.memory)) if value}
    if wish.cores:
        settings.pop("sockets", None)
    settings["ostype"] = wish.ostype or settings.get("ostype", "other" if vm.on_esxi else "l26")
    if wish.firmware:
        settings["bios"] = _FIRMWARE[wish.firmware]
    # Exports of Windows 10 arrive as "other".
    windows = settings["ostype"].startswith("w") or settings["ostype"] == "other"
    # These formats come from KVM, and the kernels of its cloud images may have no other drivers.
    from_kvm = settings["ostype"] == "l26" and vm.source.partition(", ")[0].endswith((".qcow2", ".raw"))
    virtio = from_kvm if wish.virtio is None else wish.virtio
    keys, controller = _disk_keys(vm, settings, virtio=virtio)
    settings.pop("scsihw", None)
    if controller:
        settings["scsihw"] = controller
    disks = []
    for key, disk in zip(keys, vm.disks, strict=True):
        storage = wish.storages.get(disk.key) or wish.storages.get("")
        if not storage:
            raise Invalid(f"The option storage has no storage for {disk.key} of {vm.name}.")
        disks.append(NewDisk(key, disk, storage, format=_disk_format(places.get(storage), wish)))
    first_storage = disks[0].storage if disks else wish.storages.get("", "")
    if settings.get("bios") == "ovmf":
        settings["efidisk0"] = f"{first_storage}:1,efitype=4m"
    if settings["ostype"] == "win11":
        settings["tpmstate0"] = f"{first_storage}:1,version=v2.0"
    if vm.cdrom and all(disk.key != "ide2" for disk in disks):
        settings["ide2"] = "none,media=cdrom"
    cards = []
    for number, card in enumerate(vm.cards):
        network = wish.port_groups[number] if number < len(wish.port_groups) else None
        port = _port_for_card(wish.networks, card.key, network)
        bridge, _tag, vlan = (port or "").partition(",tag=")
        cards.append(NewCard(card.key, network or None, bridge or None, vlan=int(vlan) if vlan else None))
        if port:
            settings[card.key] = f"{_card_model(card, virtio, windows)},bridge={port}"
    labels = _NO_NAME.sub("-", wish.name or vm.name).split(".")
    name = ".".join(filter(None, (label.strip("-") for label in labels)))
    if not name or (wish.name and name != wish.name):
        raise Invalid(
            f"'{wish.name or vm.name}' is not a valid VM name: set name to letters, digits, hyphens and dots, such"
            f" as {name or 'web1'}."
        )
    return NewVm(name=name, settings=settings | {"name": name}, disks=tuple(disks), cards=tuple(cards), virtio=virtio)


def _port_for_card(networks: Mapping[str, str], card: str, port_group: str | None) -> str | None:
    """Return the bridge and VLAN for a card: by its port group, else by its key, else the default.

    The case of a port group does not matter, unless several names differ only in case.
    """
    names = [card, ""]
    if port_group:
        alike = [name for name in networks if name.casefold() == port_group.casefold()]
        names.insert(0, alike[0] if len(alike) == 1 else port_group)
    return next((networks[name] for name in names if name in networks), None)


def _disk_keys(vm: ForeignVm, settings: Mapping[str, str], *, virtio: bool) -> tuple[list[str], str | None]:
    """Return the new key of each disk, and the SCSI controller. The guest must have the driver when it boots.

    VMware has no VirtIO: where Proxmox VE names it, it is a default, not what the guest had.
    """
    numbers = range(len(vm.disks))
    ostype = settings["ostype"]
    old_controller = settings.get("scsihw")
    if virtio:
        return [f"scsi{number}" for number in numbers], "virtio-scsi-single"
    linux = ostype.startswith("l")
    keys = [disk.key for disk in vm.disks]
    if not ostype.startswith("w"):
        if not any(key.startswith("scsi") for key in keys):
            return keys, None
        # UEFI cannot boot from LSI.
        if old_controller == "pvscsi" or (old_controller == "lsi" and linux and settings.get("bios") != "ovmf"):
            return keys, old_controller
    if linux and len(keys) > _SATA_PORTS:
        # Linux loads further drivers once it has its first disk.
        return [f"sata{index}" if index < _SATA_PORTS else f"scsi{index - _SATA_PORTS}" for index in numbers], "pvscsi"
    bus = "ide" if ostype in _NO_SATA else "sata"
    return [f"{bus}{number}" for number in numbers], None


def changed_settings(vm: NewVm, config: Mapping[str, Any]) -> dict[str, str]:
    """Return what to set in a VM that an interrupted run has created, perhaps with other options."""
    wanted = {"sockets": "1", **vm.settings} if "sockets" in config else dict(vm.settings)
    for card in vm.cards:
        if card.key in wanted and (mac := _MAC.search(str(config.get(card.key)))):
            model, _comma, rest = wanted[card.key].partition(",")
            wanted[card.key] = f"{model.partition('=')[0]}={mac[0]},{rest}"
    kept = config.keys() & {"efidisk0", "tpmstate0", "ide2", "smbios1"}
    return {key: value for key, value in wanted.items() if key not in kept and value != str(config.get(key))}


def without_identity(vm: ForeignVm) -> ForeignVm:
    """Return a source for a second VM, which must not have the MAC addresses and the UUID of the first."""
    settings = {key: value for key, value in vm.settings.items() if key != "smbios1"}
    return replace(vm, settings=settings, cards=tuple(replace(card, mac=None) for card in vm.cards))


def describe_hardware(vm: NewVm | None) -> dict[str, Any]:
    """Return a new VM's memory, controller and networks for the result, with a summary in words."""
    if vm is None:
        return {"memory_mib": None, "controller": None, "networks": [], "hardware": None}
    memory = parse_int(vm.settings, "memory", _DEFAULT_MEMORY_MIB)
    buses = dict.fromkeys(disk.key.rstrip("0123456789") for disk in vm.disks)
    controllers = [vm.settings["scsihw"] if bus == "scsi" else bus for bus in buses]
    titles = " and ".join(_CONTROLLERS.get(name, name.upper()) for name in controllers)
    cards = [_describe_card(card) for card in vm.cards]
    parts = [
        format_count(parse_int(vm.settings, "cores", 1) * parse_int(vm.settings, "sockets", 1), "core"),
        f"{format_size(memory * MIB)} memory",
        "UEFI" if vm.settings.get("bios") == "ovmf" else "BIOS",
        f"{format_count(len(vm.disks), 'disk')} on {titles}",
        *(cards or ["no network card"]),
    ]
    return {
        "memory_mib": memory,
        "controller": next(iter(controllers), None),
        "networks": [
            {"card": card.key, "port_group": card.network, "bridge": card.bridge, "vlan": card.vlan}
            for card in vm.cards
        ],
        "hardware": ", ".join(parts),
    }


def _describe_card(card: NewCard) -> str:
    """Return a network card in words, such as ``net0 (Office) on vmbr0 VLAN 20``."""
    port_group = f" ({card.network})" if card.network else ""
    vlan = f"VLAN {card.vlan}" if card.vlan else "without VLAN"
    return f"{card.key}{port_group} on {card.bridge or 'no bridge'} {vlan}"


def _disk_format(place: StoragePlace | None, wish: ImportWish) -> str | None:
    """Return the format for an imported disk: the user's, or else qcow2 where disks are files.

    A VMDK would otherwise stay one there, and have no snapshots.
    """
    if wish.format or place is None or "qcow2" not in place.can.formats:
        return wish.format
    return "qcow2" if place.holds("qcow2") else place.default


def _card_model(card: ForeignCard, virtio: bool, windows: bool) -> str:
    """Return the model of a card, with its MAC address, by which DHCP servers and licences know it."""
    if virtio:
        model = "virtio"
    elif windows or card.model not in _MODELS:
        model = "e1000"
    else:
        model = card.model
    return f"{model}={card.mac}" if card.mac else model


def likely_boot_problem(config: Mapping[str, Any], read: int, proof: str = "") -> str:
    """Return the likely reason why a VM has not proved that it boots.

    :param config: the VM's configuration, as the API returns it.
    :param read: the bytes that the VM has read from its disks.
    :param proof: the proof that was asked for; empty for an answer of the guest agent.
    """
    if read < FIRMWARE_READS:
        other = "bios" if config.get("bios") == "ovmf" else "uefi"
        return (
            "it found nothing to boot from. Check its boot order. If that is right, delete it, and import it again with"
            f" firmware: {other}. An encrypted VM must be decrypted before."
        )
    if read < SYSTEM_READS:
        return (
            "it runs, but has read less than a system needs to boot. It may have no driver for its disks. Look at its"
            " console."
        )
    missing = f"{proof} did not succeed" if proof else "the guest agent does not answer"
    advice = "" if proof else ", and install the agent"
    return f"{missing}. The guest probably runs, so look at its console{advice}."


def describe_import_result(row: Mapping[str, Any]) -> str:
    """Return the result of an import in words."""
    where = f" to {row['node']}"
    match row["state"]:
        case "boots":
            return f"imported{where}, boots: {row['proof']}"
        case "imported" if row["stopped"]:
            return f"imported{where} by an earlier run, and stopped since"
        case "imported":
            boot = f"not proven to boot: {row['problem']}" if row["problem"] else "not started"
            return f"imported{where}, {boot}"
        case "failed":
            return f"not imported: {row['problem']}"
    known = all(disk["size"] for disk in row["disks"])
    size = format_size(row["size"]) if known else "size unknown"
    return f"would be imported{where}, {size}"
