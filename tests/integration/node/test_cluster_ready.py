# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``cluster_ready``: what keeps a node from being taken away, and when a node is really back."""

from __future__ import annotations

import copy
from typing import Any

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Blocked, Invalid, TimedOut
from tests.helpers.client import Lab
from tests.integration.node.maintenance import run_on
from tests.integration.node.readiness import ready
from tests.integration.replication.replicas import control

CLUSTER: dict[str, Any] = {
    "node_defaults": {"release": "9.1", "upgrade": "9.2"},
    "nodes": {"pve1": {}, "pve2": {}, "pve3": {}},
    "storages": {
        "tank": {"type": "zfspool", "pool": "tank", "content": "images,rootdir", "size": "1T"},
        "nas": {"type": "nfs", "server": "10.0.0.9", "export": "/x", "content": "iso"},
    },
    "guests": {
        100: {"node": "pve1", "name": "web", "disk": "tank:8G", "replicate": {"pve2": {"last_sync": "5m"}}},
        101: {"node": "pve1", "name": "ha", "disk": "tank:8G", "ha": True, "replicate": {"pve2": {"last_sync": "5m"}}},
    },
    "ha": {"settled": True},
}


def start(**more: Any) -> Lab:
    lab = Lab.from_dict({**copy.deepcopy(CLUSTER), **more})
    lab.advance(30.0)
    return lab


def problems(lab: Lab, **options: Any) -> dict[str, str]:
    with pytest.raises(Blocked) as error:
        ready(lab, **options)
    return {row["check"]: row["message"] for row in error.value.details["problems"]}


def test_a_healthy_cluster_is_ready() -> None:
    lab = start(ceph={})
    result = ready(lab)
    assert (result["ready"], result["problems"], result["ceph"]["health"]) == (True, [], "HEALTH_OK")
    assert abs(result["time"] - lab.engine.now) < 5
    assert ready(start())["ceph"] == {"present": False, "health": None, "noout": False}


@pytest.mark.parametrize(
    ("check", "path"),
    [
        ("nodes", "/cluster/ha/status/manager_status"),
        ("replication", "/nodes/pve1/replication"),
        ("backups", "/cluster/tasks"),
        ("tasks", "/cluster/tasks"),
    ],
)
def test_what_cannot_be_read_is_not_ready(check, path):
    lab = start()
    effect = {"status": 500, "reason": "zfs error: cannot open 'tank': I/O error"}
    control(lab, "POST", "/lab/fault", match={"method": "GET", "path": path}, effect=effect)
    assert " is unknown: " in problems(lab)[check]
    assert ready(lab, accept=[check, "backups", "tasks"])["ready"] is True


def test_no_node_may_be_taken_away_from_what_has_just_quorum() -> None:
    lab = start()
    lab.cluster.power_off(lab.cluster.nodes["pve3"])
    lab.advance(20.0)
    found = problems(lab)
    assert found["quorum"] == "without one more node the cluster would lose its quorum (1 of 3 votes left, 2 needed)"
    assert found["nodes"] == "pve3 is offline"
    assert ready(lab, accept=["quorum", "nodes", "replication"])["ready"] is True


def test_pve2_is_named_before_pve10():
    lab = Lab.from_dict({"nodes": ["pve1", "pve2", "pve3", "pve4", "pve10"]})
    for name in ("pve10", "pve2"):
        lab.cluster.power_off(lab.cluster.nodes[name])
    lab.advance(30.0)
    with pytest.raises(Blocked) as error:
        ready(lab)
    rows = error.value.details["problems"]
    assert [row["message"] for row in rows if row["check"] == "nodes"] == ["pve2 is offline", "pve10 is offline"]
    assert "bring back pve2 and pve10" in str(rows)


def test_a_failing_replication_a_backup_and_a_sick_ceph_are_found() -> None:
    lab = start(ceph={"health": "HEALTH_WARN"})
    node = lab.cluster.nodes["pve2"]
    lab.cluster.tasks.fork_worker(node, "vzdump", "", "root@pam", lambda task: iter([lab.engine.sleep(600)]))
    lab.advance(15.0)
    lab.cluster.nodes["pve1"].replication_state["100-0"] |= {"fail_count": 2, "error": "no route to host"}
    found = problems(lab)
    assert found["replication"] == "replication job 100-0 to pve2 fails (no route to host)"
    assert "a backup is running on pve2" in found["backups"]
    assert found["ceph"] == "Ceph is HEALTH_WARN: Degraded data redundancy: 8 pgs degraded"


def test_a_ceph_that_the_api_host_has_no_part_in_is_checked_too() -> None:
    lab = start(ceph={"health": "HEALTH_WARN", "flags": ["noout"], "nodes": ["pve2", "pve3"]})
    assert problems(lab)["ceph"].startswith("Ceph is HEALTH_WARN: Degraded data redundancy")
    assert ready(lab, accept=["ceph"])["ceph"] == {"present": True, "health": "HEALTH_WARN", "noout": True}


def test_the_flag_that_is_set_for_a_restart_is_no_problem() -> None:
    lab = start(ceph={"flags": ["noout"]})
    assert ready(lab)["ceph"] == {"present": True, "health": "HEALTH_WARN", "noout": True}


def test_maintenance_of_another_node_is_a_problem() -> None:
    lab = start()
    run_on(lab, "pve1", "ha-manager crm-command node-maintenance enable pve2")
    lab.advance(40.0)
    assert problems(lab) == {"nodes": "pve2 is in HA maintenance mode"}
    assert ready(lab, without=["pve2"])["ready"] is True


def test_a_node_is_back_when_everything_on_it_is() -> None:
    lab = start()
    begun = ready(lab)["time"]
    run_on(lab, "pve3", "apt-get -y full-upgrade")
    run_on(lab, "pve3", "systemctl reboot")
    lab.advance(15.0)
    before = lab.now
    result = ready(lab, node="pve3", kernel="7.0.2-1-pve", version="9.2.11", booted_after=begun, timeout=600)
    assert (result["kernel"], result["version"]) == ("7.0.2-1-pve", "9.2.11")
    assert result["uptime"] < 120
    assert lab.now - before > 30, "it took a while"


def test_a_version_is_read_like_the_goal_of_an_upgrade() -> None:
    lab = start()
    for typed in ("9.1.x", "9.1.4/5ac30304265fbd8e"):
        assert ready(lab, node="pve3", version=typed)["version"] == "9.1.4"
    assert "version" in problems(lab, node="pve3", version="9.2.x")
    for typed in ("newest", "9,3", "9-3", "9.1,5"):
        with pytest.raises(Invalid, match="is not a version"):
            ready(lab, node="pve3", version=typed)


def test_what_is_missing_is_said_when_the_time_is_up() -> None:
    lab = start()
    with pytest.raises(TimedOut, match=r"pve3 is not back after 30 s: pve3 has not rebooted yet"):
        ready(lab, node="pve3", booted_after=int(lab.engine.now), timeout=30)
    assert "pve3 runs pve-manager 9.1.4, not 9.2.11" in problems(lab, node="pve3", version="9.2.11")["version"]
    lab.cluster.nodes["pve3"].daemon_up = False
    assert "nodes" in problems(lab, node="pve3") or "services" in problems(lab, node="pve3")
    lab.cluster.nodes["pve3"].daemon_up = True
    lab.cluster.storages.unreachable.add(("pve3", "nas"))
    lab.advance(60.0)
    assert "not active" in problems(lab, node="pve3")["storages"]
    for options in ({"node": "pve9"}, {"without": ["pve1", "pve9"]}):
        with pytest.raises(Invalid, match="The cluster has no node pve9"):
            ready(lab, **options)


def test_groups_that_have_not_become_rules_are_found_when_the_last_node_runs_9() -> None:
    nodes = {"pve1": {"release": "8.4"}, "pve2": {"release": "8.4"}, "pve3": {"release": "9.3"}}
    guests = {100: {"node": "pve1", "disk": "shared:8G", "ha": {"group": "first"}}}
    ha = {"settled": True, "groups": {"first": {"nodes": ["pve1", "pve2"]}}}
    lab = Lab.from_dict({"nodes": nodes, "guests": guests, "ha": ha})
    lab.advance(30.0)
    for name in ("pve1", "pve2"):
        assert ready(lab, node=name)["ready"] is True, "a node with 8 needs the group"
        run_on(lab, name, "sed -i -E -e s/bookworm/trixie/g /etc/apt/sources.list")
        run_on(lab, name, "apt-get update")
        run_on(lab, name, "apt-get -y full-upgrade")
    assert problems(lab, node="pve2") == {"groups": "HA groups have not been converted to rules yet (first)"}
    assert ready(lab)["ready"] is True, "nodes can be taken away"
    assert ready(lab, node="pve2", timeout=600)["ready"] is True
    assert [rule["rule"] for rule in lab.get("/cluster/ha/rules")] == ["ha-group-first"]


def test_a_first_copy_that_holds_the_cluster_up_names_its_rate() -> None:
    disk = {"storage": "tank", "size": "100G", "used": "50G"}
    lab = start(guests={100: {"node": "pve1", "disk": disk}})
    lab.post("/cluster/replication", {"id": "100-0", "type": "local", "target": "pve2", "rate": 5})
    lab.advance(120)
    assert "first run, which its rate limits to 5 MB/s" in problems(lab, first_runs=True)["replication"]
