# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each kind of disk gets the wanted format where Proxmox VE allows it, and a warning says where it does not."""

import pytest

from tests.helpers.by_token import fails, succeeds, task
from tests.helpers.client import Lab
from tests.helpers.wire import scratch
from tests.integration.running_tasks import hold

TO_QCOW2 = {"guest": "100", "disk": "all", "storage": "shared", "format": "qcow2", "delete": True}


@pytest.fixture(autouse=True)
def own_folder():
    with scratch():
        yield


def windows(storage="local-zfs", release="9.2", **guest):
    guest |= {"node": "pve1", "disk": f"{storage}:2G", "efidisk": storage, "tpm": storage}
    lab = Lab.from_dict({"nodes": ["pve1"], "node_defaults": {"release": release}, "guests": {100: guest}})
    lab.advance(600)
    return lab


def takes_a_snapshot(lab):
    return lab.wait_task(lab.post("/nodes/pve1/qemu/100/snapshot", {"snapname": "after"})) == "OK"


@pytest.mark.parametrize("running", [False, True])
@pytest.mark.parametrize(
    ("release", "qemu_server", "converts"),
    [("8.4", "8.4.4", False), ("9.0", "9.0.25", False), ("9.0", "9.0.26", True), ("9.1", "9.1.2", True)],
)
def test_a_tpm_state_is_converted_where_the_node_can(release, qemu_server, converts, running):
    lab = windows(release=release, running=running)
    lab.cluster.nodes["pve1"].packages["qemu-server"] = qemu_server
    result = succeeds(lab, "move_disk", allow_stop=True, **TO_QCOW2)
    assert any("tpmstate0" in text for text in result["warnings"]) is not converts
    assert not succeeds(lab, "move_disk", allow_stop=True, **TO_QCOW2)["changed"]
    assert takes_a_snapshot(lab) is converts


@pytest.mark.parametrize("allow_stop", [False, True])
def test_a_running_vm_is_only_shut_down_for_its_format_if_the_tpm_state_is_named(allow_stop):
    lab = windows("shared")
    without_format = succeeds(lab, "move_disk", guest="100", disk="all", storage="shared", allow_stop=allow_stop)
    result = succeeds(lab, "move_disk", allow_stop=allow_stop, **TO_QCOW2)
    assert not result["changed"] and "disk: tpmstate0" in result["warnings"][0]
    assert result["sent"] == without_format["sent"]
    named = TO_QCOW2 | {"disk": "tpmstate0"}
    assert "disk-tpm-running" in fails(lab, "move_disk", **named)
    assert succeeds(lab, "move_disk", allow_stop=True, **named)["restarted"]
    assert not succeeds(lab, "move_disk", **TO_QCOW2)["warnings"]
    assert takes_a_snapshot(lab)


def test_the_tpm_state_of_a_stopped_vm_is_converted_in_place():
    lab = windows("shared", running=False)
    assert [row["disk"] for row in succeeds(lab, "move_disk", **TO_QCOW2)["moves"]] == ["tpmstate0"]
    assert takes_a_snapshot(lab)


def test_a_cloud_init_drive_stays_raw_on_lvm():
    storages = {
        "files": {"type": "dir", "path": "/srv", "content": "images"},
        "san": {"type": "lvm", "vgname": "san", "snapshot-as-volume-chain": 1},
    }
    guest = {"node": "pve1", "disk": "files:2G", "cloudinit": "files", "running": False}
    lab = Lab.from_dict({"nodes": ["pve1"], "storages": storages, "guests": {100: guest}})
    lab.advance(60)
    move = TO_QCOW2 | {"storage": "san"}
    assert sorted(row["format"] for row in succeeds(lab, "move_disk", **move)["moves"]) == ["qcow2", "raw"]
    assert not succeeds(lab, "move_disk", **move)["changed"]


def test_a_running_snapshot_is_named_and_only_a_stale_lock_is_to_be_removed():
    lab = windows(running=False)
    hold(lab, 100, "qmsnapshot", "100", "snapshot", 600)
    result = task(lab, "move_disk", **TO_QCOW2)
    assert ":qmsnapshot:" in result["failure"]["task"] and "qm unlock" not in result["msg"]
    assert "qm unlock" in fails(windows(lock="snapshot"), "move_disk", **TO_QCOW2)


@pytest.mark.parametrize(
    ("other", "is_up", "disk", "converts"),
    [
        ("8.4", True, "all", False),
        ("8.4", True, "tpmstate0", True),
        ("9.1", True, "all", True),
        ("9.1", False, "all", True),
    ],
)
def test_a_tpm_state_stays_raw_for_an_older_node_unless_it_is_named(other, is_up, disk, converts):
    guest = {"node": "pve1", "disk": "shared:2G", "tpm": "local-zfs", "running": False}
    lab = Lab.from_dict({"nodes": {"pve1": {}, "pve2": {}, "pve3": {"release": other}}, "guests": {100: guest}})
    lab.advance(60)
    if not is_up:
        lab.cluster.power_off(lab.cluster.nodes["pve3"])
    result = succeeds(lab, "move_disk", features=["everyday"], **TO_QCOW2 | {"disk": disk})
    assert (".qcow2" in lab.get("/nodes/pve1/qemu/100/config")["tpmstate0"]) is converts
    assert any("pve3 could not start" in text for text in result["warnings"]) is not converts
