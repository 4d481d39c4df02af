# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A recovery that succeeds has held each job that could overwrite the dead node's disks, and no module undoes that."""

from unittest import mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.recovery.starts import Starter
from tests.helpers.by_token import succeeds, task
from tests.helpers.ha_rules import places, prefers
from tests.helpers.inprocess import Killed
from tests.helpers.recovery_case import alive, bring_back, copies, job_states, kill, recover, vm
from tests.helpers.wire import scratch

TWO_REPLICAS = vm(ha=True, replicate=copies(pve2="10m", pve3="10m"))
BALANCED = {"node_defaults": {"release": 9.3}, "datacenter": {"crs": {"ha": "static", "ha-auto-rebalance": 1}}}


@pytest.fixture(autouse=True)
def _own_folder():
    with scratch():
        yield


def start(guests, rules=None, **more):
    lab = alive(guests, ha={"master": "pve2", "rules": rules or {}}, **more)
    lab.advance(120)
    lab.first_node = "pve2"
    return lab


def held_targets(lab):
    return sorted(target for target, state in job_states(lab).values() if state == "disabled")


@pytest.mark.main_path
def test_an_early_run_recovers_the_others_and_then_waits_for_the_choice_of_ha():
    lab = kill(start({100: TWO_REPLICAS, 101: vm(disks={"scsi0": "nas:1G"}, replicate={})}), seconds=30)
    result = recover(lab)
    rows = {row["vmid"]: (row["state"], row["target"]) for row in result["guests"]}
    assert not result.get("failed") and rows[100] == ("ha", lab.cluster.guest(100).node)
    assert held_targets(lab) == ["pve1"]
    lab.advance(60)
    starts = [one for one in lab.get("/cluster/tasks") if one["type"] == "qmstart" and one["node"] != "pve1"]
    assert [one["id"] for one in sorted(starts, key=lambda one: one["starttime"])] == ["101", "100"]


@pytest.mark.parametrize("seconds", [30, 400], ids=["before HA", "after HA"])
def test_the_jobs_are_held_before_any_guest_starts(seconds):
    lab = kill(start({100: TWO_REPLICAS, 101: vm(disks={"scsi0": "nas:1G"}, replicate={})}), seconds=seconds)
    with mock.patch.object(Starter, "start", side_effect=Killed), pytest.raises(Killed):
        recover(lab)
    lab.advance(400)
    assert "pve1" in held_targets(lab)
    assert not recover(lab, take_over=True).get("failed") and held_targets(lab) == ["pve1"]


def test_nothing_is_to_be_held_if_the_quorum_went_with_the_node():
    guest = vm(node="pve2", ha=True, replicate=copies(pve1="10m"))
    lab = kill(start({100: guest}, nodes=["pve1", "pve2"]), seconds=600)
    assert not recover(lab).get("failed")


def test_the_job_of_a_guest_that_is_not_selected_is_held_too():
    lab = kill(start({100: TWO_REPLICAS}), seconds=30)
    assert not recover(lab, exclude=["100"]).get("failed") and held_targets(lab) == ["pve1"]


@pytest.mark.parametrize(
    ("rule", "most_s"),
    [
        (prefers("vm:100", strict=True), 30),
        ({"type": "resource-affinity", "resources": "vm:100,vm:102,vm:103", "affinity": "negative"}, 300),
    ],
    ids=["strict", "apart"],
)
def test_a_guest_without_a_node_is_not_waited_for_and_has_all_jobs_held(rule, most_s):
    others = {100 + number: {"node": f"pve{number}", "disk": "nas:1G", "ha": True} for number in (2, 3)}
    lab = kill(start({100: TWO_REPLICAS, **others}, {"rule": rule}), seconds=30)
    began = lab.now
    assert not recover(lab).get("failed")
    assert lab.now - began < most_s and held_targets(lab) == ["pve2", "pve3"]
    bring_back(lab, seconds=400)
    assert not recover(lab, state="returned").get("failed")
    assert held_targets(lab) == [] and places(lab)[100] == "pve1"


@pytest.mark.parametrize("is_busy", [True, False])
def test_a_last_sync_from_before_a_migration_proves_nothing(is_busy):
    at_pve2 = {"node": "pve2", "replicate": copies(pve1="10m")}
    guests = {100: vm(ha=True, **at_pve2), 101: vm(node="pve2", replicate={}), 102: vm(**at_pve2)}
    lab = start(guests, {"copies": prefers("vm:100", "pve1,pve2", strict=True)})
    if is_busy:
        succeeds(lab, "replication_job", guest="101", target="pve3", rate=1)
        lab.advance(90)
    succeeds(lab, "migrate", guest="100", target="pve1", sync_first=False)
    lab.advance(120)
    assert ("100-0" in lab.cluster.nodes["pve2"].replication_state) is is_busy
    result = recover(kill(lab, seconds=300))
    assert result["held"] == ["100-0"] and "HA has 100 vm100 on pve2." in result["lines"]


def test_jobs_that_cannot_be_read_fail_the_run():
    lab = kill(start({100: TWO_REPLICAS}), seconds=400)
    effect = {"status": 500, "reason": "invalid json data"}
    lab.cluster.faults.add({"match": {"method": "GET", "path": "^/nodes/.*/replication$"}, "effect": effect})
    assert "keep pve1 off" in recover(lab)["msg"]
    lab.cluster.faults.clear()
    assert not recover(lab).get("failed") and held_targets(lab) == ["pve1"]


def keeping_data(**more):
    lab = kill(start({100: TWO_REPLICAS}, **more), seconds=400)
    recover(lab)
    bring_back(lab)
    return lab


@pytest.mark.parametrize("features", [pytest.param((), marks=pytest.mark.main_path), ("standards",)], ids=str)
def test_cluster_options_leaves_the_balancer_off_until_the_recovery_ends(features):
    lab = keeping_data(**BALANCED)
    assert lab.get("/cluster/options")["crs"]["ha-auto-rebalance"] in (0, "0")
    wanted = {"crs": {"ha_auto_rebalance": True, "ha_rebalance_on_start": True}, "max_workers": 2, "features": features}
    result = succeeds(lab, "cluster_options", **wanted)
    assert "1" not in result["options"]["crs"].values() and result["warnings"]
    assert result["options"]["max_workers"] == "2"
    assert not succeeds(lab, "cluster_options", **wanted)["changed"]
    recover(lab, state="returned")
    assert succeeds(lab, "cluster_options", **wanted)["options"]["crs"]["ha-rebalance-on-start"] == "1"


@pytest.mark.parametrize("check", [False, True])
def test_node_maintenance_does_not_send_a_guest_over_its_kept_data(check):
    lab = keeping_data(node_defaults={"release": 9.3})
    node = places(lab)[100]
    (other,) = {"pve2", "pve3"} - {node}
    assert task(lab, "node_maintenance", node=node, check=check, features=["everyday"])["failure"]["kind"] == "blocked"
    assert succeeds(lab, "node_maintenance", node=other, check=check)["changed"]
    assert places(lab) == {100: node}


def test_node_maintenance_is_also_refused_while_the_node_is_off():
    lab = kill(start({100: TWO_REPLICAS}, node_defaults={"release": 9.3}), seconds=400)
    recover(lab)
    assert task(lab, "node_maintenance", node=places(lab)[100])["failure"]["kind"] == "blocked"
