# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``repair`` gets old volumes out of the way of a job, keeps their data, and ends with a complete copy."""

import pytest

from tests.helpers.by_token import fails, run_printed_repair, sh, succeeds, task
from tests.integration.replication import broken_replicas as broken
from tests.integration.replication.broken_replicas import DISK, NIGHTLY, RULE, has_copy, kept, run_job, start

TOKEN = {"features": ["replication"]}
WANTED = {"replication_rules": [RULE]}


def without_base(**more):
    lab = start(**more)
    broken.lose_snapshot(lab)
    run_job(lab)
    assert "No common base snapshot" in lab.get("/nodes/pve1/replication")[0]["error"]
    return lab


def repair(lab, **options):
    return task(lab, "replication_job", **{"guest": "db", "repair": True} | TOKEN | options)


def test_it_is_off_by_default_and_the_failure_prints_it():
    lab = without_base()
    message = fails(lab, "replication_job", guest="db", replicas=["pve1", "pve2"], wait_for_sync=True, **TOKEN)
    assert kept(lab, "pve2") == []
    run_printed_repair(lab, message)
    assert has_copy(lab)


def test_only_the_blocking_volume_is_set_aside_and_status_lists_it():
    lab = start()
    broken.add_disk(lab)
    run_job(lab)
    old = lab.cluster.storages.find("tank:vm-100-disk-0", "pve2")
    sh(lab, "pve2", f"zfs destroy {next(line for line in broken.snapshots(lab, 'pve2') if DISK in line).split()[0]}")
    (planned,) = repair(lab, check=True)["repaired"]
    assert (planned["send"], planned["set_aside"][0]["dataset"]) == (["tank:vm-100-disk-0"], DISK)
    assert planned["bytes"] == pytest.approx(2 * 2**30, rel=0.1)
    assert kept(lab, "pve2") == []

    result = repair(lab)
    (name,) = kept(lab, "pve2")
    assert (result["changed"], result["jobs"][0]["complete"]) == (True, True)
    assert has_copy(lab)
    assert name.endswith(old.name)
    assert not repair(lab)["changed"]

    def listed(**how):
        return succeeds(lab, "status_info", features=["audit"], **how)["left_behind"]

    (row,) = listed(shells=False)
    assert row["evidence"]["dataset"] == name


@pytest.mark.parametrize("name", ["100", "db"])
def test_a_volume_is_deleted_only_if_its_guest_is_named(name):
    lab = without_base()
    for wrong in ("all", "true", "101"):
        assert "discard must name the guest" in repair(lab, discard=[wrong])["msg"]
    assert "only applies to a repair" in repair(lab, discard=[name], repair=False, wait_for_sync=True)["msg"]
    assert repair(lab, discard=[name])["repaired"][0]["deleted"] == [DISK]
    assert has_copy(lab)
    assert kept(lab, "pve2") == []


def test_a_volume_with_a_hold_is_kept_even_then():
    lab = without_base()
    sh(lab, "pve2", f"zfs snapshot {DISK}@mine && zfs hold keep {DISK}@mine")
    assert repair(lab, discard=["100"])["repaired"][0]["deleted"] == []
    assert has_copy(lab)
    assert len(kept(lab, "pve2")) == 1


def lose_original(lab):
    lab.wait_task(lab.post("/nodes/pve1/qemu/100/status/stop"))
    sh(lab, "pve1", f"zfs destroy -r {DISK}")


def damage_pool(lab):
    lab.cluster.storages.backing("tank", "pve1").health = "SUSPENDED"


def lock(lab):
    sh(lab, "pve1", "qm set 100 --lock rollback")


def attach_to_other_guest(lab):
    lab.put("/nodes/pve2/qemu/101/config", {"scsi1": "tank:vm-100-disk-0"})


@pytest.mark.parametrize("discard", [[], ["100"]])
@pytest.mark.parametrize(
    ("doubt", "words"),
    [
        (lose_original, "its node pve1 lacks scsi0"),
        (damage_pool, "pool tank on pve1 is SUSPENDED"),
        (lock, "it is locked (rollback)"),
        (attach_to_other_guest, "has to stay, because 101 other uses it"),
    ],
)
def test_nothing_is_touched_unless_the_original_is_whole_and_the_old_volume_unused(doubt, words, discard):
    lab = without_base(guests={101: {"node": "pve2", "name": "other", "disk": "fast:1G", "running": False}})
    doubt(lab)
    for check in (True, False):
        assert words in repair(lab, discard=discard, check=check)["msg"]
    assert (broken.volumes(lab, "pve2"), kept(lab, "pve2")) == ({DISK}, [])


def test_without_room_for_both_it_names_discard():
    lab = without_base(used="60G")
    assert "add discard=100" in repair(lab)["msg"]
    assert kept(lab, "pve2") == []
    assert not repair(lab, discard=["100"]).get("failed")
    assert has_copy(lab)


@pytest.mark.parametrize("has_failed", [True, False])
def test_without_shells_it_prints_what_to_type(has_failed):
    lab = without_base() if has_failed else start()
    broken.lose_snapshot(lab)
    message = repair(lab, shells=False, sync_now=True)["msg"]
    sh(lab, "pve2", message.split("`")[1])
    assert not repair(lab, shells=False).get("failed")
    assert has_copy(lab)


def test_a_container_is_repaired_beside_one_with_a_bind_mount():
    mounting = {"node": "pve2", "type": "ct", "rootfs": "fast:1G", "mp0": "/srv/media,mp=/media"}
    lab = start(
        guests={200: {"node": "pve1", "type": "ct", "disk": "tank:2G", "replicate": {"pve2": NIGHTLY}}, 201: mounting}
    )
    broken.lose_snapshot(lab, vmid=200)
    assert not repair(lab, guest="200").get("failed")
    assert has_copy(lab, vmid=200)


def test_only_the_enabled_jobs_are_meant_without_replicas():
    lab = start(targets=("pve2", "pve3"))
    lab.put("/cluster/replication/100-1", {"disable": 1})
    before = lab.get("/cluster/replication")
    result = succeeds(lab, "replication_job", guest="db", sync_now=True, **TOKEN)
    assert [job["age_s"] < 120 for job in result["jobs"]] == [True, False]
    assert lab.get("/cluster/replication") == before
    assert "has no enabled replication job" in repair(start(targets=()))["msg"]


# ---------------------------------------------------------------- new jobs


def rebuilt():
    """The guest has new disks and no job, and pve2 still has the old ones."""
    lab = start()
    succeeds(lab, "replication_job", guest="db", state="absent", cleanup="keep")
    assert broken.volumes(lab, "pve2") == {DISK}
    return lab


def test_a_new_job_foresees_the_old_volumes():
    lab, options = rebuilt(), {"guest": "db", "target": "pve2"}
    assert "replica-newer-data" in fails(lab, "replication_job", check=True, shells=False, **options)
    message = fails(lab, "replication_job", **options, **TOKEN)
    assert lab.get("/cluster/replication") == []
    assert "already has tank:vm-100-disk-0" in fails(lab, "replication_policy", rules=[RULE])
    run_printed_repair(lab, message)
    assert has_copy(lab)
    assert len(kept(lab, "pve2")) == 1


def test_a_new_job_continues_from_the_snapshot_of_one_that_was_removed_by_force():
    lab = start()
    succeeds(lab, "replication_job", guest="db", state="absent", cleanup="force")
    assert not repair(lab, target="pve2").get("failed")
    assert has_copy(lab)
    assert kept(lab, "pve2") == []


# ---------------------------------------------------------------- the policy and apply


def test_the_policy_repairs_many_guests_side_by_side():
    vmids = range(200, 206)
    lab = start(guests={vmid: {"node": "pve1", "disk": "tank:1G", "replicate": {"pve2": NIGHTLY}} for vmid in vmids})
    for vmid in vmids:
        broken.lose_snapshot(lab, vmid=vmid)
    broken.wipe(lab)
    options = {"rules": [RULE | {"guests": {}}], "repair": True, "discard": ["200"]} | TOKEN
    assert len(succeeds(lab, "replication_policy", check=True, **options)["repaired"]) == 7
    assert kept(lab, "pve2") == []
    before = lab.now
    result = succeeds(lab, "replication_policy", **options)
    assert (result["broken"], len(result["replicated"]), len(kept(lab, "pve2"))) == ([], 7, 5)
    assert all(has_copy(lab, vmid=vmid) for vmid in (100, *vmids))
    assert lab.now - before < 240
    assert not succeeds(lab, "replication_policy", **options)["changed"]


@pytest.mark.parametrize("situation", [without_base, rebuilt])
def test_apply_repairs_with_consent(situation):
    lab, how = situation(), {"wanted": WANTED, "features": ["standards", "replication"]}
    assert "allow=repairs" in fails(lab, "apply", allow=["moves", "stops", "removals"], **how)
    assert kept(lab, "pve2") == []
    succeeds(lab, "apply", allow=["repairs"], **how)
    assert has_copy(lab)
    assert len(kept(lab, "pve2")) == 1
    assert not succeeds(lab, "apply", **how)["changed"]
