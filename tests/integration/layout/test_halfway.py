# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A guest that leaves shared storage: what it has if the task stops, and which ordinary guests may go."""

from unittest import mock

import pytest

from tests.helpers.by_token import failing, fails, sh, succeeds, task
from tests.helpers.client import Lab
from tests.helpers.inprocess import Killed
from tests.helpers.recovery_case import job_states, kill, running
from tests.helpers.wire import scratch
from tests.integration.layout import many

pytestmark = pytest.mark.plain_cluster("disks")

VM = {"node": "pve1", "memory": "1G", "disk": "nfs:1G", "ha": True}
WISH = {"guest": "100", "storage": "tank", "replicas": ["pve2"]}
BROKEN = {"task": "qmmove", "effect": {"fail": "mirroring error"}}


@pytest.fixture(autouse=True)
def _own_folder():
    with scratch():
        yield


def cluster(guests, **tank):
    storages = {
        "tank": {"type": "zfspool", "pool": "tank", "sparse": True, "size": "80G"} | tank,
        "thin": {"type": "lvmthin", "vgname": "pve", "thinpool": "data", "content": "images", "size": "100G"},
        "nfs": {"type": "nfs", "server": "10.0.0.5", "export": "/pve", "content": "images", "size": "8T"},
    }
    usual = {"nodes": ["pve1", "pve2", "pve3"], "ha": {"settled": True}}
    lab = Lab.from_dict(usual | {"storages": storages, "guests": guests})
    lab.advance(90)
    return lab


def test_a_failed_move_leaves_no_rule_behind():
    lab = cluster({100: VM})
    with failing(lab, BROKEN):
        assert "recover" not in fails(lab, "guest_layout", **WISH)
    assert not lab.get("/cluster/ha/rules")


def test_what_has_moved_is_replicated_when_the_shutdown_fails():
    lab = cluster({100: VM | {"ostype": "win11", "tpm": "nfs", "shutdown": "400s"}})
    assert "recover" not in fails(lab, "guest_layout", **WISH, allow_stop=True)
    assert running(kill(lab, seconds=600)) == [(100, "pve2")]


def on_the_way_to_another_pool():
    """No job can follow the guest, so its replica goes before the migration, which fails."""
    storages = {
        "tank": {"type": "zfspool", "pool": "tank", "nodes": ["pve1", "pve2"], "sparse": True},
        "fast": {"type": "zfspool", "pool": "fast", "nodes": ["pve3", "pve4"], "sparse": True},
    }
    guest = {"node": "pve1", "memory": "1G", "disk": "tank:1G", "replicate": {"pve2": {"schedule": "*/5", "rate": 40}}}
    lab = Lab.from_dict({"nodes": ["pve1", "pve2", "pve3", "pve4"], "storages": storages, "guests": {100: guest}})
    lab.advance(90)
    lab.cluster.faults.add({"task": "qmigrate", "phase": "disks", "effect": {"fail": "storage migration failed"}})
    return lab


def test_a_failed_migration_gives_the_guest_its_former_replica_again():
    lab = on_the_way_to_another_pool()
    message = fails(lab, "guest_layout", guest="100", node="pve3", storage="fast", replicas=["pve4"])
    (job,) = lab.get("/nodes/pve1/replication")
    assert (job["target"], job["schedule"], float(job["rate"])) == ("pve2", "*/5", 40) and job["last_sync"]
    assert "no complete replica" not in message


@pytest.mark.parametrize("replicas", [["pve4"], []])
def test_a_failure_says_that_the_replica_is_gone(replicas):
    lab = on_the_way_to_another_pool()
    lab.cluster.faults.add({"task": "replicate", "phase": "disks", "effect": {"fail": "out of space"}})
    message = fails(lab, "guest_layout", guest="100", node="pve3", storage="fast", replicas=replicas)
    assert "has no complete replica now" in message


def test_a_failure_names_the_lost_failover():
    lab = cluster({100: VM})
    with failing(lab, {"task": "replicate", "vmid": 100, "phase": "disks", "effect": {"fail": "out of space"}}):
        assert "HA cannot recover 100" in fails(lab, "guest_layout", **WISH)


def test_status_names_a_disk_that_has_arrived_after_the_death_of_the_controller():
    lab = cluster({100: VM})
    request = lab.request

    def dying(method, path, *given, **named):
        answer = request(method, path, *given, **named)
        if path.endswith("move_disk"):
            raise Killed
        return answer

    with mock.patch.object(lab, "request", dying), pytest.raises(Killed):
        task(lab, "guest_layout", **WISH)
    lab.advance(300)
    assert [found["id"] for found in succeeds(lab, "status_info")["left_behind"]] == ["ha-local-disk"]
    succeeds(lab, "guest_layout", **WISH)
    assert not succeeds(lab, "status_info")["left_behind"]
    assert running(kill(lab, seconds=600)) == [(100, "pve2")]


def test_a_task_counts_the_replicas_that_another_has_claimed():
    disk = {"storage": "nfs", "size": "10G", "used": "10G"}
    lab = cluster(
        {100: VM | {"disk": disk}, 101: VM | {"node": "pve3", "disk": disk}}, per_node={"pve2": {"size": "17G"}}
    )
    request, refusals = lab.request, []

    def with_second_task(method, path, *given, **named):
        if path.endswith("/100/move_disk"):
            refusals.append(fails(lab, "guest_layout", **WISH | {"guest": "101"}))
        return request(method, path, *given, **named)

    with mock.patch.object(lab, "request", with_second_task):
        succeeds(lab, "guest_layout", **WISH)
    assert "replica-space" in refusals[0] and job_states(lab) == {"100-0": ("pve2", "enabled")}
    assert lab.get("/nodes/pve3/qemu/101/config")["scsi0"].startswith("nfs:")


@pytest.mark.parametrize(
    "guest",
    [
        {"ha": False, "disk": "thin:1G", "cloudinit": "thin"},
        {"disk": "nfs:40G"},
        {"disks": {"scsi0": "nfs:1G", "unused0": "tank:1G"}, "disk": None},
    ],
    ids=["cloud-init", "half-of-the-pool", "unused-disk"],
)
def test_an_ordinary_guest_gets_its_layout(guest):
    lab = cluster({100: {key: value for key, value in (VM | guest).items() if value is not None}})
    succeeds(lab, "guest_layout", guest="100", node="pve2", storage="tank", replicas=["pve1"], allow_stop=True)
    assert running(lab) == [(100, "pve2")] and job_states(lab) == {"100-0": ("pve1", "enabled")}


def test_a_replica_on_a_node_without_the_new_pool_only_goes_when_its_successor_works():
    fast = {"type": "zfspool", "pool": "fast", "sparse": True, "nodes": ["pve1", "pve3"]}
    lab = many.cluster({100: VM | {"disk": "tank:1G", "replicate": ["pve2"]}}, fast=fast)
    wish = {"guest": "100", "storage": "fast", "replicas": ["pve3"]}
    with failing(lab, BROKEN):
        assert "recover" not in fails(lab, "guest_layout", **wish)
    assert [row["target"] for row in lab.get("/nodes/pve1/replication") if row["last_sync"]] == ["pve3"]
    succeeds(lab, "guest_layout", **wish)
    assert running(kill(lab, seconds=600)) == [(100, "pve3")]


@pytest.mark.parametrize(("module", "options"), [("guest_layout", {}), ("move_disk", {"disk": "scsi0"})])
def test_a_moved_disk_does_not_take_the_name_of_a_missing_one(module, options):
    disks = {"scsi0": "nfs:1G", "scsi1": "tank:1G"}
    lab = cluster({100: {"node": "pve1", "running": False, "disks": disks}})
    before = lab.get("/nodes/pve1/qemu/100/config")
    sh(lab, "pve1", f"zfs destroy {before['scsi1'].partition(',')[0].replace(':', '/')}")
    assert "volume-missing" in fails(lab, module, guest="100", storage="tank", **options)
    assert lab.get("/nodes/pve1/qemu/100/config") == before


def test_a_disk_that_the_token_may_not_list_is_not_taken_for_missing():
    lab = cluster({100: {"node": "pve1", "disks": {"scsi0": "nfs:1G", "scsi1": "tank:1G"}}})
    least = [("/vms", "VM.Audit"), ("/vms", "VM.Config.Disk"), ("/storage", "Datastore.AllocateSpace")]
    succeeds(lab, "move_disk", guest="100", disk="scsi0", storage="tank", privileges=least, shells=False)
    assert lab.get("/nodes/pve1/qemu/100/config")["scsi0"].startswith("tank:")


def test_a_replica_that_lacks_a_new_disk_also_stays_until_its_successor_works():
    disks = {"scsi0": "tank:1G", "scsi1": "nfs:1G"}
    lab = many.cluster({100: {"node": "pve1", "memory": "1G", "disks": disks, "replicate": ["pve2"]}})
    lab.post("/nodes/pve1/qemu/100/move_disk", {"disk": "scsi1", "storage": "tank", "delete": 1})
    lab.advance(30)
    with failing(lab, BROKEN):
        fails(lab, "guest_layout", guest="100", storage="fast", replicas=["pve3"])
    assert job_states(lab)["100-0"] == ("pve2", "enabled")


def test_a_successor_that_has_lost_its_copy_gets_one_before_the_good_replica_goes():
    fast = {"type": "zfspool", "pool": "fast", "sparse": True, "nodes": ["pve1", "pve3"]}
    lab = many.cluster({100: VM | {"disk": "tank:1G", "replicate": ["pve2", "pve3"]}}, fast=fast)
    sh(lab, "pve3", "zfs destroy -r tank/vm-100-disk-0")
    with failing(lab, {"task": "replicate", "phase": "disks", "effect": {"fail": "out of space"}}):
        fails(lab, "guest_layout", guest="100", storage="fast", replicas=["pve3"])
    assert "vm-100-disk-0" in sh(lab, "pve2", "zfs list -H -o name")


FAST = many.STORAGES["fast"] | {"nodes": ["pve1", "pve3", "pve4"]}


@pytest.mark.parametrize("replicas", [["pve3", "pve4"], ["pve3"]], ids=["wanted", "unwanted"])
def test_a_job_that_has_run_is_the_successor_and_no_first_copy_fills_the_old_pool(replicas):
    tank = many.STORAGES["tank"] | {"per_node": {"pve3": {"size": "5G"}}}
    guest = VM | {"disk": {"storage": "tank", "size": "10G", "used": "10G"}, "replicate": ["pve2", "pve4"]}
    lab = many.cluster({100: guest}, nodes=4, tank=tank, fast=FAST)
    lab.post("/nodes/pve1/qemu/100/config", {"scsi1": "tank:1"})
    lab.advance(5)
    succeeds(lab, "guest_layout", guest="100", storage="fast", replicas=replicas)
    assert sorted(target for target, _state in job_states(lab).values()) == replicas


def test_the_good_replica_also_stays_if_the_only_successor_is_an_unwanted_one_without_a_copy():
    tank = many.STORAGES["tank"] | {"nodes": ["pve1", "pve2", "pve4"]}
    lab = many.cluster({100: VM | {"disk": "tank:1G", "replicate": ["pve2", "pve4"]}}, nodes=4, tank=tank, fast=FAST)
    sh(lab, "pve4", "zfs destroy -r tank/vm-100-disk-0")
    with failing(lab, {"task": "replicate", "phase": "disks", "effect": {"fail": "out of space"}}):
        fails(lab, "guest_layout", guest="100", storage="fast", replicas=["pve3"])
    assert "vm-100-disk-0" in sh(lab, "pve2", "zfs list -H -o name")
