# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Failures that are easy to miss are named with their cause, and advice fits the guest's storage."""

import errno
import fcntl
import os
import re
import shlex

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.clock import Clock
from ansible_collections.pve.mobility.plugins.module_utils.model.replication.jobs import ReplicationJob
from ansible_collections.pve.mobility.plugins.module_utils.model.replication.replica_failure import explain_failure
from ansible_collections.pve.mobility.plugins.module_utils.work.claims import Claim, Claims
from tests.helpers.by_token import audit, succeeds, task
from tests.helpers.client import Lab
from tests.helpers.harness import play, running_lab, webhook
from tests.helpers.recovery_case import alive, bring_back, kill, recover, vm

BOTH = {"content": "images,rootdir", "size": "1T"}
THIN = {"type": "lvmthin", "vgname": "pve", "thinpool": "data"} | BOTH
ZFS = {"type": "zfspool", "pool": "tank"} | BOTH
NAS = {"type": "nfs", "server": "10.0.0.9", "export": "/x"} | BOTH


def start(storages, guest, **more):
    document = {"nodes": ["pve1", "pve2", "pve3"], "storages": storages, "guests": {100: {"node": "pve1"} | guest}}
    lab = Lab.from_dict(document | more)
    lab.advance(20)
    return lab


def test_a_claim_survives_the_look_of_another_task_on_nfs(monkeypatch):
    local_flock = fcntl.flock

    def flock(descriptor, operation):
        if fcntl.fcntl(descriptor, fcntl.F_GETFL) & os.O_ACCMODE == os.O_RDONLY:
            raise OSError(errno.EBADF, os.strerror(errno.EBADF))
        local_flock(descriptor, operation)

    monkeypatch.setattr(fcntl, "flock", flock)
    one, other = Claims(Clock(), ["pve1"]), Claims(Clock(), ["pve1"])
    claim = Claim(100, "dns", "pve1", "pve2", ran=True, stops=True)
    with one.turn():
        one.add(claim)
    assert other.of_others() == other.of_others() == [claim]
    one.close()
    assert other.of_others() == []


def test_a_target_that_is_off_is_the_cause_also_with_a_migration_network():
    network = {"node_defaults": {"address": "10.0.0.1<n>"}, "datacenter": {"migration": {"network": "10.0.0.0/24"}}}
    lab = kill(start({"tank": ZFS}, {"disk": "tank:4G", "replicate": ["pve2"]}, **network), "pve2", 1200)
    (row,) = succeeds(lab, "replication_info")["jobs"]
    assert explain_failure(ReplicationJob("100-0", 100, "pve1", "pve2"), row["cause"]).kind == "network"


@pytest.mark.parametrize(("storage", "advised"), [(THIN, False), (ZFS, True)])
def test_replication_is_only_advised_on_zfs(storage, advised):
    lab = start({"data": storage}, {"disk": "data:4G", "snapshots": ["old"], "ha": True})
    remedies = {row["id"]: row["remedy"] for row in task(lab, "migrate", guest="100", target="pve2")["findings"]}
    remedies |= {found.id: found.remedy for found in audit(lab)}
    assert ["replicate" in remedies[name] for name in ("snapshot-live", "ha-local-disk")] == [advised] * 2


@pytest.mark.parametrize("sign", ["task", "copy"])
def test_the_loss_counts_until_a_node_that_came_back_briefly_has_died_again(sign, monkeypatch):
    lab = alive({100: vm(), 101: vm(running=False)})
    lab.advance(600)
    first_death = int(lab.get("/nodes/pve1/time")["time"])
    bring_back(kill(lab, seconds=600))
    if sign == "task":
        lab.wait_task(lab.post("/nodes/pve1/qemu/101/status/start"))
    else:
        lab.post("/nodes/pve1/replication/101-0/schedule_now")
        lab.advance(300)
    kill(lab, seconds=60)
    last_seen = "ansible_collections.pve.mobility.plugins.module_utils.execution.node.last_seen"
    monkeypatch.setattr(f"{last_seen}.first_missed_report", lambda *_given: first_death)
    result = recover(lab, check=True)
    assert result["died_at"] >= first_death + 800
    assert result["guests"][0]["loss_s"] >= 600 + 600 + 800


@pytest.mark.parametrize("third", [{"nas": NAS}, {"usb": THIN | {"vgname": "usb", "nodes": ["pve1"]}}])
def test_a_container_changes_its_type_of_storage_by_the_way_that_is_named(third):
    storages = {"tank": ZFS | {"nodes": ["pve1"]}, "thin": THIN | {"nodes": ["pve2"]}} | third
    lab = start(storages, {"type": "ct", "disk": "tank:4G"})
    move = {"guest": "100", "target": "pve2"}
    refused = task(lab, "migrate", **move, target_storage="thin")
    (remedy,) = (row["remedy"] for row in refused["findings"] if row["id"] == "format-mismatch")
    first, *last = (
        dict(word.split("=") for word in shlex.split(command) if "=" in word)
        for command in re.findall("`(.*?)`", remedy)
    )
    succeeds(lab, "move_disk", **first)
    mapping = re.search(r"target_storage=(\S+)", remedy)
    succeeds(lab, "migrate", **move, **({"target_storage": mapping[1]} if mapping else {}))
    for options in last:
        lab.advance(20)
        succeeds(lab, "move_disk", **options)
    assert lab.get("/nodes/pve2/lxc/100/config")["rootfs"].startswith("thin:")


def test_a_notification_says_first_whether_the_work_has_failed_and_why():
    cluster = {"nodes": ["pve1", "pve2"], "storages": {"tank": ZFS}}
    with running_lab(cluster) as lab, webhook() as (url, messages):
        for playbook, variables in (
            ("drain_storage", {"storage": "tank"}),
            ("drain_storage", {"storage": "nosuch"}),
            ("failover_drill", {"guests": "nobody"}),
        ):
            play(f"pve.mobility.{playbook}", lab, variables=variables | {"pve_notify_url": url})
    assert [message["text"].partition(":")[0] for message in messages] == ["OK", "Failed", "Failed"]
    assert "does not exist" in messages[1]["text"] and "\n" in messages[2]["text"]
