# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``zfs send`` and ``zfs receive``: a stream is one line of JSON instead of the data."""

from __future__ import annotations

import dataclasses
import json
import re

from pve_lab.control import shell_command
from pve_lab.errors import Die
from pve_lab.guests.migrate.copy import take_snapshot
from pve_lab.pve.cluster import Cluster
from pve_lab.pve.formats import parse_size
from pve_lab.pve.node import Node
from pve_lab.pve.storage import Backing, Snapshot, Volume
from pve_lab.pve.storage_place import adopt_dataset


class OutOfSpace(Exception):
    """The pool is full."""


def dataset_place(cluster: Cluster, host: Node, dataset: str) -> Backing | None:
    """The place of a filesystem on a host; None when it does not exist."""
    return adopt_dataset(cluster, host, dataset)


def receive(place: Backing, volume: Volume, snapshot: Snapshot) -> None:
    """Put a snapshot into a place, on top of what is there.

    :raises OutOfSpace: nothing is left behind.
    """
    held = place.volumes.get(volume.name)
    if volume.used - (held.used if held else 0) > place.avail:
        raise OutOfSpace
    if held is None:
        held = place.volumes[volume.name] = dataclasses.replace(volume, snapshots=[])
    held.used = volume.used
    held.snapshots.append(dataclasses.replace(snapshot))


def _volume(cluster: Cluster, node: Node, dataset: str) -> tuple[Backing, str]:
    parent, _slash, name = dataset.rpartition("/")
    place = dataset_place(cluster, node, parent)
    if place is None:
        raise Die(f"cannot open '{dataset}': dataset does not exist")
    return place, name


def _owner(name: str) -> int | None:
    """Only its name ties a dataset to a guest (pve-storage ZFSPoolPlugin.pm:zfs_parse_zvol_list)."""
    match = re.match(r"(?:vm|base|subvol|basevol)-(\d+)-", name)
    return int(match[1]) if match else None


def create_zvol(cluster: Cluster, node: Node, dataset: str, size: int) -> None:
    place, name = _volume(cluster, node, dataset)
    if name in place.volumes:
        raise Die(f"cannot create '{dataset}': dataset already exists")
    place.volumes[name] = Volume(name, "images", "raw", size, 0, _owner(name), created=cluster.engine.now)


def rename_volume(cluster: Cluster, node: Node, old: str, new: str) -> None:
    (source, before), (target, name) = _volume(cluster, node, old), _volume(cluster, node, new)
    if before not in source.volumes:
        raise Die(f"cannot open '{old}': dataset does not exist")
    if name in target.volumes:
        raise Die(f"cannot rename '{old}': dataset already exists")
    volume = target.volumes[name] = source.volumes.pop(before)
    volume.name, volume.vmid = name, _owner(name)


def _snapshot(cluster: Cluster, node: Node, words: list[str]) -> tuple[Volume, Snapshot]:
    dataset, _at, wanted = words[-1].partition("@")
    place, name = _volume(cluster, node, dataset)
    volume = place.volumes.get(name)
    for snapshot in volume.snapshots if volume else ():
        if volume and snapshot.name == wanted:
            return volume, snapshot
    raise Die(f"cannot open '{words[-1]}': dataset does not exist")


@shell_command("zfs send")
def zfs_send(cluster: Cluster, node: Node, words: list[str]) -> str:
    volume, snapshot = _snapshot(cluster, node, words)
    row = dataclasses.asdict(dataclasses.replace(volume, snapshots=[], dirty=0, parent=None))
    return json.dumps({"volume": row, "snapshot": dataclasses.asdict(snapshot)}) + "\n"


@shell_command("zfs receive")
def zfs_receive(cluster: Cluster, node: Node, words: list[str]) -> None:
    """The last argument is the stream, which ``python -m pve_lab.shell`` reads from its input.

    It has no properties, so a container's filesystem has no limit until ``zfs set`` gives it one.
    """
    dataset, stream = words[-2:]
    place, name = _volume(cluster, node, dataset)
    if not stream.strip():
        raise Die("cannot receive: failed to read from stream")
    if name in place.volumes:
        raise Die(
            f"cannot receive new filesystem stream: destination '{dataset}' exists\nmust specify -F to overwrite it"
        )
    row = json.loads(stream)
    volume = Volume.load({**row["volume"], "name": name, "vmid": _owner(name)})
    volume.size = 0 if volume.format == "subvol" else volume.size
    try:
        receive(place, volume, Snapshot(**row["snapshot"]))
    except OutOfSpace as problem:
        raise Die("cannot receive new filesystem stream: out of space") from problem


@shell_command("zfs set")
def zfs_set(cluster: Cluster, node: Node, words: list[str]) -> None:
    """``zfs set PROPERTY=VALUE… DATASET``: only the limit of a container's filesystem shows anywhere."""
    place, name = _volume(cluster, node, words[-1])
    if name not in place.volumes:
        raise Die(f"cannot open '{words[-1]}': dataset does not exist")
    quota = next((word.partition("=")[2] for word in words if word.startswith("refquota=")), "none")
    place.volumes[name].size = 0 if quota == "none" else parse_size(quota)


@shell_command("zfs destroy")
def zfs_destroy(cluster: Cluster, node: Node, words: list[str]) -> None:
    """``zfs destroy [-r] VOLUME[@SNAPSHOT]``."""
    if "@" in words[-1]:
        volume, snapshot = _snapshot(cluster, node, words)
        volume.snapshots.remove(snapshot)
        return
    place, name = _volume(cluster, node, words[-1])
    if name not in place.volumes:
        raise Die(f"cannot open '{words[-1]}': dataset does not exist")
    if place.volumes[name].snapshots and "-r" not in words:
        raise Die(f"cannot destroy '{words[-1]}': volume has children\nuse '-r' to destroy the following datasets:")
    del place.volumes[name]


@shell_command("zfs snapshot")
def zfs_snapshot(cluster: Cluster, node: Node, words: list[str]) -> None:
    dataset, _at, wanted = words[-1].partition("@")
    place, name = _volume(cluster, node, dataset)
    if name not in place.volumes:
        raise Die(f"cannot open '{dataset}': dataset does not exist")
    take_snapshot(cluster, place.volumes[name], wanted)
