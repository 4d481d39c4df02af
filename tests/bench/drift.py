# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Processor time and memory of the playbooks export and drift on 32 nodes, beside a full ``cluster_info``."""

from __future__ import annotations

import tempfile
from pathlib import Path

from pve_lab import node_hosts
from pve_lab.cluster_file.generate import generate
from tests.bench.controller import cost
from tests.helpers.harness import running_lab
from tools.area import COLLECTIONS

SNAPSHOT = "- {hosts: localhost, gather_facts: false, tasks: [{pve.mobility.cluster_info: {subset: all}}]}\n"
COMMANDS = {
    "cluster_info": ("snapshot.yml",),
    "export": ("pve.mobility.export",),
    "drift": ("pve.mobility.drift", "-e", "@cluster.yml", "-e", "report=drift.html"),
}


def measure(tiny: bool = False) -> dict[str, float]:
    large = _costs(3, 6) if tiny else _costs(32, 5000)
    small = large if tiny else _costs(32, 500)
    figures: dict[str, float] = {}
    for name in ("export", "drift"):
        seconds, megabytes = large[name]
        figures |= {
            f"{name}_cpu_s": round(seconds, 1),
            f"{name}_rss_mb": megabytes,
            f"{name}_cpu_over_cluster_info": round(seconds / large["cluster_info"][0], 2),
            f"{name}_cpu_5000_over_500": round(seconds / small[name][0], 1),
        }
    return figures


def _costs(nodes: int, guests: int) -> dict[str, tuple[float, int]]:
    with running_lab(generate(nodes, guests), 1.0, check=False) as lab, tempfile.TemporaryDirectory() as folder:
        inventory = node_hosts.write(Path(folder), lab.info["control"], [])
        Path(folder, "snapshot.yml").write_text(SNAPSHOT, encoding="utf-8")
        return {name: cost(lab, inventory, words, COLLECTIONS) for name, words in COMMANDS.items()}
