# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""How long a drain is foretold to take, against how long it takes in the lab."""

from __future__ import annotations

import tempfile
from collections.abc import Iterator
from pathlib import Path
from statistics import median
from typing import Any

from ansible_collections.pve.mobility.plugins.module_utils.execution.drain.drain import run
from ansible_collections.pve.mobility.plugins.module_utils.execution.drain.request import from_options
from tests.helpers.client import Lab
from tests.helpers.inprocess import LabSession

NODES = ("pve1", "pve2", "pve3", "pve4")
LINKS = ("1Gbit", "10Gbit", "25Gbit")
ZFS = {"storage": "tank", "size": "32G", "used": "8G", "write_rate": "500K"}
KINDS: dict[str, list[dict[str, Any]]] = {
    "small_idle": [{"memory": f"{size}G", "disk": "shared:8G"} for size in (1, 1, 2, 2, 2, 4)],
    "large_busy": [
        {"memory": f"{size}G", "memory_used": f"{size * 3 // 4}G", "dirty_rate": rate, "disk": "shared:64G"}
        for size, rate in ((32, "30M"), (48, "100M"), (64, "200M"))
    ],
    "replicated": [{"memory": f"{size}G", "disk": ZFS, "replicate": True} for size in (2, 4, 4, 8)],
}


def cluster(guests: list[dict[str, Any]], link: str) -> dict[str, Any]:
    """The same guests on each node; the replicas of one are on the next."""
    rows = {}
    for number, node in enumerate(NODES):
        for index, guest in enumerate(guests):
            row = {"node": node, "name": f"guest{index}", **guest}
            if "replicate" in row:
                row["replicate"] = {NODES[(number + 1) % len(NODES)]: {"schedule": "*/15", "last_sync": "5m"}}
            rows[100 * (number + 1) + index] = row
    return {
        "name": "bench",
        "node_defaults": {"memory": "1T", "link_speed": link},
        "nodes": list(NODES),
        "storages": {
            "shared": {"type": "rbd", "pool": "vms", "content": "images,rootdir", "size": "90T"},
            "tank": {"type": "zfspool", "pool": "tank", "content": "images,rootdir", "size": "20T"},
        },
        "guests": rows,
    }


def drains(description: dict[str, Any]) -> Iterator[tuple[float, float]]:
    """Seconds foretold and measured of one node after the other. Of the first, no migration has been seen before."""
    lab = Lab.from_dict(description)
    lab.advance(30.0)
    session = LabSession(lab)
    for node in NODES[:3]:
        with tempfile.TemporaryDirectory() as folder:
            journal = str(Path(folder) / "drain.jsonl")
            request = from_options({"node": node, "journal": journal, "accept": ["node-drained"]})
            foretold = run(session, request, check=True)["summary"]["seconds"]
            result = run(session, request)
        assert result["empty"], result["left"]
        yield foretold, result["duration_s"]
        lab.advance(60.0)


def measure(tiny: bool = False) -> dict[str, float]:
    figures: dict[str, float] = {}
    every: list[float] = []
    for kind, guests in KINDS.items():
        errors = []
        for link in LINKS[-1:] if tiny else LINKS:
            for number, (foretold, measured) in enumerate(drains(cluster(guests[:1] if tiny else guests, link))):
                print(f"  {kind:12} {link:7} drain {number}: foretold {foretold:6.0f} s, took {measured:6.0f} s")
                errors.append(abs(foretold - measured) / measured)
        every += errors
        figures[f"foretold_error_{kind}"] = round(median(errors), 3)
    return figures | {"foretold_error": round(median(every), 3)}
