# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Processor time and memory of whole commands on 32 nodes, beside those of an earlier release on the same lab.

Time counts Ansible and all that it starts, the commands on the lab's nodes included, but not the lab's server. Memory
is that of the largest process.
"""

from __future__ import annotations

import os
import subprocess
import tempfile
from pathlib import Path

from pve_lab import node_hosts
from pve_lab.cluster_file.generate import generate
from tests.helpers.harness import Lab, controller, running_lab
from tools.area import AREA, CHECKOUT, COLLECTIONS

BASELINE = "01e07090"
PLAN = "- {hosts: localhost, gather_facts: false, tasks: [{pve.mobility.upgrade_plan: {pinned: stop}}]}\n"
COMMANDS = {
    5000: {
        "upgrade_plan": ("plan.yml",),
        "evacuate_check": ("pve.mobility.evacuate_node", "-e", "node=pve1", "-e", "pinned=stop", "--check"),
    },
    500: {"audit": ("pve.mobility.audit",)},
}
"""By the number of guests."""


def measure(tiny: bool = False) -> dict[str, float]:
    baseline = None if tiny else _baseline()
    figures: dict[str, float] = {}
    for guests, commands in COMMANDS.items():
        cluster = generate(3, 6) if tiny else generate(32, guests)
        with running_lab(cluster, 1.0, check=False) as lab, tempfile.TemporaryDirectory() as folder:
            inventory = node_hosts.write(Path(folder), lab.info["control"], cluster["nodes"])
            Path(folder, "plan.yml").write_text(PLAN, encoding="utf-8")
            for name, words in commands.items():
                seconds, megabytes = cost(lab, inventory, words, COLLECTIONS)
                figures |= {f"{name}_cpu_s": round(seconds, 1), f"{name}_rss_mb": megabytes}
                if baseline:
                    figures[f"{name}_cpu_ratio"] = round(seconds / cost(lab, inventory, words, baseline)[0], 2)
    return figures


def cost(lab: Lab, inventory: Path, words: tuple[str, ...], collections: Path) -> tuple[float, int]:
    # Without the shortcuts of the tests.
    environment = controller(lab) | {"ANSIBLE_COLLECTIONS_PATH": str(collections), "PYTHONPATH": ""}
    log = inventory.with_name("log")
    with log.open("w") as output:
        command = ["ansible-playbook", "-i", str(inventory), *words]
        process = subprocess.Popen(command, cwd=inventory.parent, env=environment, stdout=output, stderr=output)
        _pid, process.returncode, used = os.wait4(process.pid, 0)
    assert process.returncode == 0, log.read_text(encoding="utf-8")[-3000:]
    return used.ru_utime + used.ru_stime, used.ru_maxrss // 1024


def _baseline() -> Path | None:
    """Unpack the earlier release from the history, if the checkout has it."""
    parts = ("galaxy.yml", "docs", "meta", "playbooks", "plugins", "roles")
    archive = subprocess.run(["git", "archive", BASELINE, *parts], cwd=CHECKOUT, capture_output=True, check=False)
    if archive.returncode:
        print(f"  this checkout lacks commit {BASELINE}: no comparison")
        return None
    tree = AREA / "baseline/ansible_collections/pve/mobility"
    tree.mkdir(parents=True, exist_ok=True)
    subprocess.run(["tar", "-x"], input=archive.stdout, cwd=tree, check=True)
    return tree.parents[2]
