# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A guest that would survive the loss of its node before a task survives it after a green one."""

import pytest

from tests.helpers import drift_case
from tests.helpers.by_token import failing, fails, succeeds, task
from tests.helpers.client import Lab
from tests.helpers.failover import survives
from tests.helpers.wire import scratch

pytestmark = pytest.mark.always
ZFS = {"type": "zfspool", "content": "images,rootdir", "sparse": True, "size": "1T"}
BLIND = [("/vms", name) for name in ("VM.Audit", "VM.Config.Disk")]
BLIND += [("/storage", "Datastore.Audit"), ("/storage", "Datastore.AllocateSpace")]


@pytest.fixture(autouse=True)
def _own_folder():
    with scratch():
        yield


def cluster(replicas=("pve2", "pve3"), rules=None, nodes=3, disk="tank:1G", ha=True):
    guest = {"node": "pve1", "name": "db", "memory": "1G", "disk": disk, "ha": ha, "replicate": list(replicas)}
    storages = {"tank": ZFS | {"pool": "tank"}, "fast": ZFS | {"pool": "fast"}, "ceph": {"type": "rbd", "pool": "vms"}}
    rule = {"type": "node-affinity", "resources": ["vm:100"], "strict": True}
    lab = Lab.from_dict(
        {
            "nodes": [f"pve{number + 1}" for number in range(nodes)],
            "storages": storages,
            "guests": {100: guest},
            "ha": {"settled": True, "rules": {name: rule | more for name, more in (rules or {}).items()}},
        }
    )
    lab.advance(240)
    return lab


def targets(lab):
    return sorted(job["target"] for job in lab.get("/cluster/replication") if not job.get("remove_job"))


def allowed(lab):
    return [sorted(rule["nodes"].split(",")) for rule in lab.get("/cluster/ha/rules")]


def policy(lab, *replicas, **options):
    return task(
        lab, "replication_policy", rules=[{"guests": {"listed": ["100"]}, "replicas": list(replicas)}], **options
    )


def writes(lab, run):
    """Return the targets of the jobs and the nodes of the rules, after each request of a run."""
    seen = []
    run(lambda: seen.append((targets(lab), allowed(lab))))
    return seen


@pytest.mark.parametrize(
    ("rules", "is_refused"),
    [
        ({}, True),
        ({"own": {"nodes": ["pve1", "pve2", "pve3"]}}, True),
        ({"own": {"nodes": ["pve1", "pve3"]}}, False),
        ({"own": {"nodes": ["pve1", "pve3"], "strict": False}}, False),
        ({"own": {"nodes": ["pve1:2", "pve3:1", "pve2"]}}, False),
        ({"own": {"nodes": ["pve1:2", "pve2:1", "pve3"]}}, True),
    ],
)
def test_a_replica_stays_while_ha_may_choose_its_node(rules, is_refused):
    lab = cluster(rules=rules)
    result = task(lab, "replication_job", guest="db", replicas=["pve1", "pve3"])
    assert [found["id"] for found in result.get("findings", ())] == ["ha-failover-lost"] * is_refused
    assert targets(lab) == (["pve2", "pve3"] if is_refused else ["pve3"])


def test_a_weakness_that_the_guest_had_before_refuses_nothing():
    lab = cluster(nodes=4)
    succeeds(lab, "replication_job", guest="db", replicas=["pve1", "pve3"])
    assert targets(lab) == ["pve3"]


def test_the_only_replica_that_is_online_stays():
    lab = cluster(nodes=4, rules={"own": {"nodes": ["pve1", "pve2", "pve3"]}})
    lab.cluster.power_off(lab.cluster.nodes["pve3"])
    lab.advance(240)
    assert "ha-failover-lost" in fails(lab, "replication_job", guest="db", state="absent", target="pve2")


def test_a_policy_moves_a_replica_without_a_moment_of_risk():
    def after(runs):
        lab = cluster(["pve2"], {"replicas-pve1-pve2": {"nodes": ["pve1", "pve2"]}})
        for run in range(runs):
            lab.advance(300 * run)
            assert policy(lab, "pve1", "pve3", ha="create")["changed"]
        return lab

    assert survives(lambda: after(1), 100) and survives(lambda: after(2), 100)
    lab = after(2)
    assert (targets(lab), allowed(lab)) == (["pve3"], [["pve1", "pve3"]])


def test_a_policy_that_cannot_write_its_rule_removes_no_replica():
    lab = cluster()
    with failing(lab, {"match": {"method": "POST", "path": "/ha/rules"}, "effect": {"status": 500, "reason": "no"}}):
        assert policy(lab, "pve1", "pve3", ha="create")["failed"]
    assert targets(lab) == ["pve2", "pve3"]


def test_a_rule_that_was_narrowed_by_hand_is_not_widened_for_another_guest():
    lab = cluster(["pve3"], {"replicas-pve1-pve2": {"nodes": ["pve1", "pve3"]}})
    lab.wait_task(lab.post("/nodes/pve1/qemu", {"vmid": 101, "scsi0": "tank:1"}))
    lab.post("/cluster/ha/resources", {"sid": "vm:101", "state": "stopped"})
    lab.advance(60)
    succeeds(
        lab, "replication_policy", rules=[{"guests": {"listed": ["101"]}, "replicas": ["pve1", "pve2"]}], ha="create"
    )
    assert sorted(allowed(lab)) == [["pve1", "pve2"], ["pve1", "pve3"]]


@pytest.mark.parametrize(
    "way",
    [{"replication_ha": "create"}, {"pve_placement": [{"guests": [100], "nodes": ["pve1", "pve3"], "ha": True}]}],
)
def test_apply_writes_the_rule_before_it_removes_the_replica(way):
    lab = cluster()
    wanted = drift_case.exported(lab) | {"replication_rules": [{"guests": [100], "replicas": ["pve1", "pve3"]}]}
    refused = drift_case.run(lab, "apply", wanted=wanted, allow=drift_case.EVERYTHING)
    assert "ha-failover-lost" in refused["msg"] and targets(lab) == ["pve2", "pve3"]
    seen = writes(lab, lambda step: drift_case.run(lab, "apply", wanted=wanted | way, allow=["removals"], step=step))
    assert seen[-1] == (["pve3"], [["pve1", "pve3"]]) and (["pve3"], []) not in seen


def test_apply_writes_no_rule_that_names_a_node_without_the_disks():
    lab = cluster(["pve2"], {"near": {"nodes": ["pve1", "pve2"]}})
    wanted = drift_case.exported(lab)
    wanted["pve_placement"][0]["nodes"] = ["pve1", "pve2", "pve3"]
    assert "ha-failover-lost" in drift_case.run(lab, "apply", wanted=wanted, allow=drift_case.EVERYTHING)["msg"]
    assert allowed(lab) == [["pve1", "pve2"]]


@pytest.mark.parametrize(
    ("module", "options"),
    [
        ("move_disk", {"guest": "db", "disk": "all", "storage": "fast", "delete": True}),
        ("drain_storage", {"storage": "tank", "targets": ["fast"]}),
    ],
)
class TestMovedDisk:
    @pytest.mark.plain_cluster("disks")
    def test_it_has_its_replicas_at_once(self, module, options):
        def moved():
            succeeds(lab := cluster(), module, features=["everyday"], **options)
            return lab

        assert survives(moved, 100)

    @pytest.mark.plain_cluster("disks")
    def test_a_job_that_fails_fails_the_task(self, module, options):
        lab = cluster()
        lab.cluster.faults.add({"task": "replicate", "phase": "prepare", "effect": {"fail": "no route to host"}})
        assert "have moved, but HA cannot recover it on pve2" in fails(lab, module, **options)

    @pytest.mark.plain_cluster("disks")
    def test_a_token_that_may_not_run_jobs_needs_the_consent(self, module, options):
        lab = cluster()
        assert "VM.Replicate" in fails(lab, module, features=["drain_storage"], **options)
        assert lab.cluster.storages.find("fast:vm-100-disk-0", "pve1") is None
        assert succeeds(lab, module, features=["drain_storage"], accept=["disk-replica-lost"], **options)["changed"]

    @pytest.mark.plain_cluster("disks")
    def test_the_next_run_is_only_green_with_the_replicas(self, module, options):
        lab = cluster()
        with failing(lab, {"match": {"path": "schedule_now"}, "effect": {"status": 500, "reason": "no"}}):
            assert "HA cannot recover 100 db" in fails(lab, module, **options)
            assert "HA cannot recover 100 db" in fails(lab, module, **options)
        assert succeeds(lab, module, check=True, **options)["changed"]
        assert succeeds(lab, module, **options)["changed"]
        assert all(lab.cluster.storages.find("fast:vm-100-disk-0", node) for node in ("pve2", "pve3"))
        assert not succeeds(lab, module, **options)["changed"]

    @pytest.mark.plain_cluster("disks", "limits")
    def test_the_next_run_waits_for_a_slow_copy(self, module, options):
        lab = cluster(["pve2"])
        lab.put("/cluster/replication/100-0", {"rate": 1})
        assert "Run this again to wait" in fails(lab, module, timeout="2m", **options)
        succeeds(lab, module, **options)
        assert not lab.get("/nodes/pve1/replication/100-0/status").get("pid")

    @pytest.mark.plain_cluster("disks")
    def test_without_ha_the_jobs_are_asked_for_but_not_awaited(self, module, options):
        lab = cluster(ha=False)
        succeeds(lab, module, **options)
        lab.advance(150)
        assert all(lab.cluster.storages.find("fast:vm-100-disk-0", node) for node in ("pve2", "pve3"))


@pytest.mark.plain_cluster("disks")
def test_the_next_run_replicates_what_a_task_in_the_background_has_moved():
    lab = cluster()
    options = {"guest": "db", "disk": "all", "storage": "fast", "delete": True}
    lab.wait_task(succeeds(lab, "move_disk", wait=False, **options)["task"])
    assert succeeds(lab, "move_disk", **options)["changed"]
    assert lab.cluster.storages.find("fast:vm-100-disk-0", "pve2")
    assert not succeeds(lab, "move_disk", **options)["changed"]


@pytest.mark.plain_cluster("disks")
def test_a_second_run_changes_nothing_if_no_job_has_to_copy_the_disk():
    lab = cluster()
    options = {"guest": "db", "disk": "all", "storage": "ceph", "delete": True, "features": ["drain_storage"]}
    assert succeeds(lab, "move_disk", **options)["changed"]
    assert not succeeds(lab, "move_disk", **options)["changed"]


@pytest.mark.plain_cluster("disks")
def test_a_disk_gets_its_replicas_although_the_next_one_cannot_move():
    lab = cluster()
    lab.wait_task(lab.post("/nodes/pve1/qemu/100/config", {"scsi1": "tank:1"}))
    lab.advance(900)
    lab.cluster.faults.add({"match": {"path": "move_disk"}, "nth": 2, "effect": {"status": 500, "reason": "no"}})
    assert "Moved before that: scsi0" in fails(lab, "move_disk", guest="db", disk="all", storage="fast", delete=True)
    lab.advance(150)
    assert all(lab.cluster.storages.find("fast:vm-100-disk-0", node) for node in ("pve2", "pve3"))


def test_a_token_that_cannot_read_ha_takes_no_failover():
    lab = cluster([], disk="ceph:1G")
    assert "ha-failover-lost" in fails(lab, "move_disk", privileges=BLIND, guest="db", disk="all", storage="tank")


@pytest.mark.parametrize("path", ["^/storage$", "^/cluster/ha/rules$", "/100/config$"])
def test_a_read_that_fails_lets_no_replica_go(path):
    lab = cluster()
    with failing(lab, {"match": {"method": "GET", "path": path}, "effect": {"status": 500, "reason": "no"}}):
        assert task(lab, "replication_job", guest="db", state="absent", target="pve2")["failed"]
    assert targets(lab) == ["pve2", "pve3"]
