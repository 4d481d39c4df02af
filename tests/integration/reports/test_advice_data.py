# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What is printed about disks, replicas and backups is typed, and cures that. What would lose data is not printed."""

import re
from unittest import mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.work.report import SILENT
from tests.helpers.by_token import audit, fails, run_printed_repair, sh, succeeds, task
from tests.helpers.client import Lab
from tests.helpers.recovery_case import STORAGES, bring_back, datasets, dead, job_states, kill, recover, vm
from tests.integration.advice import in_audit, in_status, paste, printed, typed_what_the_census_says, works
from tests.integration.chaos import drift_world as world
from tests.integration.drift import apply_case
from tests.integration.own_folder import _own_folder
from tests.integration.replication import broken_replicas as broken

__all__ = ["_own_folder", "typed_what_the_census_says"]
POOLS = STORAGES | {"fast": STORAGES["tank"] | {"pool": "fast"}}
TYPES = pytest.mark.parametrize("kind", ["vm", "ct"])


def start(kind="vm", more=None, **guest):
    guests = {100: {"node": "pve1", "type": kind, "name": "db", "memory": "1G", "disk": "tank:1G", "running": False}}
    guests[100] |= guest
    lab = Lab.from_dict({"nodes": ["pve1", "pve2", "pve3"], "storages": POOLS, "guests": guests} | (more or {}))
    lab.advance(20)
    return lab


def move(lab, **options):
    return succeeds(lab, "move_disk", guest="100", disk="all", storage="fast", features=["move_disk"], **options)


def plan_of_a_drain(lab):
    return task(lab, "drain_storage", storage="tank", targets=["fast"], check=True)


def findings(lab, **options):
    result = task(lab, "migrate", **options)
    return (result.get("failure", {}) | result)["findings"]


def config_of(lab):
    return lab.cluster.config(lab.cluster.guest(100)).current


# ---------------------------------------------------------------- old disks


@TYPES
@pytest.mark.plain_cluster("disks")
def test_the_source_of_a_moved_disk(kind):
    lab = start(kind)
    (old,) = move(lab)["old_disks"]
    paste(lab, "pve1", old["command"])
    assert (datasets(lab, "pve1"), move(lab)["unused"]) == ({}, [])


@TYPES
def test_a_later_run_with_delete_prints_no_command_for_an_unused_disk(kind):
    lab = start(kind)
    move(lab)
    with mock.patch.object(SILENT, "say") as say:
        assert not move(lab, delete=True)["changed"]
    assert "run on pve1" not in say.call_args.args[0]
    assert datasets(lab, "pve1")


@TYPES
@pytest.mark.parametrize(
    ("guest", "reason"),
    [({"snapshots": ["before"]}, "the snapshot before still uses it"), ({"protection": 1}, "the guest has protection")],
    ids=["snapshot", "protection"],
)
@pytest.mark.plain_cluster("disks")
def test_nothing_advises_deleting_a_source_that_cannot_be_deleted(kind, guest, reason):
    lab = start(kind, **guest)
    (old,) = move(lab)["old_disks"]
    assert (old["command"], old["reason"]) == ("", reason)
    drained = plan_of_a_drain(lab)
    assert not re.search("--delete|pvesm free|zfs destroy", str([audit(lab), drained, succeeds(lab, "status_info")]))
    path = f"/nodes/pve1/{lab.cluster.guest(100).type}/100/config"
    lab.request("PUT", path, {"delete": old["key"]})
    assert lab.cluster.storages.find(old["volid"], "pve1"), "the command would not have freed it"


@TYPES
def test_an_orphan_becomes_an_unused_disk(kind):
    name = f"{'vm' if kind == 'vm' else 'subvol'}-100-disk-5"
    lab = start(kind, {"volumes": [{"storage": "tank", "node": "pve1", "volume": name}]})
    (stay,) = plan_of_a_drain(lab)["stays"]
    command = printed(move(lab, delete=True)["warnings"][-1], "(qm|pct) rescan")
    assert printed(stay["remedy"], "(qm|pct) rescan") == command
    paste(lab, "pve1", command)
    assert (config_of(lab)["unused0"], in_audit(lab, "volume-leftover")) == (f"tank:{name}", "")


# ---------------------------------------------------------------- kept datasets


def recovered():
    lab = dead({100: vm(name="db")})
    recover(lab)
    bring_back(lab)
    recover(lab, state="returned")
    lab.advance(15)
    return lab


def switch_off(lab):
    lab.wait_task(lab.post("/nodes/pve1/qemu/100/status/stop"))


def detach(lab):
    switch_off(lab)
    lab.put("/nodes/pve1/qemu/100/config", {"delete": "scsi0", "force": 1})


def replace_guest(lab):
    world.delete_guest(lab, 100)
    lab.advance(60)
    lab.wait_task(lab.post("/nodes/pve1/qemu", {"vmid": 100, "scsi0": "tank:1", "start": 1}))


@pytest.mark.parametrize("running", [True, False])
@pytest.mark.many_cases
def test_a_kept_dataset_whose_guest_has_its_successor(running):
    lab = recovered()
    if not running:
        switch_off(lab)
        lab.advance(15)
        assert "zfs destroy" not in in_status(lab, "left-behind", shells=False)
    assert in_status(lab, "left-behind") == in_audit(lab, "left-behind")
    paste(lab, "pve1", printed(in_status(lab, "left-behind"), "zfs destroy"))
    assert (in_status(lab, "left-behind"), list(datasets(lab, "pve1"))) == ("", ["vm-100-disk-0"])


@pytest.mark.parametrize(
    ("event", "reason"),
    [
        (lambda lab: world.delete_guest(lab, 100), "no guest 100 is known"),
        (detach, "has no disk vm-100-disk-0 in its place"),
        (replace_guest, "it is another guest"),
    ],
    ids=["deleted", "detached", "replaced"],
)
@pytest.mark.many_cases
def test_nothing_advises_destroying_a_kept_dataset_without_a_successor(event, reason):
    lab = recovered()
    event(lab)
    lab.advance(15)
    for remedy in (in_status(lab, "left-behind"), in_audit(lab, "left-behind")):
        assert reason in remedy and "zfs destroy" not in remedy


# ---------------------------------------------------------------- backups


def back_up(lab):
    """Give the backup of the cluster file the configuration that guest 100 has now, and the time."""
    (volume,) = (item for item in lab.cluster.storages.backing("nas", "pve2").volumes.values() if item.vmid == 100)
    volume.data, volume.created = lab.cluster.fs.read(lab.cluster.guest(100).path), lab.engine.now
    lab.advance(60)
    return f"nas:{volume.name}"


def with_backup(kind, **guest):
    name = "qemu-100-2026_11_22-01_00_00.vma.zst" if kind == "vm" else "lxc-100-2026_11_22-01_00_00.tar.zst"
    lab = start(kind, {"volumes": [{"storage": "nas", "volume": f"backup/vzdump-{name}"}]}, **guest)
    return lab, back_up(lab)


def delete(lab):
    lab.wait_task(lab.delete(f"/nodes/pve1/{lab.cluster.guest(100).type}/100"))
    lab.advance(60)


def outlook(lab):
    lab.advance(15)
    result = succeeds(lab, "failover_info", features=["audit", "backups"], require_backup=True)
    assert result["unread"] == []
    return result["guests"][0]


@TYPES
@pytest.mark.plain_cluster("disks")
def test_a_guest_that_was_deleted_and_restored_has_its_backup(kind):
    lab, volid = with_backup(kind)
    before = outlook(lab)
    delete(lab)
    sh(
        lab,
        "pve1",
        f"qmrestore {volid} 100 --storage tank" if kind == "vm" else f"pct restore 100 {volid} --storage tank",
    )
    after = outlook(lab)
    assert after["backup"]["last"] == before["backup"]["last"] > 0
    assert "earlier guest" not in str(after["warnings"])


def test_a_new_container_with_the_old_address_has_no_backup():
    lab, _volid = with_backup("ct", net="vmbr0")
    entry = lab.cluster.guest(100)
    text = lab.cluster.fs.read(entry.path)
    delete(lab)
    lab.cluster.fs.write(entry.path, text)
    row = outlook(lab)
    assert not row["backup"]["last"] and "earlier guest" in str(row["warnings"])


@pytest.mark.plain_cluster("disks")
def test_the_restored_backup_of_another_vm_brings_none_of_the_earlier_one():
    lab, volid = with_backup("vm")
    delete(lab)
    sh(lab, "pve1", f"qmrestore {volid} 100 --storage tank")
    lab.put("/nodes/pve1/qemu/100/config", {"smbios1": "uuid=00000000-0000-4000-8000-000000000001", "delete": "net0"})
    assert not outlook(lab)["backup"]["last"]


@TYPES
@pytest.mark.plain_cluster("disks")
def test_a_guest_of_a_dead_node_is_restored(kind):
    lab, _volid = with_backup(kind, running=True, replicate={"pve2": {"last_sync": "1m"}})
    for name in list(datasets(lab, "pve2")):
        sh(lab, "pve2", f"zfs destroy -r tank/{name}")
    (note,) = (note for note in recover(kill(lab))["guests"][0]["notes"] if "newest backup" in note)
    node, line = re.search(r"run on (\w+): (.*)", note).groups()
    paste(lab, node, line)
    paste(lab, node, f"{'qm' if kind == 'vm' else 'pct'} start 100")
    assert (lab.cluster.guest(100).node, works(lab, 100), job_states(lab)["100-0"][1]) == (node, True, "disabled")


# ---------------------------------------------------------------- replication


@pytest.mark.parametrize("targets", [("pve2",), ("pve2", "pve3")], ids=["failing", "two-jobs"])
@pytest.mark.many_cases
def test_the_audit_prints_a_cure_once(targets):
    lab = broken.start(targets=targets)
    broken.add_disk(lab)
    if len(targets) == 1:
        broken.lose_snapshot(lab)
        broken.run_job(lab)
    remedies = [item.remedy for item in audit(lab) if item.id in ("replica-failing", "replica-incomplete")]
    assert [remedy.count("pve.mobility.replicate") for remedy in remedies] == [1, 0]
    assert remedies[1].endswith("this too")
    run_printed_repair(lab, remedies[0])
    assert in_audit(lab, "replica-failing") + in_audit(lab, "replica-incomplete") == ""


def test_a_job_that_has_never_completed_a_run():
    lab = start(node="pve3", running=True)
    kill(lab, "pve2", 1)
    lab.post(
        "/cluster/replication", {"id": "100-0", "type": "local", "target": "pve2", "schedule": "23:30"}, node="pve3"
    )
    lab.advance(90)
    bring_back(lab, "pve2", seconds=100)
    paste(lab, *re.search(r"on (\w+): (.*)", in_audit(lab, "replica-never")).groups())
    lab.advance(30)
    assert in_audit(lab, "replica-never") == ""


def test_a_job_that_an_abandoned_recovery_leaves_disabled():
    lab = dead({100: vm()})
    recover(lab)
    said = " ".join(recover(lab, state="abandoned")["lines"])
    paste(lab, "pve2", printed(said, "pvesr enable").replace("ID", re.search(r"disabled: ([\d-]+)", said)[1]))
    assert job_states(lab)["100-0"][1] == "enabled"


# ---------------------------------------------------------------- storages


def test_a_folder_that_is_only_flagged_as_shared():
    folder = {"type": "dir", "path": "/srv/vms", "content": "images", "shared": True}
    lab = start(more={"storages": POOLS | {"said": folder}})
    (finding,) = (item for item in audit(lab) if item.storage == "said")
    paste(lab, "pve1", printed(finding.remedy, "pvesm set"))
    assert in_audit(lab, finding.id) == ""
    lab.put("/storage/said", {"shared": 1})
    # The lab has no mounts: /srv stands for what findmnt prints.
    paste(lab, "pve1", re.sub(r'"\$\(findmnt .*\)"', "/srv", finding.remedy.rpartition(": ")[2]))
    assert in_audit(lab, finding.id) == ""


@pytest.mark.parametrize("case", ["protection", "permission"])
@pytest.mark.many_cases
def test_what_stops_a_new_storage_id(case):
    ann = {"users": {"ann@pve": {}}, "acl": [{"path": "/storage/tank", "who": "ann@pve", "role": "PVEDatastoreUser"}]}
    guest, more = (apply_case.CONTAINER | {"protection": 1}, {}) if case == "protection" else (apply_case.VM, ann)
    lab = apply_case.cluster({200: guest}, **more)
    refusal = apply_case.applied(lab, apply_case.NEW_ID)[0]["msg"]
    paste(lab, "pve1", printed(refusal, "pct set|pveum acl"))
    result = apply_case.applied(lab, apply_case.NEW_ID)[0]
    assert world.on(lab, "vmdata") == [200], result["msg"]


def test_a_volume_that_stays_thick_under_a_thin_storage_id():
    thick = STORAGES["tank"] | {"sparse": False}
    lab = start(more={"storages": {"tank": thick, "fast": thick | {"sparse": True}}})
    sh(lab, "pve1", "zfs set refreservation=auto tank/vm-100-disk-0")
    remedy = " ".join(row["remedy"] for row in move(lab)["findings"])
    reservation = "zfs get -Hp -o value refreservation tank/vm-100-disk-0"
    assert int(sh(lab, "pve1", reservation)) > 0
    paste(lab, *re.search(r"run on (\w+): (zfs set \S+ \S+)", remedy).groups())
    assert int(sh(lab, "pve1", reservation)) == 0


def test_a_thick_volume_whose_snapshot_does_not_fit():
    thick = STORAGES["tank"] | {"sparse": False, "thin": False, "size": "100G"}
    disk = {"storage": "tank", "size": "60G", "used": "55G"}
    lab = start(more={"storages": {"tank": thick}}, disk=disk)
    options = {"guest": "100", "target": "pve2", "check": True}
    (remedy,) = (row["remedy"] for row in findings(lab, **options) if row["id"] == "space-source")
    paste(lab, "pve1", printed(remedy, "zfs set"))
    assert "space-source" not in str(findings(lab, **options))
    assert succeeds(lab, "migrate", guest="100", target="pve2")["moved"]


def test_a_dataset_that_a_new_storage_lacks():
    lab = start()
    options = {"storage": "deep", "pool": "tank/guests/disks", "nodes": ["pve1"]}
    paste(lab, "pve1", printed(fails(lab, "zfs_storage", **options), "zfs create"))
    assert succeeds(lab, "zfs_storage", **options)["changed"]


def test_a_hold_on_a_snapshot_of_replication():
    lab = broken.start()
    (snapshot,) = (line.split()[0] for line in broken.snapshots(lab, "pve2"))
    sh(lab, "pve2", f"zfs hold backup {snapshot}")
    (finding,) = (item for item in audit(lab) if "zfs release" in item.remedy)
    # The message has the snapshot, and the operator finds the tag.
    paste(lab, finding.node, f"{printed(finding.remedy, 'zfs release')} backup {snapshot}")
    assert in_audit(lab, finding.id) == ""


def test_a_guest_that_ha_is_about_to_start():
    lab = start(ha={"state": "stopped"}, more={"ha": {"settled": True}})
    lab.cluster.faults.add({"task": "qmstart", "effect": {"fail": "no luck"}, "count": 1})
    sh(lab, "pve1", "ha-manager set vm:100 --state started")
    while lab.cluster.ha.status.services["vm:100"].state != "started":
        lab.advance(1)
    paste(lab, "pve1", printed(fails(lab, "move_disk", guest="100", disk="all", storage="fast"), "ha-manager set"))
    assert move(lab)["changed"]
