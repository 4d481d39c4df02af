# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Our HA rule names the nodes on which a guest can start, whichever task writes it."""

from unittest import mock

import pytest

from tests.helpers import drift_case
from tests.helpers.by_token import failing, fails, succeeds, task
from tests.helpers.client import Lab
from tests.helpers.failover import runs_after_failure
from tests.helpers.recovery_case import bring_back, job_states, kill, running
from tests.helpers.wire import scratch
from tests.integration.replication.our_rules import LAN, RULES, THREE, VM, WAYS, ask, cluster, nodes_of, ours, rule_of

pytestmark = pytest.mark.plain_cluster("disks")


@pytest.fixture(autouse=True)
def _own_folder():
    with scratch():
        yield


@WAYS
def test_one_run_gives_a_guest_its_failover_and_no_rule_names_an_empty_node(way):
    lab, request, early = cluster({100: VM}), Lab.request, []

    def watching(self, method, path, params=None, **more):
        if method != "GET" and path.startswith(RULES) and "pve2" in (params or {}).get("nodes", ""):
            early.append(not any(job["last_sync"] for job in lab.get("/nodes/pve1/replication")))
        return request(self, method, path, params, **more)

    with mock.patch.object(Lab, "request", watching):
        result = ask(lab, way, ["pve1", "pve2"], nights=1)
    assert not result.get("failed") and nodes_of(lab) == ["pve1", "pve2"] and early == [False]


@WAYS
@pytest.mark.parametrize("first", ["guest_layout", "replication_policy"])
def test_a_rule_grows_by_a_third_replica_and_stays_if_somebody_narrows_it(first, way):
    lab = cluster({100: VM})
    ask(lab, first, ["pve1", "pve2"], nights=1)
    ask(lab, way, THREE)
    assert nodes_of(lab) == THREE
    lab.put(f"{RULES}/{rule_of(lab)['rule']}", {"type": "node-affinity", "nodes": "pve1,pve3"})
    result = ask(lab, way, THREE, nights=1)
    assert not result.get("failed") and not result["changed"] and nodes_of(lab) == ["pve1", "pve3"]


@WAYS
@pytest.mark.many_cases
def test_a_replica_on_a_node_without_the_network_does_not_count(way):
    lab = cluster({100: VM | {"net": "lan"}}, **LAN)
    result = ask(lab, way, THREE)
    assert not result.get("failed") and "leaves out its replica on pve2" in result["warnings"][0]
    assert nodes_of(lab) == ["pve1", "pve3"] and len(job_states(lab)) == 2
    result = ask(lab, way, ["pve1", "pve2"])
    assert result["failed"] and "ha-failover-lost" in str(result)
    assert nodes_of(lab) == ["pve1", "pve3"] and len(job_states(lab)) == 2


@WAYS
def test_priorities_stay_when_a_rule_grows(way):
    rule = ours(100, 101, nodes=("pve1:2", "pve2:1"))
    replicated = VM | {"replicate": ["pve2"]}
    lab = cluster({100: replicated, 101: replicated}, {"replicas-pve1-pve2": rule})
    ask(lab, way, THREE)
    assert nodes_of(lab) == ["pve1:2", "pve2:1", "pve3:1"] and nodes_of(lab, 101) == ["pve1:2", "pve2:1"]


@pytest.mark.parametrize("way", ["replication_policy", "apply"])
@pytest.mark.parametrize(("nodes", "joins"), [(["pve1", "pve2"], True), (["pve2", "pve1"], False)])
def test_a_guest_only_joins_priorities_that_leave_it_where_it_is(way, nodes, joins):
    guests = {100: VM | {"replicate": ["pve2"]}, 101: VM | {"node": nodes[0]}}
    lab = cluster(guests, {"replicas-pve1-pve2": ours(100, nodes=("pve1:2", "pve2:1"))})
    assert not ask(lab, way, nodes, 101).get("failed")
    assert nodes_of(lab) == ["pve1:2", "pve2:1"] and (rule_of(lab) == rule_of(lab, 101)) == joins
    assert lab.cluster.guest(101).node == nodes[0]


@WAYS
@pytest.mark.parametrize("members", [(100,), (100, 101)])
def test_a_failed_write_leaves_the_guest_its_rule(way, members):
    guests = {vmid: VM | {"replicate": ["pve2", "pve3"]} for vmid in members}
    lab = cluster(guests, {"replicas-pve1-pve2": ours(*members)})
    busy = {"status": 500, "reason": "create ha rule failed: cfs-lock 'domain-ha' error: got lock request timeout"}
    with failing(lab, {"match": {"method": "POST", "path": "ha/rules"}, "effect": busy, "count": 1}):
        ask(lab, way, THREE, nights=1)
    assert rule_of(lab)["strict"] and set(nodes_of(lab)) <= set(THREE)


@WAYS
def test_a_guest_that_somebody_adds_meanwhile_keeps_its_rule(way):
    guests = {vmid: VM | {"replicate": ["pve2", "pve3"]} for vmid in (100, 101, 102)}
    lab, request, added = cluster(guests, {"replicas-pve1-pve2": ours(100, 101)}), Lab.request, []

    def racing(self, method, path, params=None, **more):
        if method == "PUT" and path.startswith(RULES) and not added:
            added.append(path)
            lab.put(path, {"type": "node-affinity", "resources": "vm:100,vm:101,vm:102"})
        return request(self, method, path, params, **more)

    with mock.patch.object(Lab, "request", racing):
        assert not ask(lab, way, THREE, nights=1).get("failed")
    assert added and nodes_of(lab) == THREE and rule_of(lab, 101)["resources"] == "vm:101,vm:102"


@pytest.mark.parametrize(("state", "words"), [("stopped", "may choose pve2"), ("started", "")])
def test_a_stopped_rival_holds_no_node(state, words):
    guests = {100: VM | {"replicate": ["pve2", "pve3", "pve4"]}, 101: VM | {"node": "pve2", "ha": {"state": state}}}
    apart = {"type": "resource-affinity", "resources": ["vm:100", "vm:101"], "affinity": "negative"}
    lab = cluster(guests, {"apart": apart})
    result = task(lab, "replication_job", guest="100", replicas=["pve1", "pve3", "pve4"])
    assert bool(result.get("failed")) == bool(words) and words in result.get("msg", "")


def test_a_refusal_for_a_running_rival_names_it():
    guests = {100: VM | {"replicate": ["pve3"]}, 101: VM | {"node": "pve2"}}
    apart = {"type": "resource-affinity", "resources": ["vm:100", "vm:101"], "affinity": "negative"}
    lab = cluster(guests, {"apart": apart, "replicas-vm-100": ours(100, nodes=("pve1", "pve3"))})
    assert "apart from vm:101" in fails(lab, "guest_layout", guest="100", replicas=["pve2"])


def test_apply_expects_its_own_migration():
    lab = cluster({100: VM})
    ask(lab, "apply", ["pve1", "pve2"], nights=1)
    wanted = {
        "replication_rules": [{"guests": [100], "replicas": ["pve3", "pve4"]}],
        "replication_ha": "create",
        "pve_placement": [{"name": "db", "guests": [100], "nodes": ["pve3"]}],
    }
    assert not drift_case.run(lab, "apply", wanted=wanted, allow=drift_case.EVERYTHING).get("failed")
    assert nodes_of(lab) == ["pve3", "pve4"] and [*job_states(lab).values()] == [("pve4", "enabled")]


@WAYS
def test_a_replica_inherits_the_schedule_and_rate_of_the_one_that_it_replaces(way):
    jobs = {"pve2": {"schedule": "hourly"}, "pve3": {"schedule": "*/2", "rate": 50}}
    lab = cluster({100: VM | {"ha": False, "replicate": jobs}})
    ask(lab, way, ["pve1", "pve2", "pve4"])
    (new,) = [job for job in lab.get("/cluster/replication") if job["target"] == "pve4"]
    assert new["schedule"].endswith("/2") and float(new["rate"]) == 50


def test_a_policy_that_cannot_wait_for_the_first_copy_says_so():
    lab = cluster({100: VM | {"disk": {"storage": "tank", "size": "100G", "used": "100G"}}})
    rules = [{"replicas": ["pve1", "pve2"], "rate": 100}]
    assert "HA cannot recover 100" in fails(lab, "replication_policy", rules=rules, ha="create", timeout="2m")
    assert nodes_of(lab) == ["pve1"]
    succeeds(lab, "replication_policy", rules=rules, ha="create")
    assert nodes_of(lab) == ["pve1", "pve2"]


@pytest.mark.parametrize(("guest", "is_refused"), [({"net": "lan"}, True), ({}, False)])
def test_an_empty_job_does_not_keep_a_guest_on_a_node_where_it_cannot_start(guest, is_refused):
    nfs = {"type": "nfs", "server": "10.0.0.5", "export": "/pve", "content": "images"}
    storages = {"tank": {"type": "zfspool", "pool": "tank"}, "nfs": nfs}
    lab = cluster({100: VM | guest | {"replicate": ["pve2", "pve3"]}}, nodes=THREE, storages=storages, **LAN)
    result = task(lab, "move_disk", guest="100", disk="scsi0", storage="nfs", delete=True)
    assert ("ha-failover-lost" in result.get("msg", "")) == is_refused == (not result["changed"])
    succeeds(lab, "guest_layout", guest="100", storage="nfs", replicas=[])
    assert running(kill(lab, seconds=900)) in ([(100, "pve2")], [(100, "pve3")])


@pytest.mark.parametrize("way", ["replication_policy", "apply"])
def test_the_night_after_a_failover_keeps_the_failed_node_in_the_rule(way):
    lab = kill(cluster({100: VM | {"replicate": ["pve2"]}}, {"replicas-pve1-pve2": ours(100)}), seconds=600)
    ask(lab, way, ["pve1", "pve2"])
    bring_back(lab, seconds=2400)
    assert running(kill(lab, "pve2", seconds=600)) == [(100, "pve1")]


def test_a_policy_is_not_green_while_a_first_copy_waits_for_its_node():
    lab = kill(cluster({100: VM}), "pve2", seconds=120)
    for check in (True, False):
        assert "HA cannot recover 100" in ask(lab, "replication_policy", ["pve1", "pve2"], nights=1, check=check)["msg"]
    bring_back(lab, "pve2", seconds=600)
    assert not ask(lab, "replication_policy", ["pve1", "pve2"], nights=1).get("failed")
    assert running(kill(lab, seconds=600)) == [(100, "pve2")]


def test_a_small_guest_gets_its_failover_while_a_large_one_is_still_copied():
    large = VM | {"node": "pve2", "disk": {"storage": "tank", "size": "100G", "used": "100G"}}
    lab, rules = cluster({100: VM, 101: large}), [{"guests": {"vmids": [100, 101]}, "replicas": ["pve1", "pve2"]}]
    advance, seen = lab.advance, []

    def watching(seconds):
        advance(seconds)
        seen.append({(row["resources"], row["nodes"].count("pve")) for row in lab.get("/cluster/ha/rules")})

    with mock.patch.object(lab, "advance", watching):
        succeeds(lab, "replication_policy", rules=rules, ha="create")
    assert {("vm:100", 2), ("vm:101", 1)} in seen


def test_a_node_whose_networks_cannot_be_read_does_not_join_the_rule():
    lab = cluster(
        {100: VM | {"net": "lan", "replicate": THREE[1:]}}, {"replicas-pve1-pve3": ours(100, nodes=THREE[::2])}, **LAN
    )
    with failing(lab, {"match": {"path": "pve2/network"}, "effect": {"status": 500, "reason": "got no answer"}}):
        ask(lab, "replication_policy", THREE, nights=1)
    assert ["pve2" in row["nodes"] for row in lab.get("/cluster/ha/rules")] == [False]


def test_a_replica_that_is_added_after_a_failover_joins_the_rule_at_once():
    lab = kill(cluster({100: VM | {"replicate": ["pve2"]}}, {"replicas-pve1-pve2": ours(100)}), seconds=600)
    assert not ask(lab, "replication_policy", THREE, nights=1).get("failed")
    (rule,) = lab.get("/cluster/ha/rules", node="pve2")
    assert sorted(rule["nodes"].split(",")) == list(THREE)


def after_a_failover(*replicas, rules=None):
    lab = cluster({100: VM | {"replicate": [*replicas]}}, rules)
    assert runs_after_failure(lab, 100, "pve2")
    return lab


@pytest.mark.parametrize("way", ["replication_policy", "apply"])
@pytest.mark.parametrize("nodes", [THREE[:2], THREE], ids=["two", "three"])
def test_a_first_rule_names_the_node_that_has_just_failed_and_no_empty_one(way, nodes):
    lab = after_a_failover(*nodes[1:])
    assert not ask(lab, way, nodes, nights=1).get("failed")
    bring_back(lab, seconds=2400)
    assert nodes_of(lab) == nodes
    assert runs_after_failure(lab, 100, "pve4")


def test_a_failed_node_on_which_the_guest_could_not_start_is_warned_of():
    nfs = {"type": "nfs", "server": "10.0.0.5", "export": "/pve", "content": "images", "nodes": ["pve2", "pve3"]}
    storages = {"tank": {"type": "zfspool", "pool": "tank"}, "nfs": nfs}
    lab = cluster({100: VM | {"replicate": ["pve2"]}}, storages=storages)
    assert runs_after_failure(lab, 100, "pve2")
    lab.post("/nodes/pve2/qemu/100/config", {"scsi1": "nfs:1"}, node="pve2")
    lab.advance(10)
    warnings = ask(lab, "replication_policy", THREE[:2], nights=1)["warnings"]
    assert any("names pve1 for lack of a better replica, but HA cannot start it there" in text for text in warnings)


def test_a_users_rule_that_allows_an_empty_node_is_also_named_after_a_failover():
    lab = after_a_failover("pve2", rules={"mine": ours(100, nodes=THREE)})
    (found,) = ask(lab, "replication_policy", THREE[:2], nights=1)["ha"]["contradictions"]
    assert "lets vm:100 start on pve3" in found["why"]


def test_a_replica_stays_in_the_rule_while_its_successor_is_offline():
    lab = kill(cluster({100: VM | {"replicate": ["pve2"]}}), "pve3", seconds=120)
    assert not ask(lab, "replication_policy", ["pve1", "pve3"], nights=1).get("failed")
    assert nodes_of(lab) == ["pve1", "pve2"]


def test_check_mode_does_not_foresee_a_copy_on_an_offline_node():
    lab = kill(cluster({100: VM}), "pve2", seconds=120)
    (proposal,) = ask(lab, "replication_policy", THREE, nights=1, check=True)["ha"]["proposals"]
    ask(lab, "replication_policy", THREE, nights=1)
    assert proposal["nodes"] == nodes_of(lab) == ["pve1", "pve3"]
