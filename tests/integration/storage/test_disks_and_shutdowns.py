# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``move_disk`` takes snapshots along to a new storage ID, and shuts a VM down only for the disks that need it."""

import contextlib

import pytest

from tests.helpers.by_token import succeeds, task
from tests.helpers.client import Lab
from tests.helpers.inprocess import Killed, LabSession

ZFS = {"type": "zfspool", "pool": "tank", "content": "images,rootdir", "size": "1T"}
STORAGES = {
    "thin": {"type": "lvmthin", "vgname": "pve", "thinpool": "data", "content": "images,rootdir", "size": "800G"},
    "tank": ZFS,
    "zfs2": ZFS | {"nodes": ["pve2"]},
}
WINDOWS = {"bios": "ovmf", "efidisk": "thin", "tpm": "thin", "disk": "thin:40G", "virtio1": "thin:8G"}
MOVE = {"guest": "100", "disk": "all", "storage": "tank", "delete": True, "features": ["move_disk", "stop"]}


def start(**guest):
    lab = Lab.from_dict({"nodes": ["pve1", "pve2"], "storages": STORAGES, "guests": {100: {"node": "pve2"} | guest}})
    lab.advance(20)
    return lab


def storages(lab, kind="qemu", **snapshot):
    config = lab.get(f"/nodes/pve2/{kind}/100/config", snapshot)
    return {key: str(value).partition(":")[0] for key, value in config.items() if "-100-" in str(value)}


def runs(lab):
    return lab.get("/nodes/pve2/qemu/100/status/current")["status"] == "running"


@pytest.mark.parametrize(("kind", "guest"), [("qemu", {}), ("lxc", {"type": "ct"})])
def test_snapshots_get_the_new_id_so_that_the_guest_can_be_replicated(kind, guest):
    lab = start(disk="zfs2:4G", snapshots=["old"], **guest)
    result = succeeds(lab, "move_disk", **MOVE, allow_stop=True)
    assert set(storages(lab, kind, snapshot="old").values()) == {"tank"}
    assert "disk-snapshots-stay" not in [row["id"] for row in result["findings"]]
    succeeds(lab, "replication_job", guest="100", target="pve1", wait_for_sync=True)


def test_a_disk_that_stays_keeps_its_id_in_snapshots_too():
    lab = start(disk="zfs2:4G", scsi1="zfs2:4G", snapshots=["old"])
    succeeds(lab, "move_disk", **MOVE | {"disk": "scsi1"}, allow_stop=True)
    assert storages(lab) == storages(lab, snapshot="old") == {"scsi0": "zfs2", "scsi1": "tank"}


def test_a_snapshot_that_has_kept_the_old_id_is_found_before_a_job_exists():
    lab = start(disk="zfs2:4G", snapshots=["old"])
    succeeds(lab, "move_disk", **MOVE, allow_stop=True, accept=["disk-snapshots-stay"])
    (found,) = task(lab, "replication_job", guest="100", target="pve1")["findings"]
    assert (found["id"], lab.get("/cluster/replication")) == ("replica-storage", [])
    assert found["remedy"].index("zfs_storage_standard") < found["remedy"].index("zfs_storage_move_disks")


def test_without_a_shell_the_guest_is_not_touched():
    lab = start(disk="zfs2:4G", snapshots=["old"])
    assert task(lab, "move_disk", **MOVE, allow_stop=True, shells=False)["failure"]["kind"] == "blocked"
    assert (storages(lab), lab.get("/nodes/pve2/tasks", {"vmid": 100})) == ({"scsi0": "zfs2"}, [])


def test_a_vm_is_only_off_while_its_tpm_state_moves():
    lab = start(**WINDOWS)
    (refusal,) = (row for row in task(lab, "move_disk", **MOVE)["findings"] if row["severity"] == "block")
    assert refusal["id"] == "disk-tpm-running" and "allow_stop: true" in refusal["remedy"]
    assert succeeds(lab, "move_disk", **MOVE, allow_stop=True, check=True)["restarted"]
    assert succeeds(lab, "move_disk", **MOVE, allow_stop=True)["restarted"]
    tasks = [row["type"] for row in reversed(lab.get("/nodes/pve2/tasks", {"vmid": 100}))]
    assert tasks == ["qmmove"] * 3 + ["qmshutdown", "qmmove", "qmstart"]
    assert (set(storages(lab).values()), runs(lab)) == ({"tank"}, True)
    assert not succeeds(lab, "move_disk", **MOVE, allow_stop=True)["changed"]


@pytest.mark.parametrize("writes", range(1, 5))
def test_the_next_run_starts_a_vm_that_a_killed_one_has_shut_down(writes, monkeypatch):
    lab, ask, sent = start(tpm="thin", disk="thin:4G"), LabSession._ask, []
    as_root = MOVE | {"allow_stop": True, "features": ()}

    def ask_and_die(session, method, path, params):
        answer = ask(session, method, path, params)
        if method == "POST" and "/qemu/" in path:
            sent.append(path)
            if len(sent) == writes:
                raise Killed
        return answer

    monkeypatch.setattr(LabSession, "_ask", ask_and_die)
    with contextlib.suppress(Killed):
        task(lab, "move_disk", **as_root)
    lab.advance(120)
    succeeds(lab, "move_disk", **as_root)
    assert (set(storages(lab).values()), runs(lab)) == ({"tank"}, True)
