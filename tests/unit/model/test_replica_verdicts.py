# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a replica holds by the snapshots on both nodes, and when it may be relied on."""

from __future__ import annotations

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.node_facts import NodeFacts
from ansible_collections.pve.mobility.plugins.module_utils.model.network.interfaces import Interface
from ansible_collections.pve.mobility.plugins.module_utils.model.replication.replica_evidence import (
    LoggedVolumes,
    ReplicaEvidence,
)
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.storages import Storage
from ansible_collections.pve.mobility.plugins.module_utils.model.verdicts.replica import (
    Evidence,
    Replica,
    judge_replica,
)
from ansible_collections.pve.mobility.plugins.module_utils.model.verdicts.storage_servers import (
    storages_served_by_guest,
    storages_served_by_node,
)
from ansible_collections.pve.mobility.plugins.module_utils.model.zfs.datasets import Dataset, DatasetSnapshot
from tests.unit.checks.made import DISKS, NFS, VM, cluster, configured, job, stopped, with_storage

LINES = {"scsi0": "tank:vm-104-disk-0", "scsi1": "tank:vm-104-disk-1"}
FIRST, SECOND = LINES.values()
LAST = job().last_sync


def dataset(number, *times, guid="1", parent="tank/data", vmid=104, **more):
    snapshots = tuple(DatasetSnapshot(f"__replicate_104-2_{time}__", guid=guid) for time in times)
    return Dataset(f"{parent}/vm-{vmid}-disk-{number}", snapshots, **more)


def judged(there=None, here=None, lines=LINES, evidence=(), **of_job):
    nodes = {
        node: {item.name: item for item in found}
        for node, found in (("pve1", here), ("pve2", there))
        if found is not None
    }
    known = cluster(VM, lines, replica_evidence=ReplicaEvidence(datasets=nodes, **dict(evidence)))
    return judge_replica(known, job(**of_job))


def summary(replica):
    return replica.synced_at, [disk.key for disk in replica.missing], replica.blocking


BOTH = [dataset(0, 5, 9), dataset(1, 7)]
NO_BASE = {"fail_count": 1, "error": f"No common base snapshot on volume(s) {SECOND}"}


@pytest.mark.parametrize(
    ("replica", "expected"),
    [
        (judged(BOTH), (7, [], ())),
        (judged(BOTH, BOTH), (7, [], ())),
        (judged(BOTH, [BOTH[0], dataset(1, 7, guid="2")]), (9, ["scsi1"], (SECOND,))),
        (judged(BOTH[:1]), (9, ["scsi1"], ())),
        (judged([BOTH[0], dataset(1)]), (9, ["scsi1"], (SECOND,))),
        (judged([BOTH[0], dataset(1)], running=True), (9, ["scsi1"], ())),
        (judged([BOTH[0], dataset(1)], lines=LINES | {"scsi1": f"{SECOND},replicate=0"}), (9, [], ())),
        (judged([], lines={}), (LAST, [], ())),
        (judged(BOTH, BOTH, **NO_BASE), (7, [], ())),
        (judged(BOTH, **NO_BASE), (7, ["scsi1"], (SECOND,))),
        (judged(None, BOTH, **NO_BASE), (LAST, ["scsi1"], (SECOND,))),
        (judged(BOTH[:1], evidence={"unsettled": frozenset({104})}), (9, ["scsi1"], ())),
        (
            judged(evidence={"logs": {"104-2": LoggedVolumes(frozenset({FIRST}), frozenset({SECOND}))}}),
            (LAST, ["scsi1"], ()),
        ),
        (judged(evidence={"volumes": {("pve2", "tank"): frozenset({"vm-104-disk-0"})}}), (LAST, ["scsi1"], ())),
    ],
)
def test_a_replica_is_as_old_as_its_oldest_disk_and_lacks_those_without_a_base(replica, expected):
    assert summary(replica) == expected


def test_a_run_deletes_only_its_own_copies_of_disks_that_are_gone():
    others = [dataset(2, 7), dataset(3), dataset(4, 7, parent="other"), dataset(5, 7, vmid=105)]
    assert judged(BOTH + others).stale == ("tank:vm-104-disk-2",)


@pytest.mark.parametrize(
    ("replica", "kind"),
    [
        (judged([dataset(0, 7, locked_by="tank"), BOTH[1]]), "key"),
        (judged([dataset(0, 7, locked_by="tank"), BOTH[1]], removing="full"), None),
        (judged(BOTH, BOTH, **NO_BASE), "no-base"),
    ],
)
def test_why_the_next_run_fails(replica, kind):
    assert (replica.failure and replica.failure.kind) == kind


@pytest.mark.parametrize(
    ("of_job", "unverified"), [({}, ()), ({"last_sync": 0}, (FIRST,)), ({"last_sync": 0, "running": True}, ())]
)
def test_a_volume_that_was_there_before_the_first_run_is_not_trusted(of_job, unverified):
    assert (
        judged(evidence={"volumes": {("pve2", "tank"): frozenset({"vm-104-disk-0"})}}, **of_job).unverified
        == unverified
    )


DISK = cluster(VM, LINES).guest_configs[0].disks[0]


@pytest.mark.parametrize(
    ("fields", "is_complete", "is_proven"),
    [
        ({}, True, True),
        ({"missing": (DISK,)}, False, False),
        ({"synced_at": 0}, False, False),
        ({"synced_at": None}, None, False),
        ({"unsure": (DISK,)}, None, False),
        ({"disks_known": False}, None, False),
        ({"locked_by": ("tank",)}, True, False),
        ({"restarted": True}, True, False),
        ({"restarted": True, "evidence": Evidence.VOLUMES}, True, True),
    ],
)
def test_another_copy_is_only_given_up_for_a_proven_replica(fields, is_complete, is_proven):
    replica = replace(Replica(job=job(), evidence=Evidence.LOG, synced_at=5), **fields)
    assert (replica.complete, replica.can_replace_another, replica.age(7)) == (
        is_complete,
        is_proven,
        2 if replica.synced_at else None,
    )


def test_a_replica_says_which_disks_it_lacks():
    replica = judged(BOTH[1:])
    assert (replica.has(DISK), replica.disk_problems) == (False, ["it lacks scsi0 until the next run of its job"])


SERVED = ["nfs"]


@pytest.mark.parametrize(
    ("guest", "read", "ask_agent", "storages"),
    [
        (VM, {"agent": True}, True, SERVED),
        (VM, {"agent": True}, False, []),
        (VM, {}, True, []),
        (stopped(VM), {"agent": True}, True, []),
        (VM, {"agent": True, "lines": {"scsi0": "nfs:104/a.raw"}}, True, []),
        (
            VM,
            {"agent": True, "lines": {"unused0": "nfs:104/a.raw", "ide2": "nfs:104/vm-104-cloudinit.raw,media=cdrom"}},
            True,
            SERVED,
        ),
    ],
)
def test_a_running_vm_serves_the_storage_at_the_address_that_its_agent_tells(guest, read, ask_agent, storages):
    known = cluster(guest, **configured(guest, **read), agent_addresses=lambda _guest: [NFS.server])
    assert storages_served_by_guest(known, guest, ask_agent=ask_agent) == storages


@pytest.mark.parametrize(("is_active", "storages"), [(True, ["nfs", "vg"]), (False, [])])
def test_a_node_serves_storages_for_disks_by_its_active_addresses(is_active, storages):
    facts = NodeFacts("pve1", interfaces=(Interface("eno1", "eth", is_active, (f"{NFS.server}/24",)),))
    san = Storage("san", "iscsi", shared=True, server=NFS.server)
    known = cluster(node_facts=(facts,), **with_storage(san, Storage("vg", "lvm", DISKS, base="san")))
    assert storages_served_by_node(known, "pve1") == storages
