# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Guests arrive in the other cluster with what belongs to them, or stay as they were."""

from __future__ import annotations

import contextlib
import re

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.quoted_config import without_quoted_config
from ansible_collections.pve.mobility.plugins.module_utils.api.tasks import TaskLog
from ansible_collections.pve.mobility.plugins.module_utils.api.upid import Upid
from ansible_collections.pve.mobility.plugins.module_utils.execution.remote.attempt import Attempt
from ansible_collections.pve.mobility.plugins.module_utils.model.records.record import RecordOwner
from ansible_collections.pve.mobility.plugins.module_utils.work.record import Records
from pve_lab.remote_shell import run_line
from tests.bench.remote import requests_per_guest
from tests.helpers.as_user import call
from tests.helpers.inprocess import Killed, LabSession
from tests.helpers.two_clusters import TwoClusters, running, shipped
from tests.integration.chaos.remote import campaign
from tests.lab.conformance.remote_cases import recorded
from tests.unit.remote.watching import kill_when, one, records, ties, truth

SMALL = {"memory": "1G", "disk": "tank:1G"}


@pytest.fixture
def lab():
    return TwoClusters(shipped())


def test_a_guest_arrives_with_everything_and_its_source_is_deleted_later(lab):
    options = {"guests": "pool=shop", "exclude": "db", "target_vmid": "100:1100"}
    planned = lab.migrate(check=True, **options)
    assert planned["changed"] and not lab.writes
    result = lab.migrate(**options)
    row = one(result)
    assert truth(row) == ("moved", "target", "target") and result["diff"] == planned["diff"]
    assert sorted(row["rebuilt"]) == sorted(one(planned)["rebuilt"]) and "webmaster@pve" in row["not_rebuilt"][-1]
    there = {"ha": True, "rules": [["new2", "new3"]], "replicas": ["new3"], "pool": ["shop"], "backups": ["nightly"]}
    assert ties(lab.target, 1100) == there and not any(ties(lab, 100).values()) and not records(lab)
    assert lab.get("/nodes/pve1/qemu/100/status/current")["lock"] == "migrate"
    for delete, changed in ((False, False), (True, True), (True, False)):
        assert lab.migrate(delete=delete, check=True, **options)["changed"] is changed
        again = lab.migrate(delete=delete, **options)
        assert (one(again)["state"], again["changed"], bool(lab.writes)) == ("there", changed, changed)
    assert lab.cluster.guest(100) is None and "/vms/100" not in lab.cluster.users.cfg.acl
    assert "web" in running(lab.target)


def test_a_guest_is_never_recognised_by_its_number(lab):
    assert "(remote-vmid-taken)" in lab.migrate(guests=200, delete=True)["msg"]
    lab.migrate(guests=200, target_vmid="200:1200", delete=True)
    assert lab.migrate(guests=200)["failure"]["kind"] == "conflict"


@pytest.mark.parametrize("delete", [False, True])
@pytest.mark.parametrize("expired", ["source", "target", "source target"])
@pytest.mark.many_cases
def test_a_second_run_changes_nothing_after_the_task_logs_have_expired(lab, expired, delete):
    options = {"target_vmid": "100:1100", "delete": delete}
    lab.migrate(guests="web,db", **options)
    lab.advance(60)
    for cluster in ({"source": lab, "target": lab.target}[side].cluster for side in expired.split()):
        for node in cluster.nodes:
            cluster.tasks.of_node(node).clear()
    for guests in ("web,db", "pool=shop", "tags=shop"):
        again = lab.migrate(guests=guests, **options)
        assert (again["summary"], lab.writes) == ("2 guests already in new.", []), again["printed"]
    assert ("select it by its name" in lab.migrate(guests=100, **options)["printed"]) is delete
    more = lab.migrate(guests="web,dns", target_vmid="100:1100,200:1200")
    assert more["summary"] == "1 guest migrated to new, 1 guest already in new."


@pytest.mark.parametrize(("effect", "shell"), [("fail", True), ("fail", False), ("kill", True)])
def test_a_container_that_does_not_start_returns_by_itself_only_if_it_never_ran(effect, shell):
    guest = {"node": "pve1", "type": "ct", "name": "dns", "ha": True, "replicate": ["pve2"], **SMALL}
    lab = TwoClusters(shipped(guests={100: guest}))
    lab.target.cluster.faults.add({"task": "vzmtunnel", "phase": "start", "effect": effect})
    lab.target.cluster.faults.add({"task": "vzstart", "effect": "fail"})
    result = lab.migrate(guests=100, delete=True, shell=shell)
    assert result["failed"]
    if (effect, shell) != ("fail", True):
        assert truth(one(result)) == ("unfinished", "nowhere", "target")
        for command, node, name in re.findall(r"`(.+?)` on (\w+) of (\w+)", result["msg"]):
            cluster = (lab if name == "old" else lab.target).cluster
            run_line(cluster, cluster.nodes[node], command)
        result = lab.migrate(state="abandoned", shell=shell)
    assert truth(one(result)) == ("stayed", "source", "source") and running(lab) == {"dns"}
    assert one(result)["restored"] == ["replication to pve2", "HA"]
    assert not (lab.target.cluster.guest(100) or lab.went_back or records(lab))


@pytest.mark.parametrize("simulated", ["", "new1.remote:8006"])
def test_a_rehearsal_contacts_no_target_that_it_does_not_simulate(lab, monkeypatch, simulated):
    monkeypatch.setenv("PVE_MOBILITY_REHEARSAL", "1")
    monkeypatch.setenv("PVE_MOBILITY_REHEARSAL_TARGET", simulated)
    assert "is not simulated" in lab.migrate(guests=100)["msg"] and not lab.sent


def test_a_restored_backup_is_no_reason_to_delete_the_source(lab):
    lab.target.cluster.fs.write("nodes/new1/lxc/300.conf", lab.cluster.fs.read("nodes/pve3/lxc/200.conf"))
    assert "(remote-twin)" in lab.migrate(guests="dns", target_vmid=301)["msg"]
    lab.wait_task(lab.post("/nodes/pve3/lxc/200/status/stop"))
    lab.cluster.set_lock(lab.cluster.guest(200), "migrate")
    assert "no task log proves" in lab.migrate(guests="dns", delete=True)["msg"] and lab.cluster.guest(200)


def test_delete_honours_protection_and_prints_commands_without_a_shell():
    lab = TwoClusters(shipped(guests={100: {"node": "pve1", "protection": 1, **SMALL}, 101: {"node": "pve1", **SMALL}}))
    assert one(lab.migrate(guests=100, delete=True))["source_copy"] == "kept"
    assert lab.migrate(guests=101, delete=True, shell=False, check=True)["findings"][0]["id"] == "remote-source-kept"
    lab.obey(lab.migrate(guests=101, delete=True, shell=False))
    assert list(lab.cluster.fs.vmlist) == [100]


def test_a_container_that_cannot_be_deleted_is_locked_again(lab):
    lab.cluster.faults.add({"shell": "pct destroy"})
    assert lab.migrate(guests="dns", target_vmid=300, delete=True)["failed"]
    assert lab.get("/nodes/pve3/lxc/200/config")["lock"] == "migrate"


def test_a_standalone_node_takes_the_guest_and_the_rest_is_listed():
    lab = TwoClusters(shipped({"nodes": ["new1"], "backup_jobs": {}}))
    refusal = lab.migrate(guests=100)
    assert refusal["failed"] and not refusal["changed"]
    row = one(lab.migrate(guests=100, accept=["last-replica-lost", "ha-failover-lost"]))
    assert row["rebuilt"] == ["pool shop", "backup job nightly"] and ties(lab.target, 100)["backups"] == ["nightly"]
    assert [text.split()[0] for text in row["not_rebuilt"]] == ["replication", "HA", "permissions"]


@pytest.mark.parametrize("affinity", ["positive", "negative"])
def test_a_resource_affinity_survives_the_failure_of_its_second_guest(affinity):
    nodes = {100: "pve1", 101: "pve1" if affinity == "positive" else "pve2"}
    rule = {"type": "resource-affinity", "affinity": affinity, "resources": ["vm:100", "vm:101"]}
    guests = {vmid: {"node": node, "ha": True, **SMALL} for vmid, node in nodes.items()}
    lab = TwoClusters(shipped(guests=guests, ha={"settled": True, "rules": {"pair": rule}}))
    lab.cluster.faults.add({"task": "qmigrate", "vmid": 101, "phase": "memory", "effect": "fail", "count": 1})
    options = {"guests": "100-101", "target_vmid": "101:1101", "delete": True}
    assert lab.migrate(**options)["failed"] and not lab.migrate(**options).get("failed")
    (made,) = lab.target.get("/cluster/ha/rules")
    assert (made["affinity"], sorted(made["resources"].split(",")), records(lab)) == (
        affinity,
        ["vm:100", "vm:1101"],
        [],
    )


@pytest.mark.parametrize("effect", ["fail", "kill"])
@pytest.mark.parametrize("phase", ["prepare", "disks", "switchover"])
def test_after_a_failure_the_guest_is_as_it_was(lab, phase, effect):
    before = ties(lab, 100)
    lab.cluster.faults.add({"task": "qmigrate", "phase": phase, "effect": effect})
    result = lab.migrate(guests=100, delete=True)
    assert result["failed"] and truth(one(result)) == ("stayed", "source", "source")
    assert ties(lab, 100) == before and "web" in running(lab) and not records(lab)
    assert list(lab.target.cluster.fs.vmlist) == [200] and not lab.target.cluster.storages.volumes("fast", "new2")


def test_a_connection_that_breaks_after_the_switch_leaves_the_target_current(lab):
    lab.target.cluster.faults.add({"task": "qmtunnel", "phase": "switchover", "effect": "kill"})
    result = lab.migrate(guests=100, shell=False)
    assert truth(one(result)) == ("unfinished", "nowhere", "target") and "HA" in one(result)["detached"]
    lab.obey(result)
    assert truth(one(lab.migrate(guests=100, shell=False))) == ("moved", "target", "target")
    assert ties(lab.target, 100)["ha"] and not lab.went_back


def test_a_source_that_somebody_started_again_is_not_touched(lab):
    kill_when(lab, lambda: "web" in running(lab.target), guests=100)
    lab.advance(30)
    lab.cluster.set_lock(lab.cluster.guest(100), None)
    lab.wait_task(lab.post("/nodes/pve1/qemu/100/status/start"))
    assert truth(one(lab.migrate(guests=100, delete=True))) == ("unfinished", "both", "unknown")
    assert lab.ran_twice == lab.went_back == {"web"}
    assert "it had: HA" in lab.migrate(state="abandoned")["msg"] and not records(lab)


def test_a_locked_guest_of_somebody_else_is_not_taken_for_remains(lab):
    lab.target.cluster.fs.write("nodes/new2/qemu-server/100.conf", "lock: create\n")
    assert "(remote-vmid-taken)" in lab.migrate(guests=100)["msg"] and lab.target.cluster.guest(100)


def test_moves_in_progress_are_adopted(lab):
    late = lab.migrate(guests=100, bwlimit="50M", timeout="2m")
    assert (late["failure"]["kind"], one(late)["state"]) == ("timeout", "running")
    lab.by_hand(200, target_vmid=300, bwlimit=20_000)
    lab.advance(5)
    rows = lab.migrate(guests="100,200")["guests"]
    assert [(row["state"], row["adopted"], len(row["rebuilt"])) for row in rows] == [
        ("moved", True, 5),
        ("moved", True, 1),
    ]


def test_the_time_limit_leaves_no_guest_detached_without_a_task(lab):
    before = ties(lab, 100)
    assert one(lab.migrate(guests=100, timeout=10))["state"] == "stayed"
    lab.advance(180)
    assert ties(lab, 100) == before and not records(lab)


def test_a_run_that_lost_the_record_starts_nothing(lab):
    def take_over():
        if ("DELETE", "/cluster/ha/resources/vm:100", 200) in lab.sent and not taken:
            taken.append(Records(LabSession(lab)).acquire("remote", owner=RecordOwner("2", "ops"), take_over=True))

    taken = []
    assert "taken over by ops" in lab.migrate(guests=100, step=take_over)["msg"]
    assert not [row for row in lab.sent if "remote_migrate" in row[1]]
    assert one(lab.migrate(guests=100, take_over=True))["state"] == "moved" and all(ties(lab.target, 100).values())


def test_a_standalone_source_sends_a_template_and_a_paused_vm():
    guests = {100: {"node": "pve1", "template": True, **SMALL}, 101: {"node": "pve1", **SMALL}}
    lab = TwoClusters(shipped({"nodes": ["new1"]}, guests=guests, nodes=["pve1"]))
    lab.cluster.nodes["pve1"].running[101].qmpstatus = "paused"
    lab.migrate(guests="100-101")
    assert lab.target.get("/nodes/new1/qemu/100/config")["template"]
    assert lab.target.get("/nodes/new1/qemu/101/status/current")["qmpstatus"] == "paused"


def test_a_group_of_release_8_is_restored_or_joins_the_rule_of_its_name():
    rule = {"type": "node-affinity", "resources": ["vm:200"], "nodes": ["new1"]}
    remote = {"guests": {200: {"node": "new1", "ha": True}}, "ha": {"settled": True, "rules": {"left": rule}}}
    guests = {100: {"node": "pve1", "ha": {"group": "left", "max_restart": 3}, **SMALL}}
    ha = {"settled": True, "groups": {"left": {"nodes": ["pve1"]}}}
    lab = TwoClusters(shipped(remote, guests=guests, ha=ha, node_defaults={"release": "8.4"}))
    lab.cluster.faults.add({"task": "qmigrate", "effect": "fail", "count": 1})
    assert lab.migrate(guests=100)["failed"] and lab.get("/cluster/ha/resources/vm:100")["group"] == "left"
    assert one(lab.migrate(guests=100))["target"] == "new1" and ties(lab.target, 100)["rules"] == [["new1"]]
    assert lab.target.get("/cluster/ha/resources/vm:100")["max_restart"] == 3


def test_status_shows_an_interrupted_move(lab):
    kill_when(lab, lambda: not lab.cluster.ha.resources(), guests=100)
    assert "migrating 100 web to new" in call(lab, "status_info", {}).said


def test_abandoning_restores_what_was_detached(lab):
    before = ties(lab, 100)
    kill_when(lab, lambda: not lab.cluster.ha.resources(), guests=100)
    assert truth(one(lab.migrate(state="abandoned"))) == ("stayed", "source", "source")
    assert ties(lab, 100) == before and not records(lab)


@pytest.mark.parametrize("writes", range(1, 30))
@pytest.mark.many_cases
def test_a_run_that_is_killed_after_any_write_is_finished_by_the_next(lab, writes):
    def step():
        if len(lab.writes) >= writes:
            raise Killed

    with contextlib.suppress(Killed):
        lab.migrate(step=step, guests=100, delete=True)
    # This process lives on, so a run that is killed while it acquires the record does not look dead.
    result = lab.migrate(guests=100, delete=True, take_over=True)
    assert not result.get("failed"), result["msg"]
    assert all(ties(lab.target, 100).values()) and not (lab.cluster.guest(100) or lab.ran_twice or records(lab))


def test_neither_the_secret_nor_the_logged_configuration_is_shown():
    guest = {"node": "pve1", "args": "-no-reboot", "description": "hidden }' failed - words", "cipassword": "hidden"}
    lab = TwoClusters(shipped(guests={100: guest | SMALL}))
    result = lab.migrate(guests=100, accept=["remote-root-only"])
    assert "hidden" in str(lab.cluster.tasks.find(one(result)["task"]).lines)
    assert "only root can set 'args' config" in result["msg"]
    assert not [text for text in ("hidden", "words", lab.secret) if text in str(result)]


@pytest.mark.parametrize(
    ("name", "switched", "snapshot", "cause"),
    [
        *((name, True, None, None) for name in ("online", "offline", "lxc-restart", "efi-tpm-online")),
        ("cancel-offline", False, "tank/vm-310-disk-0@__migration__", "the task was cancelled, or its connection"),
        ("cancel-on-target", False, None, "the task was cancelled, or its connection"),
        ("root-only-option", False, None, "the target failed to handle 'config' command - only root can set 'args'"),
        ("lxc-privileged", False, None, "the target failed to handle 'config' command - 403 Permission check failed"),
    ],
)
def test_genuine_logs_are_understood(name, switched, snapshot, cause):
    lines = [without_quoted_config(row["t"]) for row in recorded(f"{name}.task-log")["body"]["data"]]
    attempt = Attempt(TaskLog(Upid.parse(recorded(name)["body"]["data"]), lines))
    assert (attempt.tunnel.node, attempt.switched, attempt.snapshot) == ("far1", switched, snapshot)
    assert cause is None or attempt.cause.startswith(cause)


@pytest.mark.many_cases
def test_thirty_guests_take_at_most_65_requests_each():
    assert requests_per_guest(30) <= 65


@pytest.mark.many_cases
def test_random_faults_lose_nothing():
    assert campaign(0, 10)[1] == []


def test_no_job_is_created_that_would_delete_a_volume_of_an_earlier_guest():
    lab = TwoClusters(shipped(guests={100: {"node": "pve1", "replicate": ["pve2"], **SMALL}}))
    cluster, old = lab.target.cluster, "fast/vm/vm-100-disk-7"
    for node in cluster.nodes.values():
        if node.name != "new1":
            run_line(cluster, node, f"zfs create -V 1G {old} && zfs snapshot {old}@__replicate_100-0_1000__")
    result = lab.migrate(guests=100, target="new1")
    assert "vm-100-disk-7" in str(result) and ties(lab.target, 100)["replicas"] == []


def test_no_further_guest_is_tried_after_equal_failures() -> None:
    guests = {vmid: {"node": "pve1", "name": f"app{vmid}", **SMALL} for vmid in range(500, 506)}
    lab = TwoClusters(shipped(guests=guests))
    lab.cluster.faults.add({"task": "qmigrate", "effect": {"fail": "no luck"}})
    result = lab.migrate(guests=list(guests), parallel=1)
    assert result["failed"]
    assert sum(task.type == "qmigrate" for task in lab.cluster.tasks.of_node("pve1")) == 3
    assert {truth(row) for row in result["guests"]} == {("stayed", "source", "source")}
