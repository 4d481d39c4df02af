# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Creating and destroying guests: what is refused at once, and what a new container has."""

from __future__ import annotations

import pytest

from tests.helpers.client import Lab

LAB = {
    "nodes": ["pve1"],
    "storages": {
        "dira": {"type": "dir", "path": "/srv/dira", "content": "images,rootdir,vztmpl"},
        "tank": {"type": "zfspool", "pool": "tank", "content": "images,rootdir"},
    },
    "volumes": [{"storage": "dira", "volume": "vztmpl/debian-13.tar.zst", "size": "100M"}],
    "guests": {
        100: {"node": "pve1"},
        101: {"node": "pve1", "running": False, "lock": "backup"},
        200: {"node": "pve1", "type": "ct"},
        201: {"node": "pve1", "type": "ct", "running": False, "lock": "backup"},
    },
}


@pytest.mark.parametrize(
    ("guest", "why"),
    [
        ("qemu/100", "VM 100 is running - destroy failed"),
        ("lxc/200", "unable to destroy CT 200 - container is running"),
        ("lxc/201", "CT is locked (backup)"),
    ],
)
def test_what_cannot_be_destroyed_is_refused_without_a_task(guest: str, why: str) -> None:
    lab = Lab.from_dict(LAB)
    answer = lab.request("DELETE", f"/nodes/pve1/{guest}")
    assert (answer.status, answer.reason, lab.get("/cluster/tasks")) == (500, why, [])


def test_the_lock_of_a_vm_and_a_forced_stop_are_matters_of_the_task() -> None:
    lab = Lab.from_dict(LAB)
    assert lab.wait_task(lab.delete("/nodes/pve1/qemu/101")) == "VM is locked (backup)"
    assert lab.wait_task(lab.delete("/nodes/pve1/lxc/200", {"force": 1})) == "OK"


@pytest.mark.parametrize(
    ("rootfs", "made", "size"),
    [
        ("dira:0", "dira:300/subvol-300-disk-0.subvol,size=0T", 4 * 2**30),
        ("dira:2", "dira:300/vm-300-disk-0.raw,size=2G", 2 * 2**30),
        ("tank:2", "tank:subvol-300-disk-0,size=2G", 2 * 2**30),
    ],
)
def test_a_container_gets_a_folder_an_image_or_a_dataset(rootfs: str, made: str, size: int) -> None:
    lab = Lab.from_dict(LAB)
    wanted = {"vmid": 300, "ostemplate": "dira:vztmpl/debian-13.tar.zst", "rootfs": rootfs}
    assert lab.wait_task(lab.post("/nodes/pve1/lxc", wanted)) == "OK"
    config = lab.get("/nodes/pve1/lxc/300/config")
    assert (config["rootfs"], config["unprivileged"]) == (made, 1)
    assert lab.get("/nodes/pve1/lxc/300/status/current")["maxdisk"] == size


def test_a_privileged_container_has_no_such_key() -> None:
    lab = Lab.from_dict(LAB)
    wanted = {"vmid": 300, "ostemplate": "dira:vztmpl/debian-13.tar.zst", "rootfs": "tank:1", "unprivileged": 0}
    assert lab.wait_task(lab.post("/nodes/pve1/lxc", wanted)) == "OK"
    assert "unprivileged" not in lab.get("/nodes/pve1/lxc/300/config")


def test_a_running_task_has_a_pid_and_no_end() -> None:
    lab = Lab.from_dict(LAB)
    lab.post("/nodes/pve1/qemu/100/status/shutdown")
    (task,) = lab.get("/cluster/tasks")
    assert task.keys() == {"upid", "node", "type", "id", "user", "tokenid", "starttime", "saved", "pid"}


def test_an_unknown_replication_job_has_no_log() -> None:
    answer = Lab.from_dict(LAB).request("GET", "/nodes/pve1/replication/999-0/log")
    assert (answer.status, answer.reason) == (500, "no such replication job '999-0'")
