# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Every command that copies to a ZFS pool predicts the same space."""

from __future__ import annotations

import pytest

from pve_lab.pve.storage import Volume
from tests.helpers.as_user import call, grant
from tests.helpers.client import Lab

RAIDZ = {"size": "15G", "raidz": {"parity": 2, "disks": 6}}
ZFS = {"type": "zfspool", "content": "images,rootdir", "sparse": 1, "blocksize": "8k"}
TOO_MUCH = "has 15 GiB free, 20 GiB needed for scsi0 of 100 db (small blocks take more space on raidz)"
COMMANDS = {
    "migrate": {"guest": "100", "target": "pve2"},
    "move_disk": {"guest": "100", "disk": "scsi0", "storage": "wide"},
    "replication_job": {"guest": "100", "target": "pve2", "rate": "500"},
    "replication_policy": {"rules": [{"guests": {"vmids": [100]}, "replicas": ["pve1", "pve2"]}]},
    "drain_storage": {"storage": "tank", "targets": ["wide"]},
}


def lab(there, *, size="10G", used="10G", more=(), **tank):
    disk = {"storage": "tank", "size": size, "used": used}
    guests = {vmid: {"node": "pve1", "name": "db", "running": False, "disk": disk} for vmid in (100, *more)}
    storages = {
        "tank": ZFS | {"pool": "tank", "per_node": {"pve2": there}} | tank,
        "wide": ZFS | {"pool": "wide", "nodes": ["pve1"]} | there,
    }
    made = Lab.from_dict({"nodes": ["pve1", "pve2", "pve3"], "storages": storages, "guests": guests})
    made.advance(30)
    return made


@pytest.mark.parametrize("module", COMMANDS)
def test_small_blocks_fit_on_a_mirror_but_not_on_a_raidz(module):
    said = call(lab(RAIDZ), module, COMMANDS[module], check=True).said
    assert "20 GiB needed" in said
    assert module in ("move_disk", "drain_storage") or TOO_MUCH in said
    fits = call(lab({"size": "15G"}), module, COMMANDS[module], check=True)
    assert not fits.failed and "GiB needed" not in fits.said


def test_a_drain_sets_more_aside_on_a_raidz():
    options = {"node": "pve1", "policy": {"to": ["pve2"]}}
    for pool, staying in (({}, 0), (RAIDZ, 1)):
        plan = call(lab(pool | {"size": "30G"}, used="1G", more=[101]), "drain", options, check=True).result["plan"]
        assert len(plan["stays"]) == staying


def test_a_job_whose_data_cannot_fit_is_refused_unless_a_replica_was_kept():
    cluster = lab({"size": "10G"}, size="100G", used="100G")
    refused = call(cluster, "replication_job", COMMANDS["replication_job"])
    assert (refused.result["failure"]["kind"], refused.writes) == ("blocked", [])
    assert "has 10 GiB free, 100 GiB needed for scsi0 of 100 db" in refused.result["msg"]
    cluster.cluster.storages.alloc("tank", "pve2", Volume("vm-100-disk-0", "images", "raw", 2**30, 0, 100))
    consenting = COMMANDS["replication_job"] | {"accept": ["replica-newer-data"]}
    warnings = call(cluster, "replication_job", consenting).result["warnings"]
    assert any("(replica-space)" in warning for warning in warnings)


def test_thick_volumes_need_their_reservation_and_their_data_on_both_sides():
    cluster = lab({"size": "15G"}, used="8G", size="10G", sparse=0, thin=False, blocksize="16k")
    cluster.cluster.storages.local("pve1", "tank").size = 15 * 2**30
    refusal = call(cluster, "replication_job", COMMANDS["replication_job"], check=True).result["msg"]
    assert "storage tank on pve1 has 4.8 GiB free" in refusal and "8 GiB needed for the snapshot" in refusal
    assert "storage tank on pve2 has 15 GiB free, 18.2 GiB needed for scsi0 of 100 db (a thick" in refusal


def test_replicas_that_only_fit_one_at_a_time_are_reported():
    policy = {"rules": [{"guests": {"names": "db"}, "replicas": ["pve1", "pve2"]}]}
    refusal = call(lab({"size": "15G"}, more=[101]), "replication_policy", policy, check=True).result["msg"]
    assert "20 GiB needed for scsi0 of 101 db and the new replicas before it" in refusal


def test_a_layout_that_may_not_be_read_is_unknown():
    cluster = lab(RAIDZ)
    rights = [("/vms/100", "VM.Audit"), ("/vms/100", "VM.Replicate"), ("/storage/tank", "Datastore.Audit")]
    result = call(cluster, "replication_job", COMMANDS["replication_job"], grant(cluster, rights), check=True).result
    assert "the layout of the pool is unknown" in result["warnings"][0]
