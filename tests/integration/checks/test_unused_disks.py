# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A migration takes unused local disks along, and the configuration does not say how large they are."""

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import MobilityError
from tests.helpers.by_token import fails, succeeds
from tests.helpers.client import Lab
from tests.helpers.drain_case import drain
from tests.helpers.wire import scratch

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


def test_a_drain_onto_lvm_thin_names_all_that_has_to_be_accepted(tmp_path):
    lab = cluster("thin", "10G", count=3)
    with pytest.raises(MobilityError, match="set accept=no-storage,space-unsure"):
        drain(lab, tmp_path / "journal.json", to=["pve2"])
    drain(lab, tmp_path / "journal.json", to=["pve2"], accept=["no-storage", "space-unsure"])
    assert len(lab.get("/nodes/pve2/qemu")) == 3
