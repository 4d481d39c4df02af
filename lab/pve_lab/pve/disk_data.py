# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The content of volumes, by the paths that they have on a node. One text stands for all blocks of a volume."""

from __future__ import annotations

from typing import TYPE_CHECKING

from pve_lab.errors import Exit
from pve_lab.pve import thin_pools, zfs
from pve_lab.pve.storage import Volume

if TYPE_CHECKING:
    from pve_lab.pve.cluster import Cluster
    from pve_lab.pve.node import Node

_FOLDERS = {"images/": "", "template/cache/": "vztmpl/", "template/iso/": "iso/", "import/": "import/"}
"""How the name of a volume starts, by its folder in a storage (pve-storage Plugin.pm:get_subdir)."""
_BLOCK = 4096


def read_disk(cluster: Cluster, node: Node, path: str) -> str:
    """:raises Exit: the path leads to no volume."""
    return _open(cluster, node, path).data


def write_disk(cluster: Cluster, node: Node, path: str, data: str) -> None:
    """Replace the content of a volume. A template, a disc or an image to import is created.

    :raises Exit: the path leads to no volume.
    """
    volid = _file_of_storage(cluster, path)
    storage, _colon, name = volid.partition(":")
    content = name.partition("/")[0]
    if content in {"vztmpl", "iso", "import"} and cluster.storages.find(volid, node.name) is None:
        form = "tgz" if content == "vztmpl" else name.rpartition(".")[2]
        cluster.storages.alloc(storage, node.name, Volume(name, content, form, 2**20, _BLOCK))
    volume = _open(cluster, node, path)
    volume.data = data
    volume.dirty += _BLOCK


def _open(cluster: Cluster, node: Node, path: str) -> Volume:
    if volid := _file_of_storage(cluster, path):
        volume = cluster.storages.find(volid, node.name)
    elif path.startswith("/dev/") and not path.startswith("/dev/zvol/"):
        volume = _thin_volume(cluster, node, path.removeprefix("/dev/"))
    else:
        is_zvol = path.startswith("/dev/zvol/")
        name = path.removeprefix("/dev/zvol/") if is_zvol else path.rpartition("/")[0].removeprefix("/")
        dataset = zfs.find(cluster, node, name)
        volume = dataset.volume if dataset is not None and is_zvol == (dataset.kind == "volume") else None
    if volume is None:
        raise Exit(1, f"dd: failed to open '{path}': No such file or directory\n")
    return volume


def _thin_volume(cluster: Cluster, node: Node, name: str) -> Volume | None:
    """:param name: ``VG/LV``."""
    pool = thin_pools.pool_with(cluster, node.name, name)
    return pool.volumes[name.partition("/")[2]] if pool is not None else None


def _file_of_storage(cluster: Cluster, path: str) -> str:
    """Return the volume ID; empty if the path is in no storage's folder."""
    for storage, section in cluster.storages.definitions().items():
        base = section.values.get("path", f"/mnt/pve/{storage}")
        for folder, start in _FOLDERS.items():
            if path.startswith(f"{base}/{folder}"):
                return f"{storage}:{start}{path.removeprefix(f'{base}/{folder}')}"
    return ""
