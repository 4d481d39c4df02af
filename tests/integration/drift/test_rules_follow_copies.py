# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""While ``apply`` awaits first copies, a guest can fail over once it has one. Until then it waits for its node."""

from unittest import mock

import pytest

from tests.helpers.by_token import fails, succeeds, task
from tests.helpers.client import Lab
from tests.helpers.recovery_case import bring_back, kill, running
from tests.helpers.wire import scratch

pytestmark = pytest.mark.plain_cluster("disks", "links", "limits", "versions")


@pytest.fixture(autouse=True)
def _own_folder():
    with scratch():
        yield


def case(*copies, has_jobs=True, release=9.2):
    """Return a lab and a file for HA-managed VMs from 100 on, each given as its node, its replica and its size."""
    guests, rules = {}, []
    for vmid, (node, target, size) in enumerate(copies, 100):
        disks = {"scsi0": {"storage": "tank", "size": size, "used": size}}
        jobs = {target: {"last_sync": "never", "rate": 50, "schedule": "*/15"}} if has_jobs else {}
        guests[vmid] = {"node": node, "memory": "1G", "ha": True, "disks": disks, "replicate": jobs}
        rules.append({"guests": {"vmids": [vmid]}, "replicas": [node, target], "rate": 50, "spread": False})
    storages = {"tank": {"type": "zfspool", "pool": "tank", "sparse": True, "size": "2T"}}
    # Tasks talk to the first node.
    described = {"nodes": ["pve0", "pve1", "pve2", "pve3", "pve4"], "node_defaults": {"release": release}}
    lab = Lab.from_dict(described | {"storages": storages, "guests": guests, "ha": {"settled": True}})
    return lab, {"replication_rules": rules, "replication_ha": "create"}


def after(lab, seconds, action):
    def later():
        yield lab.engine.env.timeout(seconds)
        action()

    lab.engine.spawn(later())


def nodes_by_guest(lab):
    rules = [row for row in lab.get("/cluster/ha/rules") if "nodes" in row]
    return {sid: row["nodes"] for row in rules for sid in row["resources"].split(",")}


@pytest.mark.parametrize("release", [8.4, 9.2])
@pytest.mark.parametrize("has_jobs", [True, False])
def test_a_guest_with_a_copy_fails_over_and_the_others_wait_for_their_node(has_jobs, release):
    copies = ("pve1", "pve3", "4G"), ("pve1", "pve2", "200G"), ("pve1", "pve4", "200G")
    lab, wanted = case(*copies, has_jobs=has_jobs, release=release)
    after(lab, 400, lambda: lab.cluster.power_off(lab.cluster.nodes["pve1"]))
    assert task(lab, "apply", wanted=wanted)["failed"]
    lab.advance(600)
    assert running(lab) == [(100, "pve3")]
    bring_back(lab, seconds=600)
    assert running(lab) == [(100, "pve3"), (101, "pve1"), (102, "pve1")]


def test_each_step_has_its_own_timeout():
    lab, wanted = case(("pve1", "pve2", "10G"), ("pve1", "pve3", "10G"))
    succeeds(lab, "apply", wanted=wanted, timeout="400")
    assert nodes_by_guest(lab) == {"vm:100": "pve1,pve2", "vm:101": "pve1,pve3"}


def test_a_target_that_reboots_before_its_step_fails_nothing():
    lab, wanted = case(("pve1", "pve2", "40G"), ("pve1", "pve3", "4G"))
    after(lab, 100, lambda: lab.cluster.power_off(lab.cluster.nodes["pve3"]))
    after(lab, 400, lambda: lab.cluster.power_on(lab.cluster.nodes["pve3"]))
    succeeds(lab, "apply", wanted=wanted)
    assert nodes_by_guest(lab) == {"vm:100": "pve1,pve2", "vm:101": "pve1,pve3"}


def test_a_silent_node_only_fails_the_step_of_its_guest():
    lab, wanted = case(("pve1", "pve2", "30G"), ("pve3", "pve4", "60G"))
    after(lab, 100, lambda: lab.cluster.faults.add({"match": {"path": "^/nodes/pve3/"}, "effect": {"status": 595}}))
    assert "pve3" in fails(lab, "apply", wanted=wanted)
    assert nodes_by_guest(lab) == {"vm:100": "pve1,pve2", "vm:101": "pve3"}


def test_a_guest_whose_job_cannot_be_created_gets_no_rule():
    lab, wanted = case(("pve1", "pve2", "4G"), has_jobs=False)
    creation = {"method": "POST", "path": "^/cluster/replication$"}
    lab.cluster.faults.add({"match": creation, "effect": {"status": 500}})
    assert "100 vm100" in fails(lab, "apply", wanted=wanted)
    assert nodes_by_guest(lab) == {}


def test_a_rule_that_cannot_be_written_at_first_stops_no_copy():
    lab, wanted = case(("pve1", "pve2", "10G"), has_jobs=False)
    first_write = {"method": "POST", "path": "^/cluster/ha/rules$", "count": 1}
    lab.cluster.faults.add({"match": first_write, "effect": {"status": 500}})
    succeeds(lab, "apply", wanted=wanted)
    assert nodes_by_guest(lab) == {"vm:100": "pve1,pve2"}


def test_a_guest_is_restricted_once_its_silent_node_answers():
    lab, wanted = case(("pve1", "pve2", "200G"), has_jobs=False)
    send = lab.request

    def request(method, path, params=None, **more):
        answer = send(method, path, params, **more)
        if (method, path) == ("POST", "/cluster/replication"):
            fault = lab.cluster.faults.add({"match": {"path": "^/nodes/pve1/"}, "effect": {"status": 595}})
            after(lab, 40, lambda: lab.cluster.faults.clear(fault.id))
        return answer

    after(lab, 300, lambda: lab.cluster.power_off(lab.cluster.nodes["pve1"]))
    with mock.patch.object(lab, "request", request):
        fails(lab, "apply", wanted=wanted)
    assert nodes_by_guest(lab) == {"vm:100": "pve1"}


def test_a_guest_does_not_wait_for_the_new_job_of_another_one():
    lab, wanted = case(("pve1", "pve3", "10G"), ("pve2", "pve4", "200G"), has_jobs=False)
    lab.post("/cluster/replication", {"id": "100-0", "type": "local", "target": "pve3", "rate": 50})
    after(lab, 600, lambda: lab.cluster.power_off(lab.cluster.nodes["pve1"]))
    task(lab, "apply", wanted=wanted, timeout="1200")
    assert running(lab) == [(100, "pve3"), (101, "pve2")]


def replaced(size):
    """Return a lab in which VM 100 has a replica on pve3 and our rule, and a file that wants it on pve2 instead."""
    lab, wanted = case(("pve1", "pve3", size))
    succeeds(lab, "apply", wanted=wanted)
    wanted["replication_rules"][0]["replicas"] = ["pve1", "pve2"]
    return lab, wanted


@pytest.mark.parametrize("has_rule", [True, False])
@pytest.mark.parametrize("has_new_job", [True, False])
def test_the_old_replica_serves_until_the_new_one_is_complete(has_new_job, has_rule):
    lab, wanted = replaced("20G")
    if not has_rule:
        lab.delete("/cluster/ha/rules/replicas-pve1-pve3")
    if has_new_job:
        lab.post("/cluster/replication", {"id": "100-1", "type": "local", "target": "pve2", "rate": 50})
    after(lab, 120, lambda: lab.cluster.power_off(lab.cluster.nodes["pve1"]))
    fails(lab, "apply", wanted=wanted, allow=["removals"])
    lab.advance(600)
    assert running(lab) == [(100, "pve3")]


def test_the_old_replica_does_not_give_way_to_one_whose_node_is_offline():
    lab, wanted = replaced("20G")
    lab.post("/cluster/replication", {"id": "100-1", "type": "local", "target": "pve2", "rate": 50})
    lab.advance(900)
    kill(lab, "pve2", seconds=1800)
    wanted["replication_rules"][0]["replicas"] = ["pve1", "pve2", "pve4"]
    after(lab, 200, lambda: lab.cluster.power_off(lab.cluster.nodes["pve1"]))
    fails(lab, "apply", wanted=wanted, allow=["removals"])
    lab.advance(600)
    assert running(lab) == [(100, "pve3")]


def with_second_replica(schedule):
    """Return a lab with replicas on pve3 and pve2, and a file that wants pve4 instead of pve3."""
    lab, wanted = replaced("20G")
    job = {"id": "100-1", "type": "local", "target": "pve2", "rate": 50, "schedule": schedule}
    lab.post("/cluster/replication", job)
    lab.advance(900)
    wanted["replication_rules"][0] |= {"replicas": ["pve1", "pve2", "pve4"], "schedule": schedule}
    return lab, wanted


def test_the_old_replica_does_not_give_way_to_a_weekly_one_during_a_first_copy():
    lab, wanted = with_second_replica("sat 03:00")
    after(lab, 200, lambda: lab.cluster.power_off(lab.cluster.nodes["pve1"]))
    fails(lab, "apply", wanted=wanted, allow=["removals"])
    lab.advance(600)
    assert running(lab) == [(100, "pve3")]


def test_a_new_replica_gets_the_priority_of_the_one_that_it_replaces():
    lab, wanted = with_second_replica("*/15")
    lab.put("/cluster/ha/rules/replicas-pve1-pve3", {"type": "node-affinity", "nodes": "pve1:3,pve2:2,pve3:1"})
    succeeds(lab, "apply", wanted=wanted, allow=["removals"])
    assert nodes_by_guest(lab) == {"vm:100": "pve1:3,pve2:2,pve4:1"}


def test_a_rule_with_priorities_does_not_stay_on_a_dead_replica():
    lab, wanted = with_second_replica("*/15")
    lab.put("/cluster/ha/rules/replicas-pve1-pve3", {"type": "node-affinity", "nodes": "pve1:2,pve3:1"})
    kill(lab, "pve3", seconds=300)
    after(lab, 200, lambda: lab.cluster.power_off(lab.cluster.nodes["pve1"]))
    fails(lab, "apply", wanted=wanted)
    lab.advance(600)
    assert running(lab) == [(100, "pve2")]


def test_a_replica_is_replaced_although_the_old_job_has_run_after_the_long_first_copy():
    lab, wanted = replaced("80G")
    lab.delete("/cluster/ha/rules/replicas-pve1-pve3")
    succeeds(lab, "apply", wanted=wanted, allow=["removals"])
    assert [job["target"] for job in lab.get("/cluster/replication")] == ["pve2"]
    assert nodes_by_guest(lab) == {"vm:100": "pve1,pve2"}


def test_the_old_copy_of_a_job_that_is_enabled_does_not_join_while_it_waits_for_its_turn():
    lab, wanted = case(("pve1", "pve3", "4G"), ("pve1", "pve4", "200G"), has_jobs=False)
    first, second = wanted["replication_rules"]
    lab.post("/cluster/replication", {"id": "100-0", "type": "local", "target": "pve2", "rate": 50})
    lab.advance(300)
    lab.put("/cluster/replication/100-0", {"disable": 1})
    lab.post("/cluster/replication", {"id": "100-1", "type": "local", "target": "pve3", "rate": 50})
    lab.advance(7200)
    rule = {"rule": "replicas-pve1-pve3", "type": "node-affinity", "resources": "vm:100", "strict": 1}
    lab.post("/cluster/ha/rules", rule | {"nodes": "pve1,pve3"})
    wanted["replication_rules"] = [first | {"replicas": ["pve1", "pve2", "pve3"]}, second]
    after(lab, 900, lambda: lab.cluster.power_off(lab.cluster.nodes["pve1"]))
    fails(lab, "apply", wanted=wanted)
    lab.advance(600)
    assert running(lab) == [(100, "pve3")]


def test_a_first_copy_that_succeeds_at_its_retry_gives_a_failover():
    lab, wanted = case(("pve1", "pve3", "4G"), ("pve2", "pve4", "200G"), has_jobs=False)
    first_run = {"task": "replicate", "vmid": 100, "phase": "disks", "count": 1}
    lab.cluster.faults.add(first_run | {"effect": {"fail": "Broken pipe"}})
    after(lab, 700, lambda: lab.cluster.power_off(lab.cluster.nodes["pve1"]))
    fails(lab, "apply", wanted=wanted, timeout="1200")
    assert running(lab) == [(100, "pve3"), (101, "pve2")]


def test_partners_fail_over_once_both_have_their_copy():
    lab, wanted = case(("pve1", "pve3", "4G"), ("pve1", "pve3", "8G"), ("pve2", "pve4", "200G"), has_jobs=False)
    partners = {"rule": "together", "type": "resource-affinity", "resources": "vm:100,vm:101"}
    lab.post("/cluster/ha/rules", partners | {"affinity": "positive"})
    after(lab, 700, lambda: lab.cluster.power_off(lab.cluster.nodes["pve1"]))
    assert "may keep the guest on its node" in fails(lab, "apply", wanted=wanted, timeout="1200")
    assert running(lab) == [(100, "pve3"), (101, "pve3"), (102, "pve2")]


def test_partners_fail_over_to_the_node_that_both_have():
    lab, wanted = case(("pve1", "pve3", "4G"), ("pve1", "pve3", "4G"))
    lab.advance(600)
    lab.post("/cluster/replication", {"id": "100-1", "type": "local", "target": "pve2", "rate": 50})
    lab.advance(300)
    partners = {"rule": "together", "type": "resource-affinity", "resources": "vm:100,vm:101"}
    lab.post("/cluster/ha/rules", partners | {"affinity": "positive"})
    for rule in wanted["replication_rules"]:
        rule["replicas"] = ["pve1", "pve2", "pve3"]
    wanted["replication_rules"][1]["per_replica"] = [{"node": "pve2", "rate": 1}]
    fails(lab, "apply", wanted=wanted, timeout="300")
    assert nodes_by_guest(lab) == {"vm:100": "pve1,pve3", "vm:101": "pve1,pve3"}
