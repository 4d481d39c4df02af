# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A guest keeps its network, its snapshots and its twin, whichever command moves it or shuts it down."""

import re

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.storage import drain_storage
from tests.helpers.by_token import fails, succeeds, task
from tests.helpers.client import Lab
from tests.helpers.inprocess import Killed, LabSession
from tests.helpers.upgrade_job import Job
from tests.helpers.wire import connected, scratch

BOTH = {"content": "images,rootdir", "size": "1T"}
STORAGES = {
    "nas": {"type": "nfs", "server": "10.0.0.9", "export": "/x"} | BOTH,
    "tank": {"type": "zfspool", "pool": "tank"} | BOTH,
}
OUTER = {"eno1": {}, "vmbr0": {"address": "10.0.0.1<n>/24", "gateway": "10.0.0.1", "ports": "eno1"}}
FIREWALL, APP = {"name": "firewall", "net": ["vmbr0", "vmbr1"]}, {"name": "app", "net": "vmbr1"}
EVERYDAY = {"features": ["everyday"]}


def start(guests, inner=None, storages=None, **more):
    usual = {"node": "pve1", "memory": "4G", "disk": "nas:1G"}
    document = {
        "node_defaults": {"network": OUTER | {"vmbr1": inner or {}}},
        "nodes": ["pve1", "pve2", "pve3"],
        "storages": STORAGES | (storages or {}),
        "guests": {vmid: usual | guest for vmid, guest in guests.items()},
    }
    lab = Lab.from_dict(document | more)
    lab.advance(60)
    return lab


def nodes(lab):
    return [row["node"] for row in sorted(lab.get("/cluster/resources", {"type": "vm"}), key=lambda row: row["vmid"])]


def upgrade(lab, **variables):
    with scratch(), connected(lab):
        return Job(lab, **variables).run()


def test_two_private_networks_are_not_joined():
    other = {"node": "pve2"}
    guests = {100: FIREWALL, 101: APP, 120: FIREWALL | other | {"name": "fw2"}, 121: APP | other | {"name": "app2"}}
    lab = start(guests | {130: {"node": "pve3", "memory": "32G"}})
    assert "network-joined" in fails(lab, "drain", node="pve1", to=["pve2"])
    succeeds(lab, "drain", node="pve1")
    assert nodes(lab) == ["pve3", "pve3", "pve2", "pve2", "pve3"]


def ids(result):
    return {row["id"] for row in result["findings"]}


@pytest.mark.many_cases
@pytest.mark.parametrize("inner", [{}, {"address": "192.168.1.1/24"}], ids=["private", "NAT"])
@pytest.mark.parametrize("more", [{}, {"ha": True}], ids=["plain", "HA"])
def test_a_drain_keeps_the_guests_of_a_bridge_together_and_brings_them_back(inner, more):
    lab = start({100: FIREWALL | more, 101: APP | more, 102: APP | {"name": "ct", "type": "ct"}}, inner)
    assert "network-split" not in ids(succeeds(lab, "drain", node="pve1", **EVERYDAY))
    assert set(nodes(lab)) in ({"pve2"}, {"pve3"})
    succeeds(lab, "drain", node="pve1", state="returned")
    assert set(nodes(lab)) == {"pve1"}


def test_an_unused_bridge_changes_nothing():
    lab = start({100: FIREWALL, 101: {"net": "vmbr0"}, 102: APP | {"running": False}})
    assert not ids(succeeds(lab, "drain", node="pve1")) & {"network-split", "uplink-lost"}
    assert set(nodes(lab)[:2]) == {"pve2", "pve3"}


@pytest.mark.many_cases
@pytest.mark.parametrize("homing", ["each", "end"])
@pytest.mark.plain_cluster("versions")
def test_an_upgrade_keeps_each_pair_together(homing):
    other = {"node": "pve2"}
    lab = start({100: FIREWALL, 101: APP, 102: FIREWALL | other | {"name": "fw2"}, 103: APP | other | {"name": "app2"}})
    assert not upgrade(lab, homing=homing, restart_only=True).error
    assert nodes(lab) == ["pve1", "pve1", "pve2", "pve2"]
    arrivals = {vmid: [] for vmid in range(100, 104)}
    for node in lab.cluster.nodes:
        for row in lab.get(f"/nodes/{node}/tasks", {"typefilter": "qmigrate"}):
            arrivals[int(row["id"])].append(node)
    assert arrivals[100] == arrivals[101] != [] and arrivals[102] == arrivals[103] != []


def test_guests_that_fit_on_no_node_together_need_consent():
    large = {"memory": "40G", "memory_used": "39G"}
    lab = start(
        {100: FIREWALL | large, 101: APP | large},
        nodes={f"pve{n}": {"memory": "128G" if n == 1 else "64G"} for n in (1, 2, 3)},
    )
    assert "accept=network-split" in fails(lab, "drain", node="pve1")
    assert "network-split" in upgrade(lab, restart_only=True).error
    assert set(nodes(lab)) == {"pve1"}
    succeeds(lab, "drain", node="pve1", stay=["firewall", "app"], check=True)
    succeeds(lab, "drain", node="pve1", accept=["network-split"])
    assert set(nodes(lab)) == {"pve2", "pve3"}


@pytest.mark.many_cases
def test_a_guest_that_is_shut_down_holds_nobody_back():
    lab = start({100: FIREWALL, 101: APP | {"usb0": "host=0529:0001"}})
    assert "network-split" in fails(lab, "drain", node="pve1", pinned="skip")
    assert "set homing=each" in upgrade(lab, restart_only=True, pinned="auto").error
    assert not upgrade(lab, restart_only=True, pinned="auto", homing="each").error
    succeeds(lab, "drain", node="pve1", pinned="stop")
    assert nodes(lab)[0] != "pve1"


def test_it_is_unknown_where_maintenance_mode_sends_a_guest():
    rule = {"type": "node-affinity", "resources": ["vm:100"], "nodes": "pve1"}
    lab = start({100: FIREWALL | {"ha": True}, 101: APP}, ha={"rules": {"home": rule}})
    assert "the node that HA chooses" in str(task(lab, "drain", node="pve1", maintenance=True, check=True))


def test_migrate_takes_both_or_none():
    lab = start({100: FIREWALL, 101: APP})
    assert "no longer reaches 100 firewall" in fails(lab, "migrate", guest="app", target="pve2", **EVERYDAY)
    succeeds(lab, "migrate", guests=["app", "firewall"], target=["pve2", "pve3"], check=True)
    succeeds(lab, "migrate", guests=["app", "firewall"], target=["pve2", "pve3"])
    assert set(nodes(lab)) in ({"pve2"}, {"pve3"})


def test_a_guest_stays_with_its_gateway():
    lab = start({100: APP}, {"address": "192.168.<n>.1/24"})
    assert "uplink-lost" in fails(lab, "migrate", guest="app", target="pve2")
    assert "192.168.1.1" in fails(lab, "drain", node="pve1")
    assert succeeds(lab, "drain", node="pve1", pinned="auto", check=True)["plan"]["stays"][0]["fate"] == "stop"


def twins(first, second=None):
    dns = {"type": "ct", "memory": "512M", "disk": "nas:1G", "ha": "started"}
    guests = {200: dns | {"name": "dns1"} | first, 201: dns | {"name": "dns2", "node": "pve3"} | (second or {})}
    rule = {"type": "resource-affinity", "resources": ["ct:200", "ct:201"], "affinity": "negative"}
    errors = ["ct:200"] if first == {"running": False} else []
    other = {"other": STORAGES["nas"] | {"export": "/y"}}
    return start(guests, storages=other, ha={"errors": errors, "rules": {"twins": rule}})


SHUTDOWNS = {
    "migrate": {"guest": "dns2", "target": "pve2"},
    "drain": {"node": "pve3"},
    "drain, staying": {"node": "pve3", "stay": ["dns2"]},
    "move_disk": {"guest": "dns2", "disk": "all", "storage": "other", "allow_stop": True},
}


@pytest.mark.many_cases
@pytest.mark.parametrize("name", SHUTDOWNS)
def test_the_last_twin_only_goes_down_with_consent(name):
    module, options = name.partition(",")[0], SHUTDOWNS[name] | {"features": ["everyday", "ha"]}
    lab = twins({"running": False})
    message = fails(lab, module, **options)
    assert "200 dns1 is in the HA state error" in message
    assert "last-twin" in ids(succeeds(twins({"running": False, "ha": "stopped"}), module, **options, check=True))
    assert "last-twin" not in ids(succeeds(twins({}), module, **options, check=True))
    succeeds(lab, module, **options, accept=re.findall(r"accept=([\w-]+)", message)[:1])


@pytest.mark.many_cases
@pytest.mark.parametrize("options", [{}, {"pinned": "auto"}, {"stay": ["dns2"]}])
@pytest.mark.plain_cluster("versions")
def test_an_upgrade_does_not_begin_if_it_would_take_the_last_twin_down(options):
    assert "last-twin" in upgrade(twins({"running": False}), restart_only=True, **options).error
    assert not upgrade(twins({}), restart_only=True, **options).error


def test_drain_storage_leaves_the_last_twin():
    result = succeeds(twins({"running": False}), "drain_storage", storage="nas", allow_stop=True, check=True)
    assert ["last-twin" in row["why"] for row in result["stays"] if row["guest"] == 201] == [True]


def can_take_snapshot(lab):
    lab.wait_task(lab.post("/nodes/pve1/qemu/100/snapshot", {"snapname": "later"}))
    return "later" in lab.cluster.config(lab.cluster.guest(100)).snapshots


@pytest.mark.parametrize("storage", ["nas", "chain"])
def test_the_advised_format_keeps_snapshots(storage):
    chain = {"chain": {"type": "lvm", "vgname": "vg", "snapshot-as-volume-chain": 1} | BOTH}
    lab = start({100: {"disk": "tank:1G"}}, storages=chain)
    (warning,) = succeeds(lab, "drain_storage", storage="tank", targets=[storage], check=True)["warnings"]
    assert "snapshots-unsupported" in ids(
        succeeds(lab, "move_disk", guest="100", disk="all", storage=storage, delete=True)
    )
    assert not can_take_snapshot(lab)
    advised = dict(re.findall(r"(\w+)=(\w+)", warning))
    assert "snapshots-unsupported" not in ids(
        succeeds(lab, "move_disk", guest="100", disk="all", delete=True, **advised)
    )
    assert not succeeds(lab, "move_disk", guest="100", disk="all", **advised)["changed"]
    assert can_take_snapshot(lab)


def test_drain_storage_prefers_a_storage_that_keeps_snapshots():
    files = {"type": "dir", "path": "/mnt/files"} | BOTH | {"size": "9T"}
    thin = {"type": "lvmthin", "vgname": "pve", "thinpool": "data"} | BOTH
    lab = start({100: {"disk": "tank:1G", "running": False}}, storages={"files": files, "thin": thin})
    result = succeeds(lab, "drain_storage", storage="tank")
    assert (result["planned"][0]["target"], result["warnings"]) == ("thin", [])
    assert can_take_snapshot(lab)


def test_drain_storage_shuts_a_windows_vm_down_once_for_its_tpm_state_and_efi_disk():
    disks = {"scsi0": "nas:1G", "efidisk0": "nas:1M", "tpmstate0": "nas:4M"}
    lab = start({100: {"disk": None, "disks": disks, "bios": "ovmf", "machine": "pc-q35-9.0"}})
    options = {"storage": "nas", "targets": ["tank"]} | EVERYDAY
    assert any("allow_stop" in row["remedy"] for row in succeeds(lab, "drain_storage", **options, check=True)["stays"])
    assert succeeds(lab, "drain_storage", **options, allow_stop=True)["empty"]
    assert lab.get("/nodes/pve1/qemu/100/status/current")["status"] == "running"
    assert len(lab.get("/nodes/pve1/tasks", {"typefilter": "qmshutdown"})) == 1
    assert not succeeds(lab, "drain_storage", **options, allow_stop=True)["changed"]


def test_the_next_drain_storage_starts_a_vm_that_a_killed_one_has_left_off():
    request = drain_storage.from_options({"storage": "nas", "targets": ["tank"], "allow_stop": True, "accept": []})
    lab = start({100: {"disk": None, "disks": {"scsi0": "tank:1G", "tpmstate0": "nas:4M"}}})

    def kill_after_the_copy(_number):
        if lab.get("/nodes/pve1/qemu/100/config")["tpmstate0"].startswith("tank:"):
            raise Killed

    def drain(session):
        return drain_storage.run(session, request)

    with pytest.raises(Killed):
        drain(LabSession(lab, after=kill_after_the_copy))
    lab.advance(20)
    assert [row["state"] for row in drain(LabSession(lab))["done"]] == ["started"]
    assert lab.get("/nodes/pve1/qemu/100/status/current")["status"] == "running"


@pytest.mark.parametrize("upwards", [True, False], ids=["to ZFS", "from ZFS"])
def test_a_container_goes_between_lvm_thin_and_zfs_by_way_of_a_directory(upwards):
    thin_node, zfs_node = ("pve1", "pve2") if upwards else ("pve2", "pve1")
    storages = {
        "nas": STORAGES["nas"] | {"content": "iso"},
        "tank": STORAGES["tank"] | {"nodes": [zfs_node]},
        "thin": {"type": "lvmthin", "vgname": "pve", "thinpool": "data", "nodes": [thin_node]} | BOTH,
        "local": {"type": "dir", "path": "/var/lib/vz"} | BOTH,
    }
    source, target = ("thin", "tank") if upwards else ("tank", "thin")
    lab = start({100: {"type": "ct", "disk": f"{source}:1G"}}, storages=storages)
    refused = task(lab, "migrate", guest="100", target="pve2", target_storage=target)
    (remedy,) = (row["remedy"] for row in refused["findings"] if row["id"] == "format-mismatch")
    for command, mapping in re.findall(r"`(.*?)`|target_storage=([\w:]+)", remedy):
        lab.advance(20)
        if mapping:
            succeeds(lab, "migrate", guest="100", target="pve2", target_storage=mapping)
        else:
            succeeds(lab, "move_disk", **dict(re.findall(r"(\w+)=(\S+)", command)))
    assert lab.get("/nodes/pve2/lxc/100/config")["rootfs"].startswith(f"{target}:")
