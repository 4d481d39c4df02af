# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Importing a VM from another hypervisor: will it be complete, and will it boot? (docs/proxmox-ve.md §19)"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field

from ..common.propstring import parse_int
from ..common.quantity import and_more, format_count, format_size
from ..model.guests.foreign_vm import ForeignVm, NewVm
from ..model.moves.disk_move import MIB, StoragePlace
from ..model.storage.storages import accepted_disk_content
from .finding import Finding, Kind, Severity
from .thin_pools import judge_metadata

RUNNING = Kind("import-running", Severity.BLOCK, "shut it down there, because what it writes meanwhile would be lost")
SNAPSHOTS = Kind("import-snapshots", Severity.WARN, "delete the snapshots there first, or expect a slow copy")
ENCRYPTED = Kind(
    "import-encrypted",
    Severity.BLOCK,
    "decrypt the VM in vSphere (VM storage policy and vTPM), and check that it has disks",
)
UNREADABLE = Kind(
    "import-disk-unreadable",
    Severity.BLOCK,
    "convert a raw device mapping or an encrypted disk to a normal disk, and move disks off vSAN",
)
DRIVERS = Kind(
    "import-drivers",
    Severity.INFO,
    "install the virtio drivers in the guest, then change its disks and network cards to VirtIO",
)
FIRMWARE = Kind(
    "import-firmware",
    Severity.INFO,
    "if it does not boot, choose the boot loader in the UEFI menu (Esc), and add a boot entry",
)
TPM = Kind("import-tpm", Severity.WARN, "suspend BitLocker before the import, or have the recovery key ready")
DISKS = Kind("import-disks", Severity.BLOCK, "install the virtio drivers in the guest first, and set virtio: true")
MEMORY = Kind("import-memory", Severity.BLOCK, "choose another node, or set start: false")
NETWORK = Kind("import-network", Severity.BLOCK, "set networks to a bridge such as vmbr0, or add a bridge for it there")
NAME = Kind("import-name", Severity.BLOCK, "choose another name, or accept this finding if it is another VM")
NUMBER = Kind("import-vmid", Severity.BLOCK, "choose another vmid, or omit it")
UNSURE = Kind(
    "import-unsure",
    Severity.BLOCK,
    "start the node, or accept this finding if the VM has not been imported yet",
)
TARGET = Kind(
    "import-storage", Severity.BLOCK, "enable the storage for the node and for disk images, or choose another one"
)
SPACE = Kind("import-space", Severity.BLOCK, "free up space, or choose another storage")
WORKING = Kind(
    "import-working-storage",
    Severity.BLOCK,
    "set working_storage to a storage that holds files, allows disk images, and has enough space",
)
HIDDEN = Kind(
    "import-disks-hidden",
    Severity.BLOCK,
    "import it from the ESXi host, or give all its VMDK files as source, the boot disk first (unpack an OVA with tar)",
)
SPLIT = Kind(
    "import-split-vmdk",
    Severity.BLOCK,
    "make one file of it (qemu-img convert -O vmdk NAME.vmdk NAME-whole.vmdk), and give that as source",
)
LITTLE_MEMORY = Kind("import-memory-low", Severity.WARN, "a plain number is MiB, so write 16G for 16 GiB")
DUPLICATE = Kind(
    "import-duplicate",
    Severity.BLOCK,
    "give the vmid of that VM, or accept this finding to create a second VM with MAC addresses of its own",
)
RESTART = Kind(
    "import-restart",
    Severity.WARN,
    "to keep the copied disks, accept this finding if the source has not changed or run",
)

_DELTA = re.compile(r"-\d{6}\.vmdk$")
_MOST_DISKS_BY_BUS = {"ide": 4, "sata": 6, "scsi": 31}


@dataclass(frozen=True, slots=True, kw_only=True)
class ImportFacts:
    """What is known before an import.

    :ivar memory: bytes that are free on the node for a VM that is started; None if unknown, or if it is not started.
    :ivar maybe_cache: bytes that the node uses beside its guests. The cache of ZFS among them shrinks when needed.
    :ivar places: the storages, as the node sees them.
    :ivar taken: the bytes that other VMs of the same wave need, by storage.
    :ivar bridges: the bridges of the node; None if unknown.
    :ivar unreadable: why disks cannot be read, by volume.
    :ivar working: the storage to which an OVA is extracted; None if there is none.
    :ivar namesake: an existing guest that has the name of the new VM.
    :ivar owner: the guest that has the wanted ID.
    :ivar unread: guests whose notes may say that they were imported from this source.
    :ivar sibling: another VM from this source.
    :ivar maybe_renamed: whether the notes of ``sibling`` lack the name that its import gave it, so that it may be this
        VM under another name.
    :ivar outdated: why disks that an earlier run has copied may not match the source any more.
    """

    source: ForeignVm
    vm: NewVm
    node: str
    places: Mapping[str, StoragePlace]
    taken: Mapping[str, int] = field(default_factory=dict)
    memory: int | None = None
    maybe_cache: int = 0
    bridges: frozenset[str] | None = None
    unreadable: Mapping[str, str] = field(default_factory=dict)
    working: str | None = None
    namesake: str | None = None
    owner: str | None = None
    unread: tuple[str, ...] = ()
    sibling: str | None = None
    maybe_renamed: bool = False
    outdated: str | None = None


def judge_import(facts: ImportFacts) -> Iterator[Finding]:
    """Return all findings about an import."""
    for check in (
        check_import_identity,
        check_import_source,
        check_import_hardware,
        check_import_bridges,
        check_import_storages,
        check_ova_extraction,
    ):
        yield from check(facts)


def check_import_identity(facts: ImportFacts) -> Iterator[Finding]:
    """Report guests that have the name or ID of the new VM, or may come from the same source."""
    name = facts.vm.name
    if facts.namesake:
        yield NAME.found(f"{facts.namesake} is also called {name}, and its notes do not name this source")
    if facts.sibling:
        # Files are often templates for several VMs. A second copy of a server would have its IP addresses.
        harmless = not (facts.source.on_esxi or facts.maybe_renamed)
        yield DUPLICATE.found(
            f"{name} would be a second VM from the source of {facts.sibling}",
            "make sure that they get different IP addresses" if harmless else DUPLICATE.remedy,
            severity=Severity.INFO if harmless else None,
        )
    if facts.owner:
        yield NUMBER.found(f"the ID for {name} belongs to {facts.owner}")
    if facts.unread:
        yield UNSURE.found(
            f"{name} may have been imported already: the notes of {facts.unread[0]}{and_more(len(facts.unread) - 1)}"
            " cannot be read",
            guests=list(facts.unread),
        )


def check_import_source(facts: ImportFacts) -> Iterator[Finding]:
    """Report problems of the source VM, such as that it runs, or has snapshots or unreadable disks."""
    vm, name = facts.source, facts.vm.name
    if vm.running:
        yield RUNNING.found(f"{name} is still running on the old host")
    deltas = [disk.key for disk in vm.disks if _DELTA.search(disk.volid)]
    if deltas:
        yield SNAPSHOTS.found(f"{name} has snapshots on the old host ({', '.join(deltas)})", disks=deltas)
    if not vm.disks:
        yield ENCRYPTED.found(f"{name} has no disks that Proxmox VE can see, so it is probably encrypted")
    if vm.hidden:
        yield HIDDEN.found(
            f"{name} has {len(vm.disks) + len(vm.hidden)} disks on several controllers, but Proxmox VE only imports"
            f" {len(vm.disks)}, because it finds {vm.hidden[0]} twice",
            disks=list(vm.hidden),
        )
    for volid in vm.split:
        yield SPLIT.found(f"{volid} belongs to a VMDK of several files, which Proxmox VE does not import", volid=volid)
    if facts.outdated:
        yield RESTART.found(f"the interrupted import of {name} starts from the beginning, because {facts.outdated}")
    for volid, why in facts.unreadable.items():
        yield UNREADABLE.found(f"{volid} of {name} cannot be read ({why})", volid=volid)


def check_import_hardware(facts: ImportFacts) -> Iterator[Finding]:
    """Report problems of the new VM's hardware: drivers, UEFI, TPM, memory and the number of disks."""
    vm, name = facts.vm, facts.vm.name
    ostype = vm.settings.get("ostype", "")
    if not vm.virtio and ostype.startswith("w"):
        yield DRIVERS.found(f"{name} runs Windows and gets slower disks and cards that need no new drivers")
    elif not vm.virtio and ostype == "other":
        yield DRIVERS.found(
            f"the system of {name} is unknown, so it gets slower disks and cards that need no new drivers",
            "set ostype, for example to win10 or l26, and virtio: true if the guest has those drivers",
        )
    if vm.settings.get("bios") == "ovmf":
        yield FIRMWARE.found(f"{name} boots with UEFI, and its boot entries cannot be imported")
    if "tpmstate0" in vm.settings:
        yield TPM.found(f"{name} gets an empty TPM, because the content of the old one cannot be imported")
    needed = parse_int(vm.settings, "memory") * MIB
    had = parse_int(facts.source.settings, "memory") * MIB
    plausible = had / 4 if had else 256 * MIB
    if 0 < needed < plausible:
        before = f", but had {format_size(had)}" if had else ""
        yield LITTLE_MEMORY.found(
            f"{name} gets only {format_size(needed)} of memory{before}", memory=needed, before=had
        )
    if facts.memory is not None and needed > facts.memory:
        yield MEMORY.found(
            f"{name} needs {format_size(needed)} of memory, but {facts.node} only has"
            f" {format_size(max(0, facts.memory))} free",
            severity=Severity.WARN if needed <= facts.memory + facts.maybe_cache else None,
            node=facts.node,
            needed=needed,
            free=facts.memory,
        )
    for bus, most in _MOST_DISKS_BY_BUS.items():
        number = sum(disk.key.startswith(bus) for disk in vm.disks)
        if number > most:
            yield DISKS.found(
                f"{name} has {format_count(number, 'disk')}, but {bus.upper()} only takes {most}", disks=number
            )


def check_import_bridges(facts: ImportFacts) -> Iterator[Finding]:
    """Report network cards without a bridge."""
    for card in facts.vm.cards:
        what = f"{card.key} of {facts.vm.name}"
        if card.network:
            what = f"port group {card.network} ({what})"
        if card.bridge is None:
            yield NETWORK.found(f"no bridge is given for {what}", device=card.key, network=card.network)
        elif facts.bridges is not None and card.bridge not in facts.bridges:
            yield NETWORK.found(
                f"{facts.node} has no bridge {card.bridge} for {what}",
                f"create {card.bridge} on {facts.node}, or choose another bridge in networks",
                node=facts.node,
                device=card.key,
                bridge=card.bridge,
            ).unsure("a bridge in /etc/network/interfaces.d may only be seen with SSH")


def check_import_storages(facts: ImportFacts) -> Iterator[Finding]:
    """Report storages that do not take the disks, or are too small for them."""
    for name, size in facts.vm.needs().items():
        place = facts.places.get(name)
        if place is None or not (place.enabled and place.active and "images" in accepted_disk_content(place.content)):
            why = "is not active" if place is not None and not place.active else "does not take disks of VMs"
            yield TARGET.found(f"storage {name} {why} on {facts.node}", node=facts.node, storage=name)
            continue
        taken = facts.taken.get(name, 0)
        if place.thin_pool and place.metadata is not None and size + taken > 0:
            yield from judge_metadata(name, facts.node, place.thin_pool, place.metadata, growth=1.0)
        if size + taken > place.avail:
            # Disks of which little is used may fit together, but one that does not fit alone can fill the storage.
            data = min(size, facts.source.file_bytes or size)
            up_to = "up to " if place.thin else ""
            unsure = place.thin and data <= place.avail
            others = f", and {format_size(taken)} for others of this wave" if taken > 0 else ""
            yield SPACE.found(
                f"storage {name} has {format_size(place.avail)} free on {facts.node}, {up_to}{format_size(size)} needed"
                f" for {facts.vm.name}{others}",
                severity=Severity.WARN if unsure else None,
                node=facts.node,
                storage=name,
                needed=size + taken,
                free=place.avail,
            )


def check_ova_extraction(facts: ImportFacts) -> Iterator[Finding]:
    """Report that an OVA cannot be extracted."""
    if not facts.source.archive:
        return
    place = facts.places.get(facts.working or "")
    if place is None or not place.can.files or "images" not in accepted_disk_content(place.content) or not place.active:
        yield WORKING.found(
            f"{facts.source.source} cannot be extracted on {facts.node}: {facts.working or 'no storage'} does not hold"
            " files and disk images",
            node=facts.node,
        )
    elif facts.source.archive > place.avail:
        yield WORKING.found(
            f"{facts.source.source} is extracted to {place.id}, which has {format_size(place.avail)} free, up to"
            f" {format_size(facts.source.archive)} needed",
            node=facts.node,
            storage=place.id,
            needed=facts.source.archive,
            free=place.avail,
        )
