# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``lvs`` and ``lvextend`` on the shell of a node, for thin pools and their volumes."""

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


def _pools(cluster: Cluster, node: Node) -> dict[str, Backing]:
    places = cluster.storages.backings()
    return {key: pool for where, key, pool in places if where == node.name and pool.kind == "lvmthin" and pool.online}


def _rows(pool: Backing, options: dict[str, str]) -> Iterator[dict[str, str]]:
    """Yield the pool and its volumes. A clone counts the chunks that it shares with its base."""
    group, _slash, name = pool.name.partition("/")

    def row(lv: str, size: int, used: int, pool_lv: str, metadata: str) -> dict[str, str]:
        in_bytes = options.get("--units", "").lower() == "b"
        number, unit = (str(size), "B") if in_bytes else (f"{size / 2**30:.2f}", "g")
        text = number if "--nosuffix" in options else number + unit
        values = (lv, group, text, pool_lv, f"{100 * used / max(1, size):.2f}", metadata)
        return dict(zip(_HEADINGS, values, strict=True))

    metadata = 100 * thin_pools.metadata_used(pool) / thin_pools.metadata_size(pool)
    yield row(name, pool.size, pool.used, "", f"{metadata:.2f}")
    for volume in pool.volumes.values():
        yield row(volume.name, volume.size, min(volume.size, volume.used + volume.shared), name, "")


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
    rows = [row for pool in _pools(cluster, node).values() for row in _rows(pool, options)]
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
    pool = _pools(cluster, node).get(words[2])
    if pool is None:
        raise Exit(5, f"  Logical volume {words[2]} not found.\n")
    more = parse_size(words[1][1:].upper())
    pool.metadata_size = thin_pools.metadata_size(pool)
    if words[0] == "-L":
        pool.size += more
    else:
        pool.metadata_size += more
    return f"  Logical volume {words[2]} successfully resized.\n"
