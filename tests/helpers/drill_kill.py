# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A failover drill of 50 guests, killed at a random moment and run again: nothing of it must remain.

``PYTHONPATH=build/collections python -m tests.helpers.drill_kill 100 [SEED]`` tries it a hundred times.
"""

from __future__ import annotations

import random
import sys
from collections import Counter
from collections.abc import Callable
from functools import cache
from typing import Any

from ansible_collections.pve.mobility.plugins.module_utils.execution.failover.drill import DrillRequest, run
from ansible_collections.pve.mobility.plugins.module_utils.work.report import SILENT
from tests.helpers.client import Lab
from tests.helpers.inprocess import Killed, LabSession, LineHost

GUESTS = 50


def cluster() -> dict[str, Any]:
    """Fifty guests, every fifth a container, each with a replica; and one that is none of the drill's business."""
    disk = {"storage": "tank", "size": "4G", "used": "200M"}
    guests: dict[int, dict[str, Any]] = {
        9_000_500: {"node": "pve2", "name": "drill-500", "memory": "512M", "disk": disk},
    }
    for number in range(GUESTS):
        kind = {"type": "ct"} if number % 5 == 0 else {"agent": 1, "startup": f"order={number % 3}"}
        nodes = [f"pve{1 + (number + step) % 3}" for step in (0, 1)]
        guests[100 + number] = {
            "node": nodes[0], "name": f"g{number}", "memory": "512M", "disk": disk, "replicate": [nodes[1]],
            "boot_time": f"{5 + number % 7}s", **kind,
        }  # fmt: skip
    return {
        "name": "drill",
        "nodes": ["pve1", "pve2", "pve3"],
        "storages": {"tank": {"type": "zfspool", "pool": "tank", "content": "images,rootdir", "size": "1T"}},
        "guests": guests,
    }


def everything(lab: Lab) -> set[str]:
    """Return the files below /etc/pve, with the jobs in them, the volumes, and the guests that run."""
    found = {f"file {path}" for path, _text in lab.cluster.fs.items()}
    found |= {f"{path}: {text}" for path, text in lab.cluster.fs.items() if path.endswith(".cfg")}
    found |= {
        f"{node} {key}/{name} with {len(volume.snapshots)} snapshots"
        for node, key, place in lab.cluster.storages.backings()
        for name, volume in place.volumes.items()
    }
    found |= {f"{job} fails" for node in lab.cluster.nodes.values() for job, state in node.replication_state.items()
              if state["fail_count"]}  # fmt: skip
    return found | {f"{vmid} runs on {node.name}" for node in lab.cluster.nodes.values() for vmid in node.running}


def drill(lab: Lab, step: Callable[[], None] | None = None, check: bool = False, **options: Any) -> dict[str, Any]:
    """Run one. :param step: called before and after each request and command."""
    note = step or (lambda: None)
    session = LabSession(lab, lambda _number: note(), lambda _number: note())
    request = DrillRequest(**{"guests": {"names": "g*"}, "parallel": 16, **options})
    return run(session, request, SILENT, LineHost(lab, step=note), check)


def killed(seed: int, steps: int) -> tuple[set[str], set[str], dict[str, Any]]:
    """Return what is there after the second run and was not before, what is missing, and the result of that run."""
    dice = random.Random(seed)
    lab = Lab.from_dict(cluster())
    lab.advance(30.0)
    before, left = everything(lab), dice.randint(1, steps)

    def stop() -> None:
        nonlocal left
        left -= 1
        if not left:
            raise Killed

    try:
        drill(lab, stop)
    except Killed:
        lab.advance(dice.choice((0.0, 1.0, 7.0, 40.0)))
    result = drill(lab)
    # One run of each job after the clones have gone clears the target (docs/proxmox-ve.md §6.9).
    lab.advance(1000.0)
    after = everything(lab)
    return after - before, before - after, result


@cache
def steps() -> int:
    """Return how often a whole drill can be killed."""
    lab, seen = Lab.from_dict(cluster()), Counter[str]()
    lab.advance(30.0)
    drill(lab, lambda: seen.update(["step"]))
    return seen["step"]


def main(runs: int = 100, seed: int = 0) -> int:
    total, bad = steps(), 0
    removed = 0
    for number in range(seed, seed + runs):
        new, gone, result = killed(number, total)
        removed += len(result["removed"])
        if new or gone or result["problems"]:
            bad += 1
            print(f"seed {number}: left {sorted(new)}, missing {sorted(gone)}, {result['problems']}")
    print(f"{runs} drills of {GUESTS} guests killed at one of {total} moments: {removed} temporary guests were left and"
          f" removed by the next drill, {bad} runs with anything left over")  # fmt: skip
    return int(bad > 0)


if __name__ == "__main__":
    sys.exit(main(*map(int, sys.argv[1:])))
