# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A migration takes unused local disks along, and the configuration does not say how large they are."""

import pytest

from tests.helpers.by_token import fails, succeeds, task
from tests.helpers.client import Lab
from tests.helpers.drain_case import drain
from tests.helpers.upgrade_job import Job
from tests.helpers.wire import connected, scratch

pytestmark = pytest.mark.plain_cluster("disks")

STORAGES = {
    "zfs": {"type": "zfspool", "pool": "old", "sparse": True},
    "thick": {"type": "zfspool", "pool": "old", "sparse": False},
    "thin": {"type": "lvmthin", "vgname": "old", "thinpool": "data"},
    "lvm": {"type": "lvm", "vgname": "old"},
    "dir": {"type": "dir", "path": "/srv/old"},
}


@pytest.fixture(autouse=True)
def _own_folder():
    with scratch():
        yield


def cluster(kind, used_on_pve2, size="40G", count=1):
    unused = {"storage": "old", "size": size, "used": "20G"}
    guests = {100 + n: {"node": "pve1", "memory": "1G", "disk": "ceph:1G", "unused0": unused} for n in range(count)}
    # By their memory alone, all would go to pve2.
    guests[110] = {"node": "pve3", "memory": "30G", "disk": "ceph:1G"}
    old = STORAGES[kind] | {"content": "images", "size": "100G", "per_node": {"pve2": {"used": used_on_pve2}}}
    storages = {"old": old, "ceph": {"type": "rbd", "pool": "vms", "content": "images"}}
    lab = Lab.from_dict({"nodes": ["pve1", "pve2", "pve3"], "storages": storages, "guests": guests})
    lab.advance(90)
    return lab


def free(lab, node):
    return lab.get(f"/nodes/{node}/storage/old/status")["avail"] // 2**30


@pytest.mark.parametrize("kind", STORAGES)
@pytest.mark.parametrize(("module", "option"), [("migrate", "target"), ("guest_layout", "node")])
def test_an_unused_disk_has_to_fit_on_the_new_node(kind, module, option):
    lab = cluster(kind, "90G")
    assert "needed for unused0" in fails(lab, module, guest="100", **{option: "pve2"})
    assert free(lab, "pve2") == 10

    lab = cluster(kind, "50G")
    succeeds(lab, module, guest="100", **{option: "pve2"})
    assert lab.get("/nodes/pve2/qemu/100/config")["unused0"]


@pytest.mark.parametrize("kind", ["zfs", "dir"])
def test_a_drain_adds_up_the_data_of_unused_disks_however_large_they_are(kind, tmp_path):
    lab = cluster(kind, "55G", size="90G", count=4)
    drain(lab, tmp_path / "journal.json")
    assert not lab.get("/nodes/pve1/qemu")
    assert free(lab, "pve2") > 0 and free(lab, "pve3") > 0


def test_a_thick_unused_disk_keeps_no_more_than_its_reservation(tmp_path):
    lab = cluster("thick", "0G", size="25G", count=3)
    drain(lab, tmp_path / "journal.json", to=["pve2"])
    assert len(lab.get("/nodes/pve2/qemu")) == 3


def reboot(lab, node):
    lab.cluster.power_off(lab.cluster.nodes[node])
    lab.advance(30)
    lab.cluster.power_on(lab.cluster.nodes[node])
    lab.advance(400)


def vms_on(lab, node):
    return {row["vmid"] for row in lab.get(f"/nodes/{node}/qemu")}


def beside_a_full_vm(used="2G", pve2_used="35G", more=None):
    """The pool of pve1 holds far more than the unused disk does."""
    unused = {"storage": "old", "size": "50G", "used": used}
    guests = {
        100: {"node": "pve1", "name": "files", "memory": "1G", "disk": "ceph:1G", "unused0": unused},
        101: {"node": "pve1", "memory": "1G", "disk": {"storage": "old", "size": "25G", "used": "24G"}},
    }
    old = STORAGES["thin"] | {"content": "images", "size": "80G", "per_node": {"pve2": {"used": pve2_used}}}
    storages = {"old": old, "ceph": {"type": "rbd", "pool": "vms", "content": "images"}}
    lab = Lab.from_dict(
        {"nodes": ["pve1", "pve2"], "qdevice": True, "storages": storages, "guests": guests | (more or {})}
    )
    lab.advance(90)
    return lab


@pytest.mark.parametrize(("used", "left"), [("2G", 18), ("17G", 3)])
def test_with_ssh_an_unused_disk_on_lvm_thin_counts_with_its_data_and_may_use_the_headroom(used, left):
    lab = beside_a_full_vm(used)
    succeeds(lab, "drain", node="pve1")
    assert (vms_on(lab, "pve2"), free(lab, "pve2")) == ({100, 101}, left)


def test_with_ssh_unused_data_that_does_not_fit_is_refused_despite_the_consent():
    lab = beside_a_full_vm("30G")
    fails(lab, "drain", node="pve1", accept=["space-unsure"])
    assert not vms_on(lab, "pve2")


@pytest.mark.parametrize("why", ["no shell", "inactive"])
@pytest.mark.parametrize(
    "call", [("drain", {"node": "pve1"}), ("migrate", {"guest": ["100", "101"], "target": "pve2"})]
)
def test_a_disk_that_cannot_be_measured_is_named_and_one_consent_lifts_the_refusal(why, call):
    lab, (module, options) = beside_a_full_vm(), call
    if why == "inactive":
        reboot(lab, "pve1")
        for vmid in (100, 101):
            lab.post(f"/nodes/pve1/qemu/{vmid}/status/start")
        lab.advance(60)
    options = options | {"shells": why == "inactive"}
    refusal = fails(lab, module, **options)
    assert "unused0 of 100 files" in refusal and "set accept=space-unsure" in refusal
    succeeds(lab, module, accept=["space-unsure"], **options)
    assert (vms_on(lab, "pve2"), free(lab, "pve2")) == ({100, 101}, 18)


def test_unmeasured_disks_hold_no_more_together_than_their_pool():
    lab = cluster("thin", "10G", count=3)
    succeeds(lab, "drain", node="pve1", to=["pve2"], shells=False)
    assert free(lab, "pve2") == 30


@pytest.mark.parametrize("features", [["drain"], None])
def test_the_way_home_needs_no_consent(features):
    archive = {"node": "pve1", "running": False, "disk": {"storage": "old", "size": "30G", "used": "25G"}}
    lab = beside_a_full_vm(more={102: archive})
    options = {"node": "pve1", "shells": False} | ({"features": features} if features else {})
    succeeds(lab, "drain", exclude=["101", "102"], accept=["space-unsure"], **options)
    succeeds(lab, "drain", state="returned", **options)
    assert vms_on(lab, "pve1") == {100, 101, 102}


def test_an_upgrade_knows_that_the_disk_has_made_room_at_home():
    archive = {"node": "pve1", "running": False, "disk": {"storage": "old", "size": "70G", "used": "20G"}}
    lab = beside_a_full_vm("30G", "0G", {101: archive})
    with connected(lab):
        job = Job(lab, nodes=["pve1"], restart_only=True, homing="end").run()
    assert not job.error
    assert "Migrating 1 guest to pve1" in job.text and vms_on(lab, "pve1") == {100, 101}


@pytest.mark.parametrize(("used_on_pve2", "fits"), [("90G", False), ("70G", True)])
def test_a_token_that_cannot_read_the_size_goes_by_what_the_source_holds(used_on_pve2, fits):
    lab = cluster("thin", used_on_pve2)
    result = task(lab, "migrate", guest="100", target="pve2", features=["migrate"], shells=False)
    assert (vms_on(lab, "pve2") == {100}) == fits
    assert fits or "up to 20 GiB needed for unused0 of 100" in result["msg"]


@pytest.mark.parametrize("module", ["drain", "migrate"])
@pytest.mark.parametrize(("size", "fits"), [("4G", True), ("60G", False)])
def test_with_ssh_an_inactive_disk_counts_with_its_size_also_if_the_token_cannot_read_that(module, size, fits):
    old = STORAGES["thin"] | {"content": "images", "size": "100G", "used": "60G"}
    unused = {"storage": "old", "size": size, "used": "2G"}
    guests = {100: {"node": "pve1", "memory": "1G", "disk": "old:1G", "unused0": unused, "onboot": 1}}
    lab = Lab.from_dict({"nodes": ["pve1", "pve2"], "qdevice": True, "storages": {"old": old}, "guests": guests})
    reboot(lab, "pve1")
    lab.advance(120)
    options = {"node": "pve1"} if module == "drain" else {"guest": "100", "target": "pve2"}
    result = task(lab, module, features=["drain"], **options)
    assert (vms_on(lab, "pve2") == {100}) == fits
    assert fits or "accept=space-unsure" in result["msg"]


def test_the_disk_of_an_ha_partner_counts_once():
    vm = {"node": "pve1", "memory": "1G", "disk": "ceph:1G", "ha": True}
    guests = {100: vm, 101: vm | {"unused0": {"storage": "old", "size": "8G", "used": "6G"}}}
    old = STORAGES["thin"] | {"content": "images", "size": "10G"}
    storages = {"old": old, "ceph": {"type": "rbd", "pool": "vms", "content": "images"}}
    rules = {"pair": {"type": "resource-affinity", "resources": ["vm:100", "vm:101"], "affinity": "positive"}}
    lab = Lab.from_dict({"nodes": ["pve1", "pve2"], "storages": storages, "guests": guests, "ha": {"rules": rules}})
    lab.advance(240)
    succeeds(lab, "drain", node="pve1")
    assert (vms_on(lab, "pve2"), free(lab, "pve2")) == ({100, 101}, 4)


def test_an_unused_disk_that_stays_keeps_no_other_vm_from_coming_home():
    unused = {"storage": "old", "size": "70G", "used": "40G"}
    guests = {100: {"node": "pve1", "running": False, "disk": "ceph:1G", "unused0": unused}}
    lab = beside_a_full_vm(pve2_used="0G", more=guests)
    with connected(lab):
        job = Job(lab, nodes=["pve1"], restart_only=True, homing="end").run()
    assert not job.error
    assert "Migrating 1 guest to pve1" in job.text and vms_on(lab, "pve1") == {100, 101}
