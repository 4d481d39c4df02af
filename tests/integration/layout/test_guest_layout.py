# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What ``guest_layout`` plans, refuses and finds on an idle night."""

import pytest

from pve_lab.handout import variables
from tests.helpers.by_token import failing, fails, sh, succeeds, task
from tests.helpers.client import Lab
from tests.helpers.harness import running_lab
from tests.helpers.wire import scratch
from tests.helpers.worker import run_task
from tests.integration.guest_faults import crash
from tests.integration.layout.wishes import after_each_write, place_of, rule_nodes

pytestmark = pytest.mark.plain_cluster("disks")

ZFS = {"type": "zfspool", "content": "images,rootdir", "sparse": True, "size": "100G"}
TOKEN = {"features": ["everyday", "ha"], "shells": False}
ON_CEPH, REPLICATED = {"disk": "ceph:1G"}, {"disk": "tank:1G", "replicate": ["pve2"]}
TO_ZFS = {"guest": "db", "node": "pve2", "storage": "tank", "replicas": ["pve3"]}


@pytest.fixture(autouse=True)
def _own_folder():
    with scratch():
        yield


def cluster(guest, ha=True, **storages):
    usual = {"tank": ZFS | {"pool": "tank"}, "ceph": {"type": "rbd", "pool": "vms", "content": "images,rootdir"}}
    guests = {100: {"node": "pve1", "name": "db", "memory": "1G", "ha": ha} | guest}
    lab = Lab.from_dict(
        {"nodes": ["pve1", "pve2", "pve3"], "storages": usual | storages, "guests": guests, "ha": {"settled": True}}
    )
    lab.advance(90)
    return lab


def actions(result):
    return [step["action"] for step in result["steps"]]


def test_an_ha_guest_leaves_ceph_changes_its_replica_and_goes_back():
    lab = cluster(ON_CEPH)
    plan = succeeds(lab, "guest_layout", check=True, **TO_ZFS, **TOKEN)
    assert actions(plan) == ["migrate", "move_disks", "set_rule", "replicate", "set_rule"]
    assert [bool(step["no_failover_s"]) for step in plan["steps"]] == [False, False, False, True, False]
    result = succeeds(lab, "guest_layout", **TO_ZFS, **TOKEN)
    assert (result["steps"], result["diff"]) == (plan["steps"], plan["diff"])
    assert not result["warnings"] and rule_nodes(lab) == {"pve2": 0, "pve3": 0}

    result = succeeds(lab, "guest_layout", guest="db", replicas=["pve1"])
    assert actions(result) == ["replicate", "set_rule", "remove_replicas"]
    assert not result["warnings"] and not result["findings"] and rule_nodes(lab) == {"pve1": 0, "pve2": 0}

    result = succeeds(lab, "guest_layout", guest="db", node="pve3", storage="ceph", replicas=[])
    assert actions(result) == ["move_disks", "set_rule", "remove_replicas", "migrate"]
    assert not result["warnings"] and not [found for found in result["findings"] if found["severity"] != "info"]
    assert place_of(lab) == ("pve3", {"scsi0": "ceph:vm-100-disk-0"}, [], ("pve3",)) and rule_nodes(lab) is None


def test_two_nodes_need_not_share_a_storage():
    lab = cluster(
        {"disk": "tank:1G"},
        ha=False,
        tank=ZFS | {"pool": "tank", "nodes": ["pve1"]},
        fast=ZFS | {"pool": "fast", "nodes": ["pve2"]},
    )
    assert actions(succeeds(lab, "guest_layout", guest="db", node="pve2", storage="fast")) == ["migrate"]
    assert place_of(lab)[:2] == ("pve2", {"scsi0": "fast:vm-100-disk-0"})


@pytest.mark.parametrize(
    ("tank", "command", "words"),
    [
        ({"per_node": {"pve3": {"used": "99.9G"}}}, "zfs list", "replica-space"),
        (
            {"encrypted": True, "pool": "tank/safe", "per_node": {"pve3": {"missing": True}}},
            "zfs create -p tank/safe",
            "replica-decrypted",
        ),
        ({}, "zfs create -V 1M tank/vm-100-disk-0", "replica-no-base"),
    ],
)
def test_a_guest_stays_on_ceph_if_its_first_copy_would_be_refused(tank, command, words):
    lab = cluster(ON_CEPH, root=ZFS | {"pool": "tank/root"}, tank=ZFS | {"pool": "tank"} | tank)
    sh(lab, "pve3", command)
    lab.advance(20)
    before = place_of(lab)
    assert words in fails(lab, "guest_layout", **TO_ZFS)
    assert place_of(lab) == before and rule_nodes(lab) is None


def test_snapshots_that_go_along_with_the_guest_hold_no_replica():
    lab = cluster(REPLICATED, ha=False)
    lab.wait_task(lab.post("/nodes/pve1/qemu/100/snapshot", {"snapname": "mine"}))
    lab.advance(900)
    assert not succeeds(lab, "guest_layout", check=True, guest="db", node="pve3")["warnings"]
    lab.put("/cluster/replication/100-0", {"disable": 1})
    succeeds(lab, "guest_layout", guest="db", node="pve3", replicas=["pve1"])
    assert "@mine" in sh(lab, "pve3", "zfs list -t snapshot") and place_of(lab)[2] == ["pve1"]


def restrict(lab, *sids):
    rule = {"rule": "replicas-pve1-pve2", "type": "node-affinity", "nodes": "pve1,pve2", "strict": 1}
    lab.post("/cluster/ha/rules", rule | {"resources": ",".join(sids)})


def test_a_guest_that_has_left_a_shared_rule_gets_its_own_in_the_next_run():
    lab = cluster(REPLICATED)
    lab.wait_task(lab.post("/nodes/pve1/qemu", {"vmid": 101}))
    lab.post("/cluster/ha/resources", {"sid": "vm:101", "state": "stopped"})
    restrict(lab, "vm:100", "vm:101")
    lab.advance(60)
    with failing(lab, {"match": {"method": "POST", "path": "/ha/rules"}, "effect": {"status": 500, "reason": "no"}}):
        fails(lab, "guest_layout", guest="db", node="pve3")
    succeeds(lab, "guest_layout", guest="db", node="pve3")
    assert place_of(lab)[2] == ["pve2"] and rule_nodes(lab) == {"pve2": 0, "pve3": 0}


def test_the_rule_follows_a_guest_that_ha_ignores_for_now():
    lab = cluster(REPLICATED)
    restrict(lab, "vm:100")
    lab.put("/cluster/ha/resources/vm:100", {"state": "ignored"})
    lab.advance(60)
    succeeds(lab, "guest_layout", guest="db", replicas=["pve3"])
    assert rule_nodes(lab) == {"pve1": 0, "pve3": 0}


def test_no_guest_changes_during_a_drain():
    lab = cluster(ON_CEPH)
    succeeds(lab, "drain", node="pve3")
    assert "not changed until other work is finished" in fails(lab, "guest_layout", guest="db", node="pve2")
    assert not succeeds(lab, "guest_layout", guest="db", node="pve1")["changed"]


class TestIdleNight:
    wish = {"guest": "db", "node": "pve1", "storage": "tank", "replicas": ["pve2"], "allow_stop": True} | TOKEN

    @pytest.fixture
    def lab(self):
        succeeds(lab := cluster(REPLICATED), "guest_layout", **self.wish)
        return lab

    def test_it_costs_few_requests(self, lab):
        result = succeeds(lab, "guest_layout", **self.wish)
        assert not result["changed"] and result["sent"] <= 10

    def test_a_disabled_job_is_enabled_if_the_replicas_are_named(self, lab):
        lab.put("/cluster/replication/100-0", {"disable": 1})
        assert not succeeds(lab, "guest_layout", guest="db", node="pve1")["changed"]
        assert succeeds(lab, "guest_layout", **self.wish)["changed"]
        assert "disable" not in lab.get("/cluster/replication/100-0")

    def test_a_replica_that_is_gone_is_made_again(self, lab):
        sh(lab, "pve2", "zfs destroy -r tank/vm-100-disk-0")
        assert succeeds(lab, "guest_layout", check=True, **self.wish)["changed"]
        assert succeeds(lab, "guest_layout", **self.wish)["changed"]
        assert lab.cluster.storages.find("tank:vm-100-disk-0", "pve2")

    def test_a_job_that_keeps_failing_fails_the_task(self, lab):
        lab.cluster.faults.add({"task": "replicate", "phase": "prepare", "effect": {"fail": "no route to host"}})
        lab.advance(7200)
        assert "no route to host" in fails(lab, "guest_layout", **self.wish)

    @pytest.mark.parametrize(("rate", "stored"), [("50", 50), ("0", None)])
    def test_a_setting_of_the_job_is_changed(self, lab, rate, stored):
        lab.put("/cluster/replication/100-0", {"rate": 10})
        assert succeeds(lab, "guest_layout", guest="db", rate=rate)["changed"]
        assert lab.get("/cluster/replication/100-0").get("rate") == stored


@pytest.mark.parametrize("has_clone", [False, True])
def test_apply_moves_a_template_without_linked_clones(has_clone):
    guests = {100: {"node": "pve1", "disk": "tank:1G", "template": True}}
    storages = {name: ZFS | {"pool": name} for name in ("tank", "fast")}
    lab = Lab.from_dict({"nodes": ["pve1"], "storages": storages, "guests": guests})
    if has_clone:
        lab.wait_task(lab.post("/nodes/pve1/qemu/100/clone", {"newid": 101}))
    lab.advance(30)
    wanted = {"zfs_storage_standard": {"tank": {"state": "absent", "move_to": "fast"}}}
    (fails if has_clone else succeeds)(lab, "apply", wanted=wanted, allow=["moves", "removals"])
    assert place_of(lab)[1]["scsi0"].partition(":")[0] == ("tank" if has_clone else "fast")


def test_a_disk_that_no_job_may_copy_is_named():
    guest = {"node": "pve1", "ha": True, "disks": {"scsi0": "shared:1G", "scsi1": "shared:1G,replicate=0"}}
    lab = Lab.from_dict({"nodes": ["pve1", "pve2", "pve3"], "guests": {100: guest}})
    wish = {"guest": "100", "storage": "local-zfs", "replicas": ["pve2"]}
    lab.advance(60)
    assert "remove replicate=0 from scsi1" in fails(lab, "guest_layout", **wish)
    disk = lab.get("/nodes/pve1/qemu/100/config")["scsi1"]
    lab.put("/nodes/pve1/qemu/100/config", {"scsi1": disk.replace("replicate=0", "replicate=1")})
    assert succeeds(lab, "guest_layout", **wish)["replicas"] == ["pve2"]


def test_the_plan_and_the_diff_show_the_settings_of_jobs():
    lab = cluster(REPLICATED, ha=False)
    wish = {"guest": "db", "replicas": ["pve2", "pve3"], "schedule": "*/5", "rate": "100"}
    plan = succeeds(lab, "guest_layout", check=True, **wish)
    assert plan["steps"][0]["what"] == "replicate to pve2 (*/15, no limit → */5, 100 MB/s) and pve3 (*/5, 100 MB/s)"
    assert plan["diff"]["before"]["replicas"] == {"pve2": "*/15, no limit"}
    assert plan["diff"]["after"]["replicas"] == {"pve2": "*/5, 100 MB/s", "pve3": "*/5, 100 MB/s"}
    assert succeeds(lab, "guest_layout", **wish)["diff"] == plan["diff"]


@pytest.mark.parametrize(
    ("guest", "wish"), [(ON_CEPH, TO_ZFS), (REPLICATED, {"guest": "db", "storage": "ceph", "replicas": []})]
)
def test_a_refused_step_reports_no_loss_that_a_later_one_makes_up_for(guest, wish):
    result = task(cluster(guest | {"snapshots": ["before"]}), "guest_layout", **wish)
    assert [found["id"] for found in result["findings"]] == ["disk-snapshots"]


@pytest.mark.plain_cluster("backups")
def test_a_replica_that_only_serves_the_migration_gets_no_warning():
    result = succeeds(
        cluster({"disk": "tank:1G"}, ha=False), "guest_layout", guest="db", node="pve2", replicas=["pve3"]
    )
    assert not result["warnings"] and not [found for found in result["findings"] if found["severity"] != "info"]


@pytest.mark.main_path
def test_an_advised_option_works_in_the_module_that_is_named_with_it():
    with running_lab({"nodes": ["pve1"], "guests": {100: {"disk": "shared:1G", "snapshots": ["a"]}}}, speed=50) as lab:
        wish = {"guest": "100", "storage": "local-zfs"}
        login = variables(lab.info) | {"pve_api_token_secret": lab.info["token_secret"]}
        refusal = run_task("guest_layout", wish, variables=login)["msg"]
        assert "(delete: false)" in refusal and "take that step with pve.mobility.move_disk" in refusal
        assert run_task("move_disk", wish | {"disk": "all", "delete": False}, variables=login)["changed"]
        assert run_task("guest_layout", wish, variables=login)["disks"] == {"scsi0": "local-zfs"}


@pytest.mark.parametrize("by_owner", [False, True])
def test_a_guest_that_stops_during_the_last_step_fails_the_task_unless_its_owner_has_stopped_it(by_owner):
    lab = cluster({"disk": "tank:1G", "node": "pve2", "replicate": ["pve1"]}, ha=False)
    # That it has survived an earlier migration excuses nothing.
    succeeds(lab, "migrate", guest="db", target="pve1")
    lab.advance(600)
    stops = [lambda: crash(lab, lab.cluster.nodes["pve1"], 100)]
    if by_owner:
        stops = [lambda: lab.post("/nodes/pve1/qemu/100/status/stop")]
    with after_each_write(lab, lambda: stops and stops.pop()()):
        result = task(lab, "guest_layout", guest="db", replicas=["pve2", "pve3"])
    assert result["changed"] and bool(result.get("failed")) is not by_owner
    assert "100 db" in (result["warnings"][-1] if by_owner else result["msg"])


def test_a_job_that_stays_disabled_gets_its_settings_and_keeps_the_disks_where_they_are():
    lab = cluster(REPLICATED, ha=False, fast=ZFS | {"pool": "fast"})
    lab.put("/cluster/replication/100-0", {"disable": 1})
    assert "would not get the moved disks" in fails(lab, "guest_layout", guest="db", storage="fast")
    assert succeeds(lab, "guest_layout", guest="db", storage="fast", replicas=["pve2"])["disks"] == {"scsi0": "fast"}

    lab.put("/cluster/replication/100-0", {"disable": 1})
    sh(lab, "pve2", "zfs destroy -r fast/vm-100-disk-0")
    succeeds(lab, "guest_layout", guest="db", schedule="*/5")
    job = lab.get("/cluster/replication/100-0")
    assert (job["schedule"], job["disable"]) == ("*/5", 1)


@pytest.mark.parametrize(("replica", "is_possible"), [("pve2", False), ("pve3", True)])
def test_a_disabled_job_that_cannot_run_is_never_enabled(replica, is_possible):
    lab = cluster(REPLICATED, ha=False, fast=ZFS | {"pool": "fast"})
    lab.put("/cluster/replication/100-0", {"disable": 1})
    sh(lab, "pve2", "zfs destroy -r tank/vm-100-disk-0 && zfs create -V 1G tank/vm-100-disk-0")
    for check in (True, False):
        result = task(lab, "guest_layout", check=check, guest="db", storage="fast", replicas=[replica])
        assert (result["changed"], not result.get("failed")) == (is_possible, is_possible)
    jobs = [(job["target"], bool(job.get("disable"))) for job in lab.get("/cluster/replication")]
    assert jobs == [(replica, not is_possible)]


def test_a_guest_that_has_just_powered_itself_off_gets_its_layout():
    lab = cluster(REPLICATED, ha=False)
    crash(lab, lab.cluster.nodes["pve1"], 100)
    result = succeeds(lab, "guest_layout", guest="db", node="pve2")
    assert (result["node"], result["warnings"]) == ("pve2", [])


def test_no_guest_migrates_to_a_disabled_replica_that_cannot_be_updated():
    lab = cluster(REPLICATED, ha=False)
    lab.put("/cluster/replication/100-0", {"disable": 1})
    sh(lab, "pve2", "zfs destroy -r tank/vm-100-disk-0 && zfs create -V 1G tank/vm-100-disk-0")
    assert "cannot run" in fails(lab, "guest_layout", check=True, guest="db", node="pve2")


def test_the_replica_of_a_disabled_job_goes_last():
    lab = cluster(REPLICATED, ha=False, fast=ZFS | {"pool": "fast"})
    lab.put("/cluster/replication/100-0", {"disable": 1})
    result = succeeds(lab, "guest_layout", guest="db", storage="fast", replicas=["pve3"])
    assert actions(result).index("remove_replicas") == len(result["steps"]) - 1
