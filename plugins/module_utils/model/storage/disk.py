# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Volumes in a guest's configuration: disks on any bus, EFI and TPM state, media, mount points."""

from __future__ import annotations

import enum
import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cache

from ...common.codec import from_api_row
from ...common.names import Sentence, StorageName, VolumeId
from ...common.propstring import parse_bool, parse_properties, parse_size

VM_KEYS = re.compile(r"^(?:(?:ide|sata|scsi|virtio|unused)\d+|efidisk0|tpmstate0|vmstate)$")
CT_KEYS = re.compile(r"^(?:rootfs|(?:mp|unused)\d+)$")

_CLOUDINIT = re.compile(r"[:/](?:vm-\d+-)?cloudinit(?:\.(?:raw|qcow2?|qed|vmdk|cloop))?$")
_OWNER = re.compile(r"[:/](?:(\d+)/|(?:vm|base|subvol|basevol)-(\d+)-)[^/]+$")
"""Finds the owner's VMID in a volume ID: in the folder on file storage, elsewhere in the name of the volume."""
_BASE = re.compile(r"(?:^|[:/])((?:base|basevol)-(\d+)-[^/]+)/")
_VOLUME = re.compile(r"^([A-Za-z][\w.-]*):(.+)$")
_SPLIT_OFF = "size format media backup replicate shared mp ro serial wwn model vendor product"
"""Properties that have a field of their own, or identify the disk inside the guest."""


class DiskKind(enum.Enum):
    """What a volume is to the guest."""

    DISK = "disk"
    EFIDISK = "efidisk"
    TPMSTATE = "tpmstate"
    VMSTATE = "vmstate"
    CLOUDINIT = "cloudinit"
    CDROM = "cdrom"
    UNUSED = "unused"
    ROOTFS = "rootfs"
    MOUNTPOINT = "mountpoint"
    BIND = "bind"
    """A container's mount point that is a directory or device of the node."""
    DEVICE = "device"
    """A VM's disk that is a device or file of the node, named by its path."""


@dataclass(frozen=True, slots=True)
class Disk:
    """One volume, medium or path in a guest's configuration.

    :ivar storage: the ID of the volume's storage; None for paths, physical drives and empty drives.
    :ivar size: the size in bytes that the configuration states, or for an unused disk its storage; None if unknown.
    :ivar base: volume of the template that a linked clone needs.
    :ivar shared: whether the administrator has marked this bind mount or path as present on every node.
    :ivar options: the other properties, without what names the disk inside the guest.
    """

    key: str
    kind: DiskKind
    volid: VolumeId
    storage: StorageName | None = None
    size: int | None = None
    format: str | None = None
    base: str | None = None
    backup: bool = True
    replicate: bool = True
    shared: bool = False
    readonly: bool = False
    options: Mapping[str, Sentence] = field(default_factory=dict)

    @property
    def empty(self) -> bool:
        """Whether this is a drive without a medium."""
        return self.volid in ("none", "")

    @property
    def attached(self) -> bool:
        """Whether the guest uses it as a disk: it is not unused, a CD-ROM or saved memory."""
        return self.kind not in (DiskKind.UNUSED, DiskKind.CDROM, DiskKind.VMSTATE)

    @property
    def replicable(self) -> bool:
        """Whether replication jobs have to copy it (docs/proxmox-ve.md §6.4)."""
        return self.replicate and self.kind not in (DiskKind.CDROM, DiskKind.CLOUDINIT)


@cache
def owner_of(volid: str) -> int | None:
    """Return the VMID that a volume belongs to by its name; None for media, paths and unknown kinds of names."""
    match = _OWNER.search(volid) if not volid.startswith("/") else None
    return int(match[1] or match[2]) if match else None


def volume_name(volid: str) -> str:
    """Return the name of a volume without its storage, its folder or the base of a linked clone."""
    return volid.partition(":")[2].rpartition("/")[2]


def is_foreign(volid: str, vmid: int) -> bool:
    """Return whether a volume belongs to another VMID, as those of Kubernetes storage drivers do."""
    return owner_of(volid) not in (None, vmid)


def parse_vm_disk(key: str, value: str) -> Disk:
    """Read a line of a VM's configuration: ``scsi0: tank:vm-100-disk-0,size=8G``."""
    props = parse_properties(value, "file")
    # Drives name their volume "file", EFI disks and TPM states too, in some releases "volume".
    volid = props.pop("file", None) or props.pop("volume", "")
    return _build_disk(key, _vm_kind(key, volid, props), volid, props)


def parse_ct_disk(key: str, value: str) -> Disk:
    """Read a line of a container's configuration: ``mp0: tank:subvol-200-disk-1,mp=/srv,size=8G``."""
    props = parse_properties(value, "volume")
    volid = props.pop("volume", "")
    if key.startswith("unused"):
        kind = DiskKind.UNUSED
    elif volid.startswith("/"):
        kind = DiskKind.BIND
    else:
        kind = DiskKind.ROOTFS if key == "rootfs" else DiskKind.MOUNTPOINT
    # Mount points other than the root are left out of backups unless told otherwise.
    props.setdefault("backup", "1" if key == "rootfs" else "0")
    return _build_disk(key, kind, volid, props)


def _vm_kind(key: str, volid: str, props: Mapping[str, str]) -> DiskKind:
    """Return the kind of a VM's volume, from its key, volume ID and properties."""
    bus = key.rstrip("0123456789")
    if bus in ("unused", "efidisk", "tpmstate", "vmstate"):
        return DiskKind(bus)
    if _CLOUDINIT.search(volid):
        return DiskKind.CLOUDINIT
    if props.get("media") == "cdrom":
        return DiskKind.CDROM
    return DiskKind.DEVICE if volid.startswith("/") else DiskKind.DISK


def _build_disk(key: str, kind: DiskKind, volid: str, props: Mapping[str, str]) -> Disk:
    volume = _VOLUME.match(volid)
    base = _BASE.search(volid)
    options = {name: value for name, value in sorted(props.items()) if name not in _SPLIT_OFF.split()}
    return from_api_row(
        Disk,
        props,
        key=key,
        kind=kind,
        volid=volid,
        storage=volume[1] if volume else None,
        size=parse_size(props.get("size")),
        format=_volume_format(volid, props) if volume else None,
        base=base[1] if base else None,
        readonly=parse_bool(props.get("ro")),
        options=options,
    )


def _volume_format(volid: str, props: Mapping[str, str]) -> str:
    """Return the format that the properties state or the volume's name implies; otherwise ``raw``.

    Block storage is always raw.
    """
    if "format" in props:
        return props["format"]
    name = volid.rpartition("/")[2].rpartition(":")[2]
    if name.startswith(("subvol-", "basevol-")):
        return "subvol"
    suffix = name.rpartition(".")[2]
    return suffix if suffix in ("qcow2", "vmdk", "raw", "iso", "img") and suffix != name else "raw"
