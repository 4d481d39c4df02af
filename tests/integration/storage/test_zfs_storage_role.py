# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The role ``zfs_storage`` finishes its job, and only shuts guests down with consent."""

import json

import pytest

from tests.helpers.by_token import succeeds
from tests.helpers.client import Lab
from tests.helpers.harness import play, running_lab

ZFS = {"type": "zfspool", "content": "images,rootdir", "size": "1T"}
CLUSTER = {
    "nodes": ["pve1", "pve2"],
    "storages": {
        "tank": ZFS | {"pool": "tank", "nodes": ["pve1"]},
        "zfs2": ZFS | {"pool": "tank", "nodes": ["pve2"]},
        "old": ZFS | {"pool": "old"},
    },
    "guests": {
        105: {"node": "pve2", "name": "mail", "disk": "zfs2:4G"},
        200: {"node": "pve1", "name": "dns", "type": "ct", "disk": "old:1G", "mp0": "old:1G,mp=/srv"},
    },
}


@pytest.mark.plain_cluster("backups")
def test_disks_only_move_with_consent_to_the_shutdowns(tmp_path):
    file = tmp_path / "fix.yml"
    file.write_text(json.dumps([{"hosts": "localhost", "gather_facts": False, "roles": ["pve.mobility.zfs_storage"]}]))
    standard = {"tank": {"pool": "tank"}, "old": {"state": "absent", "move_to": "tank"}}
    variables = {"zfs_storage_standard": standard, "zfs_storage_move_disks": True}

    def shutdowns():
        return sorted(row["id"] for row in lab.api("/cluster/tasks") if row["type"].endswith("shutdown"))

    with running_lab(CLUSTER) as lab:
        refused = play(file, lab, variables=variables)
        assert (refused.code, shutdowns()) == (2, []), refused.text
        assert "zfs_storage_allow_stop: true" in refused.text
        assert "zfs_storage_allow_stop=true" in refused.text
        assert "allow=" not in refused.text
        done = play(file, lab, variables=variables | {"zfs_storage_allow_stop": True})
        assert (done.code, shutdowns()) == (0, ["105", "200"]), done.text
        assert {row["storage"] for row in lab.api("/storage")} == {"tank"}
        assert lab.api("/nodes/pve1/lxc/200/config")["mp0"].startswith("tank:")


@pytest.mark.main_path
def test_without_repair_the_role_only_reports(tmp_path):
    file = tmp_path / "fix.yml"
    file.write_text(json.dumps([{"hosts": "localhost", "gather_facts": False, "roles": ["pve.mobility.zfs_storage"]}]))
    variables = {"zfs_storage_standard": {"tank": {"pool": "tank", "sparse": True}}}
    with running_lab({"nodes": ["pve1", "pve2"], "storages": {"tank": ZFS | {"pool": "tank", "sparse": False}}}) as lab:
        reported = play(file, lab, variables=variables | {"zfs_storage_repair": False})
        assert "sparse" in reported.text and "changed=0" in reported.text, reported.text
        assert not lab.api("/storage/tank").get("sparse")
        assert play(file, lab, variables=variables).code == 0
        assert lab.api("/storage/tank")["sparse"] == 1


@pytest.mark.plain_cluster("backups")
def test_the_documented_features_are_enough_for_a_replicated_guest_with_snapshots():
    guest = {"node": "pve2", "disk": "zfs2:4G", "snapshots": ["old"], "replicate": ["pve1"]}
    storages = {name: ZFS | {"pool": "tank"} for name in ("tank", "zfs2")}
    lab = Lab.from_dict(CLUSTER | {"storages": storages, "guests": {105: guest}})
    lab.advance(20)
    wanted = {"zfs_storage_standard": {"tank": {"pool": "tank"}}}
    features = ["standards", "move_disk", "stop", "replication"]
    succeeds(lab, "apply", wanted=wanted, allow=["moves", "removals", "stops"], features=features)
    assert [row["storage"] for row in lab.get("/storage")] == ["tank"]


def test_only_a_storage_that_is_named_as_absent_is_emptied(tmp_path):
    file = tmp_path / "fix.yml"
    file.write_text(json.dumps([{"hosts": "localhost", "gather_facts": False, "roles": ["pve.mobility.zfs_storage"]}]))
    storages = {"tank": ZFS | {"pool": "tank"}, "local-zfs": ZFS | {"pool": "rpool/data"}}
    standard = {"tank": {"pool": "tank"}}

    def run(*arguments):
        variables = {"zfs_storage_standard": standard, "zfs_storage_fail_on": "warn"}
        done = play(file, lab, *arguments, variables=variables)
        assert done.code == 0, done.text
        return done.text

    with running_lab(
        CLUSTER | {"storages": storages, "guests": {101: {"node": "pve2", "disk": "local-zfs:1G"}}}
    ) as lab:
        accepted = run("-e", "zfs_storage_move_disks=false")
        assert "The ZFS storages match the standard" in accepted.splitlines()
        assert "local-zfs" not in accepted
        run("-e", "zfs_storage_move_disks=true")
        assert lab.api("/nodes/pve2/qemu/101/config")["scsi0"].startswith("local-zfs:")
        standard["local-zfs"] = {"state": "absent", "move_to": "tank"}
        run("-e", "zfs_storage_move_disks=true")
        assert lab.api("/nodes/pve2/qemu/101/config")["scsi0"].startswith("tank:")
