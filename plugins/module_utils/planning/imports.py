# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What an imported VM will be: devices for which it has drivers, disks on their storages, cards on their bridges."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from ..model.disk_move import FILES, MIB, StoragePlace
from ..model.errors import Invalid
from ..model.foreign_vm import ForeignCard, ForeignVm, NewCard, NewDisk, NewVm

_FIRMWARE = {"bios": "seabios", "uefi": "ovmf"}
_MODELS = frozenset({"e1000", "e1000e", "vmxnet3"})
"""Network cards that VMware and Proxmox VE both have."""
_NO_NAME = re.compile(r"[^A-Za-z0-9.-]+")


@dataclass(frozen=True, slots=True, kw_only=True)
class ImportWish:
    """What the user wants of the new VM. None and 0: as it was.

    :ivar storages: by the disk's key in the source, ``""`` for all others. :ivar networks: what is written into the
        configuration for a port group or a card, ``""`` for all others. :ivar port_groups: those of the cards, in
        order.
    :ivar virtio: the guest has the virtio drivers.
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
    virtio: bool = False


def networks(value: Any) -> dict[str, str]:
    """Read the option: a bridge for all cards, or bridges by port group or card, ``default`` for all others.

    :raises Invalid: it is something else.
    """
    rows = value if isinstance(value, Mapping) else {"": value} if value else {}
    found = {}
    for name, port in rows.items():
        if isinstance(port, Mapping):
            if unknown := sorted(port.keys() - {"bridge", "vlan"}):
                raise Invalid(f"networks: {name} has no option {unknown[0]}: use bridge and vlan.")
            vlan = f",tag={port['vlan']}" if port.get("vlan") else ""
            port = f"{port.get('bridge') or ''}{vlan}"
        if not re.fullmatch(r"[\w.-]+(,tag=\d+)?", str(port)):
            raise Invalid(f"networks: {name or port} needs a bridge, for example vmbr0, or vmbr0,tag=20 with a VLAN.")
        found["" if name == "default" else str(name)] = str(port)
    return found


def new_vm(vm: ForeignVm, wish: ImportWish, places: Mapping[str, StoragePlace]) -> NewVm:
    """Return the VM to create. :param places: the storages, as the node sees them. :raises Invalid: a disk has none."""
    settings = {**vm.settings, "agent": "1", "cpu": wish.cpu}
    settings |= {key: str(value) for key, value in (("cores", wish.cores), ("memory", wish.memory)) if value}
    if wish.cores:
        settings.pop("sockets", None)
    settings["ostype"] = wish.ostype or settings.get("ostype", "l26")
    if wish.firmware:
        settings["bios"] = _FIRMWARE[wish.firmware]
    windows = settings["ostype"].startswith("w")
    bus = "scsi" if wish.virtio else "sata" if windows else None
    if wish.virtio or not windows:
        # OVF files rarely name the controller, and UEFI cannot boot from the default one.
        settings["scsihw"] = "virtio-scsi-single" if wish.virtio else settings.get("scsihw", "virtio-scsi-single")
    else:
        settings.pop("scsihw", None)
    disks = []
    for number, disk in enumerate(vm.disks):
        storage = wish.storages.get(disk.key) or wish.storages.get("")
        if not storage:
            raise Invalid(f"storage names none for {disk.key} of {vm.name}.")
        disks.append(
            NewDisk(f"{bus}{number}" if bus else disk.key, disk, storage, format=_format(places.get(storage), wish))
        )
    first = disks[0].storage if disks else wish.storages.get("", "")
    if settings.get("bios") == "ovmf":
        settings["efidisk0"] = f"{first}:1,efitype=4m"
    if settings["ostype"] == "win11":
        settings["tpmstate0"] = f"{first}:1,version=v2.0"
    if vm.cdrom and all(disk.key != "ide2" for disk in disks):
        settings["ide2"] = "none,media=cdrom"
    cards = []
    for number, card in enumerate(vm.cards):
        network = wish.port_groups[number] if number < len(wish.port_groups) else None
        names = (*([network] if network else []), card.key, "")
        port = next((wish.networks[name] for name in names if name in wish.networks), None)
        cards.append(NewCard(card.key, network, port.partition(",")[0] if port else None))
        if port:
            settings[card.key] = f"{_model(card, wish.virtio, windows)},bridge={port}"
    name = wish.name or _NO_NAME.sub("-", vm.name).strip("-.")
    return NewVm(
        name=name, settings=settings | {"name": name}, disks=tuple(disks), cards=tuple(cards), virtio=wish.virtio
    )


def _format(place: StoragePlace | None, wish: ImportWish) -> str | None:
    """Return what to ask for: a VMDK would stay one where disks are files, and have no snapshots."""
    if wish.format or place is None or place.type not in FILES - {"btrfs"}:
        return wish.format
    return "qcow2" if place.holds("qcow2") else place.default


def _model(card: ForeignCard, virtio: bool, windows: bool) -> str:
    """Return the model of a card, with its MAC address, by which DHCP servers and licences know it."""
    model = "virtio" if virtio else "e1000" if windows or card.model not in _MODELS else card.model
    return f"{model}={card.mac}" if card.mac else model


LOADER, SYSTEM = 4 * MIB, 100 * MIB
"""Bytes that are read until nothing is found to boot from, and until a system runs: at most, and at least."""


def likely(config: Mapping[str, Any], read: int, proof: str = "") -> str:
    """Return the likely reason why a VM has not proved that it boots.

    :param config: as the API returns it. :param read: bytes from its disks. :param proof: what was asked for.
    """
    if read < LOADER:
        other = "bios" if config.get("bios") == "ovmf" else "uefi"
        return (
            "it found nothing to boot from. Check its boot order. If that is right, delete it, and import it again with"
            f" firmware: {other}. An encrypted VM must be decrypted before."
        )
    if read < SYSTEM:
        return (
            "it has stopped while it was booting, probably because it has no driver for its disks. Look at its console."
        )
    missing = f"{proof} did not succeed" if proof else "the guest agent does not answer"
    advice = "" if proof else ", and install the agent"
    return f"{missing}. The guest probably runs, so look at its console{advice}."


def worded(row: Mapping[str, Any]) -> str:
    """Return the result of an import in words."""
    where = f" to {row['node']}"
    match row["state"]:
        case "boots":
            return f"imported{where}, boots: {row['proof']}"
        case "imported":
            return f"imported{where}, " + (f"not proven to boot: {row['problem']}" if row["problem"] else "not started")
        case "failed":
            return f"not imported: {row['problem']}"
    return f"would be imported{where}"
