# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A recovery by hand goes in the lab as it went on a genuine cluster."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from pve_lab.control import execute
from tests.helpers.recovery_case import DISK, alive, bring_back, copies, datasets, dead, kill, recover, running, vm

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
    answer = lab.request(request["method"], request["path"], request["params"], node=request["sent_to_node"])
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


def same_service(lab, name, sid):
    answer, record = replay(lab, name)
    ours, theirs = (
        next(row["status"] for row in rows if row.get("sid") == sid).replace("starting", "started")
        for rows in (answer.data, record["body"]["data"])
    )
    assert ours == theirs, name


def shared(node, **more):
    return vm(node=node, disks={"scsi0": "nas:1G"}, replicate=[], **more)


@pytest.mark.parametrize(
    ("story", "status", "sid", "guest", "target"),
    [
        ("ha", "status-after", "vm:404", vm(), "pve2"),
        ("ha-lxc", "status", "ct:402", GUESTS[402] | {"node": "pve2", "replicate": copies(pve1="3m")}, "pve1"),
        ("ha-unfenced", "status-after", "vm:410", shared("pve3"), "pve1"),
    ],
)
def test_ha_recovers_a_guest_that_is_added_after_the_death(story, status, sid, guest, target):
    vmid = int(sid[3:])
    lab = kill(
        alive({vmid: guest, 130: shared(target, ha=True)}, ha={"settled": True, "master": target}), guest["node"]
    )
    for step in ("add-ignored", "rule", "set-started"):
        replay(lab, f"{story}-{step}")
    lab.advance(80)
    same_service(lab, f"{story}-{status}", sid)
    assert (vmid, target) in running(lab)


@pytest.mark.runs_twice
def test_ha_starts_a_guest_of_a_node_that_is_only_cut_off_a_second_time():
    lab = alive({410: shared("pve3"), 130: shared("pve2", ha=True)}, ha={"settled": True})
    lab.cluster.cut_off(lab.cluster.nodes["pve3"])
    lab.advance(20)
    for step in ("add-ignored", "rule", "set-started"):
        replay(lab, f"ha-unfenced-{step}")
    lab.advance(160)
    same_service(lab, "ha-cut-off-status", "vm:410")
    assert running(lab) == [(130, "pve2"), (410, "pve1"), (410, "pve3")]


def test_ha_without_a_rule_chooses_the_node_without_a_replica():
    lab = dead({403: vm(), 130: shared("pve2", ha=True)}, ha={"settled": True})
    replay(lab, "ha-add")
    lab.advance(270)
    same_service(lab, "ha-wrong-node-status", "vm:403")
    for name, keys in (("tasks", ("type", "status")), ("job", ("source", "target", "fail_count", "error"))):
        answer, record = replay(lab, f"ha-wrong-node-{name}")
        assert [answer.data[0][key] for key in keys] == [record["body"]["data"][0][key] for key in keys]
    lab.advance(300)
    first = lab.request("GET", "/nodes/pve3/tasks", {"vmid": 403}, node="pve3").data[-1]
    assert first["status"] == recorded("ha-wrong-node-start.task-status")["body"]["data"]["exitstatus"]


def test_ha_stands_still_while_a_guest_to_fence_is_elsewhere():
    lab = dead({130: shared("pve1", ha=True), 131: shared("pve3", ha=True), 403: vm()}, ha={"settled": True})
    paths = [f"/etc/pve/nodes/{node}/qemu-server/130.conf" for node in ("pve1", "pve3")]
    execute(lab.cluster, lab.cluster.nodes["pve2"], ["mv", *paths])
    lab.advance(300)
    replay(lab, "ha-add")
    lab.advance(30)
    for sid in ("vm:130", "vm:403"):
        same_service(lab, "ha-stuck-status", sid)
    assert "ha-manager remove vm:130" in recover(lab)["msg"]
    replay(lab, "ha-stuck-remove")
    lab.advance(60)
    assert lab.cluster.guest(403).node != "pve1"
