# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What is written to a disk is found wherever the disk is copied; snapshots, templates and clones over the API."""

from __future__ import annotations

import pytest

from pve_lab.control import execute
from tests.helpers.client import Lab

LAB = {
    "nodes": ["pve1", "pve2"],
    "storages": {
        "tank": {"type": "zfspool", "pool": "tank"},
        "dir": {"type": "dir", "path": "/srv/dir", "content": "images"},
    },
    "guests": {100: {"node": "pve1", "disk": "tank:1G", "running": False}},
}
VM = "/nodes/pve1/qemu/100"
DISK = "/dev/zvol/tank/vm-100-disk-0"


def run(lab, node, *words):
    return execute(lab.cluster, lab.cluster.nodes[node], list(words))["output"]


def finish(lab, path, **params):
    return lab.wait_task(lab.post(path, params))


@pytest.fixture
def lab():
    lab = Lab.from_dict(LAB)
    run(lab, "pve1", "dd", f"of={DISK}", "first")
    return lab


def test_a_moved_disk_has_its_data(lab):
    assert finish(lab, f"{VM}/move_disk", disk="scsi0", storage="dir", delete=1) == "OK"
    assert run(lab, "pve1", "dd", "if=/srv/dir/images/100/vm-100-disk-0.raw") == "first"
    assert "No such file" in run(lab, "pve1", "dd", f"if={DISK}")


def test_a_snapshot_keeps_the_old_data_also_on_another_node(lab):
    assert finish(lab, f"{VM}/snapshot", snapname="before") == "OK"
    assert finish(lab, f"{VM}/snapshot", snapname="before") == "snapshot name 'before' already used"
    run(lab, "pve1", "dd", f"of={DISK}", "second")
    assert finish(lab, f"{VM}/migrate", target="pve2") == "OK"
    assert run(lab, "pve2", "dd", f"if={DISK}") == "second"
    run(lab, "pve2", "zfs", "rollback", "-r", "tank/vm-100-disk-0@before")
    assert run(lab, "pve2", "dd", f"if={DISK}") == "first"


def test_a_linked_clone_starts_with_the_data_of_its_template(lab):
    assert finish(lab, f"{VM}/template") == "OK"
    assert finish(lab, f"{VM}/clone", newid=101) == "OK"
    assert lab.get("/nodes/pve1/qemu/101/config")["scsi0"].startswith("tank:base-100-disk-0/vm-101-disk-0,")
    assert run(lab, "pve1", "dd", "if=/dev/zvol/tank/vm-101-disk-0") == "first"
    assert "dependent clones" in run(lab, "pve1", "zfs", "destroy", "-r", "tank/base-100-disk-0")


def test_a_filesystem_is_destroyed_with_its_children_only_on_request(lab):
    run(lab, "pve1", "zfs", "create", "-p", "-V", "1M", "tank/a/b/vm-200-disk-0")
    assert "filesystem has children" in run(lab, "pve1", "zfs", "destroy", "tank/a")
    assert run(lab, "pve1", "zfs", "destroy", "-r", "tank/a") == ""
    assert run(lab, "pve1", "zfs", "list", "-H", "-r", "-o", "name", "tank").split() == ["tank", "tank/vm-100-disk-0"]
