# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the storages, pools and datasets of every node.

Requests: 3 for each node that is online, and 1 for each listing of volumes.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from ...api.errors import Invalid
from ...common import codec
from ...common.propstring import natural_sort_key, parse_int
from ...model.cluster.resources import Guest, Resources
from ...model.cluster.unknown import Cause
from ...model.guests.guest_config import GuestConfig
from ...model.moves.disk_move import StoredVolume, parse_stored_volume
from ...planning.storage.zfs_storage import StorageOnNode
from ..snapshot.guests import GuestReading
from ..snapshot.reader import Reader

VOLUMES = "volumes"
_PARTS = {"storages": ("storage", "storage"), "pools": ("disks/zfs", "name"), "datasets": ("scan/zfs", "pool")}
"""Path of each part below a node, and the key of its rows."""


@dataclass(slots=True)
class NodeZfs:
    """The storages, pools and datasets that one node has reported.

    :ivar rows: the rows that the node has returned, by part and name, without the parts that could not be read.
    :ivar why: the reason for each part that could not be read.
    :ivar causes: the cause of each.
    """

    rows: dict[str, dict[str, Mapping[str, Any]]] = field(default_factory=dict)
    why: dict[str, str] = field(default_factory=dict)
    causes: dict[str, Cause] = field(default_factory=dict)

    def row(self, part: str, name: str) -> Mapping[str, Any]:
        return self.rows.get(part, {}).get(name, {})


def read_nodes(reader: Reader, resources: Resources) -> dict[str, NodeZfs]:
    """Read the storages, pools and datasets of each node, sorted by name.

    Nodes that are offline have reasons only.
    """
    found = {node.name: NodeZfs() for node in resources.nodes}
    for node in resources.nodes:
        if not node.online:
            reader.give_up(node.name, "it is offline")

    def read_part(name: str, part: str, path: str, key: str) -> None:
        rows = reader.get(part, f"/nodes/{name}/{path}")
        if rows is not None:
            found[name].rows[part] = {str(row[key]): row for row in rows}

    reader.each([partial(read_part, name, part, *where) for name in found for part, where in _PARTS.items()])
    for part in _PARTS:
        for name, gap in reader.gaps(part).items():
            found[name].why[part] = gap.why.rstrip(".")
            found[name].causes[part] = gap.cause
    return found


def storage_on_nodes(answers: Mapping[str, NodeZfs], storage: str, dataset: str) -> tuple[StorageOnNode, ...]:
    """Return a storage and its dataset as each node sees them."""
    return tuple(_storage_on_node(name, answer, storage, dataset) for name, answer in answers.items())


def _storage_on_node(name: str, answers: NodeZfs, storage: str, dataset: str) -> StorageOnNode:
    pool = answers.row("pools", dataset.partition("/")[0])
    root_dataset = answers.row("datasets", dataset.partition("/")[0])
    has_dataset: bool | None = None
    why = answers.why.get("datasets", "")
    if "datasets" in answers.rows:
        has_dataset, why = dataset in answers.rows["datasets"], answers.why.get("pools", "")
    elif "zfsutils-linux not installed" in answers.why.get("pools", ""):
        has_dataset, why = False, ""
    size = parse_int(root_dataset, "size")
    reserved = round(100 - 100 * parse_int(root_dataset, "free") / size) if size else None
    return codec.from_api_row(
        StorageOnNode,
        answers.row("storages", storage),
        node=name,
        health=pool.get("health") or None,
        dataset=has_dataset,
        pool_size=parse_int(pool, "size"),
        pool_alloc=parse_int(pool, "alloc"),
        reserved=reserved,
        why=why,
        cause=answers.causes.get("datasets", Cause.OTHER),
    )


def read_volumes(reader: Reader, storage: str, nodes: Iterable[str]) -> dict[str, list[StoredVolume]]:
    """Return the volumes of a storage by node; ``reader.reasons`` has the nodes that could not list them."""
    found: dict[str, list[StoredVolume]] = {}

    def read(name: str) -> None:
        rows = reader.get(VOLUMES, f"/nodes/{name}/storage/{storage}/content")
        found[name] = [parse_stored_volume(row) for row in rows or ()]

    reader.each([partial(read, name) for name in nodes])
    return found


def read_configs(reader: Reader, guests: Iterable[Guest]) -> Iterator[tuple[Guest, GuestConfig]]:
    """Return each guest whose configuration can be read, on its current node, with that configuration."""
    reading = GuestReading(reader, guests)
    reader.each(reading.steps(reading.guests()))
    return ((guest, reading.found[guest.vmid]) for guest in reading.guests() if guest.vmid in reading.found)


def refuse_unknown_nodes(option: str, names: Iterable[str], resources: Resources, hint: str = "") -> None:
    """Check that each name in an option is a node of the cluster.

    :raises Invalid: the cluster has no node of one of these names.
    """
    known = {node.name for node in resources.nodes}
    unknown = sorted(set(names) - known, key=natural_sort_key)
    if unknown:
        listed = ", ".join(sorted(known, key=natural_sort_key))
        raise Invalid(f"{option}: the cluster has no node {', '.join(unknown)} (it has {listed}).{hint}")
