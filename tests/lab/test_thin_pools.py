# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""LVM-thin, as real LVM has behaved: what moves allocate, and what a full pool does."""

from __future__ import annotations

import pytest

from pve_lab.remote_shell import run_line
from tests.helpers.client import Lab

THIN = {"type": "lvmthin", "vgname": "pve", "thinpool": "data", "content": "images,rootdir", "size": "100G"}
OTHERS = {
    "tank": {"type": "zfspool", "pool": "tank", "sparse": True},
    "ceph": {"type": "rbd", "pool": "vms"},
    "files": {"type": "dir", "path": "/srv", "content": "images"},
}


def cluster(storage="thin", pve2=None, more=None, **vm):
    disk = {"storage": storage, "size": "8G", "used": "2G", "discard": "on"}
    guests = {100: {"node": "pve1", "disks": {"scsi0": disk}, **vm}, 101: {"node": "pve2", "disk": "thin:1G"}}
    storages = {"thin": THIN | {"per_node": {"pve2": pve2 or {}}}, **OTHERS}
    return Lab.from_dict({"nodes": ["pve1", "pve2"], "storages": storages, "guests": guests | (more or {})})


def shell(lab, node, line):
    return run_line(lab.cluster, lab.cluster.nodes[node], line).strip()


def per_cent(lab, node, volume="vm-100-disk-0"):
    return float(shell(lab, node, f"lvs --noheadings -o data_percent pve/{volume}"))


def task(lab, path, **params):
    """Return the log of the task, when it has ended."""
    upid = lab.post(f"/nodes/pve1/qemu/{path}", params)
    lab.advance(200)
    return "\n".join(row["t"] for row in lab.get(f"/nodes/pve1/tasks/{upid}/log", {"limit": 500}))


def migrate(lab, vmid=100):
    return task(lab, f"{vmid}/migrate", target="pve2", online=1, **{"with-local-disks": 1})


@pytest.mark.parametrize(
    ("vm", "allocated"), [({}, 100), ({"running": False}, 25), ({"config": {"agent": "1,fstrim_cloned_disks=1"}}, 25)]
)
def test_only_a_live_move_allocates_the_whole_disk(vm, allocated):
    lab = cluster(**vm)
    assert migrate(lab).endswith("TASK OK")
    assert per_cent(lab, "pve2") == allocated


@pytest.mark.parametrize(
    ("source", "running", "allocated"),
    [("tank", True, 100), ("tank", False, 25), ("ceph", True, 25), ("files", True, 25)],
)
def test_a_disk_move_allocates_everything_only_live_from_a_block_device(source, running, allocated):
    lab = cluster(source, running=running)
    assert task(lab, "100/move_disk", disk="scsi0", storage="thin").endswith("TASK OK")
    assert per_cent(lab, "pve1") == allocated


def test_a_trim_frees_what_the_move_has_filled():
    lab = cluster(config={"agent": "1"})
    migrate(lab)
    lab.post("/nodes/pve2/qemu/100/agent/fstrim")
    assert per_cent(lab, "pve2") == 25


def test_a_full_pool_fails_the_move_and_halts_the_neighbour_until_it_is_resumed():
    lab = cluster(pve2={"size": "6G"})
    assert "block job (mirror) error: mirror-scsi0: No space left on device" in migrate(lab)
    assert lab.get("/nodes/pve1/qemu/100/status/current")["qmpstatus"] == "running"
    assert per_cent(lab, "pve2", "data") < 10
    assert lab.get("/nodes/pve2/qemu/101/status/current")["qmpstatus"] == "io-error"
    shell(lab, "pve2", "qm resume 101")
    assert lab.get("/nodes/pve2/qemu/101/status/current")["qmpstatus"] == "running"


@pytest.mark.parametrize("running", [True, False])
def test_full_metadata_refuses_new_volumes_although_the_storage_has_room(running):
    lab = cluster(pve2={"metadata_size": "128M", "metadata_used": "125M"}, running=running)
    assert lab.get("/nodes/pve2/disks/lvmthin")[0]["metadata_used"] == 125 * 2**20
    assert "free space in thin pool pve/data reached threshold" in migrate(lab)
    shell(lab, "pve2", "lvextend --poolmetadatasize +128M pve/data")
    assert migrate(lab).endswith("TASK OK")


def test_a_linked_clone_has_a_plain_id_and_moves_apart_from_its_template():
    lab = cluster(template=True, running=False)
    task(lab, "100/clone", newid=102)
    assert lab.get("/nodes/pve1/qemu/102/config")["scsi0"].startswith("thin:vm-102-disk-0,")
    assert migrate(lab, 102).endswith("TASK OK")
    assert per_cent(lab, "pve2", "vm-102-disk-0") == 25
    assert migrate(lab).endswith("TASK OK")


def test_a_pool_that_is_made_by_hand_holds_data_and_goes_with_its_volumes():
    lab = cluster()
    shell(lab, "pve1", "lvcreate --type thin-pool -L 2G -n more pve")
    lab.post("/storage", {"storage": "more", "type": "lvmthin", "vgname": "pve", "thinpool": "more", "nodes": "pve1"})
    assert lab.get("/nodes/pve1/storage/more/status")["total"] == 2 * 2**30
    lab.post("/nodes/pve1/qemu", {"vmid": 102, "scsi0": "more:1"})
    lab.advance(10)
    shell(lab, "pve1", "dd of=/dev/pve/vm-102-disk-0 words")
    assert shell(lab, "pve1", "dd if=/dev/pve/vm-102-disk-0") == "words"
    shell(lab, "pve1", "lvremove --yes pve/more")
    assert shell(lab, "pve1", "lvs --noheadings -o lv_name").split() == ["data", "vm-100-disk-0"]


def test_after_a_boot_lvs_has_no_figure_for_a_volume_until_it_is_used():
    lab = cluster(unused0={"storage": "thin", "size": "4G", "used": "1G"})

    def figures():
        rows = shell(lab, "pve1", "lvs --noheadings --separator : -o lv_name,data_percent").split()
        return [row.partition(":")[2] for row in rows if row.startswith("vm-100-")]

    assert figures() == ["25.00", "25.00"]
    lab.cluster.power_off(lab.cluster.nodes["pve1"])
    lab.cluster.power_on(lab.cluster.nodes["pve1"])
    lab.advance(400)
    assert figures() == ["", ""]
    task(lab, "100/status/start")
    assert sorted(figures()) == ["", "25.00"]
