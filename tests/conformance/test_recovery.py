# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A recovery by hand goes in the lab as it went on a genuine cluster."""

from __future__ import annotations

import json
from pathlib import Path

from pve_lab.control import execute
from tests.integration.recovery_case import DISK, bring_back, copies, datasets, dead, vm

HERE = Path(__file__).parent
GUESTS = {
    401: vm(),
    402: {"node": "pve1", "type": "ct", "disk": DISK, "replicate": copies(pve2="3m", pve3="2m")},
    404: vm(),
}


def recorded(name):
    return json.loads((HERE / "recovery" / f"recover-{name}.json").read_text(encoding="utf-8"))


def replay(lab, name):
    record = recorded(name)
    request = record["request"]
    answer = lab.request(request["method"], request["path"], request["params"], node="pve2")
    assert (answer.status, answer.reason) == (record["status"], record["reason"]), name
    return answer, record


def same_jobs(lab, name):
    def facts(rows):
        return {
            row["id"]: (row["source"], row["target"], row["fail_count"], bool(row["last_sync"]), bool(row["next_sync"]))
            for row in rows
            if int(row["guest"]) in (401, 402)
        }

    answer, record = replay(lab, name)
    assert facts(answer.data) == facts(record["body"]["data"]), name


def test_the_story_of_the_recordings():
    lab = dead(GUESTS)
    pve2 = lab.cluster.nodes["pve2"]
    for name in ("config-of-dead-node", "migrate-from-dead-node", "create-same-id", "job-disable"):
        replay(lab, name)
    for record in map(recorded, ("copy-config", "move-config")):
        done = execute(lab.cluster, pve2, ["sh", "-c", record["command"]])
        assert done == {"exit": record["rc"], "output": record["stderr"]}
    execute(lab.cluster, pve2, ["mv", "/etc/pve/nodes/pve1/qemu-server/404.conf", "/etc/pve/nodes/pve2/qemu-server/"])
    same_jobs(lab, "status-after-move")
    lab.advance(300)
    same_jobs(lab, "status-old-node-dead")
    bring_back(lab)
    same_jobs(lab, "status-resynced")
    lines = recorded("data-resynced-pve1")["stdout"].splitlines()
    survived = {vmid for vmid in GUESTS if f"{vmid}: newer, only on pve1" in lines}
    assert {disk.vmid for disk in datasets(lab, "pve1").values() if disk.dirty} == survived == {404}
