# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""How long the rehearsal of a rolling upgrade takes: 12 nodes, 300 guests."""

from __future__ import annotations

import json
import os
import resource
import subprocess
import sys
import tempfile
from pathlib import Path

import yaml

from pve_lab.cluster_file.generate import generate
from tools.area import CHECKOUT

NODES, GUESTS = 12, 300
MUST_BE_ZERO = ("rehearsal_lost",)
UPGRADE = ("ansible-playbook", "pve.mobility.rolling_upgrade", "-e", "auto=true", "-e", "pinned=stop")


def measure(tiny: bool = False) -> dict[str, float]:
    """``rehearsal_cpu_s`` counts all processes, and does not depend on what else the machine does."""
    cluster = generate(3, 3) if tiny else generate(NODES, GUESTS)
    cluster["node_defaults"] |= {"upgrade": 9.3, "boot": "70s"}
    with tempfile.TemporaryDirectory() as folder:
        path, report = Path(folder, "cluster.yml"), Path(folder, "report.json")
        path.write_text(yaml.safe_dump(cluster), encoding="utf-8")
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        command = [
            sys.executable,
            "-m",
            "pve_lab",
            "rehearse",
            "--speed=100",
            f"--cluster={path}",
            f"--report={report}",
            "--",
            *UPGRADE,
            *(["-e", "nodes=pve2"] if tiny else []),
        ]
        environment = {**os.environ, "ANSIBLE_PIPELINING": "1"}
        done = subprocess.run(command, cwd=CHECKOUT, env=environment, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stdout[-3000:] + done.stderr[-3000:]
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        outcome = json.loads(report.read_text(encoding="utf-8"))
    return {
        "rehearsal_wall_s": round(outcome["wall_seconds"], 1),
        "rehearsal_cpu_s": round(after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime, 1),
        "rehearsal_cluster_s": round(outcome["seconds"]),
        "rehearsal_moves": sum(len(story["path"]) - 1 for story in outcome["stories"]),
        "rehearsal_lost": len(outcome["lost"]),
    }
