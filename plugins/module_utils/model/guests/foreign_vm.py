# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A VM of another hypervisor, as ``import-metadata`` describes it, and the VM that is made from it."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from ...common.names import Address, BridgeName, GuestName, StorageName, VolumeId
from ...common.propstring import natural_item_key, natural_sort_key, parse_int, parse_properties

ANY_ESXI = "*"
"""The storage ID in a source that stands for whichever ESXi host has a VM of that name."""


@dataclass(frozen=True, slots=True)
class ForeignDisk:
    """A disk of a VM on another hypervisor.

    :ivar size: bytes, 0 if unknown.
    """

    key: str
    volid: VolumeId
    size: int = 0


@dataclass(frozen=True, slots=True)
class ForeignCard:
    """A network card."""

    key: str
    model: str
    mac: Address | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class ForeignVm:
    """A VM on another hypervisor, or in an OVA or OVF file.

    :ivar settings: parameters for the new VM.
    :ivar disks: the disks of the VM, in boot order.
    :ivar cdrom: whether the VM has a CD-ROM drive.
    :ivar running: whether the VM is running on its old host.
    :ivar archive: the size in bytes of the OVA that holds the disks; 0 if they are not in an OVA.
    :ivar hidden: keys under which Proxmox VE has found another disk, which it leaves out.
    :ivar split: VMDK files whose data is in other files.
    :ivar version: a value that changes when the files of the VM change.
    :ivar file_bytes: the size of the files that hold the disks, which may be compressed; 0 if unknown.
    """

    source: VolumeId
    name: GuestName
    settings: Mapping[str, str] = field(default_factory=dict)
    disks: tuple[ForeignDisk, ...] = ()
    cards: tuple[ForeignCard, ...] = ()
    cdrom: bool = False
    running: bool = False
    archive: int = 0
    hidden: tuple[str, ...] = ()
    split: tuple[VolumeId, ...] = ()
    version: str = ""
    file_bytes: int = 0

    @property
    def on_esxi(self) -> bool:
        return self.source.endswith(".vmx")


def parse_foreign_vm(source: str, row: Mapping[str, Any], archive: int = 0) -> ForeignVm:
    """Parse ``GET /nodes/{node}/storage/{storage}/import-metadata`` (docs/proxmox-ve.md §19.1)."""
    given = {str(key): str(value) for key, value in (row.get("create-args") or {}).items()}
    media = [key for key, value in given.items() if "media=cdrom" in value]
    order = parse_properties(given.pop("boot", "")).get("order", "").split(";")
    # For an EFI disk, the metadata has no volume, only the number 1, which means that one has to be created.
    disks = [_parse_disk(key, value) for key, value in (row.get("disks") or {}).items() if key != "efidisk0"]
    disks.sort(key=lambda disk: (_boot_position(disk.key, order), natural_sort_key(disk.key)))
    return ForeignVm(
        source=source,
        name=given.get("name", ""),
        settings={key: value for key, value in given.items() if key not in media},
        disks=tuple(disks),
        cards=_parse_cards(row.get("net") or {}),
        cdrom=bool(media),
        running=any(item.get("type") == "guest-is-running" for item in row.get("warnings") or ()),
        archive=archive,
        hidden=tuple(key for place, key in enumerate(order) if key in order[:place]),
    )


def _parse_cards(cards: Mapping[str, Any]) -> tuple[ForeignCard, ...]:
    """Parse the network cards of the import metadata, in the order of their keys."""
    return tuple(
        ForeignCard(key, str(card.get("model") or ""), card.get("macaddr") or None)
        for key, card in sorted(cards.items(), key=natural_item_key)
    )


def _parse_disk(key: str, value: Any) -> ForeignDisk:
    """Parse a disk of the import metadata.

    Old releases only give the volume.
    """
    known = value if isinstance(value, Mapping) else {"volid": value}
    return ForeignDisk(key, str(known["volid"]), parse_int(known, "size"))


def _boot_position(key: str, order: Sequence[str]) -> int:
    """Return the position of a disk in the boot order; disks that are not in it come last."""
    return order.index(key) if key in order else len(order)


@dataclass(frozen=True, slots=True)
class NewDisk:
    """A disk to import.

    :ivar format: the format of the new volume; None for the default of the storage.
    """

    key: str
    source: ForeignDisk
    storage: StorageName
    format: str | None = None

    @property
    def value(self) -> str:
        """The value of the drive's parameter that makes the API import the disk.

        The size 0 tells the API to take the size of the source.
        """
        form = f",format={self.format}" if self.format else ""
        return f"{self.storage}:0{form},import-from={self.source.volid}"


@dataclass(frozen=True, slots=True)
class NewCard:
    """A network card of the VM to create.

    :ivar network: the network to which the card was connected on the old host, if known.
    :ivar bridge: the bridge that the card gets; None if the user has not chosen one.
    """

    key: str
    network: str | None
    bridge: BridgeName | None
    vlan: int | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class NewVm:
    """The VM that an import will create.

    :ivar settings: all parameters of the VM except its disks.
    :ivar disks: the disks to import; the VM boots from the first.
    :ivar virtio: whether the guest has the VirtIO drivers.
    """

    name: GuestName
    settings: Mapping[str, str]
    disks: tuple[NewDisk, ...]
    cards: tuple[NewCard, ...]
    virtio: bool

    @property
    def boot(self) -> str:
        """The value of the option ``boot``, with the disks in their order."""
        order = ";".join(disk.key for disk in self.disks)
        return f"order={order}"

    def needs(self) -> dict[StorageName, int]:
        """Return the bytes that the disks take at most, by storage."""
        found: dict[StorageName, int] = {}
        for disk in self.disks:
            found[disk.storage] = found.get(disk.storage, 0) + disk.source.size
        return found


_NOTE = re.compile(
    r"^(?P<state>Importing live|Importing|Imported) from `(?P<source>[^`]+)`(?: as `(?P<name>[^`]+)`)?"
    r"(?: into VM (?P<vmid>\d+))?\."
    r"(?: It boots: (?P<proof>.+)\.| It is incomplete\. Source version: (?P<version>\w+))?",
    re.MULTILINE,
)


@dataclass(frozen=True, slots=True)
class ImportNote:
    """The line in the notes of an imported VM that says where it comes from.

    :ivar live: whether the VM runs while it is copied.
    :ivar vmid: the ID of the VM while its import is incomplete; None when all is copied.
    :ivar proof: what has shown that the VM boots; empty if nothing has.
    :ivar name: the name that the import gave the VM; empty in older notes.
    :ivar version: the version of the source's files; empty in older notes.
    """

    source: str
    vmid: int | None = None
    live: bool = False
    proof: str = ""
    name: str = ""
    version: str = ""

    def __str__(self) -> str:
        origin = f"from `{self.source}`" + (f" as `{self.name}`" if self.name else "")
        if self.vmid is not None:
            version = f" Source version: {self.version}." if self.version else ""
            live = " live" if self.live else ""
            return f"Importing{live} {origin} into VM {self.vmid}. It is incomplete.{version}"
        return f"Imported {origin}." + (f" It boots: {self.proof}." if self.proof else "")

    def within(self, notes: str) -> str:
        """Return a VM's notes with this line at the top, in place of any earlier import note."""
        kept = [line for line in notes.splitlines() if not _NOTE.match(line)]
        return "\n".join([str(self), *kept])


def parse_import_note(notes: str, vmid: int) -> ImportNote | None:
    """Return the import note in a VM's notes.

    The result is None if the VM was not imported, or is a copy of one that was incomplete.
    """
    match = _NOTE.search(notes)
    if match is None or match["vmid"] not in (None, str(vmid)):
        return None
    incomplete = int(match["vmid"]) if match["vmid"] else None
    return ImportNote(
        match["source"],
        vmid=incomplete,
        live=match["state"] == "Importing live",
        proof=match["proof"] or "",
        name=match["name"] or "",
        version=match["version"] or "",
    )
