# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What is found about disks on their way: each kind in a situation that has it, and in the same one mended."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.checks import disks
from ansible_collections.pve.mobility.plugins.module_utils.checks.finding import Kind
from ansible_collections.pve.mobility.plugins.module_utils.checks.judge import judge_disks
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.options import ClusterOptions
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.resources import Guest, Node
from ansible_collections.pve.mobility.plugins.module_utils.model.moves.disk_move import (
    DiskMove,
    StoragePlace,
    StoredVolume,
    parse_storage_places,
    parse_stored_volume,
)
from ansible_collections.pve.mobility.plugins.module_utils.model.replication.jobs import ReplicationJob
from ansible_collections.pve.mobility.plugins.module_utils.model.state import ClusterState
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.disk import parse_ct_disk, parse_vm_disk
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.storages import Storage, ThinMetadata
from ansible_collections.pve.mobility.plugins.module_utils.model.zfs.zfs_owner import Unread
from tests.unit.checks.made_disk_move import BOTH, CEPH, GIB, NFS, TANK, VG, VM, move

CT = Guest(200, "lxc", "pve1", "dns")
JOB = ReplicationJob("104-0", 104, "pve1", "pve2")


STORED = StoredVolume("nfs:104/vm-104-disk-0.raw", 104, 32 * GIB, 3 * GIB)
FULL = replace(CEPH, avail=12 * GIB)
KRBD = replace(CEPH, krbd=True)
SAME = replace(NFS, id="nfs2", backing=frozenset({"nfs 10.0.0.9 /x"}))
TPM = "tpmstate0: tank:vm-104-disk-1,size=4M,version=v2.0"
CLOUDINIT = "ide2: nfs:104/vm-104-cloudinit.qcow2,media=cdrom"
REBALANCING = ClusterOptions(rebalance_on_start=True)
UNDER_HA = replace(VM, status="running", hastate="started")
THIN = StoragePlace("thin", "lvmthin", BOTH, total=100 * GIB, avail=50 * GIB, thin_pool="pve/data")
ON_TANK = "scsi0: tank:vm-104-disk-0,size=32G"


def to_root(path):
    found = move(target=replace(NFS, id="files", type="dir", shared=False))
    root = Node("pve1", "online", maxdisk=NFS.total, disk=NFS.total - NFS.avail)
    return replace(found, state=ClusterState(nodes=(root,), storages=(Storage("files", "dir", where=path),)))


CASES: dict[str, tuple[str, DiskMove, DiskMove]] = {
    "full metadata": (
        "thin-metadata",
        move(target=replace(THIN, metadata=ThinMetadata(GIB, GIB))),
        move(target=replace(THIN, metadata=ThinMetadata(GIB, GIB // 2))),
    ),
    "live from a block device": ("thin-lost", move(ON_TANK, THIN, running=True), move(target=THIN, running=True)),
    "raw file": ("snapshots-unsupported", move(ON_TANK, NFS), replace(move(ON_TANK, NFS), format="qcow2")),
    "no key": ("key-not-loaded", move(target=TANK, target_locked_by="tank"), move(target=TANK)),
    "no size": (
        "disk-no-size",
        replace(move("scsi0: tank:subvol-200-disk-0,size=0T", THIN), guest=CT),
        replace(move("scsi0: tank:subvol-200-disk-0,size=0T", NFS), guest=CT),
    ),
    "degraded pool": (
        "target-pool-health",
        move(target=replace(TANK, health="DEGRADED")),
        move(target=replace(SAME, health="DEGRADED")),
    ),
    "odd size": (
        "disk-size-unaligned",
        move("scsi0: nfs:104/vm-104-disk-0.raw,size=1025K", running=True),
        move("scsi0: nfs:104/vm-104-disk-0.raw,size=1025K"),
    ),
    "no headroom": (
        "space-headroom",
        move(target=replace(VG, avail=36 * GIB)),
        move(target=replace(VG, avail=37 * GIB)),
    ),
    "protected container": (
        "disk-protected",
        replace(move(target=SAME, protected=True), guest=CT),
        move(target=SAME, protected=True),
    ),
    "HA rebalances at the start": (
        "disk-ha-rebalance",
        replace(move(target=replace(SAME, shared=False), balancing=REBALANCING), guest=UNDER_HA),
        replace(move(target=SAME, balancing=REBALANCING), guest=UNDER_HA),
    ),
    "decrypted": ("disk-decrypted", move(encrypted=True), move(encrypted=True, target_encrypted=True)),
    "perhaps decrypted": ("disk-encryption-unknown", move(encrypted=None), move()),
    "disabled": ("disk-target", move(target=replace(CEPH, enabled=False)), move()),
    "inactive": ("disk-target", move(target=replace(CEPH, active=False)), move()),
    "for containers only": ("disk-target", move(target=replace(CEPH, content=frozenset({"rootdir"}))), move()),
    "too full": (
        "disk-space",
        move(target=replace(FULL, avail=2 * GIB), volume=STORED),
        move(target=FULL, volume=STORED),
    ),
    "allocates everything": ("disk-space", move(target=replace(VG, avail=12 * GIB), volume=STORED), move(target=VG)),
    "perhaps too full": (
        "disk-space-unsure",
        move(target=FULL, volume=replace(STORED, used=None)),
        move(target=FULL, volume=STORED),
    ),
    "a linked clone becomes whole": (
        "disk-space-unsure",
        move("scsi0: tank:base-9-disk-0/vm-104-disk-0,size=32G", FULL, volume=STORED),
        move("scsi0: tank:vm-104-disk-0,size=32G", FULL, volume=STORED),
    ),
    "snapshots": ("disk-snapshots", move(delete=True, snapshots=("before",)), move(snapshots=("before",))),
    "snapshots of other tools": ("zfs-snapshots-lost", move(delete=True, foreign_snapshots=("a",)), move(delete=True)),
    "no shell": ("zfs-snapshots-unknown", move(delete=True, foreign_snapshots=Unread.NO_SHELL), move(delete=True)),
    "another owner": ("disk-foreign", move("scsi1: tank:vm-9999-pvc-5e6f,size=1G", delete=True), move(delete=True)),
    "in use twice": ("disk-aliased", move(aliases=("scsi1",)), move(target=SAME, aliases=("scsi1",))),
    "snapshots stay": ("disk-snapshots-stay", move(snapshots=("before",)), move()),
    "to shared storage": (
        "disk-leaves-replication",
        move("scsi0: tank:vm-104-disk-0,size=32G", jobs=(JOB,)),
        move("scsi0: tank:vm-104-disk-0,size=32G,replicate=0", jobs=(JOB,)),
    ),
    "to local storage": (
        "disk-leaves-replication",
        move("scsi0: tank:vm-104-disk-0,size=32G", VG, jobs=(JOB,)),
        move("scsi0: tank:vm-104-disk-0,size=32G", VG, jobs=(replace(JOB, removing="full"),)),
    ),
    "to ZFS that a replica's node has not": (
        "disk-leaves-replication",
        move("scsi0: tank:vm-104-disk-0,size=32G", replace(TANK, id="tank2", nodes=("pve1",)), jobs=(JOB,)),
        move("scsi0: tank:vm-104-disk-0,size=32G", replace(TANK, id="tank2", nodes=("pve1", "pve2")), jobs=(JOB,)),
    ),
    "to ZFS that the replica's node has": (
        "disk-replica-lost",
        move("scsi0: tank:vm-104-disk-0,size=32G", replace(TANK, id="tank2"), jobs=(JOB,)),
        move("scsi0: tank:vm-104-disk-0,size=32G,replicate=0", replace(TANK, id="tank2"), jobs=(JOB,)),
    ),
    "onto ZFS, of a guest with a replica": (
        "disk-replica-lost",
        move("scsi1: nfs:104/vm-104-disk-1.raw,size=32G", TANK, jobs=(JOB,)),
        move("scsi1: nfs:104/vm-104-disk-1.raw,size=32G", TANK),
    ),
    "TPM state of a running VM": ("disk-tpm-running", move(TPM, running=True), move(TPM)),
    "EFI disk of an old machine": (
        "disk-efi-running",
        move("efidisk0: nfs:104/vm-104-disk-1.raw", TANK, running=True, machine="pc-q35-9.2+pve1"),
        move("efidisk0: nfs:104/vm-104-disk-1.raw", TANK, running=True, machine="pc-q35-10.0+pve1"),
    ),
    "TPM state to ZFS over iSCSI": (
        "disk-tpm-iscsi",
        move(TPM, replace(CEPH, type="zfs"), qemu_server=(9, 1, 9)),
        move(TPM, replace(CEPH, type="zfs"), qemu_server=(9, 1, 10)),
    ),
    "io_uring to LVM": (
        "disk-io-uring",
        move(target=VG, running=True, machine="pc-i440fx-9.2+pve1"),
        move(target=VG, running=True, machine="pc-i440fx-10.0+pve0"),
    ),
    "io_uring set": (
        "disk-io-uring",
        move("scsi0: nfs:104/vm-104-disk-0.raw,aio=io_uring", VG, running=True, machine="pc-q35-10.1"),
        move("scsi0: nfs:104/vm-104-disk-0.raw,aio=native", VG, running=True, machine="pc-q35-9.0"),
    ),
    "io_uring to krbd with a cache": (
        "disk-io-uring",
        move("scsi0: nfs:104/vm-104-disk-0.raw,cache=writeback", KRBD, running=True),
        move("scsi0: nfs:104/vm-104-disk-0.raw", KRBD, running=True),
    ),
    "cloud-init in use": (
        "disk-cloudinit-running",
        move(CLOUDINIT, running=True),
        move(CLOUDINIT, delete=True),
    ),
    "cloud-init is made anew": ("disk-cloudinit", move(CLOUDINIT), move()),
    "a template with clones": (
        "disk-has-clones",
        move("scsi0: tank:base-104-disk-0", delete=True, clones=("tank:base-104-disk-0/vm-1-disk-0",)),
        move("scsi0: tank:base-104-disk-0", clones=("tank:base-104-disk-0/vm-1-disk-0",)),
    ),
    "two IDs of one storage": (
        "disk-same-storage",
        move(target=SAME, running=True, delete=True, snapshots=("before",)),
        move(target=replace(SAME, backing=frozenset({"nfs 10.0.0.9 /y"}))),
    ),
    "an inactive source": ("storage-not-on-source", replace(move(), source=replace(TANK, active=False)), move()),
    "a missing mount": ("storage-on-root", to_root("/mnt/usb"), to_root("/srv/images")),
    "a linked clone": ("disk-unlinked", move("scsi0: tank:base-9-disk-0/vm-104-disk-0"), move()),
}


@pytest.mark.parametrize("case", CASES)
def test_found_and_mended(case: str) -> None:
    kind, fails, passes = CASES[case]
    assert kind in {finding.id for finding in judge_disks([fails])}
    assert kind not in {finding.id for finding in judge_disks([passes])}


def test_every_kind_has_a_case() -> None:
    kinds = {value.id for value in vars(disks).values() if isinstance(value, Kind)}
    assert kinds == {kind for kind, _fails, _passes in CASES.values()}


def test_a_stopped_vm_is_no_matter_to_io_uring() -> None:
    assert list(judge_disks([move(target=VG)])) == []


def test_what_only_changes_its_id_needs_no_room_and_no_snapshot_holds_it_back() -> None:
    found = judge_disks([move(target=replace(SAME, avail=0), delete=True, snapshots=("before",))])
    assert {finding.id: finding.severity.value for finding in found} == {
        "disk-same-storage": "info",
        "disk-snapshots-stay": "warn",
    }


def test_space_counts_all_disks_of_one_run() -> None:
    line = "scsi{}: nfs:104/vm-104-disk-{}.raw,size=32G"
    both = [move(line.format(number, number), FULL, volume=replace(STORED, used=8 * GIB)) for number in (0, 1)]
    assert [finding.id for finding in judge_disks(both[:1])] == ["space-headroom"]
    (finding,) = judge_disks(both)
    assert finding.message == "storage ceph has 12 GiB free, 16 GiB needed for scsi0, scsi1 of 104 billing-db"
    assert finding.evidence == {"needed": 16 * GIB, "free": 12 * GIB}


def test_a_subvolume_takes_what_it_uses_even_where_volumes_are_thick() -> None:
    thick = replace(TANK, thin=False, total=10 * GIB, avail=5 * GIB)
    volume = StoredVolume("nfs:200/vm-200-disk-0.raw", 200, 8 * GIB, 2 * GIB)
    disk = parse_ct_disk("rootfs", "nfs:200/vm-200-disk-0.raw,size=8G")
    assert list(judge_disks([DiskMove(CT, disk, thick, "", source=NFS, volume=volume)])) == []
    as_vm = DiskMove(VM, parse_vm_disk("scsi0", "nfs:104/vm-104-disk-0.raw,size=8G"), thick, "raw", volume=volume)
    assert [finding.id for finding in judge_disks([as_vm])] == ["disk-space"]


# ---------------------------------------------------------------- what storages say of themselves


def test_formats_as_releases_say_them() -> None:
    new = {"storage": "a", "type": "dir", "active": 1, "formats": {"supported": ["qcow2", "raw"], "default": "qcow2"}}
    old = {"storage": "b", "type": "dir", "active": 1, "format": [{"raw": 1, "qcow2": 1, "subvol": 0}, "raw"]}
    none = {"storage": "c", "type": "rbd", "active": 1}
    found = parse_storage_places([new, old, none], [])
    assert (found["a"].formats, found["a"].default) == (("qcow2", "raw"), "qcow2")
    assert (found["b"].formats, found["b"].default) == (("qcow2", "raw"), "raw")
    assert [found["c"].holds(form) for form in ("raw", "qcow2")] == [True, False]


def test_the_format_that_a_disk_will_have() -> None:
    # As recorded: without a format qcow2 stays qcow2 on a directory and becomes raw on ZFS.
    assert NFS.resulting_format("qcow2", None) == "qcow2"
    assert TANK.resulting_format("qcow2", None) == "raw"
    assert NFS.resulting_format("raw", "qcow2") == "qcow2"


@pytest.mark.parametrize(
    ("kind", "definition", "thin"),
    [
        ("zfspool", {"sparse": 1}, True),
        ("zfspool", {}, False),
        ("lvmthin", {}, True),
        ("lvm", {}, False),
        ("rbd", {}, True),
        ("dir", {}, True),
        ("nfs", {"preallocation": "metadata"}, True),
        ("nfs", {"preallocation": "full"}, False),
    ],
)
def test_what_allocates_as_needed(kind: str, definition: dict[str, Any], thin: bool) -> None:
    status = [{"storage": "x", "type": kind, "active": 1}]
    assert parse_storage_places(status, [{"storage": "x", "type": kind, **definition}])["x"].thin is thin


def test_a_volume_whose_size_is_only_about_right() -> None:
    assert parse_stored_volume({"volid": "x:vm-1-disk-0", "approximate-size": 7, "format": "raw"}).size == 7
