# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``zpool`` and ``zfs`` on a node: what listings say of the lab's pools, and creating filesystems."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import Any

from pve_lab.control import shell_command
from pve_lab.errors import Die
from pve_lab.pve.cluster import Cluster
from pve_lab.pve.formats import parse_size
from pve_lab.pve.node import Node
from pve_lab.pve.storage import Volume
from pve_lab.pve.storage_place import adopt_dataset
from pve_lab.pve.storage_status import Zpool, zpools
from pve_lab.zfs_stream import create_zvol, rename_volume

_VALUED = frozenset({"-o", "-t", "-s", "-S", "-d", "-V"})
Row = Mapping[str, Any]


def _arguments(words: list[str]) -> tuple[dict[str, str], list[str]]:
    """``(options with their values, the rest)``; flags have the value ``""``."""
    options: dict[str, str] = {}
    rest: list[str] = []
    queue = iter(words)
    for word in queue:
        if word in _VALUED:
            options[word] = next(queue, "")
        elif word.startswith("-"):
            options |= {f"-{letter}": "" for letter in word[1:]}
        else:
            rest.append(word)
    return options, rest


def _installed(cluster: Cluster, node: Node, program: str) -> dict[str, Zpool]:
    if not node.zfs_installed:
        raise Die(f"{program}: command not found")
    return zpools(cluster, node.name)


def _chosen(pools: Mapping[str, Zpool], names: Iterable[str]) -> list[Zpool]:
    for name in names:
        if name not in pools:
            raise Die(f"cannot open '{name}': no such pool")
    return [pools[name] for name in sorted(names or pools)]


def _table(rows: Iterable[Row], columns: str) -> str:
    return "".join("\t".join(str(row.get(name, "-")) for name in columns.split(",")) + "\n" for row in rows)


@shell_command("zpool list")
def zpool_list(cluster: Cluster, node: Node, words: list[str]) -> str:
    options, names = _arguments(words)
    rows = []
    for pool in _chosen(_installed(cluster, node, "zpool"), names):
        row = {"name": pool.name, "size": pool.size, "allocated": pool.alloc, "alloc": pool.alloc,
               "free": max(0, pool.size - pool.alloc), "capacity": 100 * pool.alloc // max(1, pool.size),
               "health": pool.health}  # fmt: skip
        rows.append(row)
    return _table(rows, options.get("-o", "name,size,alloc,free,capacity,health"))


@shell_command("zpool status")
def zpool_status(cluster: Cluster, node: Node, words: list[str]) -> str:
    _options, names = _arguments(words)
    blocks = []
    for pool in _chosen(_installed(cluster, node, "zpool"), names):
        errors = "No known data errors" if pool.health == "ONLINE" else "Unknown"
        blocks.append(f"  pool: {pool.name}\n state: {pool.health}\nconfig:\n\n\t{pool.name}\n\nerrors: {errors}\n")
    return "\n".join(blocks)


@shell_command("zfs list")
def zfs_list(cluster: Cluster, node: Node, words: list[str]) -> str:
    options, names = _arguments(words)
    kinds = set(options.get("-t", "filesystem,volume").split(","))
    rows = _snapshots(cluster, node) if "snapshot" in kinds else []
    if kinds & {"filesystem", "volume"}:
        rows = [row for row in _datasets(cluster, node) if row["type"] in kinds]
    inside = _inside(names, "-r" in options)
    known = {str(row["name"]) for row in rows}
    for name in names:
        if "@" in name and name not in known:
            raise Die(f"cannot open '{name}': dataset does not exist")
    chosen = [row for row in rows if row["name"] in names or inside(str(row["name"]).partition("@")[0])]
    if names and not chosen and not kinds & {"snapshot", "bookmark"}:
        raise Die(f"cannot open '{names[0]}': dataset does not exist")
    return _table(chosen, options.get("-o", "name,used,available,referenced,mountpoint"))


def _inside(names: list[str], recursive: bool) -> Callable[[str], bool]:
    def inside(dataset: str) -> bool:
        return not names or any(dataset == name or (recursive and dataset.startswith(f"{name}/")) for name in names)

    return inside


def _datasets(cluster: Cluster, node: Node) -> list[Row]:
    rows: list[Row] = []
    for pool in _installed(cluster, node, "zfs").values():
        free = max(0, pool.size - pool.alloc)
        for name, used in pool.datasets.items():
            rows.append({"name": name, "type": "filesystem", "used": used, "available": free, "referenced": used,
                         "mountpoint": f"/{name}"})  # fmt: skip
    for where, key, place in cluster.storages.backings():
        if where != node.name or place.kind != "zfspool" or not place.online:
            continue
        for volume in place.volumes.values():
            kind = {"type": "volume", "volsize": volume.size} if volume.format == "raw" else {"type": "filesystem"}
            origin = next((f"{key}/{other.name}@{snap.name}" for other in place.volumes.values()
                           for snap in other.snapshots if snap.guid == volume.origin), "-")  # fmt: skip
            rows.append({"name": f"{key}/{volume.name}", "used": volume.used, "available": place.avail,
                         "referenced": volume.used, "origin": origin, **kind})  # fmt: skip
    return sorted(rows, key=lambda row: str(row["name"]))


def _snapshots(cluster: Cluster, node: Node) -> list[Row]:
    return [
        {"name": f"{key}/{volume.name}@{snapshot.name}", "used": 0, "referenced": snapshot.referenced,
         "creation": int(snapshot.created), "userrefs": 0, "guid": snapshot.guid}
        for where, key, place in cluster.storages.backings() if where == node.name and place.kind == "zfspool"
        for volume in place.volumes.values() for snapshot in volume.snapshots
    ]  # fmt: skip


@shell_command("zfs get")
def zfs_get(cluster: Cluster, node: Node, _words: list[str]) -> str:
    """The lab's datasets have no properties of their own."""
    _installed(cluster, node, "zfs")
    return ""


@shell_command("zfs clone")
def zfs_clone(cluster: Cluster, node: Node, words: list[str]) -> None:
    """``zfs clone SNAPSHOT VOLUME``. The guest that gets the disk behaves inside as the one that it is of."""
    _installed(cluster, node, "zfs")
    (dataset, _at, name), new = words[0].partition("@"), words[1]
    found = {f"{key}/{volume.name}": (place, volume) for where, key, place in cluster.storages.backings()
             if where == node.name and place.kind == "zfspool" for volume in place.volumes.values()}  # fmt: skip
    place, volume = found.get(dataset, (None, None))
    snapshot = next((snap for snap in volume.snapshots if snap.name == name), None) if volume is not None else None
    if place is None or volume is None or snapshot is None:
        raise Die(f"cannot open '{words[0]}': dataset does not exist")
    if new in found:
        raise Die(f"cannot create '{new}': dataset already exists")
    leaf = new.rpartition("/")[2]
    owner = int(leaf.split("-")[1])
    place.volumes[leaf] = Volume(
        leaf, volume.content, volume.format, volume.size, 0, owner, created=cluster.engine.now,
        block_size=volume.block_size, origin=snapshot.guid, system=volume.system,
    )  # fmt: skip
    if volume.vmid in cluster.traits:
        cluster.traits[owner] = cluster.traits[volume.vmid]


@shell_command("zfs create")
def zfs_create(cluster: Cluster, node: Node, words: list[str]) -> None:
    """``zfs create [-p] [-V SIZE] DATASET``; a storage that waited for the dataset works from now on."""
    options, names = _arguments(words)
    if len(names) != 1:
        raise Die("missing filesystem argument")
    dataset = names[0]
    pools = _installed(cluster, node, "zfs")
    pool = pools.get(dataset.partition("/")[0])
    if pool is None:
        raise Die(f"cannot create '{dataset}': no such pool '{dataset.partition('/')[0]}'")
    if "-V" in options:
        create_zvol(cluster, node, dataset, parse_size(options["-V"]))
        return
    if dataset in pool.datasets:
        if "-p" in options:
            return
        raise Die(f"cannot create '{dataset}': dataset already exists")
    parts = dataset.split("/")
    parents = ["/".join(parts[:depth]) for depth in range(1, len(parts))]
    if "-p" not in options and any(parent not in pool.datasets for parent in parents):
        raise Die(f"cannot create '{dataset}': parent does not exist")
    family = [place for where, key, place in cluster.storages.backings()
              if where == node.name and place.kind == "zfspool" and key.partition("/")[0] == pool.name]  # fmt: skip
    family[0].inventory |= {name: 0 for name in (*parents, dataset) if name not in pool.datasets}
    wanted = {cluster.storages.backing_key(name) for name, item in cluster.storages.definitions().items()
              if item.type == "zfspool"}  # fmt: skip
    if dataset in wanted:
        adopt_dataset(cluster, node, dataset)


@shell_command("zfs rename")
def zfs_rename(cluster: Cluster, node: Node, words: list[str]) -> None:
    """``zfs rename [-p] VOLUME VOLUME``."""
    options, (old, new) = _arguments(words)
    if old.partition("/")[0] != new.partition("/")[0]:
        raise Die(f"cannot rename to '{new}': datasets must be within same pool")
    if "-p" in options:
        zfs_create(cluster, node, ["-p", new.rpartition("/")[0]])
    rename_volume(cluster, node, old, new)
