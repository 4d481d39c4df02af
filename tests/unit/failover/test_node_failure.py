# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Where guests would start again after their node has failed, and what they would lose."""

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.checks.node_failure import (
    CEPH_REDUNDANCY,
    COPY_DATA,
    LIMIT_HA,
    PROVIDE,
)
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.ceph import (
    Ceph,
    CephCheck,
    CephDaemon,
    CephPool,
)
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.backup import BackupJob
from ansible_collections.pve.mobility.plugins.module_utils.model.ha.ha_config import HaResource
from ansible_collections.pve.mobility.plugins.module_utils.model.ha.manager import Service
from ansible_collections.pve.mobility.plugins.module_utils.model.replication.replica_evidence import ReplicaEvidence
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.storages import Storage, StorageStatus
from ansible_collections.pve.mobility.plugins.module_utils.model.zfs.datasets import Dataset, DatasetSnapshot
from ansible_collections.pve.mobility.plugins.module_utils.planning.failover.ceph import CephLoss, CephLosses
from ansible_collections.pve.mobility.plugins.module_utils.planning.failover.copies import Starts
from ansible_collections.pve.mobility.plugins.module_utils.planning.failover.loss import Demands, HaView, Outlooks
from ansible_collections.pve.mobility.plugins.module_utils.planning.failover.node_failure import NodeFailures
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.moves import MoveBuilder
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.options import Options
from tests.unit.checks.made import CEPH, DISKS, NFS, NOW, TANK, cluster, status
from tests.unit.placement.small import names, prefers, together, vm, world

HA = {"hastate": "started"}
DISK = "tank:vm-101-disk-0,size=8G"
SKIPPED = {101: {"scsi0": DISK, "scsi1": "tank:vm-101-disk-1,size=8G,replicate=0"}}
COPIED = world(vm(101, **HA), replicas={101: 2})
NO_DATASETS = ReplicaEvidence(datasets={"pve2": {}})
OWN_CEPH = replace(CEPH, server=None)
CEPHFS = Storage("fs", "cephfs", DISKS, shared=True, where="vms")


def with_job(state=COPIED, **more):
    return replace(state, replication_jobs=tuple(replace(item, **more) for item in state.replication_jobs))


def with_ha(state, **more):
    return replace(state, ha=replace(state.ha, **more))


def outlook(state, vmid=101, **more):
    return Outlooks(state, NOW, Starts(state), **{"trust_jobs": True} | more).unjudged(state.guest(vmid))


def restarts(state):
    return NodeFailures(MoveBuilder(state, Options())).of("pve1").restarts


def ceph(*pools, nodes=123, mds="", **more):
    daemons = [CephDaemon(kind, name, name) for name in names(nodes) for kind in ("osd", "mon")]
    domains = tuple(frozenset({name}) for name in names(nodes))
    found = tuple(CephPool(name, size, 2, domains=domains) for name, size in pools)
    return Ceph(
        "HEALTH_OK", daemons=(*daemons, *(CephDaemon("mds", name, name) for name in names(mds))), pools=found, **more
    )


def on_ceph(found, *guests, **more):
    return world(*guests, ceph=found, storages=(TANK, OWN_CEPH, CEPHFS), parts=(*cluster().parts, "ceph"), **more)


REPORTED = {
    "pve2": {
        "tank/data/vm-101-disk-0": Dataset(
            "tank/data/vm-101-disk-0", (DatasetSnapshot(f"__replicate_101-2_{NOW - 9}__", 0),)
        )
    }
}
UNSEEN = with_job(seen=False, last_sync=0)


@pytest.mark.parametrize(
    "state, more, copies",
    [
        (COPIED, {}, [(NOW - 300, "job", None)]),
        (COPIED, {"reported": REPORTED}, [(NOW - 300, "job", None)]),
        (with_job(removing="full"), {}, []),
        (with_job(target="pve1"), {}, []),
        (with_job(last_sync=0), {}, [(0, "job", "no copy on pve2 is complete yet")]),
        (with_job(target="pve9"), {}, [(NOW - 300, "job", "pve9, which has the copy, is offline")]),
        (with_job(target="pve9", last_sync=0), {}, [(0, "job", "pve9 is offline")]),
        (UNSEEN, {}, [(None, "previous", "the age of the copy on pve2 is unknown: set node_facts or previous")]),
        (
            UNSEEN,
            {"previous": {(101, "pve2"): 7}},
            [(7, "previous", "copy on pve2: it is unknown whether it has scsi0")],
        ),
        (UNSEEN, {"reported": REPORTED}, [(NOW - 9, "snapshot", None)]),
        (
            replace(with_job(seen=False, last_sync=NOW - 9), replica_evidence=ReplicaEvidence(datasets=REPORTED)),
            {},
            [(NOW - 9, "snapshot", None)],
        ),
        (
            replace(COPIED, replica_evidence=NO_DATASETS),
            {},
            [(0, "snapshot", "copy on pve2: it lacks scsi0 until the next run of its job")],
        ),
        (
            replace(COPIED, replica_evidence=NO_DATASETS, guest_configs=()),
            {},
            [(0, "snapshot", "no copy on pve2 is complete yet")],
        ),
        (
            world(vm(101, **HA), replicas={101: 2}, node={2: {"maintenance": True}}),
            {},
            [(NOW - 300, "job", "copy on pve2: pve2 is in maintenance mode, so the HA manager starts nothing there")],
        ),
        (world(vm(101), replicas={101: 2}, node={2: {"maintenance": True}}), {}, [(NOW - 300, "job", None)]),
        (
            with_ha(COPIED, silent=("pve2",)),
            {},
            [
                (
                    NOW - 300,
                    "job",
                    "copy on pve2: the HA resource manager of pve2 does not report, so HA starts nothing there",
                )
            ],
        ),
    ],
)
def test_age_witness_and_problem_of_a_copy(state, more, copies):
    assert [(copy.last_sync, copy.witness, copy.problem) for copy in outlook(state, **more).copies] == copies


RULED = world(vm(101), replicas={101: 2}, rules=[prefers(12, 101, strict=True)])
VIEW = HaView(True, ["pve1", "pve2"], starts=True)


@pytest.mark.parametrize(
    "state, changes",
    [
        (RULED, {}),
        (replace(RULED, ha=None), {}),
        (with_ha(RULED, silent=("pve2", "pve3")), {"without_lrm": ("pve2",)}),
        (with_ha(RULED, silent=("pve2",), disarm_mode="freeze"), {"starts": False}),
        (replace(RULED, ha_resources=(HaResource("vm:101", "stopped"),)), {"starts": False}),
        (replace(RULED, guests=(vm(101, hastate="freeze"),)), {"starts": False}),
        (with_job(RULED, seen=False, last_sync=0), {"ok": False}),
        (
            replace(
                RULED,
                guest_configs=world(
                    vm(101), configs={101: {"scsi0": DISK, "scsi1": "tank:vm-101-disk-1,size=8G"}}
                ).guest_configs,
                replica_evidence=ReplicaEvidence(datasets=REPORTED),
            ),
            {"ok": False},
        ),
    ],
)
def test_what_ha_may_do(state, changes):
    assert outlook(state).ha == replace(VIEW, **changes)


def test_the_strictest_tag_and_any_backup_job_count():
    state = world(vm(101, tags=("a", "b")), backup_jobs=(BackupJob("x"), BackupJob("y", everything=True)))
    found = outlook(state, demands=Demands(5, {"a": 20, "b": 10}))
    assert (found.rpo, found.planned) == (10, True)


@pytest.mark.parametrize(
    "lines, fails",
    [
        ({"scsi0": "tank:vm-102-disk-0,size=8G"}, False),
        ({"scsi0": "tank:vm-102-disk-0,size=8G", "scsi1": "tank:vm-102-disk-1,size=8G,replicate=0"}, True),
        ({"scsi0": "tank:vm-102-disk-0,size=8G", "hostpci0": "0000:01:00.0", "usb0": "spice"}, True),
    ],
)
def test_a_file_server_fails_with_its_node_unless_it_can_start_elsewhere(lines, fails):
    configs = {101: {"scsi0": "nfs:101/vm-101-disk-0.raw,size=8G"}, 102: lines}
    state = world(
        vm(101), vm(102, name="nas"), replicas={102: 2}, configs=configs, storages=(TANK, replace(NFS, server="nas"))
    )
    assert outlook(state).nowhere == (
        "its storage nfs is served by 102 nas on pve1, and fails with it" if fails else None
    )


@pytest.mark.parametrize("active, fails", [(True, False), (False, True)])
def test_a_storage_that_still_works_is_not_served_by_a_dead_node(active, fails):
    rows = (status("tank", "pve2"), StorageStatus("nfs", "pve2"), StorageStatus("nfs", "pve3", active=active))
    state = world(
        vm(101),
        configs={101: {"scsi0": "nfs:101/vm-101-disk-0.raw,size=8G"}},
        node={1: {"status": "offline"}},
        storages=(replace(NFS, server="pve1"),),
        storage_status=rows,
    )
    assert bool(outlook(state).unserved) is fails


THIN = "Ceph pool {} could be left with 1 of 2 copies (min_size 2)"


@pytest.mark.parametrize(
    "found, losses",
    [
        (ceph(("vms", 3), (".mgr", 2)), {}),
        (ceph(("vms", 2)), {"ceph": CephLoss(THIN.format("vms"), True)}),
        (ceph(("vms", 3), ("data", 2)), dict.fromkeys(("ceph", "fs"), CephLoss(THIN.format("data")))),
        (ceph(("vms", 3), mds=1), {"fs": CephLoss("CephFS would have no metadata server to take over", True)}),
        (replace(ceph(("vms", 3), nodes=23), health="HEALTH_WARN"), {}),
        (ceph(("vms", 3), recovering=2), {}),
        (
            ceph(
                ("vms", 3), recovering=2, checks=(CephCheck("OSDMAP_FLAGS", "", ""), CephCheck("PG_DEGRADED", "", ""))
            ),
            {
                "ceph": CephLoss("Ceph has yet to recover 2 placement groups"),
                "fs": CephLoss("Ceph has yet to recover 2 placement groups"),
            },
        ),
    ],
)
def test_what_the_loss_of_a_node_does_to_ceph(found, losses):
    assert CephLosses(on_ceph(found)).of("pve1") == losses


def test_a_certain_hang_outweighs_a_doubt():
    state = on_ceph(ceph(("vms", 3), ("data", 2), mds=1))
    assert CephLosses(state).worst("pve1", ["ceph", "fs"]).certain


def test_disks_that_hang_leave_no_doubt():
    found = outlook(on_ceph(ceph(("vms", 2)), vm(101)))
    assert (found.nowhere, found.ceph_doubt) == (f"its disks hang, because {THIN.format('vms')}", "")


ONLY_THIRD = {
    "storages": (CEPH, replace(NFS, nodes=names(13))),
    "configs": {101: {"scsi0": "ceph:vm-101-disk-0,size=8G", "scsi1": "nfs:101/vm-101-disk-0.raw,size=8G"}},
}
DEVICE = {101: {"scsi0": DISK, "hostpci0": "mapping=gpu"}}


@pytest.mark.parametrize(
    "state, fate, target, loss, remedy",
    [
        (COPIED, "starts", 2, 900, ""),
        (
            with_ha(world(vm(101, **HA)), services={"vm:7": Service("vm:7", "migrate", "pve3", "pve2")}),
            "starts",
            3,
            0,
            "",
        ),
        (
            with_ha(world(vm(101, **HA)), silent=("pve2",)),
            "cannot_start",
            2,
            0,
            "enable and start the service pve-ha-lrm on pve2",
        ),
        (world(vm(101), **ONLY_THIRD), "starts", 3, 0, ""),
        (world(vm(101, **HA), **ONLY_THIRD), "cannot_start", 2, 0, f"{PROVIDE}, or {LIMIT_HA}"),
        (world(vm(101, **HA), replicas={101: 2}, configs=SKIPPED), "cannot_start", 3, None, COPY_DATA),
        (with_job(last_sync=0), "cannot_start", 2, None, f"{COPY_DATA}, or {LIMIT_HA}"),
        (world(vm(101), replicas={101: 2}, configs=DEVICE), "cannot_start", 2, 900, PROVIDE),
        (UNSEEN, "unknown", 2, None, ""),
        (on_ceph(ceph(("vms", 2)), vm(101, **HA)), "cannot_start", 3, None, CEPH_REDUNDANCY),
        (world(vm(101), vm(102, 2, 63), vm(103, 3, 62)), "no_room", 3, 0, ""),
        (world(vm(101), vm(102, 2, 63), replicas={101: 23}), "starts", 3, 900, ""),
        (with_job(schedule="6:00"), "starts", 2, 86400, ""),
        (world(vm(101), vm(102, 2), vm(103, 3), vm(104, 3), rules=[together(101, 102, 103, 104)]), "starts", 3, 0, ""),
    ],
)
def test_where_and_whether_a_guest_starts_again(state, fate, target, loss, remedy):
    assert [(item.fate.value, item.target, item.loss, item.remedy) for item in restarts(state)] == [
        (fate, f"pve{target}", loss, remedy)
    ]
