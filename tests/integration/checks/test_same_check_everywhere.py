# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A check gives the same answer wherever its question is asked, and none for the most similar healthy cluster."""

import pytest

from tests.helpers.by_token import audit, fails, sh, succeeds, task
from tests.helpers.client import Lab
from tests.helpers.wire import scratch

NODES = ["pve1", "pve2", "pve3"]


@pytest.fixture(autouse=True)
def own_folder():
    with scratch():
        yield


def audited(lab, finding, **access):
    return [found for found in audit(lab, **access) if found.id == finding]


@pytest.mark.parametrize(
    ("vlan", "second_link", "shares"),
    [("vmbr0.30", None, True), ("eno1.30", "10.0.40", True), ("eno2.30", None, False), ("vmbr0.30", "10.0.1", False)],
)
def test_a_vlan_on_the_only_card_of_corosync(vlan, second_link, shares):
    network = {
        "eno1": {},
        "eno2": {"address": "10.0.1.1<n>/24"},
        "vmbr0": {"ports": "eno1", "address": "10.0.0.1<n>/24", "vlan_aware": True},
        "vmbr0.40": {"address": "10.0.40.1<n>/24"},
        vlan: {"address": "10.0.30.1<n>/24"},
    }
    links = [f"{subnet}.1<n>" for subnet in ("10.0.0", second_link) if subnet]
    lab = Lab.from_dict({"nodes": NODES, "node_defaults": {"address": links[0], "links": links, "network": network}})
    lab.advance(60)
    assert succeeds(lab, "cluster_options", migration={"network": "10.0.30.0/24"})["changed"]
    assert ("network-corosync" in succeeds(lab, "migration_network_info")["risks"]) is shares
    assert [found.evidence["ports"] for found in audited(lab, "network-corosync")] == [["eno1"]] * 3 * shares


def with_cloud_init(*, failback):
    guest = {"node": "pve1", "disk": "local-zfs:2G", "cloudinit": "local-zfs", "ha": True, "replicate": NODES[1:]}
    rule = {"type": "node-affinity", "resources": ["vm:100"], "nodes": ["pve1:3", "pve2:2", "pve3:1"]}
    lab = Lab.from_dict({"nodes": NODES, "guests": {100: guest}, "ha": {"rules": {"home": rule} if failback else {}}})
    lab.advance(300)
    return lab


def fail_over(lab):
    lab.cluster.power_off(lab.cluster.nodes["pve1"])
    lab.advance(500)
    lab.cluster.power_on(lab.cluster.nodes["pve1"])
    lab.advance(1000)


@pytest.mark.many_cases
@pytest.mark.parametrize("failback", [False, True])
def test_the_cloud_init_volume_that_a_failover_has_left(failback):
    lab = with_cloud_init(failback=failback)
    fail_over(lab)
    for _moment in range(8):
        lab.advance(3)
        (found,) = audited(lab, "cloudinit-name")
        assert "cloudinit-name" in fails(
            lab, "migrate", guest="100", target="pve1", check=True, features=["migrate", "move_disk", "ha"]
        )
    assert audited(lab, "cloudinit-name", features=["audit"], shells=not failback) == [found]
    sh(lab, found.node, found.remedy.split("`")[1])
    lab.advance(300)
    succeeds(lab, "migrate", guest="100", target="pve1")
    assert not audited(lab, "cloudinit-name")


def test_the_cloud_init_volume_of_a_migration_in_progress_is_not_old():
    lab = with_cloud_init(failback=False)
    succeeds(lab, "migrate", guest="100", target="pve2", wait=False)
    lab.advance(10)
    for _moment in range(25):
        lab.advance(2)
        assert not audited(lab, "cloudinit-name")
        succeeds(lab, "migrate", guest="100", target="pve2", check=True)
    assert lab.cluster.guest(100).node == "pve2"


def test_an_iso_on_a_directory_that_is_only_marked_as_shared_is_local_where_it_is_missing():
    guest = {"node": "pve1", "disk": "shared:2G", "iso": "local:iso/tools.iso", "agent": 1}
    copy = {"storage": "local", "node": "pve3", "volume": "iso/tools.iso", "size": "1G"}
    lab = Lab.from_dict({"nodes": NODES, "guests": {100: guest}, "volumes": [copy]})
    lab.put("/storage/local", {"shared": 1})
    lab.advance(600)
    assert "local-media" in fails(lab, "migrate", features=["everyday"], guest="100", target="pve2")
    assert task(lab, "migrate", guest="100", target="pve2", accept=["local-media"])["failure"]["kind"] == "task_failed"
    assert succeeds(lab, "migrate", guest="100", target="pve3", check=True)["changed"]
    assert list(succeeds(lab, "migrate", guest="100", target="pve2", eject=True)["ejected"]) == ["ide2"]


@pytest.mark.parametrize("marked", [False, True])
def test_a_stopped_vm_takes_an_unshared_iso_along_where_proxmox_ve_allows_it(marked):
    guest = {"node": "pve1", "disk": "shared:2G", "iso": "local:iso/tools.iso", "running": False}
    lab = Lab.from_dict({"nodes": NODES, "guests": {100: guest}})
    lab.put("/storage/local", {"shared": int(marked)})
    lab.advance(60)
    assert "cannot start elsewhere" in str(succeeds(lab, "failover_info")["guests"])
    result = task(lab, "migrate", guest="100", target="pve2")
    assert "local-media" in str(result["findings"] if marked else result["msg"])
    assert lab.cluster.guest(100).node == ("pve2" if marked else "pve1")
