# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What each type of storage can do (pve-storage, ``src/PVE/Storage/*Plugin.pm``)."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Literal

ZFS = "zfspool"
"""The type that Proxmox VE replicates, and whose volumes the collection handles as datasets."""
LVM_THIN = "lvmthin"
ESXI = "esxi"
_MIB = 2**20
_IMAGES = frozenset({"raw", "qcow2", "vmdk"})


@dataclass(frozen=True, slots=True, kw_only=True)
class StorageType:
    """The capabilities of one type of storage.

    Apart from ``built_in``, the defaults are what may be assumed of a third-party plugin.

    :ivar built_in: whether the type comes with Proxmox VE, so that it is known how it names volumes.
    :ivar shared: whether a storage of this type is always shared, whatever its definition says.
    :ivar mounted: whether the storage is mounted under ``/mnt/pve``, unless its definition has a path.
    :ivar node_local: whether only one node can have the storage at a time, so that it is certainly not shared if it
        lacks the flag ``shared``.
    :ivar located: whether the storage's definition says where the volumes are.
    :ivar files: whether volumes are files.
    :ivar formats: the formats that a volume can have.
    :ivar thin: whether a volume takes only what is written, or which option decides.
    :ivar movable: whether Proxmox VE can copy a local volume to another node.
    :ivar own_snapshots: whether it takes snapshots of raw volumes and subvolumes; None if that is unknown.
    :ivar snapshots_travel: the volumes whose snapshots are copied with them: ``all``, ``plain`` ones (raw and subvol),
        or none (empty). A qcow2 file has its snapshots inside.
    :ivar exports_raw, imports_raw: whether the storage can send, and receive, a raw volume as a stream.
    :ivar own_stream: whether the storage only exchanges volumes with storages of its own type.
    :ivar exports_containers: whether the volumes of containers can be sent to another cluster.
    :ivar io_uring_trouble: whether Proxmox VE refuses the live move of a drive that uses io_uring to this type.
    :ivar rounds_to: bytes of which the size of a new raw volume is a multiple. For LVM, this is the default extent.
    :ivar smallest: bytes that a new volume has at least.
    :ivar pads: whether a volume may be larger than was asked for, by no fixed rule, unless the storage has
        ``exactsize``.
    :ivar filled_by_mirror: whether a live move allocates every block that it writes, also zeroes, and with ``discard``.
    :ivar shows_holes: whether QEMU can tell which blocks of a raw volume were never written. It cannot on a block
        device, and on a share only with some protocols.
    :ivar one_server: whether the storage is gone while the one machine that its definition names is off.
    :ivar iscsi_url: whether volumes have no path, only an iSCSI address.
    """

    built_in: bool = True
    shared: bool = False
    mounted: bool = False
    node_local: bool = False
    located: bool = False
    files: bool = False
    formats: frozenset[str] = frozenset({"raw"})
    thin: Literal["always", "never", "sparse", "preallocation"] = "always"
    movable: bool = False
    own_snapshots: bool | None = None
    snapshots_travel: Literal["", "all", "plain"] = ""
    exports_raw: bool = False
    imports_raw: bool = False
    own_stream: bool = False
    exports_containers: bool = False
    io_uring_trouble: bool = False
    rounds_to: int = 1
    smallest: int = 0
    pads: bool = False
    filled_by_mirror: bool = False
    shows_holes: Literal["yes", "no", "maybe"] = "maybe"
    one_server: bool = False
    iscsi_url: bool = False

    def takes_snapshots(self, form: str | None) -> bool | None:
        """Return whether a volume of this format can have snapshots; None if that is unknown."""
        return True if form == "qcow2" and self.built_in else self.own_snapshots


_BLOCKS = StorageType(
    located=True, own_snapshots=False, exports_raw=True, imports_raw=True, exports_containers=True, shows_holes="no"
)
_FILES = replace(_BLOCKS, files=True, formats=_IMAGES, thin="preallocation", shows_holes="yes")
_SHARE = replace(_FILES, shared=True, mounted=True, shows_holes="maybe")
TYPES: dict[str, StorageType] = {
    "dir": replace(_FILES, movable=True, formats=_IMAGES | {"subvol"}),
    "btrfs": replace(
        _FILES, movable=True, formats=frozenset({"raw", "subvol"}), own_snapshots=True, snapshots_travel="plain"
    ),
    "nfs": replace(_SHARE, one_server=True),
    "cifs": replace(_SHARE, one_server=True, io_uring_trouble=True),
    "glusterfs": replace(_SHARE, exports_containers=False),
    "cephfs": replace(_SHARE, exports_containers=False, formats=frozenset({"raw"})),
    "lvm": replace(_BLOCKS, movable=True, thin="never", io_uring_trouble=True, rounds_to=4 * _MIB),
    LVM_THIN: replace(
        _BLOCKS, node_local=True, movable=True, own_snapshots=True, filled_by_mirror=True, rounds_to=4 * _MIB
    ),
    "rbd": replace(_BLOCKS, shared=True, own_snapshots=True, rounds_to=_MIB, shows_holes="yes"),
    ZFS: StorageType(
        node_local=True,
        located=True,
        movable=True,
        thin="sparse",
        own_snapshots=True,
        snapshots_travel="all",
        own_stream=True,
        exports_containers=True,
        rounds_to=_MIB,
        shows_holes="no",
    ),
    "zfs": StorageType(
        shared=True, located=True, thin="sparse", own_snapshots=True, one_server=True, iscsi_url=True, rounds_to=_MIB
    ),
    "iscsi": StorageType(
        shared=True, thin="never", own_snapshots=False, exports_raw=True, one_server=True, shows_holes="no"
    ),
    "iscsidirect": StorageType(
        shared=True, thin="never", own_snapshots=False, exports_raw=True, one_server=True, iscsi_url=True
    ),
    "pbs": StorageType(shared=True),
    ESXI: StorageType(shared=True),
    "drbd": StorageType(built_in=False, shared=True, smallest=3 * _MIB, pads=True),
    "purestorage": StorageType(built_in=False, smallest=_MIB),
}
COARSEST_ROUNDING = max(row.rounds_to for row in TYPES.values())
"""Every storage can create a volume whose size is a multiple of this."""
_UNKNOWN = StorageType(built_in=False)


def storage_type(name: str) -> StorageType:
    """Return the capabilities of a type of storage, or cautious defaults for an unknown type."""
    return TYPES.get(name, _UNKNOWN)
