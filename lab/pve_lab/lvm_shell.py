# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The commands of LVM on the shell of a node, for thin pools and their volumes."""

from __future__ import annotations

import getopt
import json
from collections.abc import Iterator

from pve_lab.control import BadOrder, shell_command
from pve_lab.errors import Exit
from pve_lab.pve import thin_pools
from pve_lab.pve.cluster import Cluster
from pve_lab.pve.formats import parse_size
from pve_lab.pve.node import Node
from pve_lab.pve.storage import Backing

_HEADINGS = {
    "lv_name": "LV", "vg_name": "VG", "lv_size": "LSize", "pool_lv": "Pool", "data_percent": "Data%",
    "metadata_percent": "Meta%",
}  # fmt: skip
_LVS_OPTIONS = ["noheadings", "nosuffix", "units=", "separator=", "reportformat=", "options="]
_VGS = ["--units", "b", "--nosuffix", "--reportformat", "json", "-o", "vg_name,vg_free"]
_FREE = 16 * 2**30
"""What the installer leaves free in a volume group. Here that never runs out."""


def _groups(cluster: Cluster, node: Node) -> list[str]:
    return sorted({name.partition("/")[0] for name in thin_pools.pools_on(cluster, node.name)})


def _rows(pool: Backing, options: dict[str, str]) -> Iterator[dict[str, str]]:
    """Yield the pool and its volumes. A clone counts the chunks of its base, and an inactive volume has no figure."""
    group, _slash, name = pool.name.partition("/")

    def row(lv: str, size: int, used: int | None, pool_lv: str, metadata: str) -> dict[str, str]:
        in_bytes = options.get("--units", "").lower() == "b"
        number, unit = (str(size), "B") if in_bytes else (f"{size / 2**30:.2f}", "g")
        text = number if "--nosuffix" in options else number + unit
        values = (lv, group, text, pool_lv, "" if used is None else f"{100 * used / max(1, size):.2f}", metadata)
        return dict(zip(_HEADINGS, values, strict=True))

    metadata = 100 * thin_pools.metadata_used(pool) / thin_pools.metadata_size(pool)
    yield row(name, pool.size, pool.used, "", f"{metadata:.2f}")
    for volume in pool.volumes.values():
        is_active = volume.active and not volume.name.startswith("base-")
        used = min(volume.size, volume.used + volume.shared) if is_active else None
        yield row(volume.name, volume.size, used, name, "")


@shell_command("lvs")
def lvs(cluster: Cluster, node: Node, words: list[str]) -> str:
    """``lvs [-o FIELDS] [--noheadings] [--units b] [--nosuffix] [--separator S] [--reportformat json] [VG[/LV]]``."""
    try:
        given, names = getopt.gnu_getopt(words, "o:", _LVS_OPTIONS)
    except getopt.GetoptError as error:
        raise BadOrder(f"The lab's lvs: {error}.") from None
    options = dict(given)
    fields = (options.get("-o") or options.get("--options") or ",".join(_HEADINGS)).split(",")
    if not set(fields) <= _HEADINGS.keys():
        raise BadOrder(f"The lab's lvs only has the fields {', '.join(_HEADINGS)}.")
    rows = [row for pool in thin_pools.pools_on(cluster, node.name).values() for row in _rows(pool, options)]
    rows.sort(key=lambda row: (row["vg_name"], row["lv_name"]))
    if names:
        rows = [row for row in rows if {row["vg_name"], f"{row['vg_name']}/{row['lv_name']}"}.intersection(names)]
        if not rows:
            raise Exit(5, f'  Failed to find logical volume "{names[0]}"\n')
    if options.get("--reportformat") == "json":
        return json.dumps({"report": [{"lv": [{name: row[name] for name in fields} for row in rows]}]}) + "\n"
    if "--noheadings" not in options:
        rows.insert(0, _HEADINGS)
    separator = options.get("--separator")
    widths = {name: 0 if separator else max((len(row[name]) for row in rows), default=0) for name in fields}
    lines = ((separator or " ").join(row[name].ljust(widths[name]) for name in fields) for row in rows)
    return "".join(f"  {line}\n" for line in lines)


@shell_command("lvextend")
def lvextend(cluster: Cluster, node: Node, words: list[str]) -> str:
    """``lvextend --poolmetadatasize|-L +SIZE VG/POOL``. The volume group always has room."""
    if len(words) != 3 or words[0] not in ("--poolmetadatasize", "-L") or not words[1].startswith("+"):
        raise BadOrder("The lab only has lvextend --poolmetadatasize|-L +SIZE VG/POOL.")
    pool = thin_pools.pools_on(cluster, node.name).get(words[2])
    if pool is None:
        raise Exit(5, f"  Logical volume {words[2]} not found.\n")
    more = parse_size(words[1][1:].upper())
    pool.metadata_size = thin_pools.metadata_size(pool)
    if words[0] == "-L":
        pool.size += more
    else:
        pool.metadata_size += more
    return f"  Logical volume {words[2]} successfully resized.\n"


@shell_command("vgs")
def vgs(cluster: Cluster, node: Node, words: list[str]) -> str:
    """List the volume groups that have a thin pool."""
    if words != _VGS:
        raise BadOrder(f"The lab only has vgs {' '.join(_VGS)}.")
    rows = [{"vg_name": group, "vg_free": str(_FREE)} for group in _groups(cluster, node)]
    return json.dumps({"report": [{"vg": rows}]}) + "\n"


@shell_command("lvcreate")
def lvcreate(cluster: Cluster, node: Node, words: list[str]) -> str:
    """``lvcreate --type thin-pool -L SIZE -n POOL [--chunksize 64k] [--yes] VG``."""
    try:
        given, groups = getopt.gnu_getopt(words, "L:n:", ["type=", "chunksize=", "yes"])
    except getopt.GetoptError as error:
        raise BadOrder(f"The lab's lvcreate: {error}.") from None
    options = dict(given)
    if options.get("--type") != "thin-pool" or not {"-L", "-n"} <= options.keys() or len(groups) != 1:
        raise BadOrder("The lab only has lvcreate --type thin-pool -L SIZE -n POOL VG.")
    group, pool = groups[0], options["-n"]
    if group not in _groups(cluster, node):
        raise Exit(5, f'  Volume group "{group}" not found\n')
    name = f"{group}/{pool}"
    if name in thin_pools.pools_on(cluster, node.name):
        raise Exit(5, f'  Logical Volume "{pool}" already exists in volume group "{group}"\n')
    cluster.storages.add_backing(name, Backing(name, parse_size(options["-L"].upper()), kind="lvmthin"), node.name)
    return f'  Logical volume "{pool}" created.\n'


@shell_command("lvremove")
def lvremove(cluster: Cluster, node: Node, words: list[str]) -> str:
    """``lvremove --yes VG/LV``. A pool goes with its volumes."""
    if len(words) != 2 or words[0] != "--yes":
        raise BadOrder("The lab only has lvremove --yes VG/LV.")
    name = words[1]
    volume = name.partition("/")[2]
    if pool := thin_pools.pools_on(cluster, node.name).get(name):
        cluster.storages.remove_backing(pool, node.name)
    elif pool := thin_pools.pool_with(cluster, node.name, name):
        del pool.volumes[volume]
    else:
        raise Exit(5, f'  Failed to find logical volume "{name}"\n')
    return f'  Logical volume "{volume}" successfully removed.\n'
