# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Failures that are found before a guest is touched, and healthy events that stop no work."""

from __future__ import annotations

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.planning.access import AccessScope, least_grants
from tests.helpers.as_user import call, grant
from tests.helpers.drift_case import run
from tests.helpers.upgrade_job import Job
from tests.helpers.wire import connected
from tests.integration.chaos import drift_world as world
from tests.integration.checks.audits import audit, snapshot
from tests.integration.drift.apply_case import cluster
from tests.integration.own_folder import _own_folder

__all__ = ["_own_folder"]
NAS = {"nas": {"type": "nfs", "server": "10.0.0.5", "export": "/pve", "content": "images,rootdir"}}
DNS = {"node": "pve1", "type": "ct", "name": "dns", "disk": "nas:2G", "ha": True}
NO_LOGIN = {"fail": "root@10.0.0.12: Permission denied (publickey)."}


def task_types(lab, node="pve1"):
    return [row["type"] for row in lab.get(f"/nodes/{node}/tasks")]


def lag(lab, *, clock):
    """The last word of the resource manager of pve2 is an hour old, and with ``clock`` so is the time there."""
    request = lab.request

    def edited(method, path, *args, **more):
        answer = request(method, path, *args, **more)
        if path.endswith("/manager_status"):
            answer.body["data"]["lrm_status"]["pve2"]["timestamp"] -= 3600
        if clock and path == "/nodes/pve2/time":
            answer.body["data"]["time"] -= 3600
        return answer

    lab.request = edited


def test_no_guest_is_sent_to_a_node_whose_resource_manager_has_stopped():
    lab = cluster({200: DNS}, NAS)
    lag(lab, clock=False)
    result = run(lab, "migrate", guest=200, target="pve2")
    assert result["failure"]["kind"] == "blocked" and "ha-node-state" in result["msg"]
    assert [found.node for found in audit(lab, "ha-node-state")] == ["pve2"]
    assert not audit(lab, "node-clock")
    assert run(lab, "drain", node="pve1", check=True)["plan"]["moves"][0]["target"] == "pve3"


def test_a_clock_that_is_behind_is_no_stopped_resource_manager():
    lab = cluster({200: DNS}, NAS)
    lag(lab, clock=True)
    assert [found.node for found in audit(lab, "node-clock")] == ["pve2"]
    assert not audit(lab, "ha-node-state")


@pytest.mark.many_cases
@pytest.mark.parametrize(
    ("name", "options"), [("migrate", {"guest": 200, "target": "pve2"}), ("drain", {"node": "pve1"})]
)
def test_a_container_is_not_shut_down_while_ssh_is_known_to_fail(name, options):
    lab = cluster({200: DNS | {"disk": "tank:2G", "replicate": ["pve2", "pve3"]}})
    lab.cluster.faults.add({"task": "replicate", "phase": "prepare", "effect": NO_LOGIN})
    lab.advance(1000)
    result = run(lab, name, **options)
    assert "accept=ssh-fails" in result["msg"]
    assert not {"vzshutdown", "vzstop"}.intersection(task_types(lab))
    lab.cluster.faults.clear()
    assert not run(lab, name, accept=["ssh-fails"], **options).get("failed")


def test_answers_that_are_lost_side_by_side_do_not_give_a_node_up():
    lab = cluster({100: {"node": "pve1", "disk": "tank:1G"}})
    for path in ("network", "apt/versions", "storage"):
        effect = {"status": 596, "reason": "Broken pipe"}
        lab.cluster.faults.add({"match": {"path": f"/nodes/pve1/{path}$"}, "effect": effect, "count": 1})
    assert snapshot(lab).unknown == ()


def powers_off(lab, vmid, node, after_s):
    """Let the VM end without a task, some time after the end of its move."""

    def watch():
        while world.node_of(lab, vmid) != node:
            yield lab.cluster.engine.sleep(1)
        yield lab.cluster.engine.sleep(after_s)
        del lab.cluster.nodes[node].running[vmid]

    lab.cluster.engine.spawn(watch())


def slow_vms(**more):
    small = {"node": "pve1", "memory": "1G", "disk": "nas:1G", **more}
    large = {"node": "pve1", "memory": "1G", "disk": {"storage": "tank", "size": "120G", "used": "1G"}}
    lab = cluster({100: small, 101: small, 102: large, 103: large, 104: large}, NAS)
    return lab, {"node": "pve1", "to": ["pve2"], "parallel": 1, "order": [100, 101]}


@pytest.mark.many_cases
@pytest.mark.parametrize("ha", [False, True])
@pytest.mark.parametrize(("after_s", "survived"), [(30, False), (300, True)])
def test_a_vm_that_is_off_minutes_after_its_move_was_not_killed_by_it(after_s, survived, ha):
    lab, options = slow_vms(ha=ha)
    for vmid in (100, 101):
        powers_off(lab, vmid, "pve2", after_s)
    result = run(lab, "drain", **options)
    assert bool(result.get("failed")) != survived
    assert ha or (world.node_of(lab, 104) == "pve2") == survived
    if survived and not ha:
        assert sum("powered itself off" in text for text in result["warnings"]) == 2


@pytest.mark.many_cases
def test_such_a_vm_stops_an_upgrade_like_one_that_never_moved():
    lab = cluster({100: {"node": "pve1", "disk": "nas:1G"}}, NAS, node_defaults={"release": "9.1", "upgrade": "9.2"})
    powers_off(lab, 100, "pve2", 200)

    def before_step(_step, _node):
        lab.advance(150 if world.node_of(lab, 100) == "pve2" else 0)

    with connected(lab):
        stopped = Job(lab, nodes=["pve1"], to=["pve2"], before_step=before_step).run()
        assert "100 vm100 (stopped on pve2) ran before and does not run now" in stopped.error
        Job(lab, nodes=["pve1"], to=["pve2"], accept_checks=["guests"]).succeed()
    assert 100 not in lab.cluster.nodes["pve2"].running


def test_maintenance_mode_outlasts_a_long_replication_run():
    disk = {"storage": "tank", "size": "100G", "used": "40G", "write_rate": "2M"}
    copy = {"pve2": {"schedule": "22:30", "rate": 10, "last_sync": "40m"}}
    lab = cluster(
        {100: {"node": "pve1", "ha": True, "disk": disk, "replicate": copy}},
        nodes=["pve1", "pve2"],
        node_defaults={"release": "9.3"},
    )
    lab.post("/nodes/pve1/replication/100-0/schedule_now")
    lab.advance(65)
    assert lab.get("/nodes/pve1/replication")[0]["pid"]
    assert not run(lab, "node_maintenance", node="pve1", state="active").get("failed")
    assert world.node_of(lab, 100) == "pve2"


def test_max_down_is_not_called_a_placement_rule():
    pair = {vmid: {"node": node, "disk": "nas:1G", "tags": ["dns"]} for vmid, node in ((100, "pve1"), (101, "pve2"))}
    result = run(cluster(pair, NAS), "migrate", guest=100, target="pve2", max_down={"dns": 1}, check=True)
    (found,) = (row for row in result["findings"] if row["id"] == "placement-preferred")
    assert "rule" not in found["message"]


def test_a_finding_about_a_missing_privilege_names_the_feature_that_has_it():
    lab = cluster({})
    rights = [(item.path, right) for item in least_grants(["audit"], AccessScope(), "") for right in item.privileges]
    options = {"storages": {"new": {"pool": "other", "nodes": ["pve1"]}}}
    findings = call(lab, "zfs_storage_info", options, grant(lab, rights)).result["findings"]
    (remedy,) = (row["remedy"] for row in findings if row["id"] == "dataset-unproven")
    assert "pve.mobility.api_access -e features=standards" in remedy


def test_no_privilege_is_asked_for_when_a_list_of_volumes_has_only_failed():
    lab = cluster({100: {"node": "pve1", "disk": "tank:1G"}})
    lab.cluster.faults.add(
        {"match": {"path": "/pve2/storage/tank/content$"}, "effect": {"status": 500, "reason": "got timeout"}}
    )
    lab.cluster.faults.add({"task": "qmigrate", "phase": "disks", "effect": "kill"})
    assert "is missing" not in run(lab, "migrate", guest=100, target="pve2")["msg"]
    result = run(lab, "cluster_info", subset=["all"])
    assert (result["unsearched"], result["volumes_hidden"]) == (["tank"], False)


@pytest.mark.parametrize("sees_tasks", [False, True])
def test_after_a_killed_move_only_a_missing_privilege_is_named(sees_tasks):
    lab = cluster({100: {"node": "pve1", "disk": "nas:1G", "lock": "migrate"}}, NAS)
    rights = [("/vms", "VM.Audit"), ("/vms", "VM.Migrate"), *[("/nodes", "Sys.Audit")] * sees_tasks]
    result = call(lab, "migrate", {"guest": 100, "target": "pve2"}, grant(lab, rights)).result
    assert result["failure"]["kind"] == "locked"
    assert ("Sys.Audit" in result["msg"]) != sees_tasks
