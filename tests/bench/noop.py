# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What tasks with nothing to do cost: CPU time of Ansible and all that it starts, against as many of its own ``ping``.

Aim at no more than 0.4. A loop that logs in through the inventory may take 1.2 times as long as with a token.
"""

from __future__ import annotations

import json
import resource
import tempfile
import time
from collections.abc import Mapping
from pathlib import Path
from statistics import median
from typing import Any

from tests.bench import peers
from tests.bench.cluster import CLUSTER
from tests.helpers.harness import Lab, play, running_lab
from tests.integration.api.site import Site, ok
from tools.area import COLLECTIONS

TASKS = 20
ITEMS = 30
ROUNDS = 5


def measure(tiny: bool = False) -> dict[str, float]:
    peer, tasks = (None, 2) if tiny else (peers.fetch(), TASKS)
    with running_lab(CLUSTER, check=False) as lab:
        ping = _seconds(lab, tasks, "ansible.builtin.ping", {})
        ours = _seconds(lab, tasks, "pve.mobility.migrate", {"guest": 100, "target": "pve1"})
        figures = {"noop_ping_cpu_s": round(ping, 2), "noop_task_cpu_ratio": round(ours / ping, 2)}
        figures |= _loops(lab, 2 if tiny else ITEMS, 1 if tiny else ROUNDS)
        if peer is not None:
            options = {**peers.connection(lab), "vmid": 100, "node": "pve1", "migrate": True}
            figures["peer_noop_task_cpu_ratio"] = round(_seconds(lab, tasks, peers.MODULE, options, peer) / ping, 2)
    return figures


def _loops(lab: Lab, items: int, rounds: int) -> dict[str, float]:
    """Compare the medians of a playbook with one loop, which runs with a token and without one in turn."""
    task = {"pve.mobility.migrate": {"guest": 100, "target": "pve1"}, "loop": list(range(items))}
    seconds: dict[str, list[float]] = {"token": [], "login": []}
    with tempfile.TemporaryDirectory() as folder:
        site = Site(lab, Path(folder))
        for _round in range(rounds):
            for name, credentials in (("token", lab.environment), ("login", {})):
                site.forget()
                started = time.monotonic()
                ok(site.play(task, environment={"PYTHONPATH": "", **credentials}))
                seconds[name].append(time.monotonic() - started)
        ratio = median(seconds["login"]) / median(seconds["token"])
        return {"noop_loop_login_ratio": round(ratio, 2), "noop_loop_ssh_commands": len(site.asked)}


def _seconds(lab: Lab, times: int, module: str, options: Mapping[str, Any], collections: Path = COLLECTIONS) -> float:
    """CPU seconds of a playbook that does the same thing many times."""
    tasks = [{"name": f"Task {number}", module: dict(options)} for number in range(times)]
    with tempfile.TemporaryDirectory() as folder:
        playbook = Path(folder) / "noop.yml"
        playbook.write_text(json.dumps([{"hosts": "all", "gather_facts": False, "tasks": tasks}]), encoding="utf-8")
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        # Without the tests' shortcuts, Ansible and its modules start as they do for users, and as children of ours.
        outcome = play(playbook, lab, environment={"ANSIBLE_COLLECTIONS_PATH": str(collections), "PYTHONPATH": ""})
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
    assert outcome.code == 0 and f"ok={times} " in outcome, outcome.text
    assert "changed=0 " in outcome, outcome.text
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
