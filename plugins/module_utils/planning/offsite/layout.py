# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which disks pve-zsync copies, and where it puts them on the server (docs/proxmox-ve.md §11).

The copy of a disk is ``DATASET/VOLUME``. If two disks of a guest have the same name on different storages, all its
copies are ``DATASET/STORAGE/VOLUME``.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Mapping

from ...common.grouped import group_by_key
from ...model.storage.disk import CT_KEYS, VM_KEYS, Disk, DiskKind, parse_ct_disk, parse_vm_disk

SNAPSHOT = re.compile(r"^rep_(.+)_(\d{4}-\d\d-\d\d_\d\d:\d\d:\d\d)$")
"""Matches the name of a pve-zsync snapshot. The groups are the name of the job and the time of the copy."""
Datasets = Mapping[str, Mapping[str, str]]
"""The snapshots of each dataset, oldest first, with their GUIDs. A GUID is the same in all copies of a snapshot."""

_VOLUME = re.compile(r"^(?:vm|subvol|base|basevol)-(\d+)-")
_PLAIN_VOLID = re.compile(r"[^:]+:[A-Za-z0-9-]+")
_NO_DATA = frozenset({DiskKind.CLOUDINIT, DiskKind.BIND, DiskKind.DEVICE})


def leaf_name(name: str) -> str:
    """Return the last part of a dataset or of the ID of a volume."""
    return name.rpartition("/")[2].rpartition(":")[2]


def dataset_owner(dataset: str) -> int | None:
    """Return the ID of the guest that a dataset is named after."""
    match = _VOLUME.match(leaf_name(dataset))
    return int(match[1]) if match else None


def datasets_by_owner(datasets: Datasets) -> dict[int | None, Datasets]:
    """Group datasets by the VMID that they are named after."""
    by_owner = group_by_key((dataset_owner(name), (name, snapshots)) for name, snapshots in datasets.items())
    return {vmid: dict(items) for vmid, items in by_owner.items()}


def job_snapshot_times(snapshots: Iterable[str], job: str) -> list[str]:
    """Return the times of the snapshots that a job has made."""
    return [match[2] for match in map(SNAPSHOT.match, snapshots) if match and match[1] == job]


def current_lines(config: str) -> list[str]:
    """Return the lines of a guest's configuration file, without snapshots and pending changes."""
    return [line for line in config.partition("\n[")[0].split("\n") if line.strip()]


def volume_lines(guest_type: str, config: str) -> dict[str, str]:
    """Return the volumes in a guest's configuration file by key. Other lines may hold passwords."""
    keys = VM_KEYS if guest_type == "qemu" else CT_KEYS
    lines = (line.partition(":") for line in current_lines(config))
    return {key: value.strip() for key, _colon, value in lines if keys.match(key)}


def disks_of(guest_type: str, volumes: Mapping[str, str]) -> list[Disk]:
    """Parse the lines from :func:`volume_lines` into disks."""
    parse = parse_vm_disk if guest_type == "qemu" else parse_ct_disk
    return [parse(key, value) for key, value in volumes.items()]


def holds_data(disk: Disk) -> bool:
    """Return whether a disk is on a storage, in use, and not generated at each start."""
    return disk.attached and disk.kind not in _NO_DATA and not disk.empty


def is_sent(disk: Disk) -> bool:
    """Return whether pve-zsync tries to copy a disk.

    It skips files and linked clones, and ignores ``backup`` from mp10 on.
    """
    wanted = disk.backup or bool(re.fullmatch(r"mp\d\d+", disk.key))
    return holds_data(disk) and wanted and bool(_PLAIN_VOLID.fullmatch(disk.volid))


def names_collide(disks: Collection[Disk]) -> bool:
    """Return whether two volumes have the same name."""
    return len({leaf_name(disk.volid) for disk in disks}) < len({disk.volid for disk in disks})


def locate_copies(disks: Iterable[Disk], held: Collection[str]) -> dict[str, str]:
    """Return the copy of each disk that has one, by key. No copy counts for two disks.

    :param held: the datasets of one copy, relative to the destination. They may have moved to another folder since.
    """
    exact = {disk.key: f"{disk.storage}/{leaf_name(disk.volid)}" for disk in disks}
    found = {key: name for key, name in exact.items() if name in held}
    for key, name in exact.items():
        others = [item for item in held if leaf_name(item) == leaf_name(name) and item not in found.values()]
        if key not in found and len(others) == 1:
            found[key] = others[0]
    return found
