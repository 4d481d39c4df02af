# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""No request destroys the ZFS snapshots of other tools unless that is accepted. Without a shell, the run says so."""

from __future__ import annotations

import pytest

from tests.helpers.by_token import sh, succeeds, task
from tests.helpers.client import Lab
from tests.helpers.two_clusters import TwoClusters, shipped
from tests.integration.upgrade.pinned_auto import upgrade

SANOID = "autosnap_2026-11-01_00:00:00_monthly"
LOST, UNKNOWN = "zfs-snapshots-lost", "zfs-snapshots-unknown"
ZFS = {"type": "zfspool", "sparse": True, "content": "images,rootdir", "size": "1T"}
TOKEN = {"features": ["everyday"]}
DISK_MOVE = {"guest": 100, "disk": "scsi0", "storage": "new"}
DELETING = [
    ("move_disk", DISK_MOVE | {"delete": True}),
    ("drain_storage", {"storage": "old", "targets": ["new"]}),
    ("migrate", {"guest": 100, "target": "pve2"}),
    ("drain", {"node": "pve1"}),
]


def start(snapshot_on="pve1", **guest):
    storages = {"old": ZFS | {"pool": "old"}, "new": ZFS | {"pool": "new"}}
    guests = {100: {"node": "pve1", "memory": "1G", "disk": "old:1G", **guest}}
    nodes = {"nodes": ["pve1", "pve2", "pve3"], "node_defaults": {"release": 9.1, "upgrade": 9.2}}
    lab = Lab.from_dict({**nodes, "storages": storages, "guests": guests})
    if snapshot_on:
        sh(lab, snapshot_on, f"zfs snapshot old/vm-100-disk-0@{SANOID}")
    return lab


def holders(lab):
    return [node for node in lab.cluster.nodes if SANOID in sh(lab, node, "zfs list -H -t snapshot -o name")]


@pytest.mark.parametrize(("module", "options"), DELETING)
def test_the_snapshots_only_go_with_consent(module, options):
    lab = start()
    refused = task(lab, module, **options, **TOKEN)
    assert LOST in str(refused) and not refused["changed"]
    assert holders(lab) == ["pve1"]
    assert succeeds(lab, module, **options, **TOKEN, accept=[LOST])["changed"]
    assert not holders(lab)


@pytest.mark.parametrize("shells", [True, False])
@pytest.mark.parametrize(("module", "options"), DELETING[:3])
def test_an_ordinary_run_is_not_refused_and_says_if_it_cannot_look(module, options, shells):
    result = succeeds(start(None), module, **options, **TOKEN, shells=shells)
    assert result["changed"]
    assert ("unknown whether other tools" in str(result)) != shells


def test_skipping_the_checks_is_no_consent_for_a_disk_move():
    lab = start()
    assert task(lab, "move_disk", **DISK_MOVE, delete=True, preflight="skip")["failure"]["kind"] == "blocked"
    assert holders(lab) == ["pve1"]


def test_pinned_auto_restarts_the_vm_and_the_snapshots_go_along():
    lab = start()
    (move,) = succeeds(lab, "drain", node="pve1", to=["pve2"], pinned="auto", **TOKEN)["moves"]
    assert (move["mode"], holders(lab)) == ("restart", ["pve2"])
    assert not succeeds(lab, "drain", node="pve1", state="returned", **TOKEN)["left"]
    assert holders(lab) == ["pve1"]


def test_they_survive_an_upgrade():
    lab = start()
    lab.advance(240)
    upgrade(lab)
    assert holders(lab) == ["pve1"]


def test_a_live_move_to_another_cluster_keeps_its_source_for_them():
    lab = TwoClusters(shipped(guests={100: {"node": "pve1", "memory": "1G", "disk": "tank:1G"}}))
    (dataset,) = (name for name in sh(lab, "pve1", "zfs list -H -o name").split() if name.endswith("vm-100-disk-0"))
    sh(lab, "pve1", f"zfs snapshot {dataset}@{SANOID}")
    assert LOST in str(lab.migrate(guests=100, delete=True))
    assert 100 in lab.cluster.fs.vmlist
    assert not lab.migrate(guests=100, delete=True, accept=[LOST]).get("failed")
    assert 100 not in lab.cluster.fs.vmlist


def test_a_replicated_vm_migrates_live_and_keeps_them():
    lab = start(replicate=["pve2"])
    assert succeeds(lab, "migrate", guest=100, target="pve2", **TOKEN)["mode"] == "online"
    assert "pve1" in holders(lab)


def test_snapshots_of_the_guest_are_not_those_of_another_tool():
    refused = task(start(None, snapshots=["before"]), "migrate", guest=100, target="pve2", **TOKEN)
    assert refused["failed"] and LOST not in {item["id"] for item in refused["findings"]}


@pytest.mark.parametrize(("snapshot_on", "shells"), [("pve1", True), (None, True), (None, False)])
def test_nobody_is_told_to_delete_an_old_disk_that_has_them(snapshot_on, shells):
    (row,) = succeeds(start(snapshot_on), "move_disk", **DISK_MOVE, **TOKEN, shells=shells)["old_disks"]
    assert (bool(row["command"]), "caution" in row) == (not snapshot_on, not shells)


def test_a_replica_that_alone_keeps_them_is_not_deleted():
    lab = start("pve2", replicate=["pve2"])
    removal = {"guest": 100, "state": "absent", **TOKEN}
    assert SANOID in str(succeeds(lab, "replication_job", **removal, check=True)["warnings"])
    lab.put("/cluster/replication/100-0", {"disable": 1})
    assert task(lab, "replication_job", **removal)["failure"]["kind"] == "blocked"
    succeeds(lab, "replication_job", **removal, cleanup="keep")
    assert (holders(lab), lab.get("/cluster/replication")) == (["pve2"], [])


@pytest.mark.parametrize("check", [True, False])
@pytest.mark.parametrize("module", ["move_disk", "guest_layout"])
def test_nobody_is_asked_about_unknown_snapshots_of_a_cloudinit_drive(module, check):
    lab = start(None, cloudinit="old", running=False)

    def move(disk):
        options = {"disk": disk, "storage": "new", "delete": True}
        if module == "guest_layout":
            options = {"storage": {disk: "new"}}
        return task(lab, module, guest="100", shells=False, check=check, **options, **TOKEN)

    result = move("ide2")
    assert not result.get("failed") and "unknown whether other tools" not in str(result)
    assert check or lab.get("/nodes/pve1/qemu/100/config")["ide2"].startswith("new:")
    assert "unknown whether other tools" in str(move("scsi0"))
