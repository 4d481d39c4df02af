# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A cluster with replicas, the events that break them, and an outside look at the disks."""

from tests.helpers.by_token import sh
from tests.helpers.client import Lab
from tests.helpers.recovery_case import bring_back, kill

ZFS = {"type": "zfspool", "content": "images,rootdir", "sparse": True, "size": "100G"}
STORAGES = {
    "tank": ZFS | {"pool": "tank/vm"},
    "fast": ZFS | {"pool": "fast"},
    "safe": ZFS | {"pool": "vault/safe", "encrypted": True},
    "thin": {"type": "lvmthin", "vgname": "pve", "thinpool": "data", "content": "images", "size": "100G"},
}
NIGHTLY = {"schedule": "23:30", "last_sync": "4m"}
DISK = "tank/vm/vm-100-disk-0"
RULE = {"name": "db", "guests": {"names": ["db"]}, "replicas": ["pve1", "pve2"], "spread": False}


def start(storage="tank", targets=("pve2",), used="2G", guests=None, **more):
    """VM 100 on pve1. Its jobs have just run, and do not run again by themselves."""
    disk = {"storage": storage, "size": "80G", "used": used}
    guest = {"node": "pve1", "name": "db", "memory": "1G", "disk": disk, "replicate": dict.fromkeys(targets, NIGHTLY)}
    document = {"nodes": ["pve1", "pve2", "pve3"], "storages": STORAGES, "guests": {100: guest, **(guests or {})}}
    lab = Lab.from_dict(document | more)
    lab.advance(20)
    for number in range(len(targets)):
        run_job(lab, f"100-{number}")
    return lab


def run_job(lab, job="100-0"):
    lab.post(f"/nodes/pve1/replication/{job}/schedule_now")
    lab.advance(300)


def snapshots(lab, node, vmid=100):
    """Return the replication snapshots of the guest's volumes, each with its GUID."""
    lines = sh(lab, node, "zfs list -H -t snapshot -o name,guid").splitlines()
    return {line for line in lines if f"-{vmid}-" in line and "@__replicate_" in line and "/kept-" not in line}


def volumes(lab, node, vmid=100):
    names = sh(lab, node, "zfs list -H -o name").split()
    return {name for name in names if f"-{vmid}-" in name and "/kept-" not in name}


def kept(lab, node):
    return [name for name in sh(lab, node, "zfs list -H -o name").split() if "/kept-" in name]


def has_copy(lab, node="pve2", vmid=100):
    """Whether the node has a snapshot of each volume of the original."""
    shared = snapshots(lab, "pve1", vmid) & snapshots(lab, node, vmid)
    return {line.partition("@")[0] for line in shared} == volumes(lab, "pve1", vmid)


# ---------------------------------------------------------------- events


def add_disk(lab):
    sh(lab, "pve1", "zfs create -s -V 4G tank/vm/vm-100-disk-1")
    lab.put("/nodes/pve1/qemu/100/config", {"scsi1": "tank:vm-100-disk-1,size=4G"})


def move_disk(lab):
    """As the web interface does it, without a run of the jobs."""
    lab.wait_task(lab.post("/nodes/pve1/qemu/100/move_disk", {"disk": "scsi0", "storage": "fast", "delete": 1}))


def wipe(lab, vmid=100):
    for name in volumes(lab, "pve2", vmid):
        sh(lab, "pve2", f"zfs destroy -r {name}")


def reinstall(lab):
    wipe(lab)
    bring_back(kill(lab, "pve2"), "pve2")


def lose_snapshot(lab, node="pve2", vmid=100):
    for line in snapshots(lab, node, vmid):
        sh(lab, node, f"zfs destroy {line.split()[0]}")


def restore_from_backup(lab):
    """The original is a new volume with the old name."""
    lose_snapshot(lab, "pve1")
