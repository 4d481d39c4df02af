# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A thick volume is thick by its own reservation, and its replica takes that plus its data."""

import re

import pytest

from tests.helpers.by_token import sh, succeeds, task
from tests.helpers.client import Lab
from tests.helpers.wire import scratch

GIB = 2**30
TO_PVE2 = {"guest": "100", "target": "pve2", "timeout": "0"}
# Without a rate, a new job also warns of that.
JOB = TO_PVE2 | {"rate": "500"}
SPARSE = {"storage": "tank", "pool": "tank", "sparse": True}


@pytest.fixture(autouse=True)
def own_folder():
    with scratch():
        yield


def start(free_gib, *, source_gib=900, data="140G"):
    """A thick disk of 200 GiB is on pve1, and pve2 has other data."""
    sizes = {"pve1": {"size": f"{source_gib}G"}, "pve2": {"size": f"{free_gib + 84}G", "used": "84G"}}
    tank = {"type": "zfspool", "pool": "tank", "thin": False, "speed": "2GB/s", "per_node": sizes}
    guest = {"node": "pve1", "running": False, "disk": {"storage": "tank", "size": "200G", "used": data}}
    lab = Lab.from_dict({"nodes": ["pve1", "pve2"], "storages": {"tank": tank}, "guests": {100: guest}})
    lab.advance(60)
    return lab


def refusal(result):
    (found,) = (item for item in result["findings"] if item["severity"] == "block")
    return found


@pytest.mark.parametrize(
    ("sparse_now", "access"), [(False, {"shells": False}), (False, {"features": ["replication"]}), (True, {})]
)
def test_a_thick_replica_that_fills_its_pool_needs_a_consent(sparse_now, access):
    lab = start(346)
    lab.put("/storage/tank", {"sparse": int(sparse_now)})
    found = refusal(task(lab, "replication_job", **JOB, **access))
    assert ("a reservation is assumed" in found["message"]) is ("shells" in access)
    succeeds(lab, "replication_job", accept=["space-headroom"], wait_for_sync=True, **JOB)
    taken = 346 * GIB - lab.get("/nodes/pve2/storage/tank/status")["avail"]
    assert found["evidence"]["needed"] == pytest.approx(taken, rel=0.01)


@pytest.mark.parametrize(
    ("free", "source", "warnings"), [(356, 900, ["space-headroom"]), (500, 356, ["space-source"]), (500, 500, [])]
)
def test_both_pools_keep_their_headroom_or_are_warned_of(free, source, warnings):
    result = succeeds(start(free, source_gib=source), "replication_job", **JOB)
    assert re.findall(r"\(([\w-]+)\);", " ".join(result["warnings"])) == warnings


@pytest.mark.parametrize("shells", [False, True])
def test_a_thin_volume_on_a_thick_storage_only_needs_its_data(shells):
    lab = start(346)
    sh(lab, "pve1", "zfs set refreservation=none tank/vm-100-disk-0")
    assert not succeeds(lab, "replication_job", shells=shells, **JOB)["warnings"]


@pytest.mark.parametrize(("free", "data", "fills"), [(346, "140G", False), (190, "140G", False), (205, "1G", True)])
def test_a_migration_only_keeps_the_reservation_and_only_if_that_fits(free, data, fills):
    lab = start(free, data=data)
    assert bool(task(lab, "migrate", check=True, **TO_PVE2).get("failed")) is fills
    succeeds(lab, "migrate", accept=["space-headroom"], **TO_PVE2)
    assert (lab.get("/nodes/pve2/storage/tank/status")["avail"] < 3 * GIB) is fills


@pytest.mark.parametrize("shells", [False, True])
def test_turning_sparse_on_names_the_volumes_that_stay_thick(shells):
    lab = start(500)
    (found,) = succeeds(lab, "zfs_storage", shells=shells, **SPARSE)["findings"]
    assert (found["node"], found["evidence"]) == ("pve1", {"volumes": ["vm-100-disk-0"], "certain": shells})
    assert not succeeds(lab, "zfs_storage", shells=shells, **SPARSE)["warnings"]


def test_the_printed_command_makes_a_volume_thin():
    lab = start(500)
    (warning,) = succeeds(lab, "zfs_storage", check=True, **SPARSE)["warnings"]
    sh(lab, "pve1", warning.split("`")[1])
    assert not succeeds(lab, "zfs_storage", **SPARSE)["warnings"]


def test_a_node_that_cannot_list_its_volumes_may_have_thick_ones():
    fault = {"match": {"path": "pve2/storage/tank/content"}, "effect": {"status": 500, "reason": "no luck"}}
    tank = {"type": "zfspool", "pool": "tank", "thin": False}
    lab = Lab.from_dict({"nodes": ["pve1", "pve2"], "storages": {"tank": tank}, "faults": [fault]})
    lab.advance(60)
    (warning,) = succeeds(lab, "zfs_storage", shells=False, **SPARSE)["warnings"]
    assert "pve2" in warning and "could not be listed" in warning


def test_a_snapshot_that_fits_is_said_to_take_the_headroom():
    (warning,) = succeeds(start(500, source_gib=356), "replication_job", **JOB)["warnings"]
    assert "% should stay free" in warning


def test_a_first_snapshot_that_fills_its_own_pool_needs_a_consent():
    lab = start(500, source_gib=346)
    assert refusal(task(lab, "replication_job", **JOB))["id"] == "space-source"
    succeeds(lab, "replication_job", accept=["space-source"], wait_for_sync=True, **JOB)
    assert lab.get("/nodes/pve1/storage/tank/status")["avail"] < 3.46 * GIB


def test_first_snapshots_add_up_and_count_once_for_all_targets():
    tank = {"type": "zfspool", "pool": "tank", "thin": False, "size": "2T", "per_node": {"pve1": {"size": "600G"}}}
    guest = {"node": "pve1", "disk": {"storage": "tank", "size": "200G", "used": "140G"}}
    nodes = ["pve1", "pve2", "pve3"]
    lab = Lab.from_dict({"nodes": nodes, "storages": {"tank": tank}, "guests": {100: guest, 101: guest}})
    lab.advance(60)
    result = task(lab, "replication_policy", rules=[{"guests": {"vmids": [100, 101]}, "replicas": nodes}])
    assert "space-source" in str(result)
    assert [job["guest"] for job in lab.get("/cluster/replication")] == [100, 100]
