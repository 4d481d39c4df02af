# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``apply`` with old, foreign and broken files destroys nothing, and takes the steps that were reviewed."""

from __future__ import annotations

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.inputs.placement import with_known_guests
from tests.helpers import recovery_case
from tests.helpers.as_user import call
from tests.helpers.drift_case import EVERYTHING, exported, not_in_order, run
from tests.integration.api.old_token import OLD_TOKEN, token
from tests.integration.chaos import drift_world as world
from tests.integration.chaos.judge import running
from tests.integration.drift.apply_case import CONTAINER, COPIED, NEW_ID, VM, ZFS, applied, cluster, steps
from tests.integration.own_folder import _own_folder

__all__ = ["_own_folder"]


def targets(lab, vmid):
    return sorted(job["target"] for name, job in world.jobs(lab).items() if name.startswith(f"{vmid}-"))


# ---------------------------------------------------------------- leaving something out


@pytest.mark.parametrize("exact", [True, False])
def test_a_storage_that_the_file_leaves_out_stays_as_it_is(exact):
    lab = cluster({100: VM | {"disk": "nvme:1G"}}, {"nvme": ZFS | {"pool": "nvme"}})
    wanted = exported(lab) | {"pve_exact": exact}
    del wanted["zfs_storage_standard"]["nvme"]
    result, wrote = applied(lab, wanted)
    assert (wrote, result["done"]) == (False, not exact)
    wanted["zfs_storage_standard"]["nvme"] = {"state": "absent"}
    result, wrote = applied(lab, wanted)
    assert (wrote, steps(result)[0]) == (False, "Move scsi0 of 100 vm100 off nvme")
    assert "move_to" in result["msg"]


def test_an_encrypted_disk_only_moves_to_a_plain_dataset_if_that_is_accepted():
    lab = cluster({100: VM | {"disk": "secure:1G"}}, {"secure": ZFS | {"pool": "tank/secure", "encrypted": True}})
    wanted = {"zfs_storage_standard": {"secure": {"state": "absent", "move_to": "tank"}}}
    result, wrote = applied(lab, wanted)
    assert (wrote, "disk-decrypted" in result["msg"]) == (False, True)
    assert applied(lab, wanted, accept=["disk-decrypted"])[0]["done"]
    assert world.on(lab, "tank") == [100]


def test_the_check_counts_the_space_of_all_guests_on_a_storage_that_is_yet_to_be_defined():
    guests = {vmid: VM | {"disk": {"storage": "tank", "size": "60G", "used": "40G"}} for vmid in (100, 101, 102)}
    lab = cluster(guests, zfs_pools={"small": {"nodes": ["pve1", "pve2", "pve3"], "size": "100G"}})
    storages = {"small": {"pool": "small", "sparse": True}, "tank": {"state": "absent", "move_to": "small"}}
    result, _wrote = applied(lab, {"zfs_storage_standard": storages}, check=True)
    assert [step["state"] for step in result["steps"]] == ["planned"] * 3 + ["impossible"] * 2
    assert "120 GiB needed for 102 vm102 and the guests before it" in result["steps"][3]["why"]
    storages["small"]["sparse"] = False
    result, _wrote = applied(lab, {"zfs_storage_standard": storages}, check=True)
    assert [step["state"] for step in result["steps"]] == ["planned"] * 2 + ["impossible"] * 3
    assert "needed for 101 vm101 and the guests before it" in result["steps"][2]["why"]


@pytest.mark.many_cases
def test_an_omitted_mountpoint_stays_and_goes_to_the_new_id():
    lab = cluster({200: CONTAINER}, {"tank": ZFS | {"mountpoint": "/mnt/tank"}})
    wanted = exported(lab)
    del wanted["zfs_storage_standard"]["tank"]["mountpoint"]
    assert not_in_order(lab, wanted) == {}
    assert applied(lab, NEW_ID)[0]["done"]
    assert lab.get("/storage/vmdata")["mountpoint"] == "/mnt/tank"


# ---------------------------------------------------------------- the right cluster, and a whole file


def test_the_file_of_another_cluster_is_refused(monkeypatch):
    lab = cluster({100: COPIED}, name="office")
    other_name = exported(cluster({100: VM}, name="shop"))
    other_ca = other_name | {"pve_cluster": other_name["pve_cluster"] | {"name": "office"}}
    for wanted in (other_name, other_ca):
        result, wrote = applied(lab, wanted)
        assert (result["kind"], wrote) == ("invalid", False)
        assert "The file is for" in run(lab, "drift_info", wanted=wanted)["msg"]
    assert "does not say which cluster" in run(lab, "drift_info", wanted=other_ca | {"pve_cluster": ""})["warnings"][0]
    monkeypatch.setenv("PVE_MOBILITY_REHEARSAL", "1")
    assert not run(lab, "drift_info", wanted=other_ca).get("failed")
    assert run(lab, "drift_info", wanted=other_name)["failed"]


@pytest.mark.parametrize("rules", [[], None])
def test_a_file_without_content_or_with_empty_rules_is_refused(rules):
    lab = cluster({100: COPIED}, datacenter={"migration": {"type": "secure", "network": "10.0.0.0/24"}})
    for wanted in ({"pve_exact": True}, exported(lab) | {"replication_rules": rules}):
        result, wrote = applied(lab, wanted)
        assert (result["kind"], wrote) == ("invalid", False)


def _narrow(wanted):
    wanted["zfs_storage_standard"]["tank"]["nodes"] = ["pve1", "pve3"]


@pytest.mark.parametrize(
    ("edit", "said"),
    [
        (lambda file: file.pop("migration_network_network"), "Unset migration network (was 10.0.0.0/24)"),
        (lambda file: file.pop("migration_network_bwlimit"), "Unset bwlimit move (was 1000)"),
        (lambda file: file["zfs_storage_standard"]["tank"].pop("bwlimit"), "Change tank: unset bwlimit (was move=9)"),
        (lambda file: file["replication_rules"][0].pop("rate"), "100 vm100: remove the rate limit of its job to pve2"),
        (lambda file: file["replication_rules"][0].update(enabled=False), "100 vm100: disable its job to pve2"),
        (
            lambda file: _narrow(file) or file.update(pve_exact=False, replication_rules=None),
            "Take pve2 out of the storage tank",
        ),
    ],
)
def test_what_weakens_the_cluster_needs_consent(edit, said):
    options = {"migration": {"type": "secure", "network": "10.0.0.0/24"}, "bwlimit": "move=1000"}
    guests = {100: VM | {"replicate": {"pve2": {"rate": 50}}}}
    lab = cluster(guests, {"tank": ZFS | {"bwlimit": "move=9"}}, datacenter=options)
    wanted = exported(lab)
    edit(wanted)
    result, wrote = applied(lab, wanted, ["moves", "stops"])
    assert (wrote, steps(result, "not allowed")) == (False, [said])
    assert steps(applied(lab, wanted, ["removals"])[0], "done") == [said]


def test_a_job_that_has_lost_its_storage_is_drift():
    lab = cluster({100: COPIED})
    wanted = exported(lab)
    _narrow(wanted)
    lab.put("/storage/tank", {"nodes": "pve1,pve3"})
    lab.advance(1000)
    assert not_in_order(lab, wanted) == {("replicas", "100 vm100"): "drifted"}


def test_a_node_that_leaves_a_storage_loses_its_replicas_first():
    lab = cluster({100: COPIED})
    lab.put("/storage/tank", {"nodes": "pve1,pve2"})
    wanted = exported(lab)
    _narrow(wanted)
    wanted["replication_rules"][0]["replicas"] = ["pve1", "pve3"]
    assert applied(lab, wanted)[0]["done"]
    lab.put("/storage/tank", {"delete": "nodes"})
    assert [lab.cluster.storages.find("tank:vm-100-disk-0", node) is None for node in ("pve2", "pve3")] == [True, False]


@pytest.mark.many_cases
def test_removing_many_replicas_needs_the_id_of_the_plan():
    lab = cluster(dict.fromkeys(range(100, 108), COPIED))
    wanted = exported(lab)
    wanted["replication_rules"][0]["guests"] = [100, 101]
    result, wrote = applied(lab, wanted)
    assert (wrote, "This removes 6 of 8 replicas" in result["msg"]) == (False, True)
    plan = applied(lab, wanted, [], check=True)[0]["plan_id"]
    assert applied(lab, wanted, plan=plan)[0]["done"]
    assert len(world.jobs(lab)) == 2


def test_no_replica_goes_while_the_node_of_its_guest_is_off():
    lab = cluster({100: COPIED, 101: COPIED})
    without_rule, narrow = exported(lab), exported(lab)
    without_rule["replication_rules"][0]["guests"] = [100]
    _narrow(narrow)
    narrow["zfs_storage_accept"] = ["release-unproven"]
    lab.cluster.power_off(lab.cluster.nodes["pve1"])
    lab.advance(120)
    for wanted in (without_rule, narrow):
        result, wrote = applied(lab, wanted, api_host=["pve2"])
        assert (wrote, "last copy" in result["msg"]) == (False, True)


def test_the_last_copy_in_reach_is_not_given_up_and_a_recovery_uses_one_that_is_marked():
    lab = recovery_case.dead({100: recovery_case.vm()})
    refused = run(lab, "replication_job", api_host=["pve2"], guest="100", state="absent")
    assert "last copy in reach" in refused["msg"]
    assert lab.request("DELETE", "/cluster/replication/100-0", node="pve2").status == 200
    recovery_case.recover(lab)
    assert recovery_case.running(lab) == [(100, "pve2")]
    recovery_case.bring_back(lab, seconds=900)
    assert "vm-100-disk-0" in recovery_case.datasets(lab, "pve1")


# ---------------------------------------------------------------- the plan


@pytest.mark.many_cases
def test_the_check_has_the_steps_that_follow_from_others():
    lab = cluster({100: VM | {"ha": True}, 101: VM}, ha={"settled": True})
    wanted = {
        "replication_rules": [{"guests": [100, 101], "replicas": ["pve1", "pve2"]}],
        "replication_ha": "create",
        "pve_placement": [{"guests": [101], "nodes": ["pve2"]}],
    }
    checked, _wrote = applied(lab, wanted, check=True)
    result, _wrote = applied(lab, wanted, plan=checked["plan_id"])
    assert (result["done"], steps(result, "done")) == (True, steps(checked))
    assert "Let the strict HA rule replicas-pve1-pve2 keep vm:100 on pve1 and pve2" in steps(checked)


def test_a_plan_that_has_changed_since_its_review_is_not_begun():
    lab = cluster({100: VM | {"running": False}})
    plan = applied(lab, NEW_ID, check=True)[0]["plan_id"]
    lab.wait_task(lab.post("/nodes/pve1/qemu/100/status/start"))
    result, wrote = applied(lab, NEW_ID, plan=plan)
    assert (wrote, f"not {plan}" in result["msg"]) == (False, True)


@pytest.mark.many_cases
def test_the_run_asks_before_it_destroys_and_looks_again_after_the_answer():
    lab = cluster({100: VM | {"running": False}})

    def slow(_question):
        return bool(lab.wait_task(lab.post("/nodes/pve1/qemu/100/status/start")))

    assert "has changed" in applied(lab, NEW_ID, ask=True, confirm=slow)[0]["msg"]
    assert applied(lab, {"migration_network_bwlimit": {"move": 9}}, ask=True, confirm=pytest.fail)[0]["done"]
    assert world.on(lab, "tank") == [100]
    assert applied(lab, NEW_ID, ask=True, confirm=bool)[0]["done"]


@pytest.mark.parametrize(
    ("pool", "said"), [("tank/none", "not the dataset tank/none"), ("none/vm", "has no pool none")]
)
def test_no_step_rests_on_a_storage_that_cannot_be_defined(pool, said):
    storages = {"new": {"pool": pool}, "tank": {"state": "absent", "move_to": "new"}}
    result, _wrote = applied(cluster({100: VM}), {"zfs_storage_standard": storages}, check=True)
    assert ({step["state"] for step in result["steps"]}, result["changed"]) == ({"impossible"}, False)
    assert said in result["summary"]


def test_steps_say_what_they_do():
    lab = cluster({100: COPIED, 200: CONTAINER}, {"tank": ZFS | {"blocksize": "16k"}})
    wanted = exported(lab)
    del wanted["zfs_storage_standard"]["tank"]["blocksize"]
    wanted["replication_rules"][0]["schedule"] = "*/5"
    assert steps(applied(lab, wanted, check=True)[0]) == [
        "Change tank: unset blocksize (was 16k)",
        "100 vm100: change the schedule of its job to pve2 from */15 to */5",
    ]
    assert "the container is shut down" in steps(applied(lab, NEW_ID, check=True)[0])[1]


# ---------------------------------------------------------------- a new ID


@pytest.mark.many_cases
def test_disks_get_the_new_id_of_their_dataset_and_none_is_copied():
    guests = {100: COPIED, 101: VM | {"disk": "old:1G", "snapshots": ["before"]}}
    lab = cluster(guests, {"tank": ZFS | {"blocksize": "16k"}, "old": ZFS})
    wanted = exported(lab)
    storages = wanted["zfs_storage_standard"]
    storages["vmdata"] = storages.pop("tank")
    assert applied(lab, wanted)[0]["done"]
    assert (world.on(lab, "vmdata"), world.on(lab, "old")) == ([100], [101])
    del storages["old"]
    assert applied(lab, wanted)[0]["done"]
    assert world.on(lab, "vmdata") == [100, 101]
    assert not [task for task in lab.cluster.tasks.of_node("pve1") if task.type == "qmmove"]


@pytest.mark.parametrize(
    ("guest", "more", "said"),
    [
        (CONTAINER | {"protection": 1}, {}, "has protection"),
        (COPIED | {"ha": True}, {"datacenter": {"crs": {"ha-rebalance-on-start": 1}}}, "ha-rebalance-on-start"),
        (
            VM,
            {
                "users": {"ann@pve": {}},
                "acl": [{"path": "/storage/tank", "who": "ann@pve", "role": "PVEDatastoreUser"}],
            },
            "pveum acl modify /storage/vmdata --users 'ann@pve' --roles PVEDatastoreUser",
        ),
    ],
)
def test_what_would_stop_a_change_of_id_halfway_stops_it_at_the_start(guest, more, said):
    result, wrote = applied(cluster({100: VM, 200: guest}, ha={"settled": True}, **more), NEW_ID)
    assert (wrote, said in result["msg"]) == (False, True), result["msg"]


@pytest.mark.many_cases
def test_the_documented_token_changes_an_id_and_an_older_one_begins_nothing():
    job = {"schedule": "21:00", "storage": "local", "all": True, "fleecing": "enabled=1,storage=tank"}
    guests = {
        100: COPIED | {"cloudinit": "tank", "vmstatestorage": "tank"},
        200: CONTAINER | {"disks": {"mp0": "tank:1G"}},
    }
    lab = cluster(guests, {"local": {"type": "dir", "path": "/b", "content": "backup"}}, backup_jobs={"nightly": job})
    features = ("audit", "standards", "replication", "drain", "move_disk", "stop")
    options = {"wanted": NEW_ID, "allow": EVERYTHING}
    refused = call(lab, "apply", options, token(lab, *features, without=OLD_TOKEN))
    assert (refused.writes, "api_access" in refused.result["msg"]) == ([], True)
    outcome = call(lab, "apply", options, token(lab, *features))
    assert not outcome.failed, outcome.result["msg"]
    assert "vmdata" in str(lab.get("/cluster/backup")[0]["fleecing"])
    assert lab.get("/nodes/pve1/qemu/100/config")["vmstatestorage"] == "vmdata"


@pytest.mark.many_cases
def test_a_guest_whose_snapshots_cannot_follow_keeps_its_old_id_and_its_jobs():
    lab = cluster({100: COPIED | {"snapshots": ["before"]}})
    before = lab.get("/nodes/pve1/qemu/100/config")
    lab.cluster.faults.add({"shell": "sed", "effect": {"fail": "sed: no space left"}, "count": 1})
    assert "no space left" in applied(lab, NEW_ID)[0]["msg"]
    assert (lab.get("/nodes/pve1/qemu/100/config")["scsi0"], running(lab.cluster)) == (before["scsi0"], {100})
    assert (world.on(lab, "vmdata"), "disable" in world.jobs(lab)["100-0"]) == ([], False)
    assert applied(lab, NEW_ID)[0]["done"]


# ---------------------------------------------------------------- guests come and go


@pytest.mark.parametrize("word", [101, "vm101"])
def test_a_deleted_guest_is_one_item_and_the_rest_goes_on(word):
    lab = cluster({100: VM, 101: VM})
    wanted = {
        "replication_rules": [{"guests": [100, word], "replicas": ["pve1", "pve2"]}],
        "pve_placement": [{"guests": [100, word], "keep": "together"}, {"guests": [word], "nodes": ["pve1"]}],
    }
    world.delete_guest(lab, 101)
    assert not_in_order(lab, wanted) == {("replicas", "100 vm100"): "drifted", ("replicas", str(word)): "drifted"}
    assert "update=true" in applied(lab, wanted)[0]["msg"]
    assert targets(lab, 100) == ["pve2"]


def test_a_drain_warns_of_a_guest_that_is_gone_and_takes_no_other_for_it():
    lab = cluster({100: COPIED, 101: VM | {"node": "pve2", "name": "scratch"}})
    rule = {"name": "dns", "guests": [100, 101, 102], "keep": "apart", "strict": True}
    placement = with_known_guests([rule], "100 vm100\n101 dns2\n102 dns3\n", "format 1\n101 qemu uuid=0123abcd\n")
    outcome = call(lab, "drain", {"node": "pve1", "to": "pve2", "placement": placement})
    assert (outcome.failed, world.node_of(lab, 100)) == (False, "pve2")
    assert "names 102 dns3, but no guest has this ID" in outcome.said


def test_a_rule_whose_last_guest_is_gone_hides_no_drift():
    lab = cluster({100: VM})
    wanted = {"replication_rules": [{"name": "web", "guests": {"tags": ["web"]}, "replicas": ["pve1", "pve2"]}]}
    assert set(not_in_order(lab, wanted | {"migration_network_type": "insecure"})) == {
        ("replicas", "rule web"),
        ("network", "migration type"),
    }


def test_a_guest_that_is_newer_than_the_file_is_left_alone():
    lab = cluster({100: COPIED, 101: COPIED})
    wanted = exported(lab)
    world.delete_guest(lab, 101)
    for vmid in (101, 102):
        world.create_guest(lab, vmid, f"new{vmid}", "pve1", "pve3")
    result, wrote = applied(lab, wanted)
    assert (wrote, targets(lab, 101), targets(lab, 102)) == (False, ["pve3"], ["pve3"])
    assert "this ID belongs to new101 now" in str(result["compared"])


def test_a_file_that_wants_a_replica_without_its_storage_is_refused():
    lab = cluster({100: COPIED})
    wanted = exported(lab)
    wanted["zfs_storage_standard"]["tank"]["nodes"] = ["pve1", "pve3"]
    result, wrote = applied(lab, wanted)
    assert (wrote, "a replica of 100 vm100 on pve2, but the storage tank without" in result["msg"]) == (False, True)


def test_the_id_of_a_plan_covers_what_its_sentences_leave_out():
    lab, wanted = cluster({100: VM}), {"pve_placement": [{"guests": [100], "nodes": ["pve3"]}]}
    first, _wrote = applied(lab, wanted, check=True)
    mapped, _wrote = applied(lab, wanted, check=True, target_storage="tank")
    assert steps(first) == steps(mapped) and first["plan_id"] != mapped["plan_id"]
